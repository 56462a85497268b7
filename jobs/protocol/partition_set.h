/* The partitions in which a run has pairs, so that the readers of all others need not fetch or open it. A set
 * may include more partitions than these, but never fewer.
 *
 *   per span, ascending: varint partitions since the span before · varint partitions in it, less one
 *
 * A small run may stand in the place of its set, and so travel in its report, its commit and its location. It
 * then has no file (workers/runs/logged_runs.h). */
#ifndef TRM_JOBS_PROTOCOL_PARTITION_SET_H
#define TRM_JOBS_PROTOCOL_PARTITION_SET_H

#include "jobs/model/stages/stage.h"

#define TRM_LOGGED_RUN_BYTES_MAX 8192u
#define TRM_LOGGED_STAGE_BYTES_MAX (256u << 10) /* of all such runs of a stage */
#define TRM_PARTITION_SET_SPANS_MAX 256u
#define TRM_PARTITION_SET_BYTES_MAX (6ul * TRM_PARTITION_SET_SPANS_MAX)

typedef struct trm_partition_set {
    const uint8_t *bytes; /* borrowed */
    uint32_t len;         /* 0: all partitions */
    bool is_run;          /* the bytes are the run itself */
} trm_partition_set;

/* Makes the set of `count` numbers below `partitions`, which do not decrease and lie `stride_bytes` apart.
 * Closes the smallest gaps if there are too many spans. The result borrows `room`. It has all partitions if
 * it would spare few readers, or if memory runs out. */
trm_partition_set trm_partition_set_make(trm_writer *room, const uint32_t *numbers, size_t count,
                                         size_t stride_bytes, uint32_t partitions);
/* Whether the set has any of the partitions [first, last). */
bool trm_partition_set_meets(trm_partition_set self, uint32_t first, uint32_t last);
/* Writes a set that is not empty as a blob, and a run as an empty blob and a second one. */
void trm_partition_set_encode(trm_partition_set self, trm_writer *out);
/* Reads either, and borrows it. Marks `in` failed on anything else. */
trm_partition_set trm_partition_set_decode(trm_reader *in);

/* The sets of a program's runs. Only stages that have one take memory by the task. All zero is empty. */
typedef struct trm_partition_sets {
    struct trm_stage_partitions **of_stage;
    uint32_t stages;
} trm_partition_sets;

/* Copies the set of a stage's task. If memory runs out, returns false, and the task has all partitions. */
bool trm_partition_sets_put(trm_partition_sets *self, const trm_stages *stages, uint32_t stage, uint32_t task,
                            trm_partition_set set);
/* The result is valid until the task's set changes. */
trm_partition_set trm_partition_sets_get(const trm_partition_sets *self, uint32_t stage, uint32_t task);
void trm_partition_sets_forget(trm_partition_sets *self, uint32_t stage);
void trm_partition_sets_close(trm_partition_sets *self);

#endif
