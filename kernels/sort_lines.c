/* sort: sorts lines like sort(1), or the rows of a table. The concatenation of the parts is sorted.
 *
 * Trireme orders keys as memcmp does, so the kernel only builds a key whose bytes have the requested order.
 */
#include "cell_times.h"
#include "long_keys.h"
#include "sort_typed.h"

#include <trireme_private.h>

#define FIELDS_MAX 16

enum { WITHOUT_FIELD, NOT_NUMBERS };

TRM_PARAM(
    const char *, key, "",
    "fields to sort by, such as 2n,1r or price:n,town: n is numeric, g allows exponents, r is reverse; n "
    "alone: the line");
TRM_PARAM(bool, unique, false, "keep only the first line for each key");

typedef struct part {
    trm_field name; /* its number or name; empty: the whole line */
    bool numeric, general, reverse;
    bool has_dates;         /* by its type */
    bool by_value;          /* no letter says so, but the first rows of a table of text */
    trm_field text, stem;   /* as it was given, and the same without its letters */
    const trm_field *named; /* the header's field, if it overrules `name` */
    uint32_t column;        /* if rows are packed */
} part;

static part parts[FIELDS_MAX];
static unsigned parts_count;
static bool is_table; /* CSV or --header; other input is sorted exactly as by sort(1) */
static bool refuses_text;
static bool packs_rows; /* from a file format to one: they never become text */

/* A column may be called n, 2r or 0. */
static void prefer_name(trm_task *task, part *by, const trm_parsed *header)
{
    const trm_field *whole = find_named(header, by->text);
    by->named = NULL;
    if (trm_private_has_rule(task, "column-numbers=positions"))
        return;
    if (!by->name.len)
        by->named = find_named(header, by->stem);
    if (!whole || !is_same_text(whole, &by->text) || by->stem.len == by->text.len)
        return;
    by->named = whole;
    if (whole->column == 0 && by->text.len == 1 && *by->text.data == 'n')
        return; /* as a letter it means the same column */
    by->numeric = by->general = by->reverse = false;
    trm_warning(task,
                "the key %.*s means the column of that name, not a letter: for that, "
                "give --rule column-numbers=positions [note]",
                (int)by->text.len, by->text.data);
}

/* Where files have types, numbers sort as numbers without a letter. So do parts of dates, which lie beyond
 * the header. */
static void follow_types(trm_task *task, const trm_parsed *header)
{
    const trm_field *next = header->field;
    size_t first_typed = trm_schema(task, 0) ? 0 : header->width;
    for (part *by = parts; by < parts + parts_count; by++) {
        const trm_field *field = by->name.len ? next++ : NULL;
        if (by->named)
            field = by->named;
        if (field && field->column >= first_typed && !by->numeric &&
            !trm_private_is_untyped(task, field->column) &&
            trm_column_content(task, 0, field->column) == TRM_CONTENT_NUMBERS)
            by->numeric = by->general = true;
        by->has_dates = field && !by->numeric && trm_private_sort_as_text(task, field->column);
        bool is_untyped =
            field && !by->numeric && (!trm_schema(task, 0) || trm_private_is_untyped(task, field->column));
        by->by_value = is_untyped && trm_column_content(task, 0, field->column) != TRM_CONTENT_TEXT;
    }
}

/* Returns whether each part of the key sorts a column as its type does. */
static bool find_typed_columns(trm_task *task, const trm_field *next)
{
    const trm_column *all = trm_private_output_columns(task);
    for (part *by = parts; by < parts + parts_count; by++) {
        const trm_field *field = by->name.len ? next++ : NULL;
        if (by->named)
            field = by->named;
        if (!field || field->column >= trm_columns(task, 0)->width || by->by_value)
            return false;
        by->column = field->column;
        uint32_t type = all[by->column].type;
        if (by->numeric != (type != TRM_COLUMN_TEXT && type <= TRM_COLUMN_DECIMAL))
            return false;
    }
    return parts_count > 0;
}

static int setup(trm_task *task)
{
    const trm_parsed *header = trm_columns(task, 0);
    is_table = header->is_table;
    refuses_text = trm_private_has_rule(task, "sort-text=bad");
    size_t named = 0;
    for (unsigned i = 0; i < parts_count; i++) {
        prefer_name(task, &parts[i], header);
        named += parts[i].name.len > 0;
    }
    if (header->count > named)
        return trm_fail(task, "-p key takes no range: list its fields, such as 2n,3n,4r");
    if (header->line)
        follow_types(task, header);
    const trm_batch *schema = trm_schema(task, 0);
    packs_rows =
        schema && !schema->axes && trm_private_has_types(task) && find_typed_columns(task, header->field);
    return 0;
}

/* The start of the field counts, as in sort(1). */
static void put_start(trm_task *task, buffer *made, const part *by, trm_field field)
{
    const char *end = field.data + field.len;
    decimal number = read_decimal(field.data, end, by->general);
    bool is_missing = by->general && number.end == field.data && trm_field_is_null(&field);
    if (number.end < end && (by->name.len || by->named) && !is_missing)
        trm_add(task, NOT_NUMBERS, 1);
    if (number.end == field.data && by->general)
        put_word(made, 0); /* before all numbers */
    else
        put_number(made, &number);
}

