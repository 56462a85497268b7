#include "scheduler/master/status/overview.h"

#include "scheduler/master/tasks/bisection.h"

#include <assert.h>

/* The first stage that is still needed and has unfinished tasks: at the latest, one that writes parts or the
 * driver. Such a stage exists until all parts are committed. */
static uint32_t stage_now(const trm_table_job *job)
{
    uint32_t stage = trm_table_next_active(job, 0);
    while (!trm_table_wants(job, stage) || job->stage[stage].committed == job->stage[stage].tasks)
        stage = trm_table_next_active(job, stage + 1);
    return stage;
}

const char *trm_overview_phase(const trm_turn *turn)
{
    const trm_table_job *job = turn->job;
    if (turn->life == TRM_LIFE_BEGIN)
        return "starting";
    if (!job || turn->life != TRM_LIFE_RUN)
        return turn->life == TRM_LIFE_ENDED ? "ended" : "ending";
    trm_table_stage output = trm_table_output(job);
    if (output.committed == output.tasks)
        return "publishing";
    unsigned kind = job->stages.at[stage_now(job)].kind;
    return kind == TRM_STAGE_DRIVER                             ? "deciding"
           : kind == TRM_STAGE_REDUCE || kind == TRM_STAGE_FOLD ? "reducing"
           : kind == TRM_STAGE_MAP                              ? "mapping"
           : kind == TRM_STAGE_SIDE                             ? "sharing"
           : kind == TRM_STAGE_SCAN                             ? "scanning"
                                                                : "sampling";
}

/* Whether the rank is mapping input files (not a data set). If not, its last pulse describes maps that have
 * since been committed. */
static bool is_mapping(const trm_turn *turn, const trm_attempts *attempts, uint32_t rank)
{
    const trm_stages *stages = &turn->job->stages;
    for (uint32_t i = trm_attempts_next_stage(attempts, 0); i < stages->count;
         i = trm_attempts_next_stage(attempts, i + 1))
        if (stages->at[i].kind == TRM_STAGE_MAP && trm_stages_reads_files(stages, i) &&
            trm_attempts_count_of(attempts, rank, i))
            return true;
    return false;
}

/* The first of the stages that the driver added most recently; 0 if there is no driver, or if its own stage
 * is the last. */
static uint32_t first_asked(const trm_table_job *job)
{
    uint32_t stage = job->stages.count;
    while (stage && (job->stages.at[stage - 1].kind != TRM_STAGE_DRIVER || !job->stage[stage - 1].committed))
        stage--;
    return stage < job->stages.count ? stage : 0;
}

/* A driver or side stage has no job of its own: it counts for the job whose result it reads. */
static trm_working working_of(const trm_table_job *job, uint32_t stage)
{
    assert(stage < job->stages.count);
    const trm_stage *owner = &job->stages.at[stage];
    while (!trm_stage_kind_has_job(owner->kind) && owner->edges)
        owner = &job->stages.at[owner->edge[0].stage];
    return (trm_working){.kind = job->stages.at[stage].kind, .job = owner->job, .call = owner->call};
}

static void put_call(const trm_turn *turn, uint32_t first, trm_progress *out)
{
    const trm_table_job *job = turn->job;
    while (first + 1 < job->stages.count && job->stage[first].committed == job->stage[first].tasks)
        first++;
    out->job = turn->config->submission->metadata.job[working_of(job, first).job].name;
    out->calls += job->calls.answers;
}

static bool is_of(const trm_table_job *job, uint32_t stage, const trm_working *work)
{
    trm_working own = working_of(job, stage);
    return own.kind == work->kind && own.job == work->job && own.call == work->call;
}

/* Counts stages as users do: a job's map stages, one per source and all adjacent, count as one. */
static void count_stages(const trm_table_job *job, trm_progress *out)
{
    bool is_done = false;
    for (uint32_t i = 0; i < job->stages.count; i++) {
        trm_working before = working_of(job, i ? i - 1 : 0);
        if (i == 0 || !is_of(job, i, &before)) {
            out->stages++;
            out->stages_done += is_done;
            is_done = true;
        }
        is_done &= job->stage[i].committed == job->stage[i].tasks || !trm_table_wants(job, i);
    }
    out->stages_done += is_done;
}

