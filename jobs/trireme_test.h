/* trireme_test.h: unit tests of a kernel's map, combine and reduce, with cmocka or with assert.
 *
 * Include the kernel's source and then this header in one file, and do not link the library. The test
 * passes input to the functions and inspects the pairs they emit; nothing is sorted, folded or checked
 * against rows. A vector is one pair per key. Parameters are variables: assign to them. Use `trireme test`
 * for side inputs, trm_visit, several sources, drivers and whole jobs.
 */
#ifndef TRIREME_TEST_H
#define TRIREME_TEST_H

#include <trireme.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* What the last trm_test_map or trm_test_reduce has left; it lasts until the next one. */
static struct {
    trm_record *pairs; /* as emitted, with a zero behind key and value; `source` is the output */
    size_t count;
    double totals[TRM_TOTALS_MAX];
    char failure[1024]; /* of trm_fail */
    char warning[1024]; /* the first of trm_warning */
} trm_test;

/* How trm_fields reads a record here: there is no file, so fields have numbers only, and numbers are plain. A
 * test sets these as the job's source has them. Default: all fields, separated by TABs, without quotes. */
static struct {
    const char *fields;
    char separator;
    bool csv;
    void (*fold)(void *into, const void *value); /* trm_min and trm_max change how typed vectors begin */
} trm_test_source;

struct trm_records {
    const trm_record *next, *end;
    trm_record now;
};

/* `len` bytes, which are zeros without `bytes`, and the pad. */
static inline char *trm_test_copy(const void *bytes, size_t len)
{
    char *copy = (char *)calloc(len + TRM_PAD_BYTES, 1);
    if (!copy)
        abort();
    return bytes ? (char *)memcpy(copy, bytes, len) : copy;
}

/* These assign each field, because C and C++ share no initialiser that is free of warnings. */
static inline trm_record trm_test_record(void)
{
    trm_record record;
    memset(&record, 0, sizeof record);
    record.path = "";
    return record;
}

static inline trm_task trm_test_task(bool reducing)
{
    trm_task task;
    memset(&task, 0, sizeof task);
    task.count = 1;
    task.reducing = reducing;
    return task;
}

static inline void trm_test_clear(void)
{
    for (size_t i = 0; i < trm_test.count; i++) {
        free(trm_test.pairs[i].key);
        free(trm_test.pairs[i].data);
    }
    free(trm_test.pairs);
    memset(&trm_test, 0, sizeof trm_test);
}

static jmp_buf *trm_test_escape; /* for the functions that do not return on malformed input */

static inline int trm_test_call_map(int (*function)(trm_task *, const trm_record *), trm_task *task,
                                    const trm_record *record)
{
    static jmp_buf here;
    trm_test_escape = &here;
    if (setjmp(here)) {
        trm_test_escape = NULL;
        return -1;
    }
    int result = function(task, record);
    trm_test_escape = NULL;
    return result;
}

/* Calls `function` with a copy of one record. Returns what it returns. */
static inline int trm_test_map(int (*function)(trm_task *, const trm_record *), const void *data, size_t len)
{
    trm_task task = trm_test_task(false);
    trm_record record = trm_test_record();
    record.data = trm_test_copy(data, len);
    record.len = len;
    trm_test_clear();
    int result = trm_test_call_map(function, &task, &record);
    free(record.data);
    return result;
}

/* Calls a reduce or a combine with copies of the test's own `values`. Returns what it returns. */
static inline int trm_test_reduce(int (*function)(trm_task *, const void *, size_t, trm_records *),
                                  const void *key, size_t key_len, const trm_record *values, size_t count)
{
    trm_task task = trm_test_task(true);
    trm_records cursor = {values, values + count, trm_test_record()};
    cursor.now.key = trm_test_copy(key, key_len);
    cursor.now.key_len = key_len;
    trm_test_clear();
    int result = function(&task, cursor.now.key, key_len, &cursor);
    free(cursor.now.key);
    free(cursor.now.data);
    return result;
}

