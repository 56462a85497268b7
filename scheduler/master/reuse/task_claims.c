/* See task_claims.h. */
#include "scheduler/master/reuse/task_claims.h"

#include "runtime/base/siphash.h"

#include <assert.h>
#include <stdlib.h>

#define SPREAD 4u /* after a conflict, launches choose among so many times what they all want */

typedef struct trm_task_claim {
    uint32_t task;
    uint32_t active_ms; /* when the task was last seen waiting or running (trm_turn_ms) */
} claim;

static bool is_unstored(const trm_task_claims *self, const trm_reuse_round *round, uint32_t task)
{
    return !round->stored.at[task].file && trm_tasks_at(self->tasks, self->first_map + task)->is_parked;
}

static bool is_free(const trm_task_claims *self, const trm_reuse_round *round, uint32_t task)
{
    return !round->is_claimed[task] && is_unstored(self, round, task);
}

void trm_task_claims_hold(trm_task_claims *self, uint32_t task)
{
    TRM_PUSH(&self->held, (claim){task, trm_turn_ms(self->turn)});
}

static void drop_finished(trm_task_claims *self, const trm_reuse_round *round)
{
    uint32_t now_ms = trm_turn_ms(self->turn);
    size_t kept = 0;
    for (size_t i = 0; i < self->held.count; i++) {
        claim one = self->held.at[i];
        if (trm_tasks_at(self->tasks, self->first_map + one.task)->state != TRM_SOFT_IDLE)
            one.active_ms = now_ms;
        if (!round->stored.at[one.task].file && now_ms - one.active_ms < TRM_CLAIM_LINGER_MS)
            self->held.at[kept++] = one;
    }
    self->held.count = kept;
}

static void wish_after(trm_task_claims *self, const trm_reuse_round *round, uint32_t wanted, uint64_t passed)
{
    for (uint32_t task = self->lowest; task < round->count && self->wished < wanted; task++) {
        if (!is_free(self, round, task))
            continue;
        if (passed) {
            passed--;
            continue;
        }
        trm_task_claims_hold(self, task);
        self->wished++;
    }
}

static void wish(trm_task_claims *self, const trm_reuse_round *round, uint32_t wanted)
{
    uint64_t passed = 0;
    if (self->conflicts) {
        uint64_t random =
            trm_hash_number((trm_hash){.low = self->turn->config->seed}, self->turn->now_ns).low;
        passed = random % ((uint64_t)SPREAD * (round->others + 1) * wanted);
    }
    for (wish_after(self, round, wanted, passed); !self->wished && passed;
         wish_after(self, round, wanted, passed))
        passed /= 2;
}

bool trm_task_claims_wish(trm_task_claims *self, trm_reuse_round *round, uint32_t wanted)
{
    assert(!self->wished);
    drop_finished(self, round);
    if (wanted)
        wish(self, round, wanted);
    TRM_VEC_RESET(&round->claims.ids);
    TRM_FOR_EACH (one, &self->held)
        TRM_PUSH(&round->claims.ids, trm_task_key_id(&round->keys[one->task]));
    return !self->held.failed && !round->claims.ids.failed;
}

static void queue_wished(trm_task_claims *self, const trm_reuse_round *round)
{
    size_t kept = self->held.count - self->wished;
    bool has_conflict = false;
    for (size_t i = kept; i < self->held.count; i++) {
        claim one = self->held.at[i];
        has_conflict |= round->is_claimed[one.task];
        if (!is_free(self, round, one.task))
            continue;
        trm_tasks_queue(self->tasks, self->first_map + one.task, false);
        self->held.at[kept++] = one;
    }
    self->held.count = kept;
    self->wished = 0;
    self->conflicts = has_conflict ? self->conflicts + 1 : 0;
}

bool trm_task_claims_settle(trm_task_claims *self, const trm_reuse_round *round)
{
    if (self->wished)
        queue_wished(self, round);
    while (self->lowest < round->count && !is_unstored(self, round, self->lowest))
        self->lowest++;
    for (uint32_t task = self->lowest; task < round->count; task++)
        if (is_free(self, round, task))
            return true;
    return false;
}

void trm_task_claims_close(trm_task_claims *self)
{
    TRM_VEC_CLOSE(&self->held);
}
