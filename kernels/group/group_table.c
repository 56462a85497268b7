/* A group is known by its key as text, or as packed cells for an output with types. Typed columns have two
 * caches in front of that, so that only the first row with a value needs its text: an array for the codes of
 * one column, and an index of the codes or bits of several. */
#include "group_table.h"

#include <assert.h>
#include <trireme_private.h>

#define TABLE_BYTES_MIN (4u << 20)
#define BITS_BYTES (2u << 20)       /* of the index of codes and bits */
#define GROUPS_ON_TRIAL (32u << 10) /* at this count, and whenever it has doubled, the table is reviewed */
#define JOINED_BYTES_MAX (512u << 10)
#define SLICE_WORDS (8u << 10) /* of rows with values of their own */
#define SLICE_ROWS_MIN 8u      /* as far as the table has room */
#define CODES_MAX (128u << 10)
#define TYPED_KEYS_MAX 8u
#define NO_GROUP UINT32_MAX

/* What gives a column's codes or bits their meaning. */
typedef struct meaning {
    uint64_t dictionary;
    uint32_t type, scale;
} meaning;

static uint64_t *values;    /* by group */
static size_t values_known; /* later groups have only a compact state */
static uint64_t rows_since_review, groups_at_review;
static bool is_bypassed;
static key_index by_text; /* numbers the groups */
static key_index by_bits; /* an entry has 1 + its group, or 0 */
static bool has_room_for_bits;
static uint32_t by_code[CODES_MAX];
static size_t codes_known;
static meaning meanings[TYPED_KEYS_MAX];
static trm_field *cells;             /* of one key */
static const trm_string *batch_keys; /* if knows_keys; NULL: row by row */
static bool knows_keys, is_typed;
static const trm_string *slice_keys;

static size_t at_most(size_t count, size_t most)
{
    return count < most ? count : most;
}

static void forget_meanings(void)
{
    codes_known = 0;
    has_room_for_bits = true;
    index_clear(&by_bits);
}

void group_table_begin(trm_task *task)
{
    static buffer cell_room;
    size_t bytes = trm_task_spare_bytes(task);
    if (bytes < TABLE_BYTES_MIN)
        bytes = TABLE_BYTES_MIN;
    index_open(&by_text, bytes, plan.count, plan.words * sizeof *values);
    index_open(&by_bits, BITS_BYTES, 0, 0);
    by_text.limit = at_most(GROUPS_ON_TRIAL, by_text.keys_max);
    values = by_text.extra;
    cells = array_in(&cell_room, plan.keys, sizeof *cells);
    values_known = rows_since_review = groups_at_review = 0;
    is_typed = trm_schema(task, 0) != NULL;
    is_bypassed = false;
    forget_meanings();
    group_compact_begin();
}

void group_table_end(trm_task *task)
{
    size_t bytes = plan.words * sizeof *values;
    uint64_t folded = 0, folded_bytes = 0;
    for (size_t group = 0; !is_bypassed && group < by_text.count; group++) {
        uint64_t *value = values + at_most(group, values_known) * plan.words;
        trm_string key = index_key(&by_text, group);
        if (group >= values_known)
            memcpy(value, plan.no_rows, bytes);
        group_compact_fold(value, index_at(&by_text, group));
        trm_emit(task, key.data, key.len, value, bytes);
        if (*value) { /* its count of rows */
            folded += *value - 1;
            folded_bytes += (*value - 1) * (key.len + bytes);
        }
    }
    if (folded)
        trm_private_count_pairs(task, folded, folded_bytes);
    is_bypassed = true;
}

/* For a table at its limit: raises that if all groups are likely to fit. The share of rows that found their
 * group is about the share of all groups that the table had. */
static bool review(void)
{
    size_t groups = by_text.count;
    double found = (double)(rows_since_review - (groups - groups_at_review)) / (double)rows_since_review;
    double had = (double)(groups + groups_at_review) / 2;
    if (groups == by_text.keys_max || had > found * (double)by_text.keys_max)
        return false;
    by_text.limit = at_most(2 * groups, by_text.keys_max);
    groups_at_review = groups;
    rows_since_review = 0;
    return true;
}

/* ---- Keys as text -------------------------------------------------------------------------------------- */

