/* Inside of trm_group_out: a combiner's pairs go straight into the run that is being written. */
#ifndef TRM_WORKERS_GROUP_OUT_H
#define TRM_WORKERS_GROUP_OUT_H

#include "workers/runs/run_writer.h"
#include "workers/sort/group.h"

struct trm_group_out {
    trm_run_writer *writer;
    const trm_key_order *order;
    const trm_group *group;
    uint64_t record_bytes_max;
    uint64_t merge_bytes; /* size of the arena for the later merge */
    uint32_t source;      /* source of the values being combined */
    size_t tail_len;      /* of the last pair emitted; 0: none */
    uint8_t tail[TRM_KEY_TAIL_BYTES_MAX];
};

#endif
