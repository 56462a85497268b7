/* sample: selects N random records, or a fraction of all records.
 *
 * Each record gets a random number that depends only on the seed and on how many records come before it, not
 * on names, splits or failures. So paired files give paired samples. A first job counts the records of each
 * task; the sample is the N records with the smallest numbers.
 *
 *     records ─┬─▶ count ─▶ counts ─┐
 *              └────────────────────┴─▶ sample ─▶ files */
#include <trireme_private.h>

#include <stdlib.h>
#include <string.h>

TRM_PARAM(uint64_t, n, 0, "how many lines");
TRM_PARAM(double, fraction, 0, "instead of n: the fraction of lines to keep, up to 1");
TRM_PARAM(uint64_t, seed, 1, "the random seed");

static uint64_t number; /* of the next record: within the task while counting, then within the input */

/* ---- Counting ------------------------------------------------------------------------------- */

static int begin_count(trm_task *task)
{
    (void)task;
    number = 0;
    return 0;
}

static int count_record(trm_task *task, const trm_record *record)
{
    (void)task, (void)record;
    number++;
    return 0;
}

static int emit_count(trm_task *task)
{
    trm_emit(task, "", 0, (uint64_t[]){task->index, number}, 2 * sizeof number);
    return 0;
}

/* ---- Drawing -------------------------------------------------------------------------------- */

/* map drops records whose lot has fewer than `zeros` leading zero bits: this task has already seen n smaller
 * ones. */
static unsigned zeros;
static uint64_t smaller;
static bool is_table;

/* Both jobs read the same input in the same way, so their tasks are the same. */
static int setup(trm_task *task)
{
    trm_records *counts = trm_side(task, "counts");
    number = smaller = zeros = 0;
    for (const trm_record *next; (next = trm_next(counts));) {
        const uint64_t *count = next->value;
        number += count[0] < task->index ? count[1] : 0;
    }
    is_table = trm_columns(task, 0)->is_table;
    return 0;
}

/* The last steps of splitmix64. */
static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ull;
    x = (x ^ x >> 27) * 0x94d049bb133111ebull;
    return x ^ x >> 31;
}

static uint64_t draw(void)
{
    return mix(mix(seed) + ++number * 0x9e3779b97f4a7c15ull);
}

/* A row of a table gets the columns of the first file. */
static trm_field text_of(trm_task *task, const trm_record *record)
{
    const trm_parsed *row = is_table ? trm_fields(task, record) : NULL;
    return (trm_field){.data = row ? row->line : record->data, .len = row ? row->len : record->len};
}

static int map_fraction(trm_task *task, const trm_record *record)
{
    trm_field text = text_of(task, record);
    if ((double)(draw() >> 11) * 0x1p-53 < fraction)
        trm_emit_record(task, text.data, text.len);
    return 0;
}

static int map(trm_task *task, const trm_record *record)
{
    static char *item; /* the lot and the record; grows */
    static size_t room;
    trm_field text = text_of(task, record);
    uint64_t lot = draw();
    if (lot >> (63 - zeros) > 1)
        return 0;
    if (lot >> (63 - zeros) == 0 && ++smaller == n) {
        zeros++;
        smaller = 0;
    }
    if (sizeof lot + text.len > room) {
        free(item);
        item = malloc(2 * (sizeof lot + text.len));
        room = item ? 2 * (sizeof lot + text.len) : 0;
    }
    if (!item)
        return trm_fail(task, "no memory for a record of %zu bytes", text.len);
    memcpy(item, &lot, sizeof lot);
    memcpy(item + sizeof lot, text.data, text.len);
    trm_emit(task, "", 0, item, sizeof lot + text.len);
    return 0;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit(task, key, key_len, item->data, item->len);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    (void)key, (void)key_len;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit_record(task, item->data + sizeof(uint64_t), item->len - sizeof(uint64_t));
    return 0;
}

static const char *header(trm_task *task)
{
    return trm_columns(task, 0)->line;
}

static const char *configure(trm_job *job)
{
    if ((n > 0) == (fraction > 0) || fraction > 1)
        return "specify a number of lines (-p n=1000) or a fraction (-p fraction=0.01)";
    if (n > 0)
        return NULL;
    job->in[0].map = map_fraction;
    job->in[0].value = NULL;
    job->in[0].combine = NULL;
    job->reduce = NULL;
    return NULL;
}

#define RECORDS .fields = "", .reading = TRM_READ_UTF16 | TRM_READ_MARKS
TRM_JOB(count, .key = "",
        .in = {{.map = count_record, .value = "uu", RECORDS, .setup = begin_count, .cleanup = emit_count}},
        .out = {{.to = "counts"}});
TRM_JOB(sample, .help = "draws lines at random", .key = "", .setup = setup, .reduce = reduce,
        .configure = configure, .in = {{.map = map, .value = "<us", .combine = combine, RECORDS}},
        .side = {"counts"}, .out = {{.format = TRM_RECORDS, .value = "s", .header = header}});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS);
