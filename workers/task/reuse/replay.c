/* See replay.h. */
#include "workers/task/reuse/replay.h"

#include "workers/task/reuse/reuser.h"

static bool needs_setup(const trm_job *job, const trm_shape *shape, uint32_t source)
{
    for (uint32_t i = 0; i < shape->outputs && shape->map_only; i++)
        if (job->out[i].header)
            return true;
    void (*fold)(void *, const void *) = job->in[source].fold;
    return job->in[source].combine || (fold && fold != trm_sum && fold != trm_min && fold != trm_max);
}

bool trm_replay_calls_kernel(const trm_shaped_job *job)
{
    for (uint32_t i = 0; i < job->shape.sources; i++)
        if (needs_setup(job->job, &job->shape, i))
            return true;
    return false;
}

static void make_call(trm_attempt *self, const trm_noted_call *call)
{
    trm_task *task = &self->task;
    switch (call->kind) {
    case TRM_NOTED_PAIR:
        trm_emit(task, call->key.data, call->key.len, call->value.data, call->value.len);
        break;
    case TRM_NOTED_PAIR_TO:
        trm_emit_to(task, call->number, call->key.data, call->key.len, call->value.data, call->value.len);
        break;
    case TRM_NOTED_RECORD:
        trm_emit_record(task, call->value.data, call->value.len);
        break;
    case TRM_NOTED_AMOUNT:
        trm_add(task, call->number, trm_fold_f64(trm_load_u64(call->value.data)));
        break;
    case TRM_NOTED_VECTORS:
        trm_attempt_use_vectors(self);
        break;
    }
}

void trm_attempt_make_calls(trm_attempt *self, trm_string calls)
{
    trm_noted_call call;
    trm_reader in;
    trm_reader_init(&in, calls.data, calls.len);
    while (trm_noted_call_next(&call, &in))
        make_call(self, &call);
}

static trm_status call_mutely(trm_attempt *self, trm_status (*function)(trm_attempt *self))
{
    trm_vector_table *vectors = self->vectors;
    self->transcript = &self->env->reuser->transcript;
    self->transcript->is_mute = true;
    self->route[0].buffer = NULL;
    self->vectors = NULL;
    uint32_t warned = self->warnings.len;
    trm_status status = function(self);
    self->warnings.len = warned;
    self->vectors = vectors;
    self->transcript = NULL;
    return status;
}

trm_status trm_attempt_replay(trm_attempt *self, void *unused)
{
    bool has_setup = needs_setup(self->job, self->shape, self->task.source);
    trm_status status = has_setup ? call_mutely(self, trm_attempt_set_up_map) : TRM_OK;
    if (status != TRM_OK)
        return status;
    trm_attempt_make_calls(self, self->env->reuser->entry.body.calls);
    return has_setup ? call_mutely(self, trm_attempt_clean_up_map) : TRM_OK;
}

static void emit_vector(trm_attempt *self, const trm_vector_entry *entry)
{
    if (trm_load_u64(entry->value + entry->len) != TRM_VECTOR_GUARD)
        trm_attempt_escape(self, trm_vector_refuse_overrun(entry, &self->err));
    size_t group_len = trm_key_group_len(&self->keys, entry->key, entry->key_len);
    size_t key_len = trm_attempt_show_key(self->rooms->map_key, &self->keys, entry->key, group_len);
    trm_emit(&self->task, self->rooms->map_key, key_len, entry->value, entry->len);
}

trm_status trm_attempt_end_transcript(trm_attempt *self, void *unused)
{
    const trm_vector_table *own = &self->transcript->vectors;
    trm_attempt_check_records(self);
    if (self->vectors != own)
        return TRM_OK;
    self->vectors = NULL;
    trm_attempt_note_call(self, (trm_noted_call){.kind = TRM_NOTED_VECTORS});
    trm_attempt_use_vectors(self);
    const trm_vector_entry *entry = (const trm_vector_entry *)(const void *)own->entries;
    for (size_t i = 0; i < own->count; i++, entry = trm_vector_entry_after(entry))
        emit_vector(self, entry);
    return TRM_OK;
}

bool trm_task_is_unstorable(const trm_executor_env *env, const trm_order *order)
{
    if (!order->has_key)
        return trm_metadata_stores_tasks(env->metadata);
    return env->reuser->way == TRM_REUSE_COMPUTE && env->reuser->transcript.shared->is_unstorable;
}
