/* A group is known by its key as text. Typed columns have two caches in front of that, so that only the first
 * row with a value needs its text: an array for the codes of one column, and an index of the codes or bits of
 * several. */
#include "group_table.h"

#include "key_index.h"

#include <assert.h>

#define TABLE_WORDS (256u << 10)
#define SLICE_WORDS (8u << 10) /* of rows with values of their own */
#define SLICE_ROWS_MIN 8u      /* as far as the table has room */
#define CODES_MAX (128u << 10)
#define TYPED_KEYS_MAX 8u
#define NO_VALUE UINT32_MAX

/* What gives a column's codes or bits their meaning. */
typedef struct meaning {
    uint64_t dictionary;
    uint32_t type, scale;
} meaning;

static uint64_t *values;
static size_t values_max;
static bool is_bypassed;
static key_index by_text, by_bits;
static uint32_t by_code[CODES_MAX];
static size_t codes_known;
static meaning meanings[TYPED_KEYS_MAX];
static trm_field *cells;         /* of one key */
static const trm_string **texts; /* of the batch's key columns */
static bool has_texts;

static void forget_meanings(void)
{
    codes_known = 0;
    index_clear(&by_bits);
}

void group_table_begin(void)
{
    static buffer value_room, cell_room, column_room;
    values_max = TABLE_WORDS / plan.words + 1;
    values = array_in(&value_room, values_max * plan.words, sizeof *values);
    cells = array_in(&cell_room, plan.keys, sizeof *cells);
    texts = array_in(&column_room, plan.keys, sizeof(const trm_string *));
    is_bypassed = false;
    index_clear(&by_text);
    forget_meanings();
}

void group_table_end(trm_task *task)
{
    for (const index_entry *it = by_text.entries; !is_bypassed && it < by_text.entries + by_text.count; it++)
        trm_emit(task, by_text.bytes + it->at, it->len, values + it->number, plan.words * sizeof *values);
    is_bypassed = true;
}

/* ---- Keys as text -------------------------------------------------------------------------------------- */

static void need_texts(trm_task *task, const trm_batch *batch)
{
    for (size_t i = 0; !has_texts && i < plan.keys; i++)
        texts[i] = trm_column_text(task, &batch->column[i]);
    has_texts = true;
}

/* Converts only this row, and makes a failure name it. */
static trm_string key_of_row(trm_task *task, const trm_batch *batch, size_t row)
{
    for (size_t i = 0; i < plan.keys; i++)
        if (i && has_texts)
            cells[i] = (trm_field){.data = texts[i][row].data, .len = texts[i][row].len};
        else
            cells[i] = trm_batch_field(task, &batch->column[i], row);
    trm_field key = plan.keys == 1 ? cells[0] : trm_join(task, cells, plan.keys);
    return (trm_string){key.data, key.len};
}

/* After need_texts. */
static inline trm_string key_of(trm_task *task, const trm_batch *batch, size_t row)
{
    if (plan.keys == 1 && texts[0][row].len <= TRM_KEY_BYTES_MAX)
        return texts[0][row];
    return key_of_row(task, batch, row);
}

__attribute__((noinline)) static uint32_t add_group(trm_string key)
{
    uint32_t at = (uint32_t)(by_text.count * plan.words);
    if (by_text.count == values_max || key.len > TRM_KEY_BYTES_MAX ||
        !index_add(&by_text, key.data, key.len, at))
        return NO_VALUE;
    memcpy(values + at, plan.no_rows, plan.words * sizeof *values);
    return at;
}

/* Returns NO_VALUE if the table has no room for the key. */
__attribute__((always_inline)) static inline uint32_t value_of(trm_string key)
{
    const index_entry *found = index_find(&by_text, key.data, key.len);
    return found ? found->number : add_group(key);
}

__attribute__((noinline)) static uint32_t value_of_row(trm_task *task, const trm_batch *batch, size_t row)
{
    return value_of(key_of_row(task, batch, row));
}

