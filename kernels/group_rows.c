/* group: counts the rows of each key, and computes sums, minima, maxima and means of other columns.
 *
 *     trireme run group --records csv --header -p by=town -p sum=price -p mean=age sales.csv -o out
 *
 * The value is the count, followed by the state of each aggregate, and one fold combines them all. Integers,
 * and numbers with up to six decimals, are added exactly as millionths; any others as doubles. */
#include "extremes.h"

#include <math.h>
#include <stdio.h>

#define WORDS_MAX (TRM_FOLD_BYTES_MAX / 8)
#define SCALE 1000000
#define SCALED_MAX 1e9 /* below this, a double tells all millionths apart */
#define SUM_BYTES 64u  /* of a sum as text */

TRM_PARAM(const char *, by, "", "the key columns, by number or name, such as town,year; default: one group");
TRM_PARAM(const char *, sum, "", "columns to add up");
TRM_PARAM(const char *, min, "", "columns of which to find the smallest number, date or text");
TRM_PARAM(const char *, max, "", "columns of which to find the largest number, date or text");
TRM_PARAM(const char *, mean, "", "columns to average");
TRM_PARAM(bool, as_text, false, "min and max compare all cells as text, also numbers");
TRM_PARAM(uint64_t, text_bytes, 39, "the longest text that a min or max can be, as far as there is room");

enum { MISSING_VALUES };

__extension__ typedef __int128 wide __attribute__((aligned(8)));

typedef struct total {
    wide millionths;
    double others;  /* -0 until the sum has a number: only -0 + -0 is -0 */
    uint64_t count; /* only a mean has it */
} total;

typedef enum kind { SUM, MIN, MAX, MEAN, KINDS } kind;

static const char *const kind_names[KINDS] = {"sum", "min", "max", "mean"};
static size_t kind_words[KINDS] = {[SUM] = 3, [MEAN] = 4};

static kind aggregates[WORDS_MAX];
static size_t keys, aggregates_count, words;

/* Of a map task. */
static trm_content contents[WORDS_MAX]; /* of each aggregate's column */
static uint64_t missing_values;
static bool warned;

/* ---- The state of an aggregate ------------------------------------------------------------------------ */

static wide whole_of(exact number)
{
    return (wide)number.nearest + number.rest;
}

static total total_of(exact number)
{
    double size = fabs(number.nearest);
    if (size < SCALED_MAX) {
        int64_t scaled = (int64_t)(number.nearest * SCALE + copysign(0.5, number.nearest));
        if ((double)scaled / SCALE == number.nearest)
            return (total){.millionths = scaled};
    } else if (size <= 0x1p64 && floor(size) == size) {
        return (total){.millionths = whole_of(number) * SCALE};
    }
    return (total){.others = number.nearest};
}

/* These go word by word, because a wide load of words that were just stored singly stalls the processor. */
static total load_total(const uint64_t *at)
{
    total state = {.millionths = (wide)(int64_t)at[1] * ((wide)1 << 64) + at[0]};
    memcpy(&state.others, &at[2], sizeof state.others);
    return state;
}

static void store_total(uint64_t *at, total state)
{
    at[0] = (uint64_t)state.millionths;
    at[1] = (uint64_t)(state.millionths >> 64);
    memcpy(&at[2], &state.others, sizeof state.others);
}

static void store_nothing(uint64_t *at, kind what)
{
    memset(at, 0, kind_words[what] * sizeof *at);
    if (what == SUM)
        store_total(at, (total){.others = -0.0});
}

static int check_order(trm_task *task, const trm_field *text, trm_content content)
{
    if (as_text || is_iso_time(text) || (content == TRM_CONTENT_TEXT && !has_digit(text)))
        return 0;
    int len = (int)(text->len < 80 ? text->len : 80);
    if (is_other_time(text))
        return trm_fail(task,
                        "min and max cannot order \"%.*s\" in field %u: write dates and times like "
                        "2025-03-01 09:30, or compare bytes with -p as-text",
                        len, text->data, text->column + 1);
    if (!warned)
        trm_warning(task,
                    "min and max compared cells such as \"%.*s\" in field %u as text, where 9 comes after "
                    "10 and words after dates: confirm that with -p as-text",
                    len, text->data, text->column + 1);
    warned = true;
    return 0;
}

