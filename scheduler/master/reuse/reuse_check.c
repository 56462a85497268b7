/* See reuse_check.h. */
#include "scheduler/master/reuse/reuse_check.h"

#include "runtime/base/diag.h"
#include "runtime/base/human.h"

static bool is_better(uint32_t took_ms, uint32_t best_ms)
{
    bool are_short = took_ms < TRM_CHECK_SHORT_MS && best_ms < TRM_CHECK_SHORT_MS;
    return are_short ? took_ms > best_ms : took_ms < best_ms;
}

void trm_reuse_check_begin(trm_reuse_check *self, const trm_dispatch *on, const trm_reuse_tasks *stored,
                           uint32_t first_map, const trm_stage *stage)
{
    uint32_t best_ms = TRM_TOOK_UNKNOWN, first = stage->begin - first_map, end = stage->end - first_map;
    uint64_t checked_ms = trm_reuse_tasks_checked_ms(stored, first, end);
    for (uint32_t i = first; i < end; i++) {
        const trm_reuse_task *at = &stored->at[i];
        if (!trm_reuse_task_needs_check(at, checked_ms) ||
            !trm_tasks_at(on->tasks, first_map + i)->is_parked || !is_better(at->took_ms, best_ms))
            continue;
        best_ms = at->took_ms;
        self->task = first_map + i;
    }
    self->is_open = best_ms != TRM_TOOK_UNKNOWN;
    if (!self->is_open)
        return;
    char took[32];
    trm_human_ms(best_ms, took);
    trm_info("computing the adopted map task %u again, as a check; it took %s", self->task - first_map, took);
    self->attempt = trm_tasks_at(on->tasks, self->task)->attempts;
    trm_tasks_queue(on->tasks, self->task, true);
}

bool trm_reuse_check_end(trm_reuse_check *self, const trm_dispatch *on)
{
    if (!self->is_open)
        return true;
    uint32_t state = trm_tasks_at(on->tasks, self->task)->state;
    self->is_open = state == TRM_SOFT_RUNNING || state == TRM_SOFT_QUEUED;
    return !self->is_open;
}
