/* list of inputs → their segments → merge → group → REDUCE | finish | fold → part, or run of data sets. */
#include "workers/runs/reduce_inputs.h"
#include "workers/task/rounds/shares.h"
#include "workers/task/side/side_writer.h"
#include "workers/task/stages/collected.h"

#include <assert.h>
#include <string.h>

#define GROUPS_BETWEEN_SHOWN 256u /* groups between progress updates */

typedef struct reducing {
    trm_reduce_inputs inputs;
    trm_group *group; /* NULL before the first and after the last */
} reducing;

/* ---- One group ------------------------------------------------------------------------ */

/* One cursor serves all groups. */
static inline trm_status reduce_group(trm_attempt *self, trm_group_function reduce, trm_group *group,
                                      trm_records *values)
{
    uint64_t *key = self->rooms->key;
    size_t len = values->record.key_len = trm_attempt_show_key(key, &self->keys, group->key, group->key_len);
    values->group = group;
    values->values = 0;
    values->ended = values->held = false;
    int result = reduce(&self->task, key, len, values);
    if (values->values > self->key_records)
        trm_attempt_note_largest(self, group, values->values);
    return trm_attempt_went_well(self, result) ? TRM_OK : trm_attempt_refuse(self, "reduce", result);
}

/* Runs the combiner over all of a key's values; the pairs that it emits are the output. */
static trm_status combine_group(trm_attempt *self, trm_group *group)
{
    self->last = group;
    trm_status status = trm_attempt_call_group(self, self->job->in[0].combine, "combine", group);
    self->last = NULL;
    return status;
}

/* The group has one value, or one per data set if several are read directly. All use the same fold, which the
 * merge has applied if it is wide. */
static trm_status write_folded(trm_attempt *self, trm_group *group)
{
    uint64_t all[TRM_FOLD_BYTES_MAX / 8];
    const void *value;
    size_t len, key_len = trm_attempt_show_key(self->rooms->key, &self->keys, group->key, group->key_len);
    trm_status status = trm_group_next(group, &value, &len, &self->err);
    if (status == TRM_OK && self->keys.ordered && !self->fold[0].wide) {
        memcpy(all, value, len);
        while ((status = trm_group_next(group, &value, &len, &self->err)) == TRM_OK)
            trm_fold_into(&self->fold[0], all, value);
        value = all;
        len = self->fold[0].bytes;
        status = status == TRM_EOF ? TRM_OK : status;
    }
    return status == TRM_OK ? trm_attempt_put(self, 0, self->rooms->key, key_len, value, len) : status;
}

/* ---- All groups -------------------------------------------------------------------------- */

/* The first pairs go one by one, because they open the part and are examined. */
static const trm_sort_entry *pass_some(void *context, const uint8_t *base, const trm_sort_entry *at,
                                       const trm_sort_entry *end)
{
    trm_attempt *self = context;
    if (!self->unchecked_below[0] || !trm_part_writer_takes_sorted(self->part[0]))
        return at;
    const trm_sort_entry *left =
        trm_part_writer_put_sorted(self->part[0], base, at, end, self->unchecked_below[0]);
    self->pairs_put += (uint64_t)(left - at);
    if (left == end)
        trm_attempt_show_progress(self);
    return left;
}

static trm_status pass_one(void *context, const void *key, size_t key_len, const void *value, size_t len)
{
    trm_attempt *self = context;
    if (self->pairs_put % GROUPS_BETWEEN_SHOWN == 0)
        trm_attempt_show_progress(self);
    return trm_attempt_put(self, 0, key, key_len, value, len);
}

