/* See memory_limit.h. */
#include "workers/executor/memory_limit.h"

#include "runtime/host/machine.h"

#include <stdio.h>

static char kept_origin[TRM_MEMORY_ORIGIN_BYTES];

void trm_memory_limit_set_origin(const char *origin)
{
    snprintf(kept_origin, sizeof kept_origin, "%s", origin);
}

const char *trm_memory_limit_origin(void)
{
    return kept_origin;
}

const char *trm_memory_limit_name(char out[TRM_MEMORY_LIMIT_BYTES], uint64_t bytes)
{
    snprintf(out, TRM_MEMORY_LIMIT_BYTES, "its memory limit of %.0f MiB%s%s", (double)bytes / (1 << 20),
             kept_origin[0] ? ", a share of " : "", kept_origin);
    return out;
}
