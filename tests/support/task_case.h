/* What test_task.c draws of a seed: rows, sources, keys and values; and a reduce and a combiner that run on
 * the values of a real task and on those of the model alike. Included by it alone, after config.h. */
#ifndef TRM_TESTS_SUPPORT_TASK_CASE_H
#define TRM_TESTS_SUPPORT_TASK_CASE_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"
#include "tests/support/plain_rows.h"

#include <stdio.h>

#define SOURCES 3u
#define OUTPUTS 2u
#define FIRST_ONES 3u
#define KEY_BYTES_DRAWN 300u
#define LARGE_VALUE_BYTES 300000u /* larger than a block */
#define VALUE_BYTES_DRAWN (LARGE_VALUE_BYTES + 2000u)

/* ---- A case ------------------------------------------------------------------------- */

typedef enum treatment {
    LIST,   /* all values matter, and their order */
    FIRST,  /* the first few; a combiner passes on no more */
    UNIQUE, /* all but those that are the same as the one before; so does a combiner */
    ADDED,  /* their sum, which a combiner makes */
    FOLD_SUM,
    FOLD_ROW, /* each number of a row by itself */
    FOLD_LEAST,
    FOLD_OWN, /* a function of the kernel's, which calls trm_sum and does more */
    WAYS
} treatment;

typedef enum reading { READ_ALL, READ_BY_SOURCE, READ_ONE, READINGS } reading;
typedef enum text_kind { WORDS, BINARY, FEW, LONG, TEXT_KINDS } text_kind;

typedef struct source_case {
    treatment way;
    char row[32]; /* of its values */
    unsigned numbers, marks;
    bool text;
} source_case;

static struct {
    uint64_t seed;
    uint32_t sources, outputs;
    source_case source[SOURCES];
    char key[32]; /* the row */
    unsigned key_numbers;
    bool key_text, wide; /* wide: numbers of many values */
    text_kind text;
    bool reduces, sorted, map_only;
    bool around; /* setup and cleanup emit */
    reading reading;
    unsigned pairs_a_record_max;
    size_t value_bytes_max;
    unsigned large_one_in; /* values that are large; 0: none */
} now;

static inline bool folds(treatment way)
{
    return way >= FOLD_SUM;
}
static inline bool combines(treatment way)
{
    return way == FIRST || way == UNIQUE || way == ADDED;
}

static inline void draw_source(trm_draw *r, source_case *self, const char *marks, unsigned marks_count)
{
    static const char *const rows[WAYS] = {"s", "s", "s", "u", "u", "fui", "fi", "uuu"}, *const more[] = {
                                                                                             "s", "", "u"};
    self->way = (treatment)trm_draw_below(r, WAYS);
    if (trm_draw_below(r, 3) == 0)
        self->way = LIST;
    bool marked = marks_count && self->way <= UNIQUE;
    snprintf(self->row, sizeof self->row, "%s%s", marked ? marks : "",
             marked ? more[trm_draw_below(r, 3)] : rows[self->way]);
    self->marks = marked ? marks_count : 0;
    self->numbers = 0;
    for (const char *at = self->row; *at; at++)
        self->numbers += *at == 'u' || *at == 'i' || *at == 'f';
    self->text = strchr(self->row, 's') != NULL;
}

/* `tight`: much of it goes through merges in passes, and all sources have the same keys, some of them often.
 */
static inline void draw_case(trm_draw *r, bool tight)
{
    char marks[16];
    unsigned marks_count = trm_draw_below(r, 2) ? 1 + (unsigned)trm_draw_below(r, 2) : 0;
    plain_row_draw(r, marks, marks_count, marks_count, false);
    now.key_numbers = trm_draw_below(r, 2) ? (unsigned)trm_draw_below(r, 3) : 0;
    now.key_text = trm_draw_below(r, 4) > 0;
    plain_row_draw(r, now.key, now.key_numbers, (unsigned)trm_draw_below(r, now.key_numbers + 1),
                   now.key_text);
    now.wide = trm_draw_below(r, 2);
    now.text = (text_kind)trm_draw_below(r, TEXT_KINDS);
    now.sources = trm_draw_below(r, 2) ? 1 : 2 + (uint32_t)trm_draw_below(r, SOURCES - 1);
    now.reduces = trm_draw_below(r, 3) > 0;
    if (tight) {
        strcpy(now.key, "s");
        now.key_numbers = 0;
        now.key_text = now.reduces = true;
        now.text = WORDS;
        now.sources = SOURCES;
    }
    now.reading = (reading)trm_draw_below(r, READINGS);
    for (uint32_t i = 0; i < now.sources; i++) {
        bool may_be_marked = now.reading != READ_BY_SOURCE || i + 1 == now.sources || !now.reduces;
        draw_source(r, &now.source[i], marks, may_be_marked && trm_draw_below(r, 3) ? marks_count : 0);
        if (!now.reduces)
            now.source[i] = now.source[0];
    }
    if (tight && !now.source[0].marks) { /* a combiner that need not read its values to their end */
        now.source[0] = (source_case){.way = FIRST, .row = "s", .text = true};
    }
    now.sorted = trm_draw_below(r, 3) == 0;
    now.map_only = !now.reduces && now.source[0].way == LIST && !now.sorted;
    now.outputs = (now.reduces || now.map_only) && trm_draw_below(r, 2) ? OUTPUTS : 1;
    now.around = trm_draw_below(r, 3) == 0;
    now.pairs_a_record_max = 1 + (unsigned)trm_draw_below(r, 60);
    now.value_bytes_max = trm_draw_below(r, 80);
    now.large_one_in = trm_draw_below(r, 4) == 0 ? 2000 : 0;
}

