/* Keeps a result from mixing two versions of a task's output.
 *
 * A task whose run is lost runs again, and user code may then emit other pairs. So its commit has a checksum
 * of the run. If that differs from the one before, the commit withdraws all tasks that derive from its stage:
 * they are pending again, and their totals are taken back. If one of them cannot be withdrawn, the table
 * refuses the commit.
 *
 * The order of the commits does not show who has read which version, because a rank may still have a copy of
 * the old run. So a commit also says which attempts it has read, and a reader of a stage that has changed
 * must have read the committed ones.
 *
 * Bundled kernels commit without a checksum, as do the logs of 0.6.0 and earlier releases. */
#include "jobs/table/table_self.h"

#include <assert.h>

#define WITHDRAWN 1u /* in place of a checksum: nothing that counts derives from the last output */

static_assert(!(WITHDRAWN & TRM_CHECKSUM_MARK), "no run has this checksum");

/* ---- Readers of old attempts ---- */

static bool reads_changed_stage(const trm_table_job *job, const trm_stage *reader)
{
    for (uint32_t edge = 0; edge < reader->edges; edge++)
        if (job->stage[reader->edge[edge].stage].versions.has_changed)
            return true;
    return false;
}

static bool has_read_old_attempts(const trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    const trm_stage *reader = &job->stages.at[stage];
    uint32_t sum = 0;
    if (!trm_stages_reads_runs(&job->stages, stage) || !reads_changed_stage(job, reader))
        return false;
    for (uint32_t edge = 0; edge < reader->edges; edge++) {
        if (trm_stages_edge_has_shares(&job->stages, reader, edge)) /* their reader checks them itself */
            continue;
        trm_stage_span sources = trm_stages_sources(&job->stages, reader, commit->task, edge);
        for (uint32_t i = sources.first; i < sources.first + sources.width; i++) {
            if (job->task[i].state != TRM_TASK_COMMITTED)
                return true;
            if (!job->task[i].empty)
                sum = trm_versions_add(sum, i, job->task[i].attempt);
        }
    }
    return sum != commit->read_attempts;
}

/* ---- Comparing a repeat ---- */

typedef enum likeness { SAME, OTHER, UNKNOWN } likeness;

/* No reader can start before the stage is whole, so only its last commit needs a verdict. */
static likeness compare_with_past(const trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    const trm_table_stage *sum = &job->stage[stage];
    if (sum->versions.past == WITHDRAWN || sum->versions.known + 1 < sum->tasks)
        return SAME;
    if (trm_table_checksum(job, stage, commit->task))
        return SAME;
    uint32_t now = trm_table_checksum_with(job, stage, commit->task, commit->output[0].checksum);
    return now == sum->versions.past ? SAME : OTHER;
}

static likeness compare(const trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    uint32_t before = trm_table_checksum(job, stage, commit->task);
    if (!job->task[commit->task].counted || !job->stages.at[stage].partitions)
        return SAME;
    if (job->stage[stage].versions.past)
        return compare_with_past(job, stage, commit);
    if (!before)
        return UNKNOWN;
    return before == WITHDRAWN || before == commit->output[0].checksum ? SAME : OTHER;
}

/* ---- What derives from a stage ---- */

/* Any split points give a right result, and a driver sees only totals and side data sets. */
static bool passes_pairs_on(const trm_stage *stage)
{
    return stage->kind == TRM_STAGE_MAP || stage->kind == TRM_STAGE_FOLD || stage->kind == TRM_STAGE_REDUCE;
}

static bool reads_one_of(const trm_stage *reader, const trm_stage_set *stages)
{
    for (uint32_t edge = 0; edge < reader->edges; edge++)
        if (trm_stage_set_has(stages, reader->edge[edge].stage))
            return true;
    return false;
}

static bool is_answered(const trm_table_job *job, uint32_t stage)
{
    uint32_t call = job->stages.at[stage].call;
    return call != TRM_CALL_NONE && job->calls.at[call - 1].is_done;
}

/* Whether the stage has made a value or a driver's totals. Neither can be replaced. */
static bool is_final(const trm_table_job *job, uint32_t stage)
{
    const trm_table_stage *sum = &job->stage[stage];
    if (job->stages.at[stage].kind == TRM_STAGE_SIDE)
        return sum->versions.known || sum->versions.past;
    if (sum->shared)
        return true;
    return is_answered(job, stage) && job->calls.at[job->stages.at[stage].call - 1].totals_count;
}

/* Sets *out to `stage` and all that derive from it. Returns false, with only some of them, if one is final.
 */
