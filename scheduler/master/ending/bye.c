/* See bye.h. */
#include "scheduler/master/ending/bye.h"

#include "runtime/base/diag.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/master/tasks/time_limit.h"

#include <stdlib.h>

#define AGAIN_MS 1000u  /* interval for resending END */
#define ABSENT_MS 2500u /* after a failover: wait for ranks that have not registered */

typedef struct remove_work {
    trm_work work;
    const trm_spec *spec;
    trm_fs *fs;
} remove_work;

static void run_remove(trm_work *work)
{
    remove_work *self = (remove_work *)work;
    trm_state_dir_remove_attempts(self->spec, self->fs);
}

static void destroy_remove(trm_work *work)
{
    free(work);
}

/* Removes the attempts' leftover files. This runs twice, because an attempt that lost a race may create its
 * part during the first removal. After the last BYE, no rank writes any more. */
static void remove_attempts(trm_bye *self, const trm_turn *turn)
{
    remove_work *now = turn->job && turn->job->state == TRM_JOB_DONE ? calloc(1, sizeof *now) : NULL;
    if (!now)
        return;
    *now = (remove_work){.work = {.run = run_remove, .destroy = destroy_remove},
                         .spec = turn->config->spec,
                         .fs = turn->config->fs};
    trm_background_submit_after(turn->config->background, &now->work, self->removing);
    trm_work_detach(self->removing);
    self->removing = &now->work;
}

void trm_bye_begin(trm_bye *self, const trm_turn *turn, trm_ranks *ranks)
{
    remove_attempts(self, turn);
    self->end_ns = trm_turn_in(turn, TRM_BYE_MS);
    self->again_ns = trm_turn_in(turn, AGAIN_MS);
    trm_ranks_end(ranks);
}

void trm_bye_close(trm_bye *self)
{
    trm_work_detach(self->removing);
}

/* Runs the final removal, now that no rank writes. Returns true when it has finished or timed out, which ends
 * the master. */
static bool remove_last(trm_bye *self, const trm_turn *turn, uint32_t unheard, uint64_t *wake_ns)
{
    if (!self->removed_ns) {
        if (unheard)
            trm_debug("%u ranks have not confirmed their clean-up", unheard);
        self->removed_ns = trm_turn_in(turn, TRM_BYE_MS);
        remove_attempts(self, turn);
    }
    if (!self->removing || trm_work_is_done(self->removing) || turn->now_ns >= self->removed_ns)
        return true;
    trm_wake_at(wake_ns, self->removed_ns);
    return false;
}

/* Whether to keep waiting for ranks that have not registered. A launch's first master sends them END and does
 * not wait. After a failover they may still register, because they may not know the new master yet. */
static bool may_come(const trm_bye *self, const trm_turn *turn)
{
    return turn->follows && trm_turn_in(turn, TRM_BYE_MS) < self->end_ns + ABSENT_MS * TRM_NS_PER_MS;
}

bool trm_bye_step(trm_bye *self, const trm_turn *turn, trm_ranks *ranks, const trm_end *end, bool *over,
                  uint64_t *wake_ns)
{
    bool any = trm_ranks_say_end(ranks, end, wake_ns), absent = may_come(self, turn);
    uint32_t awaited = trm_ranks_awaited(ranks, absent);
    if (self->removed_ns || !awaited || turn->now_ns >= self->end_ns) {
        *over = remove_last(self, turn, awaited, wake_ns);
        return any || *over;
    }
    if (turn->now_ns >= self->again_ns) {
        trm_ranks_end_again(ranks, absent);
        self->again_ns = trm_turn_in(turn, AGAIN_MS);
    }
    trm_wake_at(wake_ns, self->again_ns < self->end_ns ? self->again_ns : self->end_ns);
    return any;
}