/* Converts only this row, and makes a failure name it. */
static trm_string key_of_row(trm_task *task, const trm_batch *batch, size_t row)
{
    if (plan.has_types)
        return *trm_private_pack(task, batch->column, plan.keys, row, 1)->column[plan.keys].text;
    for (size_t i = 0; i < plan.keys; i++)
        cells[i] = trm_batch_field(task, &batch->column[i], row);
    trm_field key = plan.keys == 1 ? cells[0] : trm_join(task, cells, plan.keys);
    return (trm_string){key.data, key.len};
}

/* A dictionary may repeat a long text in all rows, which would then take too much memory at once. */
static bool has_long_keys(const trm_batch *batch)
{
    size_t bytes = 0;
    for (const trm_column *it = batch->column; it < batch->column + plan.keys; it++)
        for (size_t row = 0; it->type == TRM_COLUMN_TEXT && is_typed && row < batch->rows; row++)
            bytes += it->text[row].len;
    return bytes > JOINED_BYTES_MAX;
}

static void join_batch(trm_task *task, const trm_batch *batch)
{
    batch_keys = NULL;
    if (plan.keys == 1)
        batch_keys = trm_column_text(task, batch->column);
    else if (!has_long_keys(batch))
        batch_keys = trm_batch_join(task, batch->column, plan.keys);
    knows_keys = true;
}

/* Sets slice_keys, and may shorten the slice. */
static void need_keys(trm_task *task, slice *rows, const trm_batch *batch)
{
    static trm_string only;
    if (plan.has_types) {
        const trm_batch *packed = trm_private_pack(task, batch->column, plan.keys, rows->first, rows->count);
        slice_keys = packed->column[plan.keys].text;
        rows->count = packed->rows;
        return;
    }
    if (!knows_keys)
        join_batch(task, batch);
    if (batch_keys) {
        slice_keys = batch_keys + rows->first;
        return;
    }
    only = key_of_row(task, batch, rows->first);
    slice_keys = &only;
    rows->count = 1;
}

/* Returns NO_GROUP if the table has no room for the key. */
__attribute__((noinline)) static uint32_t group_of_row(trm_task *task, const trm_batch *batch, size_t row)
{
    uint32_t group;
    trm_string key = key_of_row(task, batch, row);
    return index_look_up(&by_text, &group, &key, 1) ? group : NO_GROUP;
}

/* ---- Finding groups: each function puts them in rows->at, and returns how many rows found room ----------
 */

static size_t find_by_text(trm_task *task, slice *rows, const trm_batch *batch)
{
    need_keys(task, rows, batch);
    return index_look_up(&by_text, rows->at, slice_keys, rows->count);
}

static size_t find_by_code(trm_task *task, slice *rows, const trm_batch *batch)
{
    const uint32_t *code = batch->column->code + rows->first;
    while (codes_known < batch->column->codes)
        by_code[codes_known++] = NO_GROUP;
    for (size_t i = 0, count = rows->count; i < count; i++) {
        uint32_t group = by_code[code[i]];
        if (__builtin_expect(group == NO_GROUP, 0)) {
            group = by_code[code[i]] = group_of_row(task, batch, rows->first + i);
            if (group == NO_GROUP)
                return i;
        }
        rows->at[i] = group;
    }
    return rows->count;
}

/* A word for each key column, and if values are missing, one that tells which. */
static const trm_string *bits_of(const slice *rows, const trm_batch *batch)
{
    static uint64_t words[SLICE_ROWS_MAX * (TYPED_KEYS_MAX + 1)];
    static trm_string all[SLICE_ROWS_MAX];
    uint64_t *bits = words;
    for (size_t i = 0, row = rows->first, keys = plan.keys; i < rows->count; i++, row++, bits += keys + 1) {
        uint64_t missing = 0;
        for (size_t key = 0; key < keys; key++) {
            const trm_column *column = &batch->column[key];
            bits[key] = column->type == TRM_COLUMN_TEXT ? column->code[row] : column->u64[row];
            missing = 2 * missing + (column->missing && column->missing[row]);
        }
        bits[keys] = missing;
        all[i] = (trm_string){(const char *)bits, (keys + (missing != 0)) * sizeof *bits};
    }
    return all;
}

