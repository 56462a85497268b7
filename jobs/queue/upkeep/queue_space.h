/* Frees the space of saved output that nobody will read again, by punching holes into the executors' files.
 *
 * Adjacent ranges of a file are joined, so that short outputs free whole blocks and cost few calls. A hole
 * changes no offset, so the executor may go on appending. A failure only leaves the space in use. */
#ifndef TRM_JOBS_QUEUE_UPKEEP_QUEUE_SPACE_H
#define TRM_JOBS_QUEUE_UPKEEP_QUEUE_SPACE_H

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

#define TRM_QUEUE_PRINTED_BYTES (256u << 10) /* the batch of a farm that frees what it has printed */

/* Set the first two fields, and zero the rest. */
typedef struct trm_queue_space {
    const trm_queue_dir *dir;
    uint64_t batch_bytes; /* a range is freed whenever it has grown by so much */
    bool lacks_holes;     /* the file system has refused one, so no other is tried */

    /* Private. */
    trm_int_map index; /* trm_queue_file_hash → its place in `ranges`, plus 1 */
    TRM_VEC(struct trm_queue_hole) ranges;
} trm_queue_space;

/* Never 0. */
uint64_t trm_queue_file_hash(uint64_t allocation, uint64_t file);

void trm_queue_space_free(trm_queue_space *self, trm_queue_place place);
/* Frees the ranges that still wait for their batch. */
void trm_queue_space_flush(trm_queue_space *self);
void trm_queue_space_close(trm_queue_space *self);

#endif
