#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/shuffles.h"

#include "runtime/os/child.h"
#include "workers/task/kernel.h"

#include <unistd.h>

#define LOAD_WAIT_MS 10000u

/* Writes a byte if the job has no shuffle. An exit status could come from the kernel's constructors. */
static int look(int fd, const void *spec)
{
    trm_kernel kernel;
    trm_err err;
    bool has_none = trm_child_isolate() && trm_kernel_open(&kernel, spec, &err) == TRM_OK &&
                    (kernel.metadata.map_only || kernel.metadata.one_group);
    return has_none && write(fd, "", 1) == 1 ? 0 : 1;
}

bool trm_job_shuffles(const trm_spec *spec)
{
    trm_child child;
    uint64_t left_ms = LOAD_WAIT_MS;
    char byte;
    if (spec->farm)
        return false;
    if (!trm_child_start(&child, look, spec))
        return true;
    bool has_none = trm_child_read(&child, &byte, 1, &left_ms) > 0;
    trm_child_end(&child, 0);
    return !has_none;
}
