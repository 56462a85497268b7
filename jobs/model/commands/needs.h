/* What a command needs, or what a rank has for commands. */
#ifndef TRM_JOBS_MODEL_COMMANDS_NEEDS_H
#define TRM_JOBS_MODEL_COMMANDS_NEEDS_H

#include "runtime/base/bytes.h"

typedef struct trm_needs {
    int32_t cores; /* the places of so many executors */
    int32_t memory_mib;
    int32_t gpus;
} trm_needs;

#define TRM_NEEDS_CORES_MAX 256
#define TRM_NEEDS_MIB_MAX (1 << 26)
#define TRM_NEEDS_GPUS_MAX 64

static inline bool trm_needs_fit(trm_needs self, trm_needs room)
{
    return self.cores <= room.cores && self.memory_mib <= room.memory_mib && self.gpus <= room.gpus;
}

/* A total order. */
static inline int trm_needs_compare(trm_needs a, trm_needs b)
{
    if (a.cores != b.cores)
        return a.cores - b.cores;
    if (a.memory_mib != b.memory_mib)
        return a.memory_mib - b.memory_mib;
    return a.gpus - b.gpus;
}

static inline void trm_needs_encode(trm_needs self, trm_writer *out)
{
    trm_put_varint(out, (uint32_t)self.cores);
    trm_put_varint(out, (uint32_t)self.memory_mib);
    trm_put_varint(out, (uint32_t)self.gpus);
}

static inline trm_needs trm_needs_decode(trm_reader *in)
{
    trm_needs self;
    self.cores = (int32_t)trm_get_varint_max(in, TRM_NEEDS_CORES_MAX);
    self.memory_mib = (int32_t)trm_get_varint_max(in, TRM_NEEDS_MIB_MAX);
    self.gpus = (int32_t)trm_get_varint_max(in, TRM_NEEDS_GPUS_MAX);
    return self;
}

#endif
