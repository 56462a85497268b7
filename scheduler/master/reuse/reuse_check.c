/* See reuse_check.h. */
#include "scheduler/master/reuse/reuse_check.h"

#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/diag.h"
#include "runtime/base/human.h"
#include "scheduler/master/tasks/time_limit.h"

static bool is_better(uint32_t took_ms, uint32_t best_ms)
{
    bool are_short = took_ms < TRM_CHECK_SHORT_MS && best_ms < TRM_CHECK_SHORT_MS;
    return are_short ? took_ms > best_ms : took_ms < best_ms;
}

static bool is_worth_beginning(const trm_turn *turn, uint32_t took_ms)
{
    char took[32];
    const trm_spec *spec = turn->config->spec;
    if (took_ms < TRM_CHECK_SHORT_MS)
        return true;
    if (took_ms == TRM_TOOK_UNKNOWN || trm_warning_is_allowed(&spec->warnings, "changed-result"))
        return false;
    trm_human_ms(took_ms, took);
    if (spec->deadline_ns && took_ms * TRM_NS_PER_MS > trm_time_limit_left_ns(turn)) {
        trm_info("no adopted task is checked: the shortest took %s, and less time is left", took);
        return false;
    }
    trm_info("the shortest adopted task took %s: to go on without a check, give --allow changed-result",
             took);
    return true;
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
    self->is_open = is_worth_beginning(on->turn, best_ms);
    if (!self->is_open)
        return;
    trm_info("computing the adopted map task %u again, as a check", self->task - first_map);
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