/* Takes a cell that is no number. */
__attribute__((noinline)) static int store_other(trm_task *task, uint64_t *at, size_t aggregate,
                                                 const trm_field *field)
{
    kind what = aggregates[aggregate];
    trm_content content = contents[aggregate];
    bool is_text = field->len && (content == TRM_CONTENT_TEXT || !trm_field_is_null(field));
    if (is_text && content != TRM_CONTENT_NUMBERS) {
        store_text(at, kind_words[what], field);
        return check_order(task, field, content);
    }
    expect_null(task, field);
    store_nothing(at, what);
    missing_values++;
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    static uint64_t value[WORDS_MAX] = {1}; /* static, so that a number need not clear the room for a text */
    const trm_parsed *row = trm_fields(task, line);
    uint64_t *at = value + 1;
    for (size_t i = 0; i < aggregates_count; at += kind_words[aggregates[i++]]) {
        const trm_field *field = &row->field[keys + i];
        bool is_extreme = aggregates[i] == MIN || aggregates[i] == MAX;
        exact number;
        if ((is_extreme && as_text) || !read_exact(task, field, &number)) {
            if (store_other(task, at, i, field))
                return -1;
        } else if (is_extreme) {
            store_number(at, number);
        } else {
            store_total(at, total_of(number));
            if (aggregates[i] == MEAN)
                at[3] = 1;
        }
    }
    trm_field key = keys == 1 ? row->field[0] : trm_join(task, row->field, keys);
    trm_emit(task, key.data, key.len, value, words * sizeof *value);
    return 0;
}

static void fold(void *into, const void *value)
{
    uint64_t *to = into;
    const uint64_t *from = value;
    *to++ += *from++;
    for (size_t i = 0; i < aggregates_count; i++) {
        kind what = aggregates[i];
        if (what == SUM || what == MEAN) {
            total all = load_total(to), one = load_total(from);
            all.millionths += one.millionths;
            all.others += one.others;
            store_total(to, all);
            if (what == MEAN)
                to[3] += from[3];
        } else {
            fold_extreme(to, from, kind_words[what], what == MIN, as_text);
        }
        to += kind_words[what];
        from += kind_words[what];
    }
}

/* ---- The result ---------------------------------------------------------------------------------------- */

static size_t write_millionths(char out[SUM_BYTES], wide millionths)
{
    char digits[SUM_BYTES];
    size_t count = 0, len = millionths < 0, zeros = 0;
    wide left = millionths < 0 ? -millionths : millionths;
    for (; left > UINT64_MAX; left /= 10)
        digits[count++] = (char)('0' + (int)(left % 10));
    for (uint64_t low = (uint64_t)left; low || count <= 6; low /= 10)
        digits[count++] = (char)('0' + low % 10);
    while (zeros < 6 && digits[zeros] == '0')
        zeros++;
    for (*out = '-'; count > zeros; out[len++] = digits[--count])
        if (count == 6)
            out[len++] = '.';
    return len;
}

static size_t write_aggregate(char out[SUM_BYTES], kind what, const uint64_t *state)
{
    if (what == MIN || what == MAX) {
        if (holding_of(state) == HOLDS_NOTHING)
            return 0;
        exact number = load_number(state);
        double size = fabs(number.nearest);
        if (size <= 0x1p64 && floor(size) == size)
            return write_millionths(out, whole_of(number) * SCALE);
        return trm_write_f64(out, number.nearest);
    }
    total all = load_total(state);
    all.count = what == MEAN ? state[3] : 1;
    if (what == SUM && all.others == 0)
        return signbit(all.others) ? 0 : write_millionths(out, all.millionths);
    double count = (double)all.count;
    return all.count ? trm_write_f64(out, (double)all.millionths / (SCALE * count) + all.others / count) : 0;
}

static int take_text(trm_task *task, trm_field *text, size_t aggregate, const uint64_t *state)
{
    const char *name = kind_names[aggregates[aggregate]];
    unsigned number = trm_columns(task, 0)->field[keys + aggregate].column + 1;
    *text = load_text(state, kind_words[MIN]);
    if (holding_of(state) == HOLDS_BOTH)
        return trm_fail(task,
                        "field %u has both numbers and text, such as \"%.*s\", so it has no %s: correct it, "
                        "or compare all as text with -p as-text",
                        number, (int)text->len, text->data, name);
    if (holding_of(state) == HOLDS_START)
        return trm_fail(task,
                        "the %s of field %u, \"%.*s…\", is longer than %zu bytes: raise -p text-bytes; all "
                        "aggregates share %zu bytes",
                        name, number, (int)text->len, text->data, text_room(kind_words[MIN]),
                        text_room(WORDS_MAX - 1));
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    static buffer row;
    char text[WORDS_MAX][SUM_BYTES];
    trm_field fields[WORDS_MAX] = {{.data = key, .len = len}};
    const uint64_t *state = trm_next(values)->value;
    fields[1] = (trm_field){.data = text[0], .len = trm_write_u64(text[0], *state++)};
    for (size_t i = 0; i < aggregates_count; state += kind_words[aggregates[i++]]) {
        if ((aggregates[i] == MIN || aggregates[i] == MAX) && holding_of(state) >= HOLDS_TEXT) {
            if (take_text(task, &fields[2 + i], i, state))
                return -1;
            continue;
        }
        size_t digits = write_aggregate(text[1 + i], aggregates[i], state);
        fields[2 + i] = (trm_field){.data = text[1 + i], .len = trm_spell_number(task, text[1 + i], digits)};
    }
    row.len = 0;
    if (keys > 1) { /* the key is already a row */
        append(&row, key, len);
        fields[0].len = 0;
    }
    trm_field rest = trm_join(task, fields + !keys, aggregates_count + 2 - !keys);
    append(&row, rest.data, rest.len);
    trm_emit_record(task, row.data, row.len);
    return 0;
}