/* ---- Keys and values ------------------------------------------------------------------ */

/* The type of number `at` of a row without counts. */
static inline char type_of(const char *row, unsigned at)
{
    for (;; row++)
        if (*row != '<' && *row != '>' && at-- == 0)
            return *row;
}

static inline uint64_t draw_wide_number(trm_draw *r, char type)
{
    int64_t number = (int64_t)trm_draw_below(r, 5000) - (type == 'u' ? 0 : 2500);
    double quarters = (double)number / 4; /* so that sums are exact */
    uint64_t bits;
    memcpy(&bits, &quarters, 8);
    return type == 'f' ? bits : (uint64_t)number;
}

static inline size_t draw_text(trm_draw *r, uint8_t *out)
{
    size_t len = 0;
    switch (now.text) {
    case WORDS:
        len = 1 + trm_draw_below(r, 9);
        for (size_t i = 0; i < len; i++)
            out[i] = (uint8_t)('a' + trm_draw_below(r, 3));
        break;
    case BINARY:
        len = trm_draw_below(r, 24);
        for (size_t i = 0; i < len; i++)
            out[i] = (uint8_t)(trm_draw_below(r, 3) == 0 ? 0 : trm_draw_next(r));
        break;
    case FEW:
        len = (size_t)snprintf((char *)out, 32, "key%u", (unsigned)trm_draw_below(r, 3));
        break;
    case LONG:
        len = trm_draw_below(r, KEY_BYTES_DRAWN - 32);
        memset(out, 'l', len);
        if (len > 8)
            out[len - 3] = (uint8_t)trm_draw_next(r);
        break;
    case TEXT_KINDS:
        break;
    }
    return len;
}

static inline size_t draw_key(trm_draw *r, uint8_t *key)
{
    for (unsigned i = 0; i < now.key_numbers; i++) {
        char type = type_of(now.key, i);
        trm_store_u64(key + 8 * i, now.wide ? draw_wide_number(r, type) : plain_number_draw(r, type));
    }
    return 8 * now.key_numbers + (now.key_text ? draw_text(r, key + 8 * now.key_numbers) : 0);
}

static inline size_t draw_value(trm_draw *r, const source_case *source, uint8_t *value)
{
    for (unsigned i = 0; i < source->numbers; i++) {
        char type = type_of(source->row, i);
        trm_store_u64(value + 8 * i,
                      i < source->marks ? plain_number_draw(r, type) : draw_wide_number(r, type));
    }
    uint8_t *text = value + 8 * source->numbers;
    size_t len = 0;
    if (source->text && source->way == UNIQUE) {
        len = (size_t)sprintf((char *)text, "v%u", (unsigned)trm_draw_below(r, 2));
    } else if (source->text) {
        bool large = now.large_one_in && trm_draw_below(r, now.large_one_in) == 0;
        len =
            large ? LARGE_VALUE_BYTES + trm_draw_below(r, 1000) : trm_draw_below(r, now.value_bytes_max + 1);
        uint64_t word = trm_draw_next(r) | 0x0101010101010101ull; /* mostly without zeros */
        for (size_t i = 0; i < len; i += 8) {
            memcpy(text + i, &word, len - i < 8 ? len - i : 8);
            word += 0x0204060204060204ull;
        }
    }
    return 8 * source->numbers + len;
}

typedef void (*emit_cb)(void *context, const void *key, size_t key_len, const void *value, size_t value_len);

/* The pair that is emitted. A combiner, which an emit may call, uses the same memory. */
static uint8_t drawn_key[KEY_BYTES_DRAWN + 32], drawn_value[VALUE_BYTES_DRAWN];

/* What the record with this seed makes: the map's work, and the model's. */
static inline void make_pairs(uint64_t seed, uint32_t source, emit_cb emit, void *context)
{
    uint8_t *key = drawn_key, *value = drawn_value;
    trm_draw random = trm_draw_from((seed ^ now.seed << 40) + source);
    for (uint64_t i = trm_draw_below(&random, now.pairs_a_record_max + 1); i > 0; i--) {
        size_t key_len = draw_key(&random, key), value_len = draw_value(&random, &now.source[source], value);
        emit(context, key, key_len, value, value_len);
    }
}

