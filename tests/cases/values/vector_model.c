/* A program that folds random vectors, drawn from -p seed, and compares them with a model of plain loops.
 *
 *     draw    two sources emit and update vectors; its reduce passes each source's result to a data set
 *     unite   folds both data sets, without a reduce
 *     driver  reads the result and prints "same" */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>

#define NUMBERS_MAX 20000u          /* more than a block of a run */
#define NUMBERS_IN_ALL_KEYS 400000u /* more than the least memory */
#define KEYS_MAX 20000u
#define KEY_BYTES 48

TRM_PARAM(uint64_t, seed, 0, "chooses the row, the fold, the keys and the values");
TRM_PARAM(uint64_t, maps, 2, "the lines of each input, which are numbered from 0");

typedef union number {
    uint64_t u;
    int64_t i;
    double f;
} number;

/* The first number of a value is its length, for the fold of our own. */
static const struct layout {
    const char *row;
    size_t count; /* 0: it depends on the key */
    size_t unsigned_end, signed_end;
} layouts[] = {{"*u", 0, NUMBERS_MAX, 0},
               {"u16i16f", 33, 1, 17},
               {"uif", 3, 1, 2},
               {"u*f", 0, 1, 1},
               {"u9999i10000f", NUMBERS_MAX, 1, 10000}};
enum { SUM, MIN, MAX, OWN, KINDS };

static struct layout layout;
static uint64_t kind, keys;

static uint64_t next_random(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return *state >> 33;
}

static size_t count_of(uint64_t key)
{
    static const size_t counts[] = {1, 2, 15, 33, 700, 16382, 16384, NUMBERS_MAX};
    return layout.count ? layout.count : counts[key % 8];
}

#define APPLY(into, value)                                                                                   \
    do {                                                                                                     \
        if (kind == SUM || kind == OWN)                                                                      \
            (into) += (value);                                                                               \
        else if ((kind == MIN) == ((value) < (into)))                                                        \
            (into) = (value);                                                                                \
    } while (0)

static void apply(number *into, const number *value, size_t count)
{
    for (size_t at = 0; at < count; at++)
        if (at < layout.unsigned_end)
            APPLY(into[at].u, value[at].u);
        else if (at < layout.signed_end)
            APPLY(into[at].i, value[at].i);
        else
            APPLY(into[at].f, value[at].f);
    if (kind == OWN)
        into->u = count;
}

static void own(void *into, const void *value)
{
    const number *more = value;
    if ((uintptr_t)into % 8 || (uintptr_t)value % 8)
        abort();
    if (more->u % 2)
        apply(into, more, more->u);
    else
        trm_sum(into, more);
    *(number *)into = *more;
}

/* Returns the key. The doubles are whole, so their sums are exact. */
static uint64_t draw_pair(uint64_t *state, number *value)
{
    uint64_t key = next_random(state) % keys;
    size_t count = count_of(key);
    for (size_t at = 1; at < count; at++) {
        value[at].i = (int64_t)next_random(state) - (1 << 30);
        if (at >= layout.unsigned_end && at >= layout.signed_end)
            value[at].f = (double)value[at].i;
    }
    value->u = count;
    return key;
}

static int map(trm_task *task, const trm_record *line)
{
    static number value[NUMBERS_MAX], shifted[NUMBERS_MAX + 1];
    uint64_t index = strtoull(line->data, NULL, 10), state = seed * 1000 + task->source * maps + index;
    for (uint64_t i = 0; i < 2 * keys; i++) {
        char text[KEY_BYTES];
        uint64_t key = draw_pair(&state, value);
        size_t len = (size_t)sprintf(text, "%-*u", (int)(key % 23), (unsigned)key), count = count_of(key);
        if (i % 3 == 2 && index % 2 == 0)
            apply(trm_vector(task, text, len, count), value, count);
        else
            trm_emit(task, text, len, memcpy((char *)shifted + i % 2, value, count * 8), count * 8);
    }
    return 0;
}

static int pass_on(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (unsigned source = 0; source < 2; source++) {
        const trm_record *value = trm_next_from(values, source);
        if (value)
            trm_emit_to(task, source, key, key_len, value->value, value->len);
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    void (*const folds[KINDS])(void *, const void *) = {trm_sum, trm_min, trm_max, own};
    layout = layouts[seed % (sizeof layouts / sizeof *layouts)];
    kind = seed % KINDS;
    keys = NUMBERS_IN_ALL_KEYS / (layout.count ? layout.count : NUMBERS_MAX / 3);
    if (keys > KEYS_MAX)
        keys = KEYS_MAX;
    for (unsigned i = 0; i < 2; i++) {
        job->in[i].value = layout.row;
        job->in[i].fold = folds[kind];
        if (job->reduce)
            job->out[i].value = layout.row;
    }
    return NULL;
}

TRM_JOB(draw, .configure = configure, .in = {{.map = map}, {.from = "more", .map = map}}, .reduce = pass_on,
        .out = {{.to = "left"}, {.to = "right"}});
TRM_JOB(unite, .configure = configure, .in = {{.from = "left"}, {.from = "right"}}, .out = {{.to = "all"}});

/* Returns the number of keys. */
static size_t compute_model(number **model)
{
    static number value[NUMBERS_MAX], all[2 * NUMBERS_IN_ALL_KEYS];
    size_t used = 0, found = 0;
    for (uint64_t task = 0; task < 2 * maps; task++)
        for (uint64_t i = 0, state = seed * 1000 + task; i < 2 * keys; i++) {
            uint64_t key = draw_pair(&state, value);
            if (model[key]) {
                apply(model[key], value, count_of(key));
                continue;
            }
            model[key] = memcpy(all + used, value, count_of(key) * 8);
            used += count_of(key);
            found++;
        }
    return found;
}

static int compare(trm_driver *driver)
{
    number *model[KEYS_MAX] = {0};
    trm_run(driver, &draw);
    trm_run(driver, &unite);
    trm_records *all = trm_read(driver, "all");
    size_t left = compute_model(model);
    for (const trm_record *pair; (pair = trm_next(all)); left--) {
        uint64_t key = strtoull(pair->key, NULL, 10);
        if (!model[key] || pair->len != count_of(key) * 8 || memcmp(pair->value, model[key], pair->len) != 0)
            printf("key %u differs\n", (unsigned)key);
        model[key] = NULL;
    }
    puts(left ? "keys are missing" : "same");
    return 0;
}
TRM_DRIVER(compare, "compares folded vectors with a model");
