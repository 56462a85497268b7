/* See reclaim.h. */
#include "scheduler/master/data/reclaim.h"

#include <assert.h>

static bool is_back(const trm_dispatch *on, uint32_t task)
{
    const trm_soft_task *soft = trm_tasks_at(on->tasks, task);
    const trm_table_task *known = &on->turn->job->task[task];
    if (!soft->was_out_of_reach || (soft->state != TRM_SOFT_QUEUED && soft->state != TRM_SOFT_RUNNING))
        return false;
    assert(known->state == TRM_TASK_PENDING && known->epoch == on->turn->epoch);
    return !known->dropped && trm_rank_serves(trm_ranks_at(on->ranks, known->rank)) &&
           !trm_bisection_has(on->bisection, task);
}

static void reclaim(const trm_dispatch *on, uint32_t task)
{
    uint32_t rank = on->turn->job->task[task].rank, previous = 0;
    trm_output_ref ref = {
        .epoch = on->turn->epoch, .task = task, .attempt = trm_tasks_at(on->tasks, task)->attempt};
    trm_attempts_cancel_all(on->attempts, task);
    trm_tasks_decide(on->tasks, task, TRM_SOFT_PREPARED, rank, ref.attempt);
    trm_writer *out = trm_proposals_begin(on->proposals, TRM_COMMAND_FOUND);
    trm_put_varint(out, on->turn->epoch);
    trm_put_varint(out, rank);
    trm_output_ref_encode(&ref, &previous, out);
    trm_proposals_end(on->proposals);
}

void trm_reclaim_runs(const trm_dispatch *on)
{
    const trm_table_job *job = on->turn->job;
    uint64_t count = 0;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);) {
        if (job->stage[i].committed == job->stage[i].counted)
            continue;
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++) {
            if (!is_back(on, task))
                continue;
            reclaim(on, task);
            count++;
        }
    }
    if (count)
        trm_events_count(on->events, "found", count);
}