/* If the job has no reduce, fold or combine, pairs go to the output in merge order. */
static trm_status pass_pairs(trm_attempt *self)
{
    trm_group *group;
    trm_status status;
    unsigned pairs = 0;
    if (self->keys.plain && !self->keys.ordered && self->job->out[0].format == TRM_RAW)
        return trm_merge_pass(self->merge, &(trm_pair_sink){pass_some, pass_one, self}, &self->err);
    while ((status = trm_merge_next(self->merge, &group, &self->err)) == TRM_OK) {
        const void *key = group->key, *value;
        size_t key_len = group->key_len, len;
        if (!self->keys.plain) {
            key_len = trm_attempt_show_key(self->rooms->key, &self->keys, key, key_len);
            key = self->rooms->key;
        }
        while (status == TRM_OK && (status = trm_group_next(group, &value, &len, &self->err)) == TRM_OK) {
            status = trm_attempt_put(self, 0, key, key_len, value, len);
            if (++pairs % GROUPS_BETWEEN_SHOWN == 0)
                trm_attempt_show_progress(self);
        }
        if (status != TRM_EOF)
            return status;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status reduce_groups(trm_attempt *self, reducing *it)
{
    const trm_group_function reduce = trm_shares_reduce_of(self);
    const bool folds = self->job->in[0].fold;
    trm_records values = {.attempt = self,
                          .record = {.key = self->rooms->key, .path = ""},
                          .sources = self->shape->by_source ? self->shape->sources : 0};
    trm_status status = TRM_OK;
    for (unsigned groups = 1; status == TRM_OK; groups++) {
        it->group = NULL;
        status = trm_merge_next(self->merge, &it->group, &self->err);
        if (status != TRM_OK)
            break;
        if (reduce)
            status = reduce_group(self, reduce, it->group, &values);
        else
            status = folds ? write_folded(self, it->group) : combine_group(self, it->group);
        if (groups % GROUPS_BETWEEN_SHOWN == 0)
            trm_attempt_show_progress(self);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

/* Calls setup or cleanup. The author of a job without a reduce may not know that it has reduce tasks. */
static trm_status call_hook(trm_attempt *self, int (*function)(trm_task *), const char *name)
{
    if (!function || self->job->reduce)
        return trm_attempt_call(self, function, name);
    uint64_t before = self->pairs_put;
    self->route[0].buffer = NULL; /* pairs on a route are not counted */
    trm_status status = trm_attempt_call(self, function, name);
    if (self->pairs_put != before)
        trm_warning(
            &self->task,
            "job '%s' has no reduce, but its %s also ran in the reduce tasks, and what it emitted "
            "there would be added to the output: if it is meant for maps, make it the source's, as in .in "
            "= {{.map = …, .%s = …}} [emit-in-reduce]",
            self->job->name, name, name);
    return status;
}

/* Opens the merge under the guard, because its passes also run user code (combine and fold). */
static trm_status reduce_body(trm_attempt *self, void *context)
{
    reducing *it = context;
    const trm_job *job = self->job;
    trm_status status = call_hook(self, job->setup, "setup");
    if (status == TRM_OK)
        status = trm_attempt_open_merge(self, &it->inputs);
    if (status != TRM_OK)
        return status;
    if (job->reduce || job->in[0].fold || job->in[0].combine)
        status = reduce_groups(self, it);
    else
        status = pass_pairs(self);
    return status == TRM_OK ? call_hook(self, job->cleanup, "cleanup") : status;
}

static trm_status write_item(trm_attempt *self, const uint8_t *item, size_t len)
{
    uint32_t output = item[1], key_len = trm_load_u32(item + 2);
    const uint8_t *key = item + TRM_ITEM_HEAD_BYTES, *value = key + key_len;
    assert(len >= TRM_ITEM_HEAD_BYTES + key_len && output < self->shape->outputs);
    len -= TRM_ITEM_HEAD_BYTES + key_len;
    if (item[0] == TRM_ITEM_PAIR)
        return trm_attempt_put(self, output, key, key_len, value, len);
    if (item[0] == TRM_ITEM_RECORD)
        return trm_attempt_emit_record(self, value, len);
    trm_writer *header = &self->headers[output];
    trm_writer_reset(header);
    trm_put_bytes(header, value, len);
    self->headed |= 1u << output;
    return trm_writer_ok(header) ? TRM_OK : trm_err_set(&self->err, TRM_ENOMEM, "no memory for a header");
}

/* In place of reduce_body (collected.h). All items have the same key. */
static trm_status collect_body(trm_attempt *self, void *context)
{
    const reducing *it = context;
    trm_group *group;
    const void *item;
    size_t len;
    trm_status status = trm_attempt_open_merge(self, &it->inputs);
    if (status == TRM_OK)
        status = trm_merge_next(self->merge, &group, &self->err);
    while (status == TRM_OK && (status = trm_group_next(group, &item, &len, &self->err)) == TRM_OK)
        status = write_item(self, item, len);
    return status == TRM_EOF ? TRM_OK : status;
}

static void count_merge(trm_attempt *self)
{
    trm_merge_stats stats;
    trm_merge_stats_get(self->merge, &stats);
    uint64_t *value = self->counters.value;
    value[TRM_COUNTER_MERGE_PASSES] = stats.passes;
    value[TRM_COUNTER_MERGE_BYTES] = stats.pass_stored_bytes;
    value[TRM_COUNTER_REDUCE_KEYS_IN] = stats.groups;
    value[TRM_COUNTER_REDUCE_RECORDS_IN] = stats.records_in;
}

static trm_status reduce_all(trm_attempt *self, reducing *it)
{
    self->mode = TRM_EMIT_PART;
    trm_status status = trm_attempt_guard(self, self->about->collects ? collect_body : reduce_body, it);
    self->mode = TRM_EMIT_ENDED;
    if ((status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ERECORD) && it->group)
        trm_attempt_say_key(self, &self->keys, it->group->key, it->group->key_len);
    if (status == TRM_OK)
        count_merge(self);
    return status;
}

static trm_status reduce_inputs(trm_attempt *self, trm_report *report)
{
    reducing it = {.group = NULL};
    trm_status status = trm_attempt_open_inputs(self, &it.inputs);
    if (status == TRM_OK)
        status = trm_shares_take(self, &it.inputs);
    if (status == TRM_OK)
        status = reduce_all(self, &it);
    trm_shares_end_replay();
    trm_attempt_close_inputs(self, &it.inputs, status, report);
    return status;
}

trm_status trm_reduce_task_run(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    if (self->stage.shares)
        return trm_attempt_end(self, trm_share_run(self, reduce_inputs, report), report, err);
    status = reduce_inputs(self, report);
    if (status == TRM_OK)
        status = trm_attempt_finish_parts(self, report);
    if (status == TRM_OK && self->shape->writes_data)
        report->output[0].crc = trm_side_save_early(self, report->output[0].bytes != 0);
    return trm_attempt_end(self, status, report, err);
}
