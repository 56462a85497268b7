/* See time_limit.h. */
#include "scheduler/master/tasks/time_limit.h"

#include <stdio.h>

_Static_assert(TRM_LAUNCH_END_MS >= TRM_SAVE_STOP_MS + TRM_FLUSH_MS + TRM_BYE_MS, "a launch can end in time");

uint64_t trm_time_limit_ns(const trm_spec *spec)
{
    uint64_t end_ns = TRM_LAUNCH_END_MS * TRM_NS_PER_MS;
    return spec->deadline_ns > end_ns ? spec->deadline_ns - end_ns : spec->deadline_ns != 0;
}

/* The time left for running tasks. */
static uint64_t left_ns(const trm_turn *turn)
{
    uint64_t until_ns = trm_turn_in(turn, TRM_LAUNCH_END_MS), deadline_ns = turn->config->spec->deadline_ns;
    return deadline_ns > until_ns ? deadline_ns - until_ns : 0;
}

uint64_t trm_time_limit_tasks(const trm_turn *turn, const trm_tasks *tasks, uint32_t stage)
{
    const trm_soft_stage *in = trm_tasks_stage(tasks, stage);
    uint64_t us = in->task_us;
    if (in->saves || in->replays || turn->config->spec->is_restartable)
        return UINT64_MAX;
    return turn->config->spec->deadline_ns && us ? left_ns(turn) / 1000 / us : UINT64_MAX;
}

static const char *time_text(uint64_t ms, char out[32])
{
    if (ms < 1000) {
        snprintf(out, 32, "%u ms", (unsigned)ms);
        return out;
    }
    bool minutes = ms >= 120000;
    snprintf(out, 32, "%llu %s", (unsigned long long)(ms / (minutes ? 60000 : 1000)), minutes ? "min" : "s");
    return out;
}

static uint32_t find_running(const trm_turn *turn, const trm_attempts *attempts)
{
    for (uint32_t i = 0; i < turn->config->ranks; i++) {
        uint32_t first = trm_attempts_of_rank(attempts, i);
        if (first != TRM_RUNNING_NONE)
            return trm_attempts_at(attempts, first)->task;
    }
    return TRM_TASK_NONE;
}

/* Whether the next launch would get no further than this one. After a failover the master cannot tell,
 * because it does not know what finished earlier. */
static bool is_in_vain(const trm_turn *turn, const trm_tasks *tasks)
{
    if (turn->config->spec->queue.dir) /* its commands had the time */
        return false;
    if (trm_tasks_keep_progress(tasks))
        return false;
    return turn->config->spec->has_full_time && !turn->follows && !trm_tasks_learnt_ns(tasks);
}

uint64_t trm_time_limit_left_ns(const trm_turn *turn)
{
    return left_ns(turn);
}

uint64_t trm_time_limit_progress(const trm_turn *turn)
{
    uint64_t counted = 0;
    for (uint32_t i = 0; i < turn->job->stages.count; i++)
        counted += turn->job->stage[i].counted;
    return counted;
}

static const char *goes_on(const trm_turn *turn)
{
    return !trm_spec_can_resume(turn->config->spec) ? "" : "; run the same command to resume the job";
}

static void stop_late(const trm_turn *turn, const trm_tasks *tasks, const trm_attempts *attempts)
{
    char name[TRM_TASK_NAME_BYTES];
    uint32_t running = find_running(turn, attempts);
    if (!is_in_vain(turn, tasks) || running == TRM_TASK_NONE) {
        trm_turn_end(turn, TRM_ENDING_INTERRUPT, TRM_OK, "stopped shortly before the time limit%s",
                     goes_on(turn));
        return;
    }
    trm_task_name(turn, running, name);
    trm_turn_end(turn, TRM_ENDING_FAIL, TRM_EFAILED,
                 "no task finished before the time limit, and %s is still running: give the job more time, "
                 "or start it again with smaller tasks (--split-size, --tasks, --partitions, "
                 "--task-records); a longer task needs trm_save, or restart files and --restartable",
                 name);
}

static void stop_early(const trm_turn *turn, const trm_tasks *tasks, uint32_t stage)
{
    char takes[32], left[32];
    trm_turn_end(turn, TRM_ENDING_INTERRUPT, TRM_OK,
                 "stopped %s before the time limit (%u s are reserved for shutdown): another %s task takes "
                 "about %s and would be cut off%s",
                 time_text(left_ns(turn) / TRM_NS_PER_MS + TRM_LAUNCH_END_MS, left), TRM_LAUNCH_END_MS / 1000,
                 trm_stage_kind_name(turn->job->stages.at[stage].kind),
                 time_text(trm_tasks_stage(tasks, stage)->task_us / 1000, takes), goes_on(turn));
}

void trm_time_limit_step(const trm_turn *turn, trm_ranks *ranks, const trm_tasks *tasks,
                         const trm_attempts *attempts, trm_stage_set *late, uint64_t *wake_ns)
{
    uint32_t first_late = turn->job->stages.count;
    bool goes_on = false, faster = false;
    if (!turn->config->spec->deadline_ns)
        return;
    if (!left_ns(turn)) {
        stop_late(turn, tasks, attempts);
        return;
    }
    trm_wake_at(wake_ns, turn->config->spec->deadline_ns - TRM_LAUNCH_END_MS * TRM_NS_PER_MS);
    if (trm_ranks_await_resync(ranks, wake_ns))
        return;
    for (uint32_t i = trm_attempts_next_stage(attempts, 0); i < turn->job->stages.count;
         i = trm_attempts_next_stage(attempts, i + 1))
        goes_on |= trm_attempts_go_on(attempts, i);
    for (uint32_t i = trm_table_next_active(turn->job, 0); i < turn->job->stages.count;
         i = trm_table_next_active(turn->job, i + 1)) {
        bool waits = trm_tasks_may_run(tasks, i), in_time = trm_time_limit_tasks(turn, tasks, i);
        goes_on |= waits && in_time;
        bool is_late = waits && !in_time;
        faster |= trm_stage_set_has(late, i) && !is_late;
        (is_late ? trm_stage_set_add : trm_stage_set_remove)(late, i);
        first_late = is_late && i < first_late ? i : first_late;
    }
    if (faster)
        trm_ranks_all_want(ranks); /* tasks are faster than estimated */
    if (first_late < turn->job->stages.count && !goes_on)
        stop_early(turn, tasks, first_late);
}