static const char *header(trm_task *task)
{
    static buffer list, text;
    const trm_parsed *columns = trm_columns(task, 0);
    if (!columns->line)
        return NULL;
    list.len = text.len = 0;
    char *at = extend(&text, aggregates_count * (sizeof "mean_" + columns->len));
    append(&list, columns->field, keys * sizeof(trm_field));
    append(&list, &(trm_field){.data = "count", .len = strlen("count")}, sizeof(trm_field));
    for (size_t i = 0; i < aggregates_count; i++) {
        const trm_field *of = &columns->field[keys + i];
        int len = sprintf(at, "%s_%.*s", kind_names[aggregates[i]], (int)of->len, of->data);
        append(&list, &(trm_field){.data = at, .len = (size_t)len}, sizeof(trm_field));
        at += len;
    }
    return trm_join(task, (const trm_field *)(const void *)list.data, list.len / sizeof(trm_field)).data;
}

/* ---- The job ------------------------------------------------------------------------------------------- */

/* Appends a parameter's columns to the list, and returns their number. */
static size_t add_columns(buffer *list, const char *columns)
{
    size_t count = *columns != 0;
    bool quoted = false;
    for (const char *at = columns; *at; at++) {
        quoted ^= *at == '"';
        count += *at == ',' && !quoted;
    }
    append(list, ",", list->len && count);
    append(list, columns, strlen(columns));
    return count;
}

static int setup(trm_task *task)
{
    return trm_columns(task, 0)->count == keys + aggregates_count
               ? 0
               : trm_fail(task, "write the name of a column in double quotes if it contains a comma");
}

/* Without a key there is a result even if there are no rows. */
static void emit_no_rows(trm_task *task)
{
    uint64_t value[WORDS_MAX] = {0}, *at = value + 1;
    for (size_t i = 0; i < aggregates_count; at += kind_words[aggregates[i++]])
        store_nothing(at, aggregates[i]);
    trm_emit(task, "", 0, value, words * sizeof *value);
}

static int begin_map(trm_task *task)
{
    const trm_field *columns = trm_columns(task, 0)->field + keys;
    missing_values = 0;
    warned = false;
    for (size_t i = 0; i < aggregates_count; i++) {
        if (aggregates[i] == SUM || aggregates[i] == MEAN)
            contents[i] = TRM_CONTENT_NUMBERS;
        else if (as_text)
            contents[i] = TRM_CONTENT_TEXT;
        else
            contents[i] = trm_column_content(task, 0, columns[i].column);
    }
    if (!keys && task->index == 0)
        emit_no_rows(task);
    return 0;
}

static int end_map(trm_task *task)
{
    trm_add(task, MISSING_VALUES, (double)missing_values);
    return 0;
}

/* Gives minima and maxima room for text, out of the words that are left. */
static void widen_extremes(void)
{
    size_t count = 0;
    for (size_t i = 0; i < aggregates_count; i++)
        count += aggregates[i] == MIN || aggregates[i] == MAX;
    for (; count && words + count <= WORDS_MAX && text_room(kind_words[MIN]) < text_bytes; words += count)
        kind_words[MAX] = ++kind_words[MIN];
}

static const char *configure(trm_job *job)
{
    static buffer list;
    static char row[TRM_NUMBER_BYTES];
    const char *const columns[KINDS] = {sum, min, max, mean};
    list.len = aggregates_count = 0;
    words = 1;
    kind_words[MIN] = kind_words[MAX] = EXTREME_WORDS_MIN;
    keys = add_columns(&list, by);
    for (kind what = SUM; what < KINDS; what++)
        for (size_t left = add_columns(&list, columns[what]); left; left--) {
            words += kind_words[what];
            if (words > WORDS_MAX)
                return "too many aggregates: there is room for 31 numbers, of which a sum takes 3, a mean 4, "
                       "and a "
                       "minimum or maximum 2";
            aggregates[aggregates_count++] = what;
        }
    widen_extremes();
    append(&list, "", 1);
    snprintf(row, sizeof row, "%zuu", words);
    job->in[0].fields = list.data;
    job->in[0].value = row;
    job->in[0].fold = aggregates_count ? fold : trm_sum;
    job->in[0].reading |= aggregates_count ? TRM_READ_NOTES : 0; /* otherwise #tag may be a whole row */
    return set_separator(job);
}

TRM_JOB(group, .help = "counts, adds up and averages columns for each key",
        .in = {{.map = map,
                .value = "u",
                .fold = trm_sum,
                .setup = begin_map,
                .cleanup = end_map,
                .reading = TRM_READ_TABLE | TRM_READ_TABLE_NOTES | TRM_READ_NAMES}},
        .setup = setup, .reduce = reduce, .out = {{.format = TRM_RECORDS, .header = header}},
        .configure = configure, .totals = {[MISSING_VALUES] = "missing_values"});
