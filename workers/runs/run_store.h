/* A rank's run store: a private directory on its host for its runs and all other attempt files that are
 * not job output. */
#ifndef TRM_WORKERS_RUN_STORE_H
#define TRM_WORKERS_RUN_STORE_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Names of files, the same for who writes and who reads.
 * run:  <store>/m<task>.e<epoch>.a<attempt>.run
 * list of a reduce's inputs, written by its rank: <store>/r<task>.e<epoch>.a<attempt>.in
 * pack: <store>/p<number>.e<epoch>.a<0 if it was fetched, 1 if made here>.run
 * part: trm_part_attempt_name (jobs/model/names.h)
 * directory of what merges write on the way: <store>/x<executor>. The next executor of this number removes
 * what one that was killed has left there.
 * directory of the working directories of an executor's tasks: <store>/d<executor>; likewise
 * Return TRM_ELIMIT when `out_bytes` is too small. */
trm_status trm_executor_scratch_name(const char *store, uint32_t executor, char *out, size_t out_bytes);
trm_status trm_task_dirs_name(const char *store, uint32_t executor, char *out, size_t out_bytes);
trm_status trm_run_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                        size_t out_bytes);
trm_status trm_pack_name(const char *store, uint64_t epoch, uint32_t number, bool made_here, char *out,
                         size_t out_bytes);
trm_status trm_reduce_list_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                                size_t out_bytes);

/* Parses "m<task>.e<epoch>.a<attempt>.run", or "c<task>.…" for a replica. Returns false for any other
 * name. */
bool trm_run_name_parse(const char *name, char kind, uint32_t *task, uint64_t *epoch, uint32_t *attempt);

#endif
