/* Which tasks of a side stage run (trm_stage_gathers). The table commits the others without an attempt, as
 * soon as the stage exists and its data set has been complete. Until then none of them can have begun. */
#include "jobs/table/table_self.h"

#define ONE_FILE_BYTES_MAX                                                                                   \
    (1u << 20) /* which one task merges in a few milliseconds. Stored logs depend on it */

static void spare(trm_table_job *job, uint32_t stage, uint32_t begin, uint32_t end, uint64_t epoch)
{
    trm_table_stage *sum = &job->stage[stage];
    for (uint32_t i = begin; i < end; i++)
        job->task[i] =
            (trm_table_task){.state = TRM_TASK_COMMITTED, .epoch = (uint32_t)epoch, .empty = 1, .counted = 1};
    sum->committed = sum->live = sum->counted = end - begin;
}

static void choose(trm_table_job *job, uint32_t stage, uint64_t epoch)
{
    const trm_stage *at = &job->stages.at[stage];
    const trm_table_stage *data = &job->stage[at->edge[0].stage];
    if (job->stage[stage].committed || data->counted < data->tasks)
        return;
    if (data->shared >> at->source & 1)
        spare(job, stage, at->begin, at->end, epoch);
    else if (data->data_bytes > ONE_FILE_BYTES_MAX && at->end - at->begin > 1)
        spare(job, stage, at->begin, at->begin + 1, epoch);
    else
        spare(job, stage, at->begin + 1, at->end, epoch);
}

void trm_table_choose_side_tasks(trm_table_job *job, uint32_t stage, const trm_commit *commit, uint64_t epoch)
{
    const trm_stage *at = &job->stages.at[stage];
    trm_table_stage *sum = &job->stage[stage];
    if (at->names)
        sum->data_bytes += commit->counters.value[TRM_COUNTER_RUN_BYTES_RAW];
    if (sum->tasks == 1)
        sum->shared = commit->output[0].crc & at->names;
    if (sum->counted < sum->tasks)
        return;
    for (uint32_t i = stage + 1; i < job->stages.count; i++)
        if (trm_stage_gathers(&job->stages.at[i]))
            choose(job, i, epoch);
}
