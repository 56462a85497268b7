/* Chooses the split size and the number of partitions from the size of the input and of the launch. These are
 * pure functions. A resumed job keeps its saved plan, so the rules may change between releases. */
#ifndef TRM_JOBS_PLAN_TASK_SIZES_H
#define TRM_JOBS_PLAN_TASK_SIZES_H

#include "jobs/model/metadata.h"
#include "jobs/model/spec.h"

#define TRM_PLAN_TASKS_AN_EXECUTOR 8u
/* At most, for a job that folds: every map task sorts and writes its whole table, and the merge reads it. */
#define TRM_PLAN_FOLDS_AN_EXECUTOR 4u

struct trm_record_cutter;

/* What a launch offers to a job. No count is 0. */
typedef struct trm_capacity {
    uint32_t ranks;
    uint32_t executors;    /* over all ranks */
    uint64_t memory_bytes; /* of one executor */
    /* See record_tasks.h. NULL: the plan only serves as a check, and records are not counted. */
    trm_status (*read_records)(struct trm_record_cutter *cutter, trm_err *err);
} trm_capacity;

typedef struct trm_input_size {
    uint64_t bytes;    /* with the cost of opening its files; 0: there is no input */
    bool is_divisible; /* every file can be cut, so tasks can be made equal */
} trm_input_size;

typedef struct trm_task_sizes {
    uint64_t split_bytes; /* for a job without --split-size and --tasks; at least 1 */
    uint64_t whole_tasks; /* tasks of that size; later ones have half of it. UINT64_MAX: all */
    uint32_t partitions;  /* 0 for a map-only job */
    /* A limit on the cost of the shuffle, which the user can override, leaves executors without a task. */
    bool are_maps_capped, are_partitions_capped;
} trm_task_sizes;

/* Returns the largest --partitions that the job can have. */
uint32_t trm_partitions_max(const trm_metadata *metadata);

/* spec->partitions must not exceed trm_partitions_max. */
trm_task_sizes trm_task_sizes_choose(const trm_spec *spec, const trm_metadata *metadata,
                                     const trm_capacity *capacity, trm_input_size input);

/* Lowers the chosen partitions for a program with so many map tasks that are cut by records. */
uint32_t trm_partitions_by_records(const trm_spec *spec, const trm_metadata *metadata, uint32_t partitions,
                                   uint32_t maps);

/* The part of an executor's memory for a kernel's own table. It is coarse, because the memory that happens to
 * be free differs from run to run, and the size of a table can decide how doubles are rounded. */
uint64_t trm_spare_bytes(const trm_spec *spec, uint64_t memory_bytes);

#endif
