/* What a job of test_task.c must come to: all pairs in memory, sorted by a plain comparison, and the same
 * reduce over their values. Included by it alone, after config.h. */
#ifndef TRM_TESTS_SUPPORT_TASK_MODEL_H
#define TRM_TESTS_SUPPORT_TASK_MODEL_H

#include "jobs/model/results/total.h"
#include "tests/support/task_case.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdlib.h>

typedef struct pair {
    uint8_t *key, *value;
    size_t key_len, value_len;
    uint32_t source; /* of what was emitted; or the part that it was found in */
    size_t number;   /* in the order of emission, or in the parts */
} pair;

typedef struct pairs {
    pair *at;
    size_t count, room;
} pairs;

static struct {
    pairs emitted, output[OUTPUTS];
    uint64_t keys;
    trm_exact_total totals[3];
} model;

static inline void add_pair(pairs *self, uint32_t source, const void *key, size_t key_len, const void *value,
                            size_t value_len)
{
    if (self->count == self->room) {
        self->room = self->room ? self->room * 2 : 1024;
        self->at = realloc(self->at, self->room * sizeof *self->at);
        assert_non_null(self->at);
    }
    pair *it = &self->at[self->count];
    *it = (pair){.key = malloc(key_len + value_len + 1),
                 .key_len = key_len,
                 .value_len = value_len,
                 .source = source,
                 .number = self->count++};
    it->value = it->key + key_len;
    memcpy(it->key, key, key_len);
    memcpy(it->value, value, value_len);
}

static inline void drop_pairs(pairs *self)
{
    for (size_t i = 0; i < self->count; i++)
        free(self->at[i].key);
    free(self->at);
    *self = (pairs){0};
}

static uint32_t model_source;

static inline void emit_to_model(void *context, const void *key, size_t key_len, const void *value,
                                 size_t value_len)
{
    add_pair(&model.emitted, model_source, key, key_len, value, value_len);
    uint8_t *kept = model.emitted.at[model.emitted.count - 1].key;
    for (unsigned i = 0; i < now.key_numbers && !now.map_only; i++) { /* one 0, and one that is no number */
        double number;
        memcpy(&number, kept + 8 * i, 8);
        if (type_of(now.key, i) == 'f' && (number == 0 || isnan(number)))
            trm_store_u64(kept + 8 * i, isnan(number) ? 0x7ff8000000000000ull : 0);
    }
}

static inline int compare_keys(const pair *a, const pair *b)
{
    size_t numbers = 8 * now.key_numbers;
    int order = plain_compare_numbers(now.key, now.key_numbers, a->key, b->key);
    return order ? order
                 : plain_compare_bytes(a->key + numbers, a->key_len - numbers, b->key + numbers,
                                       b->key_len - numbers);
}

static inline int by_key(const void *a, const void *b)
{
    const pair *x = a, *y = b;
    int order = compare_keys(a, b);
    return order ? order : (x->number > y->number) - (x->number < y->number);
}

/* Values without marks first, the others by their marked numbers; then by source, which are mapped one after
 * the other; then in the order of the input. */
static inline int as_they_arrive(const void *a, const void *b)
{
    const pair *x = a, *y = b;
    const source_case *from_x = &now.source[x->source], *from_y = &now.source[y->source];
    int order = compare_keys(a, b);
    if (order == 0)
        order = (from_x->marks > 0) - (from_y->marks > 0);
    if (order == 0)
        order = plain_compare_numbers(from_x->row, from_x->marks, x->value, y->value);
    return order ? order : (x->number > y->number) - (x->number < y->number);
}

static inline void fold_plainly(treatment way, uint64_t *into, const uint64_t *value)
{
    double x[2], y[2];
    memcpy(x, into, 16);
    memcpy(y, value, 16);
    into[0] += value[0]; /* FOLD_SUM has no more */
    if (way == FOLD_ROW) {
        x[0] += y[0];
        memcpy(into, x, 8);
        into[1] += value[1];
        into[2] += value[2];
    } else if (way == FOLD_LEAST) {
        memcpy(into, y[0] < x[0] ? y : x, 8);
        into[1] = (int64_t)value[1] < (int64_t)into[1] ? value[1] : into[1];
    } else if (way == FOLD_OWN) {
        into[1] = value[1] > into[1] ? value[1] : into[1];
        into[2] ^= value[2];
    }
}

typedef struct model_values {
    value_stream values; /* first */
    const pair *at, *end;
    uint64_t folded[4];
} model_values;

static inline bool next_of_model(value_stream *values, item *out)
{
    model_values *self = (model_values *)values;
    if (self->at == self->end)
        return false;
    const pair *it = self->at++;
    treatment way = now.source[it->source].way;
    *out = (item){it->value, it->value_len, it->source};
    if (!folds(way))
        return true;
    memcpy(self->folded, it->value, it->value_len);
    for (; self->at < self->end && now.source[self->at->source].way == way &&
           (self->at->source == it->source || !now.reduces);
         self->at++) {
        uint64_t value[4] = {0};
        memcpy(value, self->at->value, self->at->value_len);
        fold_plainly(way, self->folded, value);
    }
    out->value = self->folded;
    return true;
}

static inline bool next_of_model_from(value_stream *values, uint32_t source, item *out)
{
    model_values *self = (model_values *)values;
    while (self->at < self->end && self->at->source < source)
        self->at++;
    return self->at < self->end && self->at->source == source && next_of_model(values, out);
}

static const pair *model_key;

static inline void keep_reduced(value_stream *values, const item *it)
{
    static uint8_t room[VALUE_BYTES_DRAWN];
    uint32_t output;
    bool as_text;
    size_t len = show_item(it, room, &output, &as_text);
    add_pair(&model.output[output], 0, model_key->key, model_key->key_len, room, len);
}

static inline void keep_combined(value_stream *values, const item *it)
{
    add_pair(&model.output[0], 0, model_key->key, model_key->key_len, it->value, it->len);
}

static inline void reduce_model(const pair *from, const pair *to)
{
    model_values it = {
        .values = {next_of_model, next_of_model_from, now.reduces ? keep_reduced : keep_combined},
        .at = from,
        .end = to};
    uint64_t hash = hash_bytes(from->key, from->key_len);
    model_key = from;
    if (now.reduces)
        reduce_values(&it.values, hash);
    else
        combine_values(&it.values, hash);
}

static inline void make_output(void)
{
    pair *at = model.emitted.at;
    size_t count = model.emitted.count;
    if (now.map_only) {
        for (size_t i = 0; i < count; i++)
            add_pair(&model.output[hash_bytes(at[i].value, at[i].value_len) % now.outputs], 0, at[i].key,
                     at[i].key_len, at[i].value, at[i].value_len);
        return;
    }
    if (count)
        qsort(at, count, sizeof *at, as_they_arrive);
    for (size_t from = 0, to; from < count; from = to, model.keys++) {
        for (to = from + 1; to < count && compare_keys(&at[from], &at[to]) == 0;)
            to++;
        reduce_model(&at[from], &at[to]);
    }
}

static inline void drop_model(void)
{
    drop_pairs(&model.emitted);
    for (unsigned i = 0; i < OUTPUTS; i++)
        drop_pairs(&model.output[i]);
    memset(&model, 0, sizeof model);
}

#endif
