/* The commands that say where committed runs are: in a rank's store, in the checkpoint, or nowhere. See
 * table.h for the rules, and command.h for the forms. */
#include "jobs/table/table_self.h"

/* ---- Lists of runs ----------------------------------------------------------------------------------- */

typedef struct change {
    trm_table_job *job;
    uint64_t epoch;
    uint32_t rank; /* of MOVE and FOUND */
    trm_output_ref ref;
    uint32_t stage;
    trm_table_task *task;
} change;

static bool is_same_attempt(const change *self)
{
    return self->task->state == TRM_TASK_COMMITTED && self->task->attempt == self->ref.attempt;
}

void trm_table_reopen(trm_table_job *job, uint32_t stage, uint32_t task, uint64_t epoch)
{
    trm_table_task *row = &job->task[task];
    job->stage[stage].live -= trm_table_is_live(row, epoch);
    job->stage[stage].committed--;
    row->attempt++;
    row->state = TRM_TASK_PENDING;
    row->saved = 0;
    if (row->is_logged) /* cannot fail */
        trm_partition_sets_put(&job->partitions, &job->stages, stage, task, (trm_partition_set){0});
    row->is_logged = 0;
    trm_stage_set_add(&job->active, stage);
}

static bool lose(const change *self)
{
    if (!is_same_attempt(self) || self->task->epoch != self->ref.epoch)
        return false;
    self->job->stage[self->stage].lost++;
    trm_table_reopen(self->job, self->stage, self->ref.task, self->epoch);
    return true;
}

static bool move(const change *self)
{
    if (!is_same_attempt(self) || self->task->epoch != self->ref.epoch)
        return false;
    self->job->stage[self->stage].live += !trm_table_is_live(self->task, self->epoch);
    self->task->epoch = (uint32_t)self->epoch;
    self->task->rank = (uint16_t)self->rank;
    self->task->dropped = 0;
    trm_stage_set_add(&self->job->stored, self->stage);
    return true;
}

static bool find(const change *self)
{
    trm_table_task *task = self->task;
    bool is_lost =
        task->state == TRM_TASK_PENDING && task->counted && task->attempt == self->ref.attempt + 1ULL;
    bool was_there = task->epoch == self->epoch && task->rank == self->rank;
    if (!is_lost || !was_there || task->dropped)
        return false;
    if (self->job->stage[self->stage].versions.has_changed) /* the run may derive from a replaced one */
        return false;
    task->attempt--;
    task->state = TRM_TASK_COMMITTED;
    self->job->stage[self->stage].committed++;
    self->job->stage[self->stage].live++;
    trm_stage_set_add(&self->job->active, self->stage);
    return true;
}

static bool save(const change *self)
{
    if (!is_same_attempt(self))
        return false;
    self->task->saved = 1;
    trm_stage_set_add(&self->job->saved, self->stage);
    return true;
}

typedef struct rule {
    const char *name;
    bool has_rank;
    bool (*apply)(const change *self); /* returns whether the table accepts the change */
} rule;

static const rule rules[] = {[TRM_COMMAND_LOST] = {"LOST", false, lose},
                             [TRM_COMMAND_MOVE] = {"MOVE", true, move},
                             [TRM_COMMAND_FOUND] = {"FOUND", true, find},
                             [TRM_COMMAND_SAVED] = {"SAVED", false, save}};

static bool is_list_of_runs(trm_reader check)
{
    trm_output_ref ref;
    for (uint32_t previous = 0; trm_reader_left(&check);)
        trm_output_ref_decode(&ref, &previous, &check);
    return trm_reader_done(&check);
}

/* Returns false if self->ref names no task that leaves a run. */
static bool look_up(change *self)
{
    const trm_stages *stages = &self->job->stages;
    self->stage = trm_stages_find(stages, self->ref.task);
    if (self->stage == stages->count || !stages->at[self->stage].partitions)
        return false;
    self->task = &self->job->task[self->ref.task];
    return true;
}

static trm_status apply_runs(trm_table *self, trm_command_type type, uint32_t number, trm_reader *body,
                             const trm_table_watch *watch, trm_err *err)
{
    const rule *by = &rules[type];
    change one = {.job = self->jobs[number], .epoch = trm_get_varint(body)};
    if (by->has_rank)
        one.rank = (uint32_t)trm_get_varint_max(body, TRM_RANKS_MAX - 1);
    if (!is_list_of_runs(*body))
        return malformed(err, by->name);
    for (uint32_t previous = 0; trm_reader_left(body);) {
        trm_output_ref_decode(&one.ref, &previous, body);
        bool accepted = !job_is_closed(self, one.job, one.epoch) && look_up(&one) && by->apply(&one);
        self->refused += !accepted;
        if (watch && watch->lost && type == TRM_COMMAND_LOST)
            watch->lost(watch->context, number, &one.ref, accepted);
        if (watch && watch->adopted && by->has_rank)
            watch->adopted(watch->context, number, one.rank, &one.ref, accepted);
    }
    return TRM_OK;
}

/* ---- Sets of stages ---------------------------------------------------------------------------------- */

static void hold(trm_table_job *job, const trm_stage_set *stages)
{
    trm_stage_set_copy(&job->held, stages);
    trm_stage_set_unite(&job->active, stages);
}

static void replace_checkpoint(trm_table_job *job, const trm_stage_set *stages)
{
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&job->saved, &i);) {
        if (trm_stage_set_has(stages, i))
            continue;
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++)
            job->task[task].saved = 0;
        trm_stage_set_remove(&job->saved, i);
    }
    job->checkpoints++;
}

trm_status trm_table_apply_to_runs(trm_table *self, trm_command_type type, uint32_t number, trm_reader *body,
                                   const trm_table_watch *watch, trm_err *err)
{
    if (type != TRM_COMMAND_HOLD && type != TRM_COMMAND_CHECKPOINT && type != TRM_COMMAND_FORGET)
        return apply_runs(self, type, number, body, watch, err);
    trm_table_job *job = self->jobs[number];
    trm_stage_set stages;
    trm_stage_set_clear(&stages);
    uint64_t epoch = trm_get_varint(body);
    trm_stage_set_decode(&stages, job->stages.count, body);
    if (!trm_reader_done(body))
        return malformed(err, "HOLD, CHECKPOINT or FORGET");
    if (job_is_closed(self, job, epoch))
        self->refused++;
    else if (type == TRM_COMMAND_HOLD)
        hold(job, &stages);
    else if (type == TRM_COMMAND_FORGET)
        trm_table_forget(job, &stages);
    else
        replace_checkpoint(job, &stages);
    return TRM_OK;
}