static bool is_number(trm_task *task, trm_field field)
{
    return trm_field_try_f64(task, &field, &(double){0});
}

/* A table's numbers may have exponents, decimal commas and thousands separators. */
static void put_cell(trm_task *task, buffer *made, const part *by, trm_field field)
{
    const char *end = field.data + field.len;
    decimal number = read_decimal(field.data, end, true);
    if ((field.len && number.end == end) || is_number(task, field)) {
        trm_field plain = trm_field_number(task, &field);
        if (plain.data != field.data)
            number = read_decimal(plain.data, plain.data + plain.len, true);
        if (number.end < plain.data + plain.len)
            trm_add(task, NOT_NUMBERS, 1);
        put_number(made, &number);
    } else if (field.len == 3 && strncasecmp(field.data, "nan", 3) == 0) { /* first, as in sort -g */
        trm_add(task, NOT_NUMBERS, !by->general);
        put_word(made, 0);
    } else {
        if (refuses_text && field.len)
            trm_field_number(task, &field); /* fails, and says why */
        put_start(task, made, by, field);
    }
}

typedef enum rank : char { MISSING, NUMBER, TIME, TEXT } rank;

/* A code such as 007 stays apart from 7. */
static bool put_if_number(trm_task *task, buffer *made, const part *by, trm_field field)
{
    if (put_whole(made, field.data, field.len)) {
        *extend(made, 1) = 0;
        return true;
    }
    if (!is_number(task, field))
        return false;
    put_cell(task, made, by, field);
    bool is_code = *field.data == '0' && is_digit(field.data + 1, field.data + field.len);
    *extend(made, 1) = (char)is_code;
    if (is_code)
        put_text(made, field.data, field.len, false);
    return true;
}

static bool put_if_date(trm_task *task, buffer *made, trm_field field)
{
    instant time;
    if (!read_instant(&time, field.data, field.len) && !read_clock(&time, field.data, field.len)) {
        if (has_doubtful_day(field.data, field.len) || is_time_in_words(field.data, field.len))
            trm_refuse_input(task,
                             "the time \"%.*s\" in field %u has no sure order: write times like 2025-03-01 "
                             "14:30, or sort text with --records csv --header --column-types NAME:text",
                             (int)(field.len < 40 ? field.len : 40), field.data, field.column + 1);
        return false;
    }
    put_word(made, (uint64_t)time.seconds);
    append(made, &(uint32_t){htobe32(time.nanoseconds)}, sizeof(uint32_t));
    return true;
}

/* Later rows may hold what the first ones did not, so any cell has its place. */
static void put_by_value(trm_task *task, buffer *made, const part *by, trm_field field)
{
    size_t begin = made->len;
    *extend(made, 1) = NUMBER;
    if (put_if_number(task, made, by, field))
        return;
    made->data[begin] = TIME;
    if (put_if_date(task, made, field))
        return;
    made->data[begin] = trm_field_is_null(&field) ? MISSING : TEXT;
    put_text(made, field.data, field.len, false);
}

static void map_fields(trm_task *task, const trm_parsed *row)
{
    static buffer made, spellings; /* the second ends the key, so that `unique` keeps both 1.1 and 1.10 */
    const trm_field *next = row->field;
    made.len = spellings.len = 0;
    for (const part *by = parts; by < parts + parts_count; by++) {
        trm_field field = by->name.len ? *next++ : (trm_field){.data = row->line, .len = row->len};
        if (by->named)
            field = row->all[by->named->column];
        else if (!by->name.len && row->quoted)
            field = trm_join(task, row->all, row->width);
        size_t begin = made.len;
        if (field.missing)
            trm_add(task, WITHOUT_FIELD, 1);
        field.len -=
            field.len && field.data + field.len == row->line + row->len && field.data[field.len - 1] == '\r';
        if (by->has_dates)
            put_far_year(&made, field.data, field.len);
        if (by->by_value && unique)
            put_text(&spellings, field.data, field.len, false);
        if (by->by_value)
            put_by_value(task, &made, by, field);
        else if (!by->numeric)
            put_text(&made, field.data, field.len,
                     by + 1 == parts + parts_count && !by->reverse && !spellings.len);
        else if (!put_whole(&made, field.data, field.len))
            (is_table && (by->name.len || by->named) ? put_cell : put_start)(task, &made, by, field);
        if (by->reverse)
            flip_from(&made, begin);
    }
    if (spellings.len)
        append(&made, spellings.data, spellings.len);
    emit_keyed(task, made.data, made.len, row->line, row->len);
}

