/* Lets a cancelled attempt of a loop run on for a while.
 *
 * Killing its executor would lose the cache, and whatever the kernel has prepared in its first call. If that
 * call is slow, the next executor would be overtaken and killed too, in every round. So the grace doubles
 * whenever it was too short. */
#include "workers/worker/worker_self.h"

#include "runtime/base/clock.h"

#define GRACE_MS 5000ull
#define DOUBLINGS_MAX 6u

static bool find_running(const trm_worker *self, const trm_order *order, trm_begun *out)
{
    for (uint32_t i = 0; i < self->executors; i++)
        if (trm_pool_begun(self->pool, i, self->step_ns, out) && out->task == order->task &&
            out->attempt == order->attempt)
            return true;
    return false;
}

/* Returns false if the attempt is over, or has been killed. */
static bool runs_on(trm_worker *self, worker_loser *it)
{
    trm_begun begun;
    if (!trm_unacked_is_cancelled(&self->unacked, &it->order))
        return false;
    bool is_running = find_running(self, &it->order, &begun);
    it->executor = is_running ? begun.executor : UINT32_MAX;
    bool is_due = self->step_ns - it->since_ns >= GRACE_MS * TRM_NS_PER_MS << it->doublings;
    bool may_clash = is_running && begun.has_own_files; /* another attempt may be about to write them */
    if (!is_due && !may_clash)
        return true;
    if (is_due && it->doublings == self->doublings && self->doublings < DOUBLINGS_MAX)
        self->doublings++;
    trm_pool_cancel(self->pool, &it->order);
    return false;
}

void worker_stop_loser(trm_worker *self, const trm_order *order)
{
    worker_loser loser = {.order = *order, .since_ns = self->step_ns, .doublings = self->doublings};
    bool has_cache = self->metadata.has_driver && !trm_metadata_cuts_by_records(&self->metadata);
    if (has_cache && !runs_on(self, &loser))
        return;
    if (!has_cache || !TRM_PUSH(&self->losers, loser))
        trm_pool_cancel(self->pool, order);
}

void worker_losers_step(trm_worker *self)
{
    for (size_t i = self->losers.count; self->pool && i-- > 0;)
        if (!runs_on(self, &self->losers.at[i]))
            self->losers.at[i] = self->losers.at[--self->losers.count];
}

bool worker_has_loser(const trm_worker *self, uint32_t executor)
{
    TRM_FOR_EACH (it, &self->losers)
        if (it->executor == executor)
            return true;
    return false;
}
