/* Lets a cancelled attempt of a loop run on for a while.
 *
 * Killing its executor would lose the cache, and whatever the kernel has prepared in its first call. If that
 * call is slow, the next executor would be overtaken and killed too, in every round. */
#include "workers/worker/worker_self.h"

#include "runtime/base/clock.h"

#define GRACE_MS 30000u

static bool find_running(const trm_worker *self, const trm_order *order, trm_begun *out)
{
    for (uint32_t i = 0; i < self->executors; i++)
        if (trm_pool_begun(self->pool, i, self->step_ns, out) && out->task == order->task &&
            out->attempt == order->attempt)
            return true;
    return false;
}

/* Another attempt may be about to write the same files. */
static bool may_run_on(const trm_worker *self, const trm_order *order)
{
    trm_begun begun;
    return !find_running(self, order, &begun) || !begun.has_own_files;
}

void worker_stop_loser(trm_worker *self, const trm_order *order)
{
    bool has_cache = self->metadata.has_driver && !trm_metadata_cuts_by_records(&self->metadata);
    const worker_loser loser = {*order, self->step_ns + GRACE_MS * TRM_NS_PER_MS};
    if (!has_cache || !may_run_on(self, order) || !TRM_PUSH(&self->losers, loser))
        trm_pool_cancel(self->pool, order);
}

void worker_losers_step(trm_worker *self)
{
    for (size_t i = self->losers.count; self->pool && i-- > 0;) {
        const worker_loser *it = &self->losers.at[i];
        bool is_over = !trm_unacked_is_cancelled(&self->unacked, &it->order);
        if (!is_over && self->step_ns < it->due_ns && may_run_on(self, &it->order))
            continue;
        if (!is_over)
            trm_pool_cancel(self->pool, &it->order);
        self->losers.at[i] = self->losers.at[--self->losers.count];
    }
}
