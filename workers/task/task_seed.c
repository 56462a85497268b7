/* trm_seed of trireme.h. A seed depends on the equal records before it, so the first executor of a host that
 * needs one reads the source. */
#include "workers/task/task_context.h"

#include "workers/input/record_keys.h"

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

/* The record is good, so it must never be skipped. */
static _Noreturn void fail(trm_attempt *self, trm_status status)
{
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED);
    trm_attempt_escape(self, status);
}

static uint64_t seed_of_record(trm_attempt *self, uint32_t source)
{
    trm_executor_env *env = self->env;
    trm_record_cutter of = {.spec = env->spec,
                            .metadata = env->metadata,
                            .plan = env->plan,
                            .source = source,
                            .memory_bytes = env->memory_bytes};
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *seeds;
    snprintf(name, sizeof name, "seeds-%u", source);
    trm_status status = trm_mapped_files_get(env, &seeds, name, write_seeds, &of, &self->err);
    if (status != TRM_OK)
        fail(self, status);
    return trm_load_u64(seeds->file.bytes + self->index * sizeof(uint64_t));
}

uint64_t trm_seed(trm_task *task)
{
    trm_attempt *self = (trm_attempt *)task;
    const trm_plan *plan = self->env->plan;
    trm_attempt_check_thread(self);
    if (!self->escape)
        trm_called_outside("asked for a seed after its task ended");
    if (trm_attempt_maps_files(self)) {
        uint32_t source = trm_plan_source_of_task(plan, self->number);
        if (plan->source[source].form.form == TRM_FORM_NONE)
            return trm_seed_of_index(self->index);
        if (plan->source[source].task_records == 1)
            return trm_hash_number((trm_hash){.low = seed_of_record(self, source)}, task->source).low;
    }
    fail(self,
         trm_err_set(&self->err, TRM_EREFUSED,
                     "trm_seed works only in a map task of one record: give its source TRM_NONE, or cut "
                     "the input with --task-records 1 alone"));
}
