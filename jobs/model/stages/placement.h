/* The preferred rank of each partition. Its reduce runs there if possible, so map outputs are prefetched
 * there while maps still run. Master and workers share this rule: equal contiguous ranges, in rank order.
 * Where ranks form teams (runtime/host/team.h), "rank" here means its *seat*: its place when all are ordered
 * by team. A patron has the seats of its lenders too. */
#ifndef TRM_JOBS_MODEL_STAGES_PLACEMENT_H
#define TRM_JOBS_MODEL_STAGES_PLACEMENT_H

#include <stdint.h>

/* Returns the first partition whose preferred rank is `rank`; the range ends where that of rank + 1 begins.
 * `ranks` must not be 0; `rank` may equal `ranks`. */
static inline uint32_t trm_partition_home_begin(uint32_t rank, uint32_t partitions, uint32_t ranks)
{
    return (uint32_t)((uint64_t)partitions * rank / ranks);
}

/* Returns the preferred rank of `partition`, which must be below `partitions`. */
static inline uint32_t trm_partition_home(uint32_t partition, uint32_t partitions, uint32_t ranks)
{
    return (uint32_t)((((uint64_t)partition + 1) * ranks - 1) / partitions);
}

#endif