/* ---- In the place of the library -------------------------------------------------------------------- */

void trm_emit_to(trm_task *task, unsigned output, const void *key, size_t key_len, const void *value,
                 size_t value_len)
{
    (void)task;
    trm_test.pairs = (trm_record *)realloc(trm_test.pairs, (trm_test.count + 1) * sizeof *trm_test.pairs);
    if (!trm_test.pairs)
        abort();
    trm_record pair = trm_test_record();
    pair.data = trm_test_copy(value, value_len);
    pair.len = value_len;
    pair.key = trm_test_copy(key, key_len);
    pair.key_len = key_len;
    pair.source = output;
    trm_test.pairs[trm_test.count++] = pair;
}

void trm_emit(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    trm_emit_to(task, 0, key, key_len, value, value_len);
}

void trm_emit_u64(trm_task *task, const void *key, size_t key_len, uint64_t value)
{
    trm_emit(task, key, key_len, &value, sizeof value);
}

void trm_emit_f64(trm_task *task, const void *key, size_t key_len, double value)
{
    trm_emit(task, key, key_len, &value, sizeof value);
}

void trm_emitf(trm_task *task, const void *key, size_t key_len, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t len = (size_t)vsnprintf(NULL, 0, format, args);
    va_end(args);
    trm_emit(task, key, key_len, NULL, len);
    va_start(args, format);
    vsnprintf(trm_test.pairs[trm_test.count - 1].data, len + 1, format, args);
    va_end(args);
}

const trm_record *trm_next(trm_records *records)
{
    if (records->next == records->end)
        return NULL;
    const trm_record *given = records->next++;
    free(records->now.data);
    records->now.data = trm_test_copy(given->data, given->len);
    records->now.len = given->len;
    records->now.source = given->source;
    return &records->now;
}

const char *trm_header(trm_task *task, unsigned source)
{
    (void)task, (void)source;
    return NULL;
}

uint32_t trm_task_partitions(const trm_task *task)
{
    (void)task;
    return 1;
}

size_t trm_take_lines(trm_task *task, trm_record *block, size_t bytes_max)
{
    (void)task, (void)block, (void)bytes_max;
    return 0;
}

uint64_t trm_task_spare_bytes(const trm_task *task)
{
    (void)task;
    return 16u << 20;
}

void trm_add(trm_task *task, unsigned total, double amount)
{
    (void)task;
    trm_test.totals[total] += amount;
}

int trm_fail(trm_task *task, const char *format, ...)
{
    va_list args;
    (void)task;
    va_start(args, format);
    vsnprintf(trm_test.failure, sizeof trm_test.failure, format, args);
    va_end(args);
    return -1;
}

void trm_warning(trm_task *task, const char *format, ...)
{
    va_list args;
    (void)task;
    va_start(args, format);
    if (!trm_test.warning[0])
        vsnprintf(trm_test.warning, sizeof trm_test.warning, format, args);
    va_end(args);
}

/* No state is kept here: `trireme test` interrupts and restores a task. */
const void *trm_saved(trm_task *task, size_t *len)
{
    (void)task;
    if (len)
        *len = 0;
    return NULL;
}

bool trm_save_due(trm_task *task)
{
    (void)task;
    return false;
}

void trm_save(trm_task *task, const void *state, size_t len)
{
    (void)task;
    (void)state;
    (void)len;
}

/* A unit test stays in its own directory, where it can look at the files. */
const char *trm_enter_dir(trm_task *task)
{
    (void)task;
    return ".";
}

void trm_keep_file(trm_task *task, const char *file, const char *name)
{
    (void)task, (void)file, (void)name;
}

__attribute__((noreturn)) static inline void trm_test_leave(void)
{
    if (trm_test_escape)
        longjmp(*trm_test_escape, 1);
    fprintf(stderr, "%s\n", trm_test.failure);
    abort();
}

