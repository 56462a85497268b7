/* The past rounds of a loop, of which the table keeps a summary for each stage and nothing for each task. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/table/table_self.h"
#include "runtime/base/sparse_array.h"

bool trm_table_may_forget(const trm_table_job *job, uint32_t stage)
{
    const trm_table_stage *sum = &job->stage[stage];
    if (!trm_table_has_driver(job) || trm_stage_leaves_parts(&job->stages.at[stage]))
        return false;
    if (sum->is_forgotten || sum->committed < sum->tasks)
        return false;
    return !trm_stage_set_has(&job->active, stage) && !trm_stage_set_has(&job->saved, stage);
}

/* No checkpoint has a stage without runs, so such a stage must stay readable. */
static void forget(trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = &job->stages.at[stage];
    trm_table_stage *sum = &job->stage[stage];
    sum->is_forgotten = true;
    sum->is_void = at->partitions > 0;
    sum->last_attempt = 0;
    for (uint32_t i = at->begin; i < at->end; i++) {
        sum->is_void &= job->task[i].empty;
        if (job->task[i].attempt > sum->last_attempt)
            sum->last_attempt = job->task[i].attempt;
    }
    sum->live = sum->is_void ? sum->tasks : 0;
    trm_sparse_array_clear(job->task, at->begin, at->end, sizeof *job->task);
    trm_table_versions_forget(job, stage);
}

void trm_table_forget(trm_table_job *job, const trm_stage_set *stages)
{
    for (uint32_t i = job->stages.count; trm_stage_set_previous(stages, &i);)
        if (trm_table_may_forget(job, i))
            forget(job, i);
}

void trm_table_recall(trm_table_job *job, uint64_t epoch)
{
    for (uint32_t stage = job->stages.count; trm_stage_set_previous(&job->active, &stage);) {
        trm_table_stage *sum = &job->stage[stage];
        if (!sum->is_forgotten)
            continue;
        for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++)
            job->task[i] = (trm_table_task){.state = TRM_TASK_COMMITTED,
                                            .attempt = sum->last_attempt,
                                            .epoch = (uint32_t)epoch,
                                            .counted = 1,
                                            .empty = sum->is_void,
                                            .dropped = !sum->is_void};
        sum->is_forgotten = sum->is_void = false;
    }
}
