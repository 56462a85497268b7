/* trm_seed of trireme.h, and trm_case_seed. A seed depends on the equal records before it, so the first
 * executor of a host that needs one reads the source. */
#include "workers/task/task_context.h"

#include "workers/input/record_keys.h"
#include "workers/task/cases.h"
#include "workers/task/stages/pair_cases.h"

#include <stdio.h>
#include <stdlib.h>

static trm_status write_seeds(trm_file *out, void *context, trm_err *err)
{
    const trm_record_cutter *of = context;
    size_t count = of->plan->source[of->source].tasks_end - trm_plan_first_task(of->plan, of->source);
    uint64_t *seeds = malloc(count * sizeof *seeds);
    if (!seeds)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the seeds of %zu tasks", count);
    trm_status status = trm_read_task_seeds(of, seeds, err);
    if (status == TRM_OK)
        status = out->fs->ops->write_at(out, 0, seeds, count * sizeof *seeds, err);
    free(seeds);
    return status;
}

static trm_status read_seed(trm_executor_env *env, uint32_t source, uint32_t index, uint64_t *out,
                            trm_err *err)
{
    trm_record_cutter of = {.spec = env->spec,
                            .metadata = env->metadata,
                            .plan = env->plan,
                            .source = source,
                            .memory_bytes = env->memory_bytes};
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *seeds;
    snprintf(name, sizeof name, "seeds-%u", source);
    trm_status status = trm_mapped_files_get(env, &seeds, name, write_seeds, &of, err);
    if (status == TRM_OK)
        *out = trm_load_u64(seeds->file.bytes + index * sizeof(uint64_t));
    return status;
}

/* As record_keys.h would make it, if the task were cut by records. */
static uint64_t seed_of_paths(const trm_plan *plan, uint32_t planned)
{
    trm_hash content = {0};
    trm_piece piece;
    for (unsigned i = 0; trm_plan_pieces(plan, planned, i, &piece, 1); i++)
        content = trm_hash_more(content, piece.file->path, strlen(piece.file->path));
    return trm_hash_number(content, 0).low;
}

static const trm_stage *find_map(const trm_stages *stages, uint32_t *task)
{
    if (trm_stages_has(stages, *task, TRM_STAGE_SAMPLE))
        *task = trm_stages_sampled(stages, *task);
    return &stages->at[trm_stages_find(stages, *task)];
}

/* Batches are never stored, and reading a large table as records would take longer than its job. */
static trm_status find_seed(trm_executor_env *env, const trm_order *order, uint64_t *out, trm_err *err)
{
    uint32_t task = order->task;
    const trm_stage *stage = find_map(env->stages, &task);
    if (env->metadata->job[stage->job].pairs[stage->source])
        return trm_pair_cases_seed(out, env, task, err);
    uint32_t planned = trm_stages_planned(env->stages, task), index = task - stage->begin;
    uint32_t number = trm_plan_source_of_task(env->plan, planned);
    const trm_plan_source *source = &env->plan->source[number];
    bool has_batches = env->jobs[stage->job].job->in[stage->source].map_batch;
    trm_status status = TRM_OK;
    *out = trm_seed_of_index(index);
    if (source->form.form == TRM_FORM_NONE)
        return TRM_OK;
    if (order->has_key)
        *out = order->keyed.key.seed;
    else if (!source->task_records)
        *out = seed_of_paths(env->plan, planned);
    else if (source->task_records == 1 || !has_batches)
        status = read_seed(env, number, index, out, err);
    *out = trm_hash_number((trm_hash){.low = *out}, stage->source).low;
    return status;
}

trm_status trm_case_seed(trm_executor_env *env, const trm_order *order, uint64_t *out, trm_err *err)
{
    uint32_t task = order->task, call = find_map(env->stages, &task)->call;
    trm_status status = find_seed(env, order, out, err);
    if (call > 1 && !env->metadata->drives_itself)
        *out = trm_hash_number((trm_hash){.low = *out}, call).low;
    return status;
}

static bool has_seed(const trm_attempt *self)
{
    const trm_plan *plan = self->env->plan;
    if (!trm_attempt_maps_files(self))
        return self->stage.kind == TRM_STAGE_MAP && self->about->pairs[self->task.source] == 1;
    const trm_plan_source *source = &plan->source[trm_plan_source_of_task(plan, self->number)];
    return source->form.form == TRM_FORM_NONE || source->task_records == 1;
}

uint64_t trm_seed(trm_task *task)
{
    trm_attempt *self = (trm_attempt *)task;
    uint64_t seed = 0;
    trm_attempt_check_thread(self);
    if (!self->escape)
        trm_called_outside("asked for a seed after its task ended");
    trm_status status = has_seed(self)
                            ? find_seed(self->env, &self->order, &seed, &self->err)
                            : trm_err_set(&self->err, TRM_EREFUSED,
                                          "trm_seed works only in a map task of one record: give its source "
                                          "TRM_NONE, or cut the input with --task-records 1 alone");
    if (status == TRM_OK)
        return seed;
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* the record is good, so never skip it */
    trm_attempt_escape(self, status);
}