static inline void trm_test_reject(const char *what, const char *text, size_t len)
{
    trm_fail(NULL, "%s: \"%.*s\"", what, (int)len, text);
    trm_test_leave();
}

/* `largest` and `smallest` are the bits of those numbers of the type. */
static inline void *trm_test_vector(trm_task *task, const void *key, size_t key_len, size_t count,
                                    uint64_t largest, uint64_t smallest)
{
    for (size_t i = 0; i < trm_test.count; i++) {
        const trm_record *pair = &trm_test.pairs[i];
        if (pair->key_len != key_len || (key_len && memcmp(pair->key, key, key_len) != 0))
            continue;
        if (pair->len != count * 8)
            trm_test_reject("a key has values of two lengths", (const char *)pair->key, key_len);
        return pair->value;
    }
    trm_emit(task, key, key_len, NULL, count * 8);
    char *vector = trm_test.pairs[trm_test.count - 1].data;
    for (size_t i = 0; i < count; i++)
        if (trm_test_source.fold == trm_min)
            memcpy(vector + 8 * i, &largest, 8);
        else if (trm_test_source.fold == trm_max)
            memcpy(vector + 8 * i, &smallest, 8);
    return vector;
}

void *trm_vector(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return trm_test_vector(task, key, key_len, count, 0, 0);
}

double *trm_vector_f64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return (double *)trm_test_vector(task, key, key_len, count, 0x7ffull << 52, 0xfffull << 52);
}

int64_t *trm_vector_i64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return (int64_t *)trm_test_vector(task, key, key_len, count, INT64_MAX, 1ull << 63);
}

uint64_t *trm_vector_u64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return (uint64_t *)trm_test_vector(task, key, key_len, count, UINT64_MAX, 0);
}

void trm_refuse_input(trm_task *task, const char *format, ...)
{
    va_list args;
    (void)task;
    va_start(args, format);
    vsnprintf(trm_test.failure, sizeof trm_test.failure, format, args);
    va_end(args);
    trm_test_leave();
}

static inline char trm_test_separator(void)
{
    return trm_test_source.separator ? trm_test_source.separator : trm_test_source.csv ? ',' : '\t';
}

const trm_parsed *trm_columns(trm_task *task, unsigned source)
{
    static trm_parsed none;
    (void)task, (void)source;
    none.separator = trm_test_separator();
    none.is_table = true;
    return &none;
}

/* Copies the field at `at` to `to` without its quotes. Returns the position after it. */
static inline const char *trm_test_field(trm_field *field, char *to, const char *at, const char *end)
{
    bool quotes = trm_test_source.csv && at < end && *at == '"', inside = quotes;
    field->data = to;
    for (at += quotes; at < end && (inside || *at != trm_test_separator()); at++)
        if (!quotes || *at != '"' || ((inside = !inside) && at[-1] == '"'))
            to[field->len++] = *at;
    if (inside)
        trm_test_reject("a quote is never closed", field->data, field->len);
    return at;
}

const trm_parsed *trm_fields(trm_task *task, const trm_record *record)
{
    static trm_parsed row;
    static char *memory;
    const char *list = trm_test_source.fields, *end = record->data + record->len;
    size_t most = record->len + 1;
    for (const char *at = list; at && *at; at++) /* a range may be all fields */
        most += strchr("-:*", *at) ? record->len + 1 : 1;
    free(memory);
    memory = trm_test_copy(NULL, most * sizeof(trm_field) + record->len);
    trm_field *all = (trm_field *)(void *)memory;
    row = *trm_columns(task, 0);
    row.line = record->data;
    row.len = record->len;
    row.quoted = trm_test_source.csv && memchr(row.line, '"', row.len);
    for (const char *at = record->data; at <= end; at++, row.width++) {
        all[row.width].column = (uint32_t)row.width;
        at = trm_test_field(&all[row.width], (char *)(all + most) + (at - record->data), at, end);
    }
    row.all = all;
    row.field = list ? all + row.width : all;
    row.count = list ? 0 : row.width;
    for (char *next; list && *list; list = next + (*next == ',')) {
        size_t number = strtoul(list, &next, 10), last = number;
        if (*list == '*') {
            number = 1;
            last = row.width;
            next++;
        } else if (*next == '-' || *next == ':') {
            last = strtoul(next + 1, &next, 10);
        }
        if (number < 1 || number > last || last > row.width)
            trm_test_reject("a field is missing", record->data, record->len);
        for (; number <= last; number++)
            all[row.width + row.count++] = all[number - 1];
    }
    return &row;
}

