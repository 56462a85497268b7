/* Chooses a sorted job's split points: keys from the sample, evenly spaced by weight. They are saved in the
 * state directory and the log holds their checksum, because map outputs made with different split points
 * cannot be reduced together. */
#include "jobs/model/stages/split_points.h"
#include "workers/sort/sort.h"
#include "workers/task/stages/small_runs.h"

#include <stdlib.h>
#include <string.h>

typedef struct sampled {
    const uint8_t *bytes;
    uint32_t len, weight, map;
} sampled;

typedef struct samples {
    trm_writer bytes; /* per key: blob, varint weight, varint map */
    sampled *key;
    size_t count;
    uint64_t weight; /* of all keys */
} samples;

static int compare_keys(const void *a, const void *b)
{
    const sampled *x = a, *y = b;
    int order = trm_split_points_compare(x->bytes, x->len, y->bytes, y->len);
    return order ? order : (x->map > y->map) - (x->map < y->map);
}

/* ---- Reading -------------------------------------------------------------------------------- */

static void take_key(void *context, const trm_segment_reader *pair)
{
    samples *self = context;
    uint32_t weight = pair->value_len >= 4 ? trm_load_u32(pair->value) : 1; /* 0.1.0 wrote none */
    trm_put_blob(&self->bytes, pair->key, pair->key_len);
    trm_put_varint(&self->bytes, weight);
    trm_put_varint(&self->bytes, pair->value_len == 8 ? trm_load_u32(pair->value + 4) : 0);
    self->weight += weight;
    self->count++;
}

static uint64_t prefix_of(const sampled *key)
{
    uint8_t head[8] = {0};
    if (key->len)
        memcpy(head, key->bytes, key->len < sizeof head ? key->len : sizeof head);
    return trm_sort_prefix(head, sizeof head);
}

/* Moves each key to the place of its entry, cycle by cycle. */
static void permute(sampled *keys, trm_sort_entry *order, size_t count)
{
    for (size_t first = 0; first < count; first++) {
        sampled displaced = keys[first];
        for (size_t at = first, from; (from = order[at].value) != at; at = from) {
            keys[at] = from == first ? displaced : keys[from];
            order[at].value = at;
        }
    }
}

/* Every executor waits for this sort, so it compares only keys with the same prefix. Returns false if that
 * takes more than `bytes_max` of memory. */
static bool sort_by_prefixes(sampled *keys, size_t count, uint64_t bytes_max)
{
    size_t bytes = 2 * count * sizeof(trm_sort_entry);
    trm_sort_entry *order = bytes <= bytes_max ? malloc(bytes) : NULL;
    if (!order)
        return false;
    for (size_t i = 0; i < count; i++)
        order[i] = (trm_sort_entry){.prefix = prefix_of(&keys[i]), .value = i};
    trm_sort_prefixes(order, order + count, count);
    permute(keys, order, count);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && order[end].prefix == order[first].prefix)
            end++;
        if (end - first > 1)
            qsort(keys + first, end - first, sizeof *keys, compare_keys);
    }
    free(order);
    return true;
}

static trm_status sort_keys(samples *self, uint64_t memory_bytes, trm_err *err)
{
    trm_reader in;
    self->key = malloc((self->count + 1) * sizeof *self->key);
    if (!self->key || !trm_writer_ok(&self->bytes))
        return trm_err_set(err, TRM_ENOMEM, "no memory for %zu sampled keys", self->count);
    trm_reader_init(&in, self->bytes.data, self->bytes.len);
    for (size_t i = 0; i < self->count; i++) {
        size_t len;
        const uint8_t *bytes = trm_get_blob(&in, TRM_KEY_BYTES_MAX, &len);
        self->key[i] =
            (sampled){.bytes = bytes, .len = (uint32_t)len, .weight = (uint32_t)trm_get_varint(&in)};
        self->key[i].map = (uint32_t)trm_get_varint(&in);
    }
    if (self->count && !sort_by_prefixes(self->key, self->count, memory_bytes / 4))
        qsort(self->key, self->count, sizeof *self->key, compare_keys);
    return TRM_OK;
}

/* ---- Saving ----------------------------------------------------------------------------------- */

static bool is_same_key(const sampled *one, const sampled *other)
{
    return trm_split_points_compare(one->bytes, one->len, other->bytes, other->len) == 0;
}

/* Forgets the maps of all keys that weigh `weight_max` or less, so that those are not divided. */
static void keep_whole(samples *self, uint64_t weight_max)
{
    for (size_t first = 0, end = 0; first < self->count;) {
        uint64_t weight = 0;
        for (; end < self->count && is_same_key(&self->key[first], &self->key[end]); end++)
            weight += self->key[end].weight;
        for (; first < end; first++)
            self->key[first].map = weight > weight_max ? self->key[first].map : 0;
    }
}

/* Without any sample all split points are "". */
static void choose(const samples *from, trm_split_points_key *points, uint32_t partitions)
{
    uint64_t share = from->weight / partitions, rest = from->weight % partitions, before = 0;
    size_t at = 0;
    for (uint32_t i = 1; i < partitions; i++) {
        while (at + 1 < from->count && before + from->key[at].weight <= share * i + rest * i / partitions)
            before += from->key[at++].weight;
        const sampled *key = &from->key[at];
        points[i - 1] = from->count ? (trm_split_points_key){key->bytes, key->len, key->map}
                                    : (trm_split_points_key){.bytes = (const uint8_t *)""};
    }
}

/* Whether no function needs to see all values of a key together. */
static bool may_divide_keys(const trm_attempt *self)
{
    const trm_job *job = self->job;
    bool divisible = job->reduce ? job->divisible : !job->in[0].fold && !job->in[0].combine;
    return divisible && self->shape->sources == 1 && !self->shape->writes_data;
}

static trm_status save(samples *from, const trm_attempt *self, trm_report *report, trm_err *err)
{
    const trm_executor_env *env = self->env;
    uint32_t partitions = env->plan->partitions;
    trm_split_points_key *points = calloc(partitions, sizeof *points);
    trm_split_points split_points;
    if (!points)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the split points of %u partitions", partitions);
    keep_whole(from, may_divide_keys(self) ? from->weight / partitions / 2 : UINT64_MAX);
    choose(from, points, partitions);
    trm_status status = trm_split_points_init(&split_points, points, partitions, err);
    free(points);
    if (status != TRM_OK)
        return status;
    status = trm_split_points_save(&split_points, env->fs, env->spec->state_dir, &report->output[0].crc, err);
    report->output[0].records = partitions - 1;
    report->output[0].bytes = split_points.begin[partitions - 1];
    trm_split_points_close(&split_points);
    return status;
}

/* ---- The task ------------------------------------------------------------------------------------ */

static trm_status split(trm_attempt *self, trm_report *report)
{
    samples all = {.count = 0};
    trm_status status = trm_small_runs_read(self, report, take_key, &all);
    if (status == TRM_OK)
        status = sort_keys(&all, self->env->memory_bytes, &self->err);
    if (status == TRM_OK)
        status = save(&all, self, report, &self->err);
    trm_writer_close(&all.bytes);
    free(all.key);
    return status;
}

trm_status trm_split_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    return trm_attempt_end(self, split(self, report), report, err);
}
