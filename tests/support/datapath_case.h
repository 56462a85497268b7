/* What test_datapath.c draws of a seed: keys, and which of the sources, reductions and partitions; with the
 * fold and the combiner of a user's own. Included by it alone, after config.h. */
#ifndef TRM_TESTS_SUPPORT_DATAPATH_CASE_H
#define TRM_TESTS_SUPPORT_DATAPATH_CASE_H

#include "jobs/model/stages/split_points.h"
#include "tests/support/draw.h"
#include "tests/support/fs_mem.h"
#include "workers/sort/collector.h"
#include "workers/sort/key.h"
#include "workers/sort/merge.h"
#include "workers/sort/pair_buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define KEY_BYTES_MAX_DRAWN 300u
#define SOURCES 3u

static inline bool one_in(trm_draw *random, uint64_t n)
{
    return trm_draw_below(random, n) == 0;
}

/* ---- A case ------------------------------------------------------------------------- */

typedef enum key_kind {
    KEYS_WORDS,
    KEYS_BINARY,
    KEYS_SAME_PREFIX,
    KEYS_FEW,
    KEYS_NESTED,
    KEYS_LONG,
    KEYS_HIGH,
    KEYS_ONE_LENGTH,
    KEYS_RISING,
    KEY_KINDS
} key_kind;
typedef enum reduction {
    GENERAL, /* values of any size, in the order in which they were added */
    COMBINED,
    FOLD_SUM,
    FOLD_MIN,
    FOLD_OWN, /* 24 bytes, and a function of the user's */
    REDUCTIONS
} reduction;

/* All values that a source has for a key. */
typedef struct tally {
    uint64_t count, sum, least, in_order;
    uint64_t own[3];
} tally;

typedef struct expected {
    uint8_t *key;
    size_t key_len;
    uint64_t number; /* in the order of adding */
    uint32_t source;
    tally of[SOURCES];
    bool seen;
} expected;

typedef struct datapath_case {
    uint64_t seed;
    trm_draw random;
    key_kind keys;
    reduction reduction[SOURCES];
    uint32_t sources;
    trm_shape shape;
    trm_key_order order;
    trm_fold fold[SOURCES];
    bool by_split_points, through_slice;
    uint32_t partitions, maps;
    size_t pairs, value_bytes_max, map_bytes, reduce_bytes;
    trm_compress_policy policy;
    trm_fs *fs;
    trm_arena arena;
    trm_split_points split_points;
    expected *table;
    size_t table_count, table_capacity;
    uint64_t spills, passes, clock;
} datapath_case;

