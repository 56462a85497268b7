/* Folds the values that a group of maps has for a job's only key, and leaves a run like theirs. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/task_context.h"

#include <assert.h>

static trm_status pass_value(trm_attempt *self, const void *value, size_t len)
{
    struct trm_vector_table *table;
    void *copy;
    size_t key_len = trm_key_encode(&self->keys, 0, "", 0, NULL, self->rooms->emitted);
    trm_status status = trm_attempt_begin_run(self);
    if (status == TRM_OK)
        status = trm_collector_use_vectors(self->collector, &table, &self->err);
    if (status == TRM_OK)
        status = trm_collector_vector(self->collector, &copy, self->rooms->emitted, key_len, len, &self->err);
    if (status == TRM_OK && len)
        memcpy(copy, value, len);
    return status;
}

/* Under the guard, because the fold may be the user's. The merge applies it, as the value is wide. */
static trm_status fold_inputs(trm_attempt *self, void *inputs)
{
    trm_group *group;
    const void *value;
    size_t len;
    trm_status status = trm_attempt_open_merge(self, inputs);
    while (status == TRM_OK && (status = trm_merge_next(self->merge, &group, &self->err)) == TRM_OK) {
        while (status == TRM_OK && (status = trm_group_next(group, &value, &len, &self->err)) == TRM_OK) {
            assert(!self->begun);
            status = pass_value(self, value, len);
        }
        if (status == TRM_EOF)
            status = TRM_OK;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_fold_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_reduce_inputs inputs;
    trm_collector_stats stats;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    status = trm_attempt_open_inputs(self, &inputs);
    if (status == TRM_OK)
        status = trm_attempt_guard(self, fold_inputs, &inputs);
    trm_attempt_close_inputs(self, &inputs, status, report);
    if (status == TRM_OK && self->begun)
        status = trm_attempt_finish_run(self, &stats, report);
    return trm_attempt_end(self, status, report, err);
}
