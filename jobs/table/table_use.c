/* How far a job is, which runs it still needs, and the record of those that ranks may delete. See table.h. */
#include "jobs/table/table_self.h"

bool trm_table_is_driven(const trm_table_job *job)
{
    uint32_t last = job->stages.count - 1;
    return job->stages.at[last].kind == TRM_STAGE_DRIVER && !trm_stage_prints(&job->stages.at[last]) &&
           !job->stage[last].committed;
}

static void add_stage(trm_table_stage *sum, const trm_table_stage *of)
{
    sum->tasks += of->tasks;
    sum->committed += of->committed;
    sum->live += of->live;
    sum->published += of->published;
    sum->counted += of->counted;
    sum->failures += of->failures;
    sum->lost += of->lost;
}

trm_table_stage trm_table_kind(const trm_table_job *job, trm_stage_kind kind)
{
    trm_table_stage sum = {0};
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (job->stages.at[i].kind == kind)
            add_stage(&sum, &job->stage[i]);
    return sum;
}

trm_table_stage trm_table_output(const trm_table_job *job)
{
    trm_table_stage sum = {0};
    for (uint32_t i = trm_stages_parts(&job->stages); i < job->stages.count; i++)
        add_stage(&sum, &job->stage[i]);
    sum.tasks += trm_table_is_driven(job);
    return sum;
}

/* Whether the call or side data set that a driver waits for is complete. */
static bool is_answered(const trm_table_job *job, uint32_t stage)
{
    if (job->stages.at[stage].kind == TRM_STAGE_SIDE)
        return job->stage[stage].committed == job->stage[stage].tasks;
    return job->calls.at[job->stages.at[stage].call - 1].is_done;
}

bool trm_table_has_inputs(const trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = &job->stages.at[stage];
    if (at->kind == TRM_STAGE_DRIVER)
        return !at->edges || is_answered(job, at->edge[0].stage);
    for (uint32_t i = 0; i < at->edges; i++) {
        const trm_table_stage *input = &job->stage[at->edge[i].stage];
        if ((job->stages.at[at->edge[i].stage].partitions ? input->live : input->committed) < input->tasks)
            return false;
    }
    for (uint32_t i = 0; i < at->sides; i++)
        if (job->stage[at->side[i]].committed < job->stage[at->side[i]].tasks)
            return false;
    return true;
}

/* One backward pass is enough, because a stage's inputs have lower numbers. It visits only the active
 * stages, which include all that have changed: no other stage makes its inputs needed.
 *
 * A driver may request any data set that no later one has replaced. Its direct inputs are kept too, in case
 * it is lost, but not their inputs: otherwise a loop would keep all its rounds. If a reader needs a dropped
 * data set after all, it is recomputed starting from the checkpoint or the input files. */
void trm_table_update_use(trm_table_job *job)
{
    bool driven = trm_table_is_driven(job);
    uint32_t replaced = 0;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);)
        job->use[i] = 0;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);) {
        trm_stage *at = &job->stages.at[i];
        bool is_whole = job->stage[i].committed == job->stage[i].tasks;
        bool is_current = driven && at->names & ~replaced;
        replaced |= at->names;
        /* A job starts when the driver runs it. Once complete, it runs again only if a reader needs its
         * output. */
        if (is_current && job->stage[i].counted < job->stage[i].tasks)
            job->use[i] |= TRM_USE_NOW;
        if (!at->partitions)
            job->use[i] |= TRM_USE_NOW;
        else if (is_current)
            job->use[i] |= TRM_USE_ONCE | TRM_USE_CURRENT;
        else if (trm_stage_set_has(&job->held, i))
            job->use[i] |= TRM_USE_ONCE;
        bool is_to_run = job->use[i] & TRM_USE_NOW && !is_whole;
        uint8_t use = is_to_run ? TRM_USE_NOW | TRM_USE_ONCE : 0;
        if (at->partitions &&
            (is_current || at->kind == TRM_STAGE_FOLD || at->call == TRM_CALL_NONE || !is_whole))
            use |= job->use[i] & TRM_USE_ONCE;
        if (at->kind == TRM_STAGE_DRIVER && at->edges && is_answered(job, at->edge[0].stage))
            use = 0;
        for (uint32_t edge = 0; edge < at->edges; edge++)
            job->use[at->edge[edge].stage] |= use;
        at->is_gone = at->call != TRM_CALL_NONE && at->partitions && is_whole && !job->use[i];
        for (uint32_t edge = 0; use && edge < at->edges; edge++)
            trm_stage_set_add(&job->active, at->edge[edge].stage);
        if (at->partitions ? !job->use[i] : is_whole)
            trm_stage_set_remove(&job->active, i);
    }
}