#define CHECK(c, holds)                                                                                      \
    do {                                                                                                     \
        if (!(holds))                                                                                        \
            fail_msg("case %llu: %s (TRM_TEST_SEED=%llu tests/unit/workers/test_datapath)",                  \
                     (unsigned long long)(c)->seed, #holds, (unsigned long long)(c)->seed);                  \
    } while (0)
#define CHECK_OK(c, call)                                                                                    \
    do {                                                                                                     \
        trm_status status_ = (call);                                                                         \
        if (status_ != TRM_OK)                                                                               \
            fail_msg("case %llu: %s: %s: %s", (unsigned long long)(c)->seed, #call,                          \
                     trm_status_name(status_), err.text);                                                    \
    } while (0)

static inline size_t draw_key(datapath_case *c, uint8_t *key)
{
    trm_draw *r = &c->random;
    size_t len = 0;
    switch (c->keys) {
    case KEYS_WORDS:
        len = 1 + trm_draw_below(r, 12);
        for (size_t i = 0; i < len; i++)
            key[i] = (uint8_t)('a' + trm_draw_below(r, one_in(r, 2) ? 3 : 26));
        break;
    case KEYS_BINARY:
        len = trm_draw_below(r, 24);
        for (size_t i = 0; i < len; i++)
            key[i] = (uint8_t)(one_in(r, 3) ? 0 : trm_draw_next(r));
        break;
    case KEYS_SAME_PREFIX:
        len = 40 + trm_draw_below(r, 8);
        memset(key, 'p', len);
        for (size_t i = 38; i < len; i++)
            key[i] = (uint8_t)trm_draw_below(r, 4);
        break;
    case KEYS_FEW:
        len = (size_t)snprintf((char *)key, 32, "key%u", (unsigned)trm_draw_below(r, 3));
        break;
    case KEYS_NESTED: /* each a prefix of the next, and zeros that look like padding */
        len = trm_draw_below(r, 40);
        memset(key, one_in(r, 2) ? 0 : 'a', len);
        break;
    case KEYS_LONG:
        len = 1 + trm_draw_below(r, KEY_BYTES_MAX_DRAWN);
        for (size_t i = 0; i < len; i++)
            key[i] = (uint8_t)('a' + (i < 20 ? 0 : trm_draw_below(r, 2)));
        break;
    case KEYS_HIGH: /* like the end of everything */
        len = trm_draw_below(r, 14);
        memset(key, 0xff, len);
        if (len > 8 && one_in(r, 2))
            key[len - 1] = (uint8_t)trm_draw_next(r);
        break;
    case KEYS_ONE_LENGTH: /* a few are frequent */
        len = 1 + c->seed % 9;
        for (size_t i = 0, spread = one_in(r, 1 + c->seed % 23) ? 2 : 255; i < len; i++)
            key[i] = (uint8_t)(1 + trm_draw_below(r, spread));
        break;
    case KEYS_RISING: /* each spill has a range of its own, and meets the next in one key */
        len = (size_t)snprintf((char *)key, 32, "%0*zu", 6 + (int)(c->seed % 20),
                               c->table_count / (1 + c->seed % 7));
        break;
    case KEY_KINDS:
        break;
    }
    return len;
}

static inline uint64_t hash_value(const uint8_t *value, size_t len)
{
    uint64_t h = len;
    for (size_t i = 0; i < len; i++)
        h = (h ^ value[i]) * 0x100000001b3ull;
    return h ^ h >> 29;
}

/* ---- Reductions --------------------------------------------------------------------------- */

static inline bool folds(const datapath_case *c, uint32_t source)
{
    return c->reduction[source] >= FOLD_SUM;
}

/* Adds up, keeps the largest, and mixes: the order of values does not matter to any of it. */
static inline void own_fold(void *into, const void *value)
{
    uint64_t *a = into;
    const uint64_t *b = value;
    a[0] += b[0];
    a[1] = a[1] > b[1] ? a[1] : b[1];
    a[2] ^= b[2];
}

static inline void tally_add(tally *self, const uint8_t *value, size_t len)
{
    uint64_t number = len >= 8 ? trm_load_u64(value) : 0;
    self->least = self->count == 0 || number < self->least ? number : self->least;
    self->count++;
    self->sum += number;
    self->in_order = (self->in_order + hash_value(value, len)) * 0x9e3779b97f4a7c15ull;
    if (len == sizeof self->own) {
        uint64_t numbers[3];
        memcpy(numbers, value, sizeof numbers);
        own_fold(self->own, numbers);
    }
}

static inline void draw_shape(datapath_case *c)
{
    static const char *const rows[REDUCTIONS] = {"s", "u", "u", "u", "3u"};
    static void (*const calls[REDUCTIONS])(void *, const void *) = {NULL, NULL, trm_sum, trm_min, own_fold};
    trm_err err;
    c->shape = (trm_shape){.sources = c->sources, .outputs = 1, .key = {.text = true}};
    for (uint32_t i = 0; i < c->sources; i++) {
        CHECK_OK(c, trm_row_parse(&c->shape.value[i], rows[c->reduction[i]], &err));
        if (folds(c, i))
            trm_fold_init(&c->fold[i], calls[c->reduction[i]], &c->shape.value[i]);
    }
    trm_key_order_init(&c->order, &c->shape, true);
}

/* A key as it is kept; `room` has TRM_KEY_BYTES_MAX. */
static inline size_t keep_key(const datapath_case *c, uint32_t source, const uint8_t *key, size_t key_len,
                              uint8_t *room)
{
    if (!c->order.plain)
        return trm_key_encode(&c->order, source, key, key_len, NULL, room);
    memcpy(room, key, key_len);
    return key_len;
}

static inline trm_status put_sum(datapath_case *c, const trm_group *group, trm_group_out *out, uint64_t sum,
                                 trm_err *err)
{
    uint8_t key[2 * KEY_BYTES_MAX_DRAWN + 8];
    size_t len = group->key_len;
    memcpy(key, group->key, len);
    if (c->order.ordered) { /* the tail of a value without marks */
        key[len++] = 0;
        key[len++] = (uint8_t)group->source;
    }
    return trm_group_out_put(out, key, len, &sum, 8, err);
}

static inline trm_status combine(void *context, trm_group *group, trm_group_out *out, trm_err *err)
{
    datapath_case *c = context;
    const void *value;
    size_t len;
    uint64_t sum = 0;
    trm_status status = TRM_EOF;
    uint32_t source = group->source;
    unsigned most = group->key_len % 7 == 3 ? 2 : UINT32_MAX, taken = 0;
    CHECK(c, c->reduction[source] == COMBINED);
    while (taken < most && (status = trm_group_next(group, &value, &len, err)) == TRM_OK) {
        CHECK(c, len == 8 && group->source == source);
        sum += trm_load_u64(value);
        taken++;
    }
    if (taken == most) { /* goes on, and gives out in two parts */
        status = put_sum(c, group, out, sum, err);
        CHECK(c, status == TRM_OK);
        sum = 0;
        while ((status = trm_group_next(group, &value, &len, err)) == TRM_OK)
            sum += trm_load_u64(value);
    }
    CHECK(c, status == TRM_EOF);
    CHECK(c, trm_group_next(group, &value, &len, err) == TRM_EOF);
    return put_sum(c, group, out, sum, err);
}

#endif