/* Lists `stage` as in progress. */
static void add_working(const trm_table_job *job, uint32_t stage, trm_progress *out)
{
    uint32_t i = 0;
    while (i < out->working_count && !is_of(job, stage, &out->working[i]))
        i++;
    if (i == out->working_count && i < TRM_PROGRESS_WORKING_MAX)
        out->working[out->working_count++] = working_of(job, stage);
}

static void put_working(const trm_turn *turn, const trm_tasks *tasks, trm_progress *out)
{
    const trm_table_job *job = turn->job;
    trm_table_stage output = trm_table_output(job);
    uint32_t files = turn->config->submission->plan.tasks; /* tasks that read input files */
    if (!trm_turn_runs(turn) || !tasks || output.committed == output.tasks)
        return;
    add_working(job, stage_now(job), out);
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (trm_tasks_stage(tasks, i)->running)
            add_working(job, i, out);
    for (uint32_t i = 0; i < job->stages.count; i++)
        for (uint32_t k = 0; k < out->working_count; k++) {
            trm_stage_progress *is = &out->working[k].is;
            if (!is_of(job, i, &out->working[k]))
                continue;
            is->total += job->stage[i].tasks;
            is->done += job->stage[i].committed;
            is->running += trm_tasks_stage(tasks, i)->running;
            out->working[k].reads_input = job->stages.at[i].kind == TRM_STAGE_MAP &&
                                          trm_stages_reads_files(&job->stages, i) && is->total == files;
        }
}

static uint32_t count_unsaved(const trm_table_job *job)
{
    trm_stage_set frontier;
    uint32_t count = 0;
    trm_table_frontier(job, &frontier);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&frontier, &i);)
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++)
            count += trm_table_is_unsaved(&job->task[task]);
    return count;
}

void trm_overview_add_job(const trm_turn *turn, const trm_ranks *ranks, const trm_tasks *tasks,
                          const trm_attempts *attempts, trm_progress *out)
{
    const trm_table_job *job = turn->job;
    uint32_t first = turn->life < TRM_LIFE_END ? first_asked(job) : 0;
    if (first)
        put_call(turn, first, out);
    for (uint32_t i = 0; i < job->stages.count; i++) {
        trm_stage_progress *of = &out->of[job->stages.at[i].kind];
        of->total += i < first ? 0 : job->stage[i].tasks;
        of->done += i < first ? 0 : job->stage[i].committed;
        of->running += tasks ? trm_tasks_stage(tasks, i)->running : 0;
        out->attempts_failed += job->stage[i].failures;
        out->outputs_lost += job->stage[i].lost;
    }
    out->has_driver = trm_table_has_driver(job);
    out->has_record_tasks = trm_metadata_cuts_by_records(&turn->config->submission->metadata);
    out->has_saved_states = tasks && trm_tasks_keep_progress(tasks) && !turn->config->spec->is_restartable;
    out->unsaved = turn->life >= TRM_LIFE_END ? count_unsaved(job) : 0;
    count_stages(job, out);
    put_working(turn, tasks, out);
    const trm_metadata *metadata = &turn->config->submission->metadata;
    if (out->working_count && metadata->jobs_count > 1)
        out->working_job = metadata->job[out->working[0].job].name;
    out->bytes_in = job->counters.value[TRM_COUNTER_MAP_BYTES_IN];
    out->records_in = job->counters.value[TRM_COUNTER_MAP_RECORDS_IN];
    out->records_skipped = job->skips_count;
    for (uint32_t i = 0; i < turn->config->ranks && attempts; i++) {
        const trm_rank *rank = trm_ranks_at(ranks, i);
        if (rank->state != TRM_RANK_READY || !is_mapping(turn, attempts, i))
            continue;
        out->bytes_in += rank->pulse.bytes_in;
        out->records_in += rank->pulse.records_in;
    }
}

bool trm_overview_blames_record(const trm_turn *turn, const trm_failure *failure)
{
    if (!trm_status_blames_kernel(failure->status) ||
        !trm_stages_has(&turn->job->stages, failure->task, TRM_STAGE_MAP))
        return false;
    return failure->status == TRM_EREFUSED ||
           turn->job->task[failure->task].failures >= turn->config->spec->attempts_max;
}