static bool find_derived(const trm_table_job *job, uint32_t stage, trm_stage_set *out)
{
    trm_stage_set_clear(out);
    for (uint32_t i = stage; i < job->stages.count; i++) {
        const trm_stage *at = &job->stages.at[i];
        if (i != stage && !reads_one_of(at, out))
            continue;
        if (at->kind != TRM_STAGE_DRIVER && at->kind != TRM_STAGE_SAMPLE && is_final(job, i))
            return false;
        if (passes_pairs_on(at))
            trm_stage_set_add(out, i);
    }
    return true;
}

/* After the last part, the result may be on its way into place. */
static bool is_needed(const trm_table_job *job, uint32_t stage)
{
    trm_table_stage output = trm_table_output(job);
    return output.committed < output.tasks && trm_table_wants(job, stage);
}

trm_table_verdict trm_table_judge(const trm_table_job *job, const trm_commit *commit)
{
    uint32_t stage = trm_stages_find(&job->stages, commit->task);
    trm_stage_set derived;
    assert(stage < job->stages.count);
    if (!commit->output[0].checksum)
        return TRM_COMMIT_FITS;
    if (has_read_old_attempts(job, stage, commit))
        return TRM_COMMIT_STALE;
    likeness is = compare(job, stage, commit);
    if (is == SAME)
        return TRM_COMMIT_FITS;
    if (!is_needed(job, stage))
        return TRM_COMMIT_NEEDLESS;
    if (find_derived(job, stage, &derived))
        return TRM_COMMIT_REPLACES;
    return is == OTHER ? TRM_COMMIT_CONTRADICTS
                       : TRM_COMMIT_FITS; /* a job of an earlier release must go on */
}

/* ---- Withdrawing ---- */

/* An earlier release has kept no share to take back. */
void trm_table_uncount(trm_table_job *job, uint32_t stage, uint32_t task)
{
    if (!job->task[task].counted || is_answered(job, stage) || !trm_table_checksum(job, stage, task))
        return;
    trm_table_take_back_share(job, stage, task);
    job->task[task].counted = 0;
    job->task[task].has_counters = 1;
    job->stage[stage].counted--;
}

/* Returns whether the task was committed. */
static bool withdraw_task(trm_table_job *job, uint32_t stage, uint32_t task, uint64_t epoch)
{
    trm_output_file *parts = trm_table_parts(job, task);
    trm_table_uncount(job, stage, task);
    if (trm_table_checksum(job, stage, task))
        job->checksum[task] = WITHDRAWN;
    if (job->task[task].state == TRM_TASK_PENDING)
        return false;
    job->stage[stage].published -= job->task[task].state == TRM_TASK_PUBLISHED;
    trm_table_reopen(job, stage, task, epoch);
    if (parts)
        memset(parts, 0, job->identity.outputs * sizeof *parts);
    return true;
}

/* A forgotten stage has no runs, so its next reader has it computed again. */
static void withdraw_stage(trm_table_job *job, uint32_t stage, const trm_table_change *by)
{
    trm_table_stage *sum = &job->stage[stage];
    if (sum->versions.past)
        sum->versions.past = WITHDRAWN;
    if (sum->is_forgotten) {
        sum->is_void = false;
        sum->live = 0;
        return;
    }
    for (uint32_t i = job->stages.at[stage].begin; sum->counted && i < job->stages.at[stage].end; i++) {
        bool was_committed = withdraw_task(job, stage, i, by->epoch);
        if (was_committed && by->watch && by->watch->withdrawn)
            by->watch->withdrawn(by->watch->context, i, by->task);
    }
}

void trm_table_replace(trm_table_job *job, const trm_table_change *by)
{
    uint32_t stage = trm_stages_find(&job->stages, by->task);
    trm_stage_set derived;
    find_derived(job, stage, &derived);
    trm_table_uncount(job, stage, by->task);
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&derived, &i);) {
        job->stage[i].versions.has_changed = true;
        if (i != stage)
            withdraw_stage(job, i, by);
    }
}

bool trm_table_note_version(trm_table_job *job, uint32_t stage, const trm_commit *commit)
{
    if (!commit->output[0].checksum)
        return true;
    /* The totals of an earlier release's attempt are unknown, so this attempt's stand for them. */
    bool lacks_share = !job->task[commit->task].counted || !trm_table_checksum(job, stage, commit->task);
    if (lacks_share && !is_answered(job, stage) &&
        !trm_table_keep_share(job, commit->task, commit->totals, commit->totals_len))
        return false;
    return trm_table_set_checksum(job, stage, commit->task, commit->output[0].checksum);
}
