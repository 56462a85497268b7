/* The map of a data set: list of inputs → their segments → merge → pairs → MAP → as from records. */
#include "workers/runs/reduce_inputs.h"
#include "workers/task/task_context.h"

#define PAIRS_BETWEEN_SHOWN 256u /* pairs between progress updates */

typedef struct mapping {
    trm_reduce_inputs inputs;
    trm_group *group; /* NULL before the first and after the last */
} mapping;

/* Decodes the key for each value, because map may write to it. */
static trm_status map_group(trm_attempt *self, trm_group *group)
{
    trm_rooms *rooms = self->rooms;
    trm_record record = {.key = rooms->map_key, .source = self->task.source, .path = ""};
    const void *value;
    trm_status status;
    while ((status = trm_group_next(group, &value, &record.len, &self->err)) == TRM_OK) {
        record.key_len = trm_attempt_show_key(rooms->map_key, &self->data->order, group->key, group->key_len);
        record.value = trm_attempt_show_value(rooms->map_value, value, record.len);
        int result = self->job->in[self->task.source].map(&self->task, &record);
        if (++self->counters.value[TRM_COUNTER_MAP_RECORDS_IN] % PAIRS_BETWEEN_SHOWN == 0)
            trm_attempt_show_progress(self);
        if (!trm_attempt_went_well(self, result))
            return trm_attempt_refuse(self, "map", result);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status map_body(trm_attempt *self, void *context)
{
    mapping *it = context;
    trm_status status = trm_attempt_set_up_map(self);
    if (status == TRM_OK)
        status = trm_attempt_open_merge(self, &it->inputs);
    while (status == TRM_OK && (status = trm_merge_next(self->merge, &it->group, &self->err)) == TRM_OK)
        status = map_group(self, it->group);
    if (status == TRM_EOF)
        it->group = NULL;
    return status == TRM_EOF ? trm_attempt_clean_up_map(self) : status;
}

trm_status trm_attempt_map_pairs(trm_attempt *self, trm_report *report)
{
    mapping it = {.group = NULL};
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* pairs have no record numbers */
    trm_status status = trm_attempt_open_inputs(self, &it.inputs);
    if (status == TRM_OK)
        status = trm_attempt_guard(self, map_body, &it);
    bool blames_kernel = status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD;
    if (blames_kernel && it.group)
        trm_attempt_say_key(self, &self->data->order, it.group->key, it.group->key_len);
    if (blames_kernel)
        trm_err_wrap(&self->err, "data set '%s'", self->job->in[self->task.source].from);
    trm_attempt_close_inputs(self, &it.inputs, status, report);
    return status;
}
