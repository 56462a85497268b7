/* The leases of ranks. A rank pauses its commands TRM_RANK_LEASE_MS after its last LEASE, and only then may
 * they start elsewhere. The dealer renews a lease when it hears from the rank, while the allocation's own
 * lease lasts. Any KILL goes out first, so a replaced attempt never goes on. */
#include "scheduler/queue/dealer_self.h"

#define MS TRM_NS_PER_MS
#define RENEW_MS 1000u
#define MARGIN_MS 1000u /* for a supervisor to act */
#define WAIT_MS (TRM_RANK_LEASE_MS + TRM_STALE_FRAME_MS + MARGIN_MS)
#define LOOK_MS 100u /* a rank may be found dead before its lease ends */

static_assert(TRM_LEASE_RUN_MS + WAIT_MS < TRM_LEASE_MS, "commands pause before their allocation is evicted");

static uint64_t wait_ns(const trm_dealer *self)
{
    return trm_stretched_ms(WAIT_MS, self->config.ranks) * MS;
}

void dealer_lease(trm_dealer *self, uint32_t rank)
{
    dealer_rank *on = &self->rank[rank];
    if (on->leased_ns && self->now_ns - on->leased_ns < RENEW_MS * MS)
        return;
    if (!self->joined_ns || self->now_ns - self->wrote_ns + wait_ns(self) > (TRM_LEASE_RUN_MS + WAIT_MS) * MS)
        return;
    if (!on->has_resynced || on->lost_to || self->reconciled < on->checked_after ||
        self->status.state == TRM_DEALING_DEPOSED)
        return;
    if (on->has_strays) {
        if (self->config.ops->state_of(self->config.context, rank) != TRM_DEALER_RANK_READY)
            return; /* killing an executor would hide its hung call */
        dealer_post(self, rank, TRM_WIRE_KILL, (trm_order){0});
        on->has_strays = false;
        self->is_plan_due = true;
    }
    dealer_post(self, rank, TRM_WIRE_LEASE, (trm_order){0});
    on->leased_ns = self->now_ns;
}

void trm_dealer_heard(trm_dealer *self, uint32_t rank, uint64_t now_ns)
{
    self->now_ns = now_ns;
    if (self->rank[rank].dealt || self->rank[rank].has_strays)
        dealer_lease(self, rank);
}

void trm_dealer_rank_lost(trm_dealer *self, uint32_t rank, bool has_died)
{
    dealer_rank *on = &self->rank[rank];
    on->is_accounted = false;
    on->outbox.count = 0;
    if (on->dealt)
        on->lost_to = has_died ? TRM_CAUSE_DIED : TRM_CAUSE_SILENT;
    self->expiry_ns = 0;
}

/* An earlier leader may have granted a lease until this one joined. */
static bool may_run(const trm_dealer *self, uint32_t rank)
{
    uint64_t leased_ns = self->rank[rank].leased_ns ? self->rank[rank].leased_ns : self->joined_ns;
    if (self->config.ops->has_ended(self->config.context, rank))
        return false;
    return !leased_ns || self->now_ns < leased_ns + wait_ns(self);
}

void dealer_leases_step(trm_dealer *self, uint64_t *wake_ns)
{
    if (self->now_ns >= self->expiry_ns) {
        self->expiry_ns = UINT64_MAX;
        self->awaits_ranks = false;
        for (uint32_t i = 0; i < self->config.ranks; i++) {
            const dealer_rank *on = &self->rank[i];
            if (on->has_resynced && !on->lost_to)
                continue;
            if (may_run(self, i)) {
                self->awaits_ranks |= !on->has_resynced;
                self->expiry_ns = self->now_ns + LOOK_MS * MS;
            } else if (on->lost_to) {
                dealer_take_back(self, i);
            }
        }
    }
    self->must_reconcile |= self->has_held_back && !self->awaits_ranks && !self->is_reconciling;
    if (self->expiry_ns < *wake_ns)
        *wake_ns = self->expiry_ns;
}