/* `type` is 'f', 'i' or 'u'. */
static inline bool trm_test_read(char type, const char *text, size_t len, void *out)
{
    char *copy = trm_test_copy(text, len), *end;
    union {
        double f;
        int64_t i;
        uint64_t u;
    } number;
    errno = 0;
    if (type == 'f')
        number.f = strtod(copy, &end);
    else if (type == 'i')
        number.i = strtoll(copy, &end, 10);
    else
        number.u = strtoull(copy, &end, 10);
    bool in_range = !errno || (type == 'f' && number.f < 1 && number.f > -1);
    bool good = *copy > ' ' && end == copy + len && in_range && !(type == 'u' && *copy == '-');
    free(copy);
    if (good)
        memcpy(out, &number, sizeof number);
    return good;
}

#define TRM_TEST_NUMBER(name, type, letter)                                                                  \
    bool trm_read_##name(const char *text, size_t len, type(*out))                                           \
    {                                                                                                        \
        return trm_test_read(letter, text, len, out);                                                        \
    }                                                                                                        \
    type trm_field_##name(trm_task *task, const trm_field *field)                                            \
    {                                                                                                        \
        type number = 0;                                                                                     \
        (void)task;                                                                                          \
        if (!trm_read_##name(field->data, field->len, &number))                                              \
            trm_test_reject("no number", field->data, field->len);                                           \
        return number;                                                                                       \
    }
TRM_TEST_NUMBER(f64, double, 'f')
TRM_TEST_NUMBER(i64, int64_t, 'i')
TRM_TEST_NUMBER(u64, uint64_t, 'u')
#undef TRM_TEST_NUMBER

trm_field trm_field_number(trm_task *task, const trm_field *field)
{
    trm_field_f64(task, field);
    return *field;
}

bool trm_field_is_null(const trm_field *field)
{
    static const char *const words[] = {"", "NA", "N/A", "#N/A", "NULL", "NAN", "-NAN", "\\N"};
    const char *at = field->data, *end = at + field->len;
    while (at < end && (*at == ' ' || *at == '\t'))
        at++;
    while (at < end && (end[-1] == ' ' || end[-1] == '\t'))
        end--;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strlen(words[i]) == (size_t)(end - at) && strncasecmp(at, words[i], (size_t)(end - at)) == 0)
            return true;
    return false;
}

bool trm_field_try_f64(trm_task *task, const trm_field *field, double *out)
{
    (void)task;
    return !trm_field_is_null(field) && trm_read_f64(field->data, field->len, out);
}

trm_content trm_column_content(trm_task *task, unsigned source, uint32_t column)
{
    (void)task, (void)source, (void)column;
    return TRM_CONTENT_OTHER;
}

size_t trm_spell_number(trm_task *task, char *text, size_t len)
{
    (void)task, (void)text;
    return len;
}

size_t trm_write_f64(char out[TRM_NUMBER_BYTES], double value)
{
    int digits = 15, len;
    do
        len = snprintf(out, TRM_NUMBER_BYTES, "%.*g", digits, value);
    while (++digits <= 17 && (strtod(out, NULL) < value || strtod(out, NULL) > value));
    return (size_t)len;
}