/* Of what setup and cleanup of a map emit. */
static inline uint64_t around_seed(uint64_t task, bool after)
{
    return (1ull << 62) + task * 2 + after;
}

/* ---- What is done with the values of a key --------------------------------------------- */

typedef struct item {
    const void *value;
    size_t len;
    uint32_t source;
} item;

/* Where values come from, as trm_next and trm_next_from have it, and where they go: a task, or the model. */
typedef struct value_stream value_stream;
struct value_stream {
    bool (*next)(value_stream *self, item *out);
    bool (*next_from)(value_stream *self, uint32_t source, item *out);
    void (*put)(value_stream *self, const item *it);
};

typedef struct taken { /* of a source */
    uint64_t count, last, sum;
} taken;

static inline uint64_t hash_bytes(const void *bytes, size_t len)
{
    const uint8_t *at = bytes;
    uint64_t h = len;
    for (size_t i = 0; i < len; i++)
        h = (h ^ at[i]) * 0x100000001b3ull;
    return h ^ h >> 29;
}

static inline void take(taken *all, value_stream *values, const item *it)
{
    taken *self = &all[it->source];
    treatment way = now.source[it->source].way;
    uint64_t hash = hash_bytes(it->value, it->len);
    bool passes = way == FIRST    ? self->count < FIRST_ONES
                  : way == UNIQUE ? !self->count || hash != self->last
                                  : way != ADDED;
    if (way == ADDED)
        self->sum += trm_load_u64(it->value);
    if (passes)
        values->put(values, it);
    self->count++;
    self->last = hash;
}

static inline void put_sums(const taken *all, value_stream *values)
{
    for (uint32_t i = 0; i < now.sources; i++)
        if (now.source[i].way == ADDED && all[i].count)
            values->put(values, &(item){&all[i].sum, 8, i});
}

/* A combiner; for one of the first few values it does not always read them all. */
static inline void combine_values(value_stream *values, uint64_t key_hash)
{
    taken all[SOURCES] = {{0}};
    item it;
    while (values->next(values, &it)) {
        take(all, values, &it);
        if (now.source[it.source].way == FIRST && all[it.source].count == FIRST_ONES && key_hash % 2)
            return;
    }
    put_sums(all, values);
}

/* Source by source, some of them not, some not to their end; then what is left. */
static inline void reduce_by_source(value_stream *values, uint64_t key_hash)
{
    taken all[SOURCES] = {{0}};
    item it;
    for (uint32_t i = 0; i < now.sources; i++) {
        uint64_t what = key_hash >> (8 + 2 * i) & 3;
        if (what == 0)
            continue;
        bool some = what == 1 && !combines(now.source[i].way); /* else how many there are is not known */
        for (uint64_t n = 0; (!some || n < key_hash % 3) && values->next_from(values, i, &it); n++)
            take(all, values, &it);
        if (!some && values->next_from(values, i, &it)) /* the end stays the end */
            values->put(values, &(item){"again", 5, i});
        if (i && !some && values->next_from(values, i - 1, &it)) /* it was passed over */
            values->put(values, &(item){"back", 4, i});
    }
    while (values->next(values, &it))
        take(all, values, &it);
    put_sums(all, values);
}

static inline void reduce_values(value_stream *values, uint64_t key_hash)
{
    taken all[SOURCES] = {{0}};
    item it;
    if (now.reading == READ_BY_SOURCE) {
        reduce_by_source(values, key_hash);
        return;
    }
    bool any = false;
    while ((now.reading == READ_ALL || !any) && values->next(values, &it)) {
        any = true;
        if (now.reading == READ_ALL)
            take(all, values, &it);
        else if (now.source[it.source].way == ADDED) /* a part of the sum */
            values->put(values, &(item){"some", 4, it.source});
        else
            values->put(values, &it);
    }
    if (now.reading == READ_ALL && values->next(values, &it))
        values->put(values, &(item){"again", 5, it.source});
    put_sums(all, values);
}

/* What a reduce emits for a value, and to which output. `room` has VALUE_BYTES_DRAWN; it is terminated. */
static inline size_t show_item(const item *it, uint8_t *room, uint32_t *output, bool *as_text)
{
    uint64_t hash = hash_bytes(it->value, it->len);
    *output = (uint32_t)(hash >> 8) % now.outputs;
    *as_text = *output == 0 && hash % 4 == 0;
    size_t len = *as_text ? (size_t)sprintf((char *)room, "%u:%016llx", it->source, (unsigned long long)hash)
                          : 1 + it->len;
    if (!*as_text) {
        room[0] = (uint8_t)it->source;
        memcpy(room + 1, it->value, it->len);
        room[len] = 0;
    }
    return len;
}

#endif