static size_t find_by_bits(trm_task *task, slice *rows, const trm_batch *batch)
{
    if (has_room_for_bits)
        has_room_for_bits =
            index_look_up(&by_bits, rows->at, bits_of(rows, batch), rows->count) == rows->count;
    if (!has_room_for_bits)
        return find_by_text(task, rows, batch);
    for (size_t i = 0; i < rows->count; i++) {
        index_entry *entry = index_at(&by_bits, rows->at[i]);
        if (__builtin_expect(!entry->number, 0)) {
            uint32_t group = group_of_row(task, batch, rows->first + i);
            if (group == NO_GROUP)
                return i;
            entry->number = 1 + group;
        }
        rows->at[i] = entry->number - 1;
    }
    return rows->count;
}

/* Returns whether all key columns have codes or bits. Empties the caches if those mean something new. */
static bool take_meanings(const trm_batch *batch)
{
    if (plan.keys > TYPED_KEYS_MAX)
        return false;
    for (size_t i = 0; i < plan.keys; i++) {
        const trm_column *column = &batch->column[i];
        meaning now = {column->code ? column->dictionary : 0, column->type, column->scale};
        if (column->type == TRM_COLUMN_TEXT && !column->code)
            return false;
        if (memcmp(&now, &meanings[i], sizeof now) != 0)
            forget_meanings();
        meanings[i] = now;
    }
    return true;
}

static size_t find_groups(trm_task *task, slice *rows, const trm_batch *batch)
{
    if (!plan.keys) {
        uint32_t only = group_of_row(task, batch, rows->first);
        assert(only == 0);
        memset(rows->at, 0, rows->count * sizeof *rows->at);
        return rows->count;
    }
    if (!take_meanings(batch))
        return find_by_text(task, rows, batch);
    if (plan.keys == 1 && batch->column->code && batch->column->codes <= CODES_MAX)
        return find_by_code(task, rows, batch);
    return find_by_bits(task, rows, batch);
}

/* ---- Slices -------------------------------------------------------------------------------------------- */

static size_t make_own_values(slice *rows)
{
    size_t words = plan.words,
           count = at_most(at_most(rows->count, by_text.keys_max), SLICE_WORDS / words + SLICE_ROWS_MIN);
    memcpy(values, plan.no_rows, words * sizeof *values);
    for (size_t done = 1; done < count; done *= 2)
        memcpy(values + done * words, values, at_most(done, count - done) * words * sizeof *values);
    for (size_t i = 0; i < count; i++)
        rows->at[i] = (uint32_t)(i * words);
    return count;
}

/* Turns the groups in rows->at into the places of their values. */
static void share_values(slice *rows)
{
    const size_t words = plan.words;
    for (; values_known < by_text.count; values_known++)
        memcpy(values + values_known * words, plan.no_rows, words * sizeof *values);
    for (uint32_t *at = rows->at, *end = at + rows->count; at < end; at++)
        *at *= (uint32_t)words;
}

/* Returns false if the table cannot take the first row. */
static bool take_groups(trm_task *task, slice *rows, const trm_batch *batch)
{
    size_t count = find_groups(task, rows, batch);
    if (!count && by_text.count == by_text.limit && review())
        count = find_groups(task, rows, batch);
    if (!count)
        return false;
    rows->count = count;
    rows_since_review += count;
    return true;
}

bool group_table_take(trm_task *task, slice *rows, const trm_batch *batch, bool is_compact)
{
    assert(rows->first < batch->rows);
    if (rows->first == 0)
        knows_keys = false;
    rows->values = values;
    rows->count = at_most(batch->rows - rows->first, SLICE_ROWS_MAX);
    if (is_bypassed || !take_groups(task, rows, batch)) {
        group_table_end(task);
        need_keys(task, rows, batch);
        rows->count = make_own_values(rows);
    } else if (is_compact) {
        group_compact_add(&by_text, rows->at, rows->first, rows->count);
        return false;
    } else {
        share_values(rows);
    }
    uint64_t *counts = values;
    for (size_t i = 0, count = rows->count; i < count; i++)
        counts[rows->at[i]]++;
    return true;
}

void group_table_release(trm_task *task, const slice *rows, const trm_batch *batch)
{
    for (size_t i = 0; is_bypassed && i < rows->count; i++) {
        trm_string key = slice_keys[i];
        if (key.len > TRM_KEY_BYTES_MAX) /* so that the refusal names the row */
            key = key_of_row(task, batch, rows->first + i);
        trm_emit(task, key.data, key.len, values + rows->at[i], plan.words * sizeof *values);
    }
}
