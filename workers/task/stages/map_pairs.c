/* The map of a data set: list of inputs → their segments → merge → pairs → MAP → as from records. */
#include "workers/runs/reduce_inputs.h"
#include "workers/task/rounds/pair_blocks.h"
#include "workers/task/rounds/shares.h"

#define PAIRS_BETWEEN_SHOWN 256u /* pairs between progress updates */
#define CACHED_PAIR_BYTES_MAX (4u << 20)

typedef struct mapping {
    trm_reduce_inputs inputs;
    trm_group *group; /* NULL before the first and after the last */
    const trm_cached_input *cached;
    trm_pair_blocks blocks;
} mapping;

/* Decodes the key for each value, because map may write to it. */
static trm_status map_group(trm_attempt *self, trm_map_function *map, trm_group *group)
{
    trm_rooms *rooms = self->rooms;
    trm_record record = {.key = rooms->map_key, .source = self->task.source, .path = ""};
    const void *value;
    trm_status status;
    while ((status = trm_group_next(group, &value, &record.len, &self->err)) == TRM_OK) {
        record.key_len = trm_attempt_show_key(rooms->map_key, &self->data->order, group->key, group->key_len);
        record.value = trm_attempt_show_value(rooms->map_value, value, record.len);
        int result = map(&self->task, &record);
        if (++self->counters.value[TRM_COUNTER_MAP_RECORDS_IN] % PAIRS_BETWEEN_SHOWN == 0)
            trm_attempt_show_progress(self);
        if (!trm_attempt_went_well(self, result))
            return trm_attempt_refuse(self, "map", result);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

/* A block would hold two more copies of a large pair, whose decoding is cheap anyway. */
static bool has_large_pairs(const trm_reduce_inputs *inputs)
{
    for (size_t i = 0; i < inputs->count; i++)
        if (inputs->segments[i].segment.record_bytes_max > CACHED_PAIR_BYTES_MAX)
            return true;
    return false;
}

static trm_status map_runs(trm_attempt *self, mapping *it)
{
    trm_status status = trm_attempt_open_merge(self, &it->inputs);
    if (status != TRM_OK)
        return status;
    bool is_cached = !has_large_pairs(&it->inputs) && trm_input_cache_begin(self->env, self->order.task);
    if (is_cached || self->job->in[self->task.source].map_batch)
        return trm_pair_blocks_map_merge(&it->blocks, self);
    trm_map_function *const map = trm_shares_map_of(self);
    while (status == TRM_OK && (status = trm_merge_next(self->merge, &it->group, &self->err)) == TRM_OK)
        status = map_group(self, map, it->group);
    if (status == TRM_EOF)
        it->group = NULL;
    return status;
}

static trm_status map_body(trm_attempt *self, void *context)
{
    mapping *it = context;
    trm_status status = trm_attempt_set_up_map(self);
    if (status == TRM_OK)
        status = it->cached ? trm_pair_blocks_map_cached(&it->blocks, self, it->cached) : map_runs(self, it);
    return status == TRM_EOF ? trm_attempt_clean_up_map(self) : status;
}

trm_status trm_attempt_map_pairs(trm_attempt *self, trm_report *report)
{
    mapping it = {.cached = trm_input_cache_find(self->env, self->order.task)};
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* pairs have no record numbers */
    trm_writer_reset(&self->lost);
    bool is_divided = trm_stages_shares_of(self->env->stages, self->order.task).width;
    trm_status status = it.cached && !is_divided ? TRM_OK : trm_attempt_open_inputs(self, &it.inputs);
    if (status == TRM_OK)
        status = trm_shares_take(self, &it.inputs);
    if (status == TRM_OK)
        status = trm_attempt_guard(self, map_body, &it);
    bool blames_kernel = status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD;
    if (blames_kernel && it.group)
        trm_attempt_say_key(self, &self->data->order, it.group->key, it.group->key_len);
    if (blames_kernel) {
        trm_pair_blocks_say_key(&it.blocks, self);
        trm_err_wrap(&self->err, "data set '%s'", self->job->in[self->task.source].from);
    }
    trm_pair_blocks_close(&it.blocks, self);
    trm_shares_end_replay();
    trm_attempt_close_inputs(self, &it.inputs, status, report);
    return status;
}
