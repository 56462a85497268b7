/* Tells the attempts of a host that their scratch has run full.
 *
 * An attempt that finds it full fails, and its directory is removed. Others would then find room again,
 * although their own writes have failed too. So whoever is about to make room first changes a mark, which all
 * of the host see: the time of an empty file in `host_store`, the run store of the host's first rank.
 *
 * Other programs fill scratch and make room too. So the watcher looks before a task removes or empties a
 * file, and each supervisor looks while tasks run, and changes a mark in its own run store. */
#ifndef TRM_WORKERS_WATCH_FULL_SCRATCH_H
#define TRM_WORKERS_WATCH_FULL_SCRATCH_H

#include <stdint.h>

bool trm_scratch_is_full(const char *run_store);
/* Changes the mark if `run_store` is full. */
void trm_full_mark_renew(const char *run_store, const char *host_store);
/* Returns a number that changes with either mark. */
uint64_t trm_full_mark(const char *run_store, const char *host_store);

#endif
