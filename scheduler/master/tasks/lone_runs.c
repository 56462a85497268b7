/* See lone_runs.h. */
#include "scheduler/master/tasks/lone_runs.h"

#include "runtime/base/diag.h"

#define RELEASED_PER_SUCCESS 2u
#define TRIES_IN_COMPANY_MAX 15u /* what trm_task_history can count */

static void release(trm_lone_runs *self, uint32_t task)
{
    assert(trm_tasks_at(self->tasks, task)->queue == TRM_QUEUE_LONE);
    trm_tasks_queue(self->tasks, task, false);
}

void trm_lone_runs_failed(trm_lone_runs *self, const trm_running *attempt)
{
    const trm_turn *turn = self->turn;
    uint64_t age_ms = (uint32_t)(trm_turn_ms(turn) - attempt->ordered_ms);
    bool had_company = trm_tasks_stage(self->tasks, attempt->stage)->running > 1;
    had_company |= self->success_ns && turn->now_ns - self->success_ns < age_ms * TRM_NS_PER_MS;
    had_company &= trm_ranks_sums(self->ranks)->executors > 1; /* otherwise they have only queued */
    bool is_case = trm_turn_runs_user_code(turn) && trm_turn_maps_by_records(turn, attempt->stage);
    trm_tasks_history(self->tasks, attempt->task)->was_crowded =
        is_case && had_company && age_ms < TRM_LONE_QUICK_MS;
    if (self->alone != attempt->task + 1)
        return;
    self->wasted_ms += age_ms + 1;
    self->alone = 0;
}

void trm_lone_runs_succeeded(trm_lone_runs *self, const trm_running *attempt)
{
    char name[TRM_TASK_NAME_BYTES];
    self->success_ns = self->turn->now_ns;
    if (self->alone == attempt->task + 1 && !self->do_tasks_compete) {
        trm_task_name(self->turn, attempt->task, name);
        trm_info("%s had failed beside other tasks, and has succeeded alone: if they compete for licences, "
                 "--executors limits how many run at once",
                 name);
    }
    if (self->alone == attempt->task + 1) {
        self->do_tasks_compete = true;
        self->wasted_ms = self->alone = 0;
    }
    uint32_t task = trm_tasks_first_in(self->tasks, attempt->stage, TRM_QUEUE_LONE);
    for (unsigned left = self->do_tasks_compete * RELEASED_PER_SUCCESS; left && task != TRM_TASK_NONE;) {
        uint32_t next = trm_tasks_next(self->tasks, task);
        trm_task_history *history = trm_tasks_history(self->tasks, task);
        if (history->tries_in_company < TRIES_IN_COMPANY_MAX) {
            history->tries_in_company++;
            release(self, task);
            left--;
        }
        task = next;
    }
}

bool trm_lone_runs_are_needed(const trm_lone_runs *self, uint32_t task)
{
    return trm_tasks_history(self->tasks, task)->was_crowded && self->wasted_ms < TRM_LONE_WASTE_MS;
}

void trm_lone_runs_step(trm_lone_runs *self, uint32_t stage, bool is_hopeless)
{
    const trm_soft_stage *in = trm_tasks_stage(self->tasks, stage);
    uint32_t first = trm_tasks_first_in(self->tasks, stage, TRM_QUEUE_LONE);
    if (first == TRM_TASK_NONE)
        return;
    uint32_t count = trm_tasks_count_in(self->tasks, stage, TRM_QUEUE_LONE);
    bool is_full = count >= TRM_LONE_WAITING_MAX;
    self->is_full |= is_full;
    if (self->wasted_ms >= TRM_LONE_WASTE_MS || (is_hopeless && !in->running)) {
        for (; first != TRM_TASK_NONE; first = trm_tasks_first_in(self->tasks, stage, TRM_QUEUE_LONE))
            release(self, first);
        return;
    }
    uint32_t ordinary = trm_tasks_ordinary(self->tasks, stage);
    bool has_new_work = !is_full && (ordinary || trm_tasks_are_expected(self->tasks));
    if (in->running || in->waiting > count + ordinary || has_new_work)
        return;
    self->alone = first + 1;
    release(self, first);
}
