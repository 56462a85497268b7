/* The map of a data set: list of inputs → their segments → merge → pairs → MAP → as from records. */
#include "workers/runs/reduce_inputs.h"
#include "workers/task/task_context.h"

#define PAIRS_BETWEEN_SHOWN 256u /* pairs between progress updates */

typedef struct mapping {
    trm_reduce_inputs inputs;
    trm_merge_pair pair; /* key NULL: before the first and after the last */
} mapping;

static trm_status map_pair(trm_attempt *self, const trm_merge_pair *pair)
{
    trm_rooms *rooms = self->rooms;
    const trm_key_order *order = &self->data->order;
    size_t group_len = trm_key_group_len(order, pair->key, pair->key_len);
    trm_record record = {.key = rooms->map_key, .source = self->task.source, .path = ""};
    record.key_len = trm_attempt_show_key(rooms->map_key, order, pair->key, group_len);
    record.value = trm_attempt_show_value(rooms->map_value, pair->value, pair->value_len);
    record.len = pair->value_len;
    int result = self->job->in[self->task.source].map(&self->task, &record);
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, "map", result);
}

static trm_status map_body(trm_attempt *self, void *context)
{
    mapping *it = context;
    uint64_t *pairs = &self->counters.value[TRM_COUNTER_MAP_RECORDS_IN];
    trm_status status = trm_attempt_set_up_map(self);
    if (status == TRM_OK)
        status = trm_attempt_open_merge(self, &it->inputs);
    while (status == TRM_OK && (status = trm_merge_next_pair(self->merge, &it->pair, &self->err)) == TRM_OK) {
        status = map_pair(self, &it->pair);
        if (++*pairs % PAIRS_BETWEEN_SHOWN == 0)
            trm_attempt_show_progress(self);
    }
    if (status == TRM_EOF)
        it->pair.key = NULL;
    return status == TRM_EOF ? trm_attempt_clean_up_map(self) : status;
}

trm_status trm_attempt_map_pairs(trm_attempt *self, trm_report *report)
{
    mapping it = {.pair = {.key = NULL}};
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* pairs have no record numbers */
    trm_status status = trm_attempt_open_inputs(self, &it.inputs);
    if (status == TRM_OK)
        status = trm_attempt_guard(self, map_body, &it);
    bool blames_kernel = status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD;
    if (blames_kernel && it.pair.key)
        trm_attempt_say_key(self, &self->data->order, it.pair.key,
                            trm_key_group_len(&self->data->order, it.pair.key, it.pair.key_len));
    if (blames_kernel)
        trm_err_wrap(&self->err, "data set '%s'", self->job->in[self->task.source].from);
    trm_attempt_close_inputs(self, &it.inputs, status, report);
    return status;
}