void trm_table_find_use(trm_table_job *job)
{
    for (uint32_t i = 0; i < job->stages.count; i++)
        trm_stage_set_add(&job->active, i);
    trm_stage_set_copy(&job->stored, &job->active);
    trm_table_update_use(job);
}

/* A lost task is marked too, so that FOUND cannot bring back a run that its rank has deleted. */
static void drop(trm_table_job *job, uint32_t stage, uint64_t epoch)
{
    for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++) {
        trm_table_task *task = &job->task[i];
        if (!task->counted || task->empty)
            continue;
        job->stage[stage].live -= trm_table_is_live(task, epoch);
        task->dropped = 1;
        task->is_logged = 0;
    }
    trm_partition_sets_forget(&job->partitions, stage);
}

void trm_table_drop_unused(trm_table_job *job, uint64_t epoch)
{
    trm_table_update_use(job);
    if (!trm_table_has_driver(job))
        return;
    trm_table_recall(job, epoch);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->stored, &i);) {
        if (trm_stage_set_has(&job->active, i))
            continue;
        if (job->stages.at[i].partitions && !job->stage[i].is_forgotten)
            drop(job, i, epoch);
        trm_stage_set_remove(&job->stored, i);
    }
}

static bool has_runs(const trm_table_job *job, uint32_t stage)
{
    const trm_stage *at = &job->stages.at[stage];
    for (uint32_t i = at->begin; at->partitions && job->stage[stage].committed && i < at->end; i++)
        if (job->task[i].state == TRM_TASK_COMMITTED && !job->task[i].empty)
            return true;
    return false;
}

void trm_table_frontier(const trm_table_job *job, trm_stage_set *out)
{
    trm_stage_set_clear(out);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);)
        if (job->use[i] & (TRM_USE_NOW | TRM_USE_CURRENT) && has_runs(job, i))
            trm_stage_set_add(out, i);
}

static bool is_saved(const trm_table_job *job, uint32_t stage)
{
    if (job->stage[stage].is_void)
        return true;
    for (uint32_t i = job->stages.at[stage].begin; i < job->stages.at[stage].end; i++)
        if (!job->task[i].saved && !job->task[i].empty)
            return false;
    return true;
}

bool trm_table_add_origins(const trm_table_job *job, trm_stage_set *out)
{
    trm_stage_set lineage;
    trm_stage_set_clear(&lineage);
    bool any = false;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->active, &i);) {
        bool awaits_reader = job->use[i] & TRM_USE_CURRENT && !trm_table_wants(job, i);
        if (awaits_reader && job->stage[i].committed < job->stage[i].tasks)
            trm_stage_set_add(&lineage, i);
    }
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&lineage, &i); any = true) {
        if (trm_stage_set_has(&job->saved, i))
            trm_stage_set_add(out, i);
        if (!job->stages.at[i].partitions || is_saved(job, i))
            continue;
        for (uint32_t edge = 0; edge < job->stages.at[i].edges; edge++)
            trm_stage_set_add(&lineage, job->stages.at[i].edge[edge].stage);
    }
    return any;
}
