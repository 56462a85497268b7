/* See kernel_probe.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/kernel_probe.h"

#include "runtime/host/machine.h"
#include "runtime/host/variables.h"
#include "runtime/os/child.h"
#include "workers/task/reuse/reuse_scope.h"

#include <unistd.h>

#define SHUFFLE_WAIT_MS 10000u
#define STORE_WAIT_MS 2000u /* a wrong yes costs less than waiting */

typedef struct question {
    const trm_spec *spec;
    bool (*is_denied)(const trm_spec *spec);
} question;

/* Writes a byte for a no. An exit status could come from the kernel's constructors. */
static int answer(int fd, const void *context)
{
    const question *asked = context;
    trm_machine_forget(trm_variable_is_of_rank); /* or a constructor's MPI_Init would take the rank's place */
    bool is_denied = trm_child_isolate() && asked->is_denied(asked->spec);
    return is_denied && write(fd, "", 1) == 1 ? 0 : 1;
}

static bool ask(question asked, uint64_t left_ms)
{
    trm_child child;
    char byte;
    if (!trm_child_start(&child, answer, &asked))
        return true;
    bool is_denied = trm_child_read(&child, &byte, 1, &left_ms) > 0;
    trm_child_end(&child, 0);
    return !is_denied;
}

static bool has_no_shuffle(const trm_spec *spec)
{
    trm_kernel kernel;
    trm_err err;
    if (trm_kernel_open(&kernel, spec, &err) != TRM_OK)
        return false;
    return kernel.metadata.map_only || kernel.metadata.one_group;
}

bool trm_job_shuffles(const trm_spec *spec)
{
    return !spec->farm && ask((question){spec, has_no_shuffle}, SHUFFLE_WAIT_MS);
}

static bool stores_nothing(const trm_spec *spec)
{
    trm_kernel kernel;
    trm_err err;
    return trm_kernel_describe(&kernel, spec, &err) == TRM_OK && !trm_kernel_may_store(&kernel, spec);
}

bool trm_job_may_store(const trm_spec *spec)
{
    return ask((question){spec, stores_nothing}, STORE_WAIT_MS);
}
