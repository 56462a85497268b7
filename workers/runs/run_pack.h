/* Makes a pack (run.h): the same partitions of several runs in one file, ordered by partition, with one
 * index. A reduce then opens one file in place of many. Blocks are copied, not merged, and each segment keeps
 * its map task, so the order of equal keys does not depend on what was packed with what.
 *
 * The sources are read one after the other into memory, which is bounded by a budget. */
#ifndef TRM_WORKERS_RUN_PACK_H
#define TRM_WORKERS_RUN_PACK_H

#include "runtime/base/bytes.h"
#include "workers/runs/run.h"

/* A map attempt whose output is in a source. */
typedef struct trm_pack_member {
    uint32_t task, attempt;
} trm_pack_member;

typedef struct trm_run_pack {
    uint32_t first, last, partitions;
    size_t left;         /* of the budget */
    trm_writer data;     /* the sources' blocks */
    trm_writer segments; /* of trm_segment, with offsets in `data` */
} trm_run_pack;

/* Begins a pack of partitions [first, last). Its file will have at most `budget` bytes, which must be less
 * than 2 GiB, and it holds about as much in memory. */
void trm_run_pack_init(trm_run_pack *self, uint32_t first, uint32_t last, size_t budget);
void trm_run_pack_close(trm_run_pack *self);

/* Adds the segments of `count` members, in increasing order of task, from the run, slice or pack at `path`.
 * No task may be added twice. A failure leaves the pack as it was. Errors: TRM_ELIMIT if the segments have
 * more than `most` bytes, TRM_AGAIN if they exceed what is left of the budget, and those of
 * trm_run_index_load. */
trm_status trm_run_pack_add(trm_run_pack *self, trm_fs *fs, const char *path, const trm_pack_member *members,
                            uint32_t count, uint64_t most, trm_err *err);

/* Passes the file's bytes to `put`, in order and in pieces of any size. At least one source must have been
 * added. Only trm_run_pack_close may follow. Errors: TRM_ENOMEM, and those of `put`. */
typedef trm_status (*trm_run_pack_put)(void *context, const void *bytes, size_t len, trm_err *err);
trm_status trm_run_pack_finish(trm_run_pack *self, trm_run_pack_put put, void *context, trm_err *err);
/* The same into a new file, which is removed on failure. */
trm_status trm_run_pack_save(trm_run_pack *self, trm_fs *fs, const char *path, trm_err *err);

#endif