size_t trm_write_i64(char out[TRM_NUMBER_BYTES], int64_t value)
{
    return (size_t)snprintf(out, TRM_NUMBER_BYTES, "%lld", (long long)value);
}

size_t trm_write_u64(char out[TRM_NUMBER_BYTES], uint64_t value)
{
    return (size_t)snprintf(out, TRM_NUMBER_BYTES, "%llu", (unsigned long long)value);
}

trm_field trm_join(trm_task *task, const trm_field *fields, size_t count)
{
    static trm_field row;
    static char *text;
    size_t most = 0;
    (void)task;
    for (size_t i = 0; i < count; i++)
        most += 2 * fields[i].len + 3;
    char *made = trm_test_copy(NULL, most), *to = made;
    for (const trm_field *field = fields; field < fields + count; field++) {
        bool quotes = false;
        for (const char *at = field->data; trm_test_source.csv && at < field->data + field->len; at++)
            quotes = quotes || *at == trm_test_separator() || *at == '"' || *at == '\n' || *at == '\r';
        if (field > fields)
            *to++ = trm_test_separator();
        if (quotes)
            *to++ = '"';
        for (const char *at = field->data; at < field->data + field->len; *to++ = *at++)
            if (quotes && *at == '"')
                *to++ = '"';
        if (quotes)
            *to++ = '"';
    }
    free(text);
    row.data = text = made;
    row.len = (size_t)(to - made);
    return row;
}

/* A record becomes the value of a pair without a key. */
void trm_emit_record(trm_task *task, const void *data, size_t len)
{
    trm_emit(task, "", 0, data, len);
}

void trm_emit_row(trm_task *task, const trm_field *fields, size_t count)
{
    trm_field row = trm_join(task, fields, count);
    trm_emit_record(task, row.data, row.len);
}

void trm_declare(uint32_t abi, int what, const char *name, const char *help, const void *address)
{
    (void)abi, (void)what, (void)name, (void)help, (void)address;
}

/* A job may name these. */
void trm_sum(void *into, const void *value)
{
    (void)into, (void)value;
    fputs("trm_sum, trm_min and trm_max need a job: use `trireme test`\n", stderr);
    abort();
}

void trm_min(void *into, const void *value)
{
    trm_sum(into, value);
}

void trm_max(void *into, const void *value)
{
    trm_sum(into, value);
}

/* ---- Batches: one row of text ------------------------------------------------------------------------ */

typedef struct trm_test_cell {
    trm_string text;
    double f64;
    int64_t i64;
} trm_test_cell;

static struct {
    int (*function)(trm_task *, const trm_batch *);
    const trm_parsed *row;
    trm_column *column;
    trm_test_cell *cell;
} trm_test_batch;

static inline int trm_test_make_batch(trm_task *task, const trm_record *record)
{
    const trm_parsed *row = trm_test_batch.row = trm_fields(task, record);
    trm_batch batch;
    memset(&batch, 0, sizeof batch);
    trm_test_batch.column = (trm_column *)(void *)trm_test_copy(NULL, row->count * sizeof(trm_column));
    trm_test_batch.cell = (trm_test_cell *)(void *)trm_test_copy(NULL, row->count * sizeof(trm_test_cell));
    for (size_t i = 0; i < row->count; i++) {
        trm_test_batch.cell[i].text.data = row->field[i].data;
        trm_test_batch.cell[i].text.len = row->field[i].len;
        trm_test_batch.column[i].name = "";
        trm_test_batch.column[i].text = &trm_test_batch.cell[i].text;
    }
    batch.rows = 1;
    batch.column = trm_test_batch.column;
    batch.count = row->count;
    batch.path = "";
    return trm_test_batch.function(task, &batch);
}

