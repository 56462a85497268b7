#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/gpu_sharers.h"

#include "runtime/base/clock.h"
#include "runtime/host/allocation.h"
#include "runtime/host/gpu_list.h"
#include "runtime/host/instances.h"
#include "runtime/host/machine.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LOOK_MS 20

enum { UNSEEN, SHARES, HAS_OTHERS };

typedef struct census {
    const char *rank_variable;
    pid_t launcher;
    uint32_t ranks, unseen;
    uint8_t *state; /* per local rank */
} census;

static bool agrees(const trm_instance *other, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *own = getenv(names[i]);
        if (strcmp(trm_instance_value(other, names[i]), own ? own : "") != 0)
            return false;
    }
    return true;
}

static bool is_of_this_launch(const census *self, const trm_instance *other)
{
    static const char *const names[] = {"PMIX_NAMESPACE", "SLURM_JOB_ID", "SLURM_STEP_ID", "PALS_APID",
                                        "FLUX_JOB_ID"};
    return agrees(other, names, sizeof names / sizeof names[0]) &&
           trm_topology_launcher_of(other->pid) == self->launcher;
}

static void count_in(const trm_instance *other, void *context)
{
    static const char *const of_slurm = "SLURM_STEP_GPUS"; /* under cgroups, only this one differs */
    census *self = context;
    const char *text = trm_instance_value(other, self->rank_variable);
    unsigned long rank = strtoul(text, NULL, 10);
    if (!text[0] || rank >= self->ranks || self->state[rank] != UNSEEN || !is_of_this_launch(self, other))
        return;
    bool shares = agrees(other, trm_gpu_variables, TRM_GPU_VARIABLES) && agrees(other, &of_slurm, 1);
    self->state[rank] = shares ? SHARES : HAS_OTHERS;
    self->unseen--;
}

static void await_all(census *self)
{
    uint64_t until_ns = trm_clock_now_ns() + TRM_GPU_SHARERS_WAIT_MS * TRM_NS_PER_MS;
    trm_instances_visit(count_in, self);
    while (self->unseen && trm_clock_now_ns() < until_ns) {
        poll(NULL, 0, LOOK_MS);
        trm_instances_visit(count_in, self);
    }
}

/* Whether srun has dealt the host's GPUs out evenly. This shows even if each rank is in a container. */
static bool is_dealt_out(const census *self)
{
    uint32_t on_host = trm_slurm_count_at(getenv("SLURM_GPUS_ON_NODE"), 0);
    return strcmp(self->rank_variable, "SLURM_LOCALID") == 0 && on_host &&
           trm_gpu_list_of_slurm().count * self->ranks == on_host;
}

trm_gpu_sharers trm_gpu_sharers_find(uint32_t local_rank, uint32_t local_ranks)
{
    assert(local_rank < local_ranks);
    census all = {.rank_variable = trm_machine_local_rank(&(uint32_t){0}, &(uint32_t){0}),
                  .launcher = trm_topology_launcher_of(getpid()),
                  .ranks = local_ranks,
                  .unseen = local_ranks - 1};
    if (local_ranks == 1 || is_dealt_out(&all))
        return (trm_gpu_sharers){.count = 1};
    all.state = calloc(local_ranks, 1);
    if (!all.state)
        return (trm_gpu_sharers){.count = local_ranks, .index = local_rank, .unseen = all.unseen};
    all.state[local_rank] = SHARES;
    await_all(&all);
    trm_gpu_sharers sharers = {.unseen = all.unseen};
    for (uint32_t i = 0; i < local_ranks; i++) {
        if (i == local_rank)
            sharers.index = sharers.count;
        sharers.count += all.state[i] != HAS_OTHERS;
    }
    free(all.state);
    return sharers;
}
