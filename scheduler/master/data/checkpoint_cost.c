/* See checkpoint_cost.h. */
#include "scheduler/master/data/checkpoint_cost.h"

#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"

#include <assert.h>

#define HOST_NS_PER_BYTE 10.0 /* assumed until it is measured: 100 MB/s from each host, … */
#define HOSTS_MAX 10u         /* … and 1 GB/s in all */
#define SLOWER_MAX 4.0        /* per measurement: one pause of the file server must not end all checkpoints */
#define DOUBLINGS_MAX 5u
#define UNNOTICED_NS TRM_NS_PER_S /* as a delay of a stop */
#define MARGIN 2.0                /* on the estimate, before a time limit */
#define GUESS_MARGIN 16.0         /* the same if the speed is only assumed, and being late would lose all */
#define WORKED_PER_LEFT 3u /* where a part is of use, only a launch's last quarter is urgent; else half */

static double ns_per_byte(const trm_checkpoint_cost *self, uint32_t hosts)
{
    if (self->ns_per_byte > 0)
        return self->ns_per_byte;
    if (hosts > HOSTS_MAX)
        return HOST_NS_PER_BYTE / HOSTS_MAX;
    return HOST_NS_PER_BYTE / (hosts ? hosts : 1);
}

uint64_t trm_checkpoint_cost_ns(const trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts)
{
    return (uint64_t)(ns_per_byte(self, hosts) * (double)weight);
}

void trm_checkpoint_cost_learn(trm_checkpoint_cost *self, uint64_t weight, uint32_t hosts, uint64_t took_ns)
{
    assert(weight > 0);
    double measured = (double)took_ns / (double)weight, most = SLOWER_MAX * ns_per_byte(self, hosts);
    self->ns_per_byte = measured < most ? measured : most;
    self->slower = measured < most ? 1 : measured / most;
    self->failures = 0;
}

bool trm_checkpoint_pays(const trm_checkpoint_cost *self, uint64_t cost_ns, uint64_t unsaved_ns,
                         uint64_t age_ns)
{
    unsaved_ns >>= self->failures < DOUBLINGS_MAX ? self->failures : DOUBLINGS_MAX;
    return unsaved_ns >= trm_save_interval_ns(cost_ns, age_ns);
}

bool trm_checkpoint_pays_at_stop(uint64_t cost_ns, uint64_t unsaved_ns)
{
    return cost_ns <= unsaved_ns + UNNOTICED_NS;
}

bool trm_checkpoint_is_urgent(const trm_checkpoint_cost *self, uint64_t cost_ns,
                              const trm_checkpoint_deadline *deadline)
{
    double margin = deadline->needs_all ? GUESS_MARGIN : MARGIN;
    if (self->ns_per_byte > 0)
        margin = MARGIN * self->slower;
    uint64_t earliest_ns = deadline->needs_all ? deadline->worked_ns : deadline->worked_ns / WORKED_PER_LEFT;
    if (deadline->left_ns > earliest_ns)
        return false;
    return (double)(deadline->left_ns + deadline->stop_ns) <= margin * (double)cost_ns;
}