/* Like trm_test_map, for a map_batch. */
static inline int trm_test_map_batch(int (*function)(trm_task *, const trm_batch *), const void *data,
                                     size_t len)
{
    trm_test_batch.function = function;
    int result = trm_test_map(trm_test_make_batch, data, len);
    free(trm_test_batch.column);
    free(trm_test_batch.cell);
    memset(&trm_test_batch, 0, sizeof trm_test_batch);
    return result;
}

trm_field trm_batch_field(trm_task *task, const trm_column *column, size_t row)
{
    return trm_batch_row(task, row)->field[column - trm_test_batch.column];
}

const trm_parsed *trm_batch_row(trm_task *task, size_t row)
{
    (void)task, (void)row;
    return trm_test_batch.row;
}

const trm_string *trm_batch_join(trm_task *task, const trm_column *column, size_t count)
{
    static trm_string text;
    trm_field row = trm_join(task, trm_test_batch.row->field + (column - trm_test_batch.column), count);
    text.data = row.data;
    text.len = row.len;
    return &text;
}

/* The kernel then goes by trm_batch_row. */
const trm_string *trm_batch_lines(trm_task *task)
{
    (void)task;
    return NULL;
}

const trm_string *trm_column_text(trm_task *task, const trm_column *column)
{
    (void)task;
    return column->text;
}

const double *trm_column_f64(trm_task *task, const trm_column *column)
{
    trm_field field = trm_batch_field(task, column, 0);
    double *number = &trm_test_batch.cell[column - trm_test_batch.column].f64;
    *number = trm_field_is_null(&field) ? __builtin_nan("") : trm_field_f64(task, &field);
    return number;
}

const int64_t *trm_column_i64(trm_task *task, const trm_column *column)
{
    trm_field field = trm_batch_field(task, column, 0);
    int64_t *number = &trm_test_batch.cell[column - trm_test_batch.column].i64;
    *number = trm_field_i64(task, &field);
    return number;
}

/* The kernel then goes by trm_batch_field. */
const trm_column *trm_column_numbers(trm_task *task, const trm_column *column)
{
    (void)task, (void)column;
    return NULL;
}

trm_list trm_column_list(trm_task *task, const trm_column *column)
{
    (void)column;
    trm_refuse_input(task, "text has no lists");
}

const trm_matrix *trm_batch_matrix(trm_task *task)
{
    static trm_matrix matrix;
    static double *row;
    matrix.rows = 1;
    matrix.columns = trm_test_batch.row->count;
    matrix.at = row = (double *)realloc(row, (matrix.columns + 1) * sizeof *row);
    if (!row)
        abort();
    for (size_t i = 0; i < matrix.columns; i++)
        row[i] = *trm_column_f64(task, &trm_test_batch.column[i]);
    return &matrix;
}

/* Each call of trm_test_map_batch is an input of its own. */
uint64_t trm_batch_place(trm_task *task)
{
    (void)task;
    return 0;
}

/* A unit test knows no .arrays, so these fail: use `trireme test`. */
const trm_axis *trm_output_axis(trm_task *task, const char *name)
{
    trm_refuse_input(task, "a unit test has no output with '%s': use `trireme test`", name);
}

void trm_put_batch(trm_task *task, const char *array, const double *cells)
{
    (void)cells;
    trm_output_axis(task, array);
}

void trm_put(trm_task *task, const char *array, const uint64_t *first, const uint64_t *count,
             const double *cells)
{
    (void)first, (void)count;
    trm_put_batch(task, array, cells);
}

const trm_batch *trm_whole_array(trm_task *task, unsigned source, const char *name)
{
    (void)task, (void)source, (void)name;
    return NULL;
}

trm_date trm_date_of(trm_task *task, const char *const *attributes, double time)
{
    (void)attributes;
    trm_refuse_input(task, "the time %g has no date, because text has no units", time);
}

const trm_batch *trm_schema(trm_task *task, unsigned source)
{
    (void)task, (void)source;
    return NULL;
}

#endif