/* ---- Finding values: each function returns for how many of the rows there was room --------------------- */

static size_t find_by_text(trm_task *task, slice *rows, const trm_batch *batch)
{
    need_texts(task, batch);
    for (size_t i = 0; i < rows->count; i++) {
        rows->at[i] = value_of(key_of(task, batch, rows->first + i));
        if (rows->at[i] == NO_VALUE)
            return i;
    }
    return rows->count;
}

static size_t find_by_code(trm_task *task, slice *rows, const trm_batch *batch)
{
    const uint32_t *code = batch->column->code + rows->first;
    while (codes_known < batch->column->codes)
        by_code[codes_known++] = NO_VALUE;
    for (size_t i = 0, count = rows->count; i < count; i++) {
        uint32_t at = by_code[code[i]];
        if (__builtin_expect(at == NO_VALUE, 0)) {
            at = by_code[code[i]] = value_of_row(task, batch, rows->first + i);
            if (at == NO_VALUE)
                return i;
        }
        rows->at[i] = at;
    }
    return rows->count;
}

static size_t find_by_bits(trm_task *task, slice *rows, const trm_batch *batch)
{
    uint64_t bits[TYPED_KEYS_MAX + 2] = {0};
    for (size_t i = 0, row = rows->first, keys = plan.keys; i < rows->count; i++, row++) {
        uint64_t missing = 0;
        for (size_t key = 0; key < keys; key++) {
            const trm_column *column = &batch->column[key];
            bits[key] = column->type == TRM_COLUMN_TEXT ? column->code[row] : column->u64[row];
            missing = 2 * missing + (column->missing && column->missing[row]);
        }
        bits[keys] = missing;
        size_t len = (keys + (missing != 0)) * sizeof *bits;
        const index_entry *found = index_find(&by_bits, (const char *)bits, len);
        if (found) {
            rows->at[i] = found->number;
            continue;
        }
        rows->at[i] = value_of_row(task, batch, row);
        if (rows->at[i] == NO_VALUE)
            return i;
        index_add(&by_bits, (const char *)bits, len, rows->at[i]); /* if not, the text finds it again */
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

static size_t find_values(trm_task *task, slice *rows, const trm_batch *batch)
{
    if (!plan.keys) {
        uint32_t only = value_of_row(task, batch, rows->first);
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

static size_t at_most(size_t count, size_t most)
{
    return count < most ? count : most;
}

static size_t make_own_values(slice *rows)
{
    size_t words = plan.words,
           count = at_most(at_most(rows->count, values_max), SLICE_WORDS / words + SLICE_ROWS_MIN);
    memcpy(values, plan.no_rows, words * sizeof *values);
    for (size_t done = 1; done < count; done *= 2)
        memcpy(values + done * words, values, at_most(done, count - done) * words * sizeof *values);
    for (size_t i = 0; i < count; i++)
        rows->at[i] = (uint32_t)(i * words);
    return count;
}

void group_table_take(trm_task *task, slice *rows, const trm_batch *batch)
{
    assert(rows->first < batch->rows);
    if (rows->first == 0)
        has_texts = false;
    rows->values = values;
    rows->count = at_most(batch->rows - rows->first, SLICE_ROWS_MAX);
    size_t count = is_bypassed ? 0 : find_values(task, rows, batch);
    if (!count) {
        group_table_end(task);
        count = make_own_values(rows);
    }
    rows->count = count;
    for (size_t i = 0; i < count; i++)
        values[rows->at[i]]++;
}

void group_table_release(trm_task *task, const slice *rows, const trm_batch *batch)
{
    if (!is_bypassed)
        return;
    need_texts(task, batch);
    for (size_t i = 0; i < rows->count; i++) {
        trm_string key = key_of(task, batch, rows->first + i);
        trm_emit(task, key.data, key.len, values + rows->at[i], plan.words * sizeof *values);
    }
}