static void map_packed(trm_task *task, const trm_batch *batch)
{
    static buffer made;
    const trm_string *packed = batch->column[batch->count].text;
    for (size_t row = 0; row < batch->rows; row++) {
        made.len = 0;
        for (const part *by = parts; by < parts + parts_count; by++) {
            const trm_column *column = &batch->column[by->column];
            size_t begin = made.len;
            if (column->type == TRM_COLUMN_TEXT) {
                trm_string text = trm_private_text_or_mark(column, row);
                put_text(&made, text.data, text.len, by + 1 == parts + parts_count && !by->reverse);
            } else {
                put_typed(&made, column, row, by->numeric && !by->general);
            }
            if (!by->general && is_nan_at(column, row))
                trm_add(task, NOT_NUMBERS, 1);
            if (by->reverse)
                flip_from(&made, begin);
        }
        emit_keyed(task, made.data, made.len, packed[row].data, packed[row].len);
    }
}

static int map(trm_task *task, const trm_record *line)
{
    if (packs_rows) {
        map_packed(task, trm_private_take_rows(task));
        return 0;
    }
    const trm_parsed *row = parts_count || is_table ? trm_fields(task, line) : NULL;
    if (!row) {
        emit_keyed(task, line->data, line->len, "", 0);
    } else if (parts_count) {
        map_fields(task, row);
    } else {
        trm_field plain = row->quoted ? trm_join(task, row->all, row->width)
                                      : (trm_field){.data = row->line, .len = row->len};
        bool same = plain.len == row->len && memcmp(plain.data, row->line, row->len) == 0;
        emit_keyed(task, plain.data, plain.len, row->line, same ? 0 : row->len);
    }
    return 0;
}

static void write_line(trm_task *task, const char *its_key, size_t key_len, const char *line, size_t len)
{
    bool is_key = !parts_count && !len;
    if (packs_rows)
        trm_private_put_packed(task, line, len);
    else
        trm_emit_record(task, is_key ? its_key : line, is_key ? key_len : len);
}

static int reduce(trm_task *task, const void *its_key, size_t len, trm_records *lines)
{
    if (len == HEAD_BYTES) {
        each_long_pair(task, its_key, lines, unique, write_line);
        return 0;
    }
    for (const trm_record *next = trm_next(lines); next; next = unique ? NULL : trm_next(lines))
        write_line(task, its_key, len, next->data, next->len);
    return 0;
}

/* Reads "2nr", "nr", "price" or "price:nr". */
static part read_part(const char *at, size_t len)
{
    const char *end = at + len, *flags = end;
    while (flags > at && strchr("ngr", flags[-1]))
        flags--;
    size_t digits = strspn(at, "0123456789");
    bool colon = flags > at && flags[-1] == ':';
    flags = colon || at + digits == flags ? flags : end;
    part read = {.name = {.data = at, .len = (size_t)(flags - at) - colon},
                 .general = memchr(flags, 'g', (size_t)(end - flags)),
                 .reverse = memchr(flags, 'r', (size_t)(end - flags))};
    read.numeric = read.general || memchr(flags, 'n', (size_t)(end - flags));
    read.text = (trm_field){.data = at, .len = len};
    read.stem = read.name;
    read.name.len = strspn(at, "0") < read.name.len ? read.name.len : 0;
    return read;
}

/* sort(1) spells field 2 as "2,2". */
static bool repeats(const part *before, const part *next)
{
    return !before->numeric && !before->reverse && is_same_text(&before->name, &next->name);
}

static const char *configure(trm_job *job)
{
    static buffer list;
    list.len = parts_count = 0;
    for (const char *at = key; *at; at += *at == ',') {
        const char *quote = *at == '"' ? strchr(at + 1, '"') : NULL, *from = quote ? quote : at;
        size_t len = (size_t)(from - at) + strcspn(from, ",");
        part next = read_part(at, len);
        parts_count -= parts_count && repeats(&parts[parts_count - 1], &next);
        if (parts_count == FIELDS_MAX)
            return "the key must be up to 16 fields, such as 2n,1r: a number, n for numeric, r for reverse";
        parts[parts_count++] = next;
        at += len;
    }
    for (const part *by = parts; by < parts + parts_count; by++) {
        append(&list, ",", list.len && by->name.len);
        append(&list, by->name.data, by->name.len);
    }
    append(&list, "", 1);
    job->in[0].fields = list.data;
    job->in[0].reading |= parts_count ? TRM_READ_MARKS | TRM_READ_NAMES : 0;
    job->in[0].combine = unique ? keep_first : NULL;
    job->divisible = !unique; /* long keys, which reduce sorts further, are never split points */
    return set_separator(job);
}

TRM_JOB(sort, .help = "sorts lines, whole or by fields",
        .in = {{.map = map, .fields = "", .reading = TRM_READ_UTF16 | TRM_READ_RAGGED}}, .setup = setup,
        .reduce = reduce, .sorted = true, .out = {{.format = TRM_RECORDS, .header = same_header}},
        .configure = configure, .totals = {[WITHOUT_FIELD] = "without_field", [NOT_NUMBERS] = "not_numbers"});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS);
