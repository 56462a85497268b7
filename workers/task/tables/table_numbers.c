/* Fields as numbers: trm_field_… of trireme.h. A plain number takes the short way; any other is first
 * rewritten with a decimal point and without thousands separators, or rejected if it could mean two things.
 */
#include "workers/task/tables/input_table.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>

/* Returns the header's field above one of the current record, or NULL. */
static const trm_field *name_of(const trm_attempt *self, const trm_field *field)
{
    if (!self->tables || !(self->reader.examined || self->reader.typed))
        return NULL;
    const trm_splitter *names = &self->tables->of[self->reader.record.source].first.names;
    return field->column < names->count ? &names->field[field->column] : NULL;
}

[[noreturn]] static void reject(trm_attempt *self, const trm_field *field, const char *what,
                                const char *advice)
{
    trm_record_reader *reader = &self->reader;
    const trm_field *name = name_of(self, field);
    char column[128] = "";
    bool placed = reader->file && !self->failed && trm_record_reader_pinpoint(reader, field->data);
    if (name)
        snprintf(column, sizeof column, " in column '%.*s'", trm_shown_len(name->len), name->data);
    if (placed && trm_line_is_json(reader->record.data, reader->record.len))
        advice = " (" TRM_JSON_ADVICE ")";
    if (!advice && name && placed &&
        trm_layout_is_other_header(&self->tables->of[reader->record.source].own, reader->record.data))
        advice = " (" TRM_OTHER_HEADER_ADVICE ")";
    if (!advice && field->len >= sizeof "2025-03" && trm_cell_of(*field) == TRM_CELL_DATE)
        advice = " (correct it; if it is a date, the jobs sort and group order it as text)";
    if (!advice && placed && !reader->header && reader->record.offset == reader->head.preamble)
        advice = " (use --header to skip a header line)";
    if (!advice && reader->source >= self->env->plan->sources_count)
        advice = " (correct it: a side input's matrix takes only numbers)";
    if (!advice)
        advice = " (correct it, or leave out its row with --skip-bad-records)";
    trm_attempt_reject(self, "%s in field %u: \"%.*s\"%s%s", what, field->column + 1,
                       trm_shown_len(field->len), field->data, column, advice);
}

static bool is_comma_separated(const trm_attempt *self)
{
    return self->reader.head.separator == ',';
}

/* For a number like 1.250 in a column that is unsure. */
static bool tolerates_point(trm_attempt *self, const trm_field *field)
{
    uint32_t column = field->column;
    const trm_input_table *table = &self->tables->of[self->reader.record.source];
    if (table->rearranges && table->own.header && column < table->first.names.count)
        column = table->order[column];
    if (field->comma || !(self->reader.head.tolerated & trm_column_bit(column)))
        return false;
    if (trm_record_reader_warns(&self->reader, TRM_GUESS_DECIMAL_POINT))
        trm_warning(&self->task,
                    "the point of \"%.*s\" in field %u may separate thousands, since another field has "
                    "commas between digits: say which mark is the decimal one with --decimal . or "
                    "--decimal , [decimal-mark]",
                    trm_shown_len(field->len), field->data, field->column + 1);
    return true;
}

/* Without --decimal, a comma is a decimal mark only where it cannot separate thousands, or where other
 * numbers of its column show that. */
static bool guess(trm_attempt *self, trm_writer *out, const trm_field *field, trm_field number)
{
    const char *advice = "; say which mark is the decimal one with --decimal . or --decimal ,";
    if (self->reader.head.typed)
        advice = "; store it as a number, or use --decimal . if commas separate thousands";
    bool grouped, other_grouped;
    if (trm_number_marked(number, ',') == TRM_MARKED_FRACTION && !is_comma_separated(self)) {
        if (!field->comma && !field->unsure && trm_record_reader_warns(&self->reader, TRM_GUESS_COMMA))
            trm_warning(&self->task,
                        "\"%.*s\" in field %u has a decimal comma, but the first rows have none: "
                        "give --decimal , or correct it "
                        "[decimal-mark]",
                        trm_shown_len(number.len), number.data, field->column + 1);
        return trm_number_rewrite(out, number, ',', &grouped);
    }
    if (field->comma && trm_number_rewrite(out, number, ',', &other_grouped) && !other_grouped)
        return true;
    if ((field->comma || field->unsure) && trm_number_marked(number, '.') == TRM_MARKED_EITHER &&
        !tolerates_point(self, field))
        reject(self, field, "a point that may separate thousands", advice);
    bool with_point = trm_number_rewrite(out, number, '.', &grouped);
    if (with_point && !grouped)
        return true;
    if (trm_number_marked(number, ',') == TRM_MARKED_FRACTION)
        reject(self, field, "a decimal comma, or a list,", advice);
    if (with_point || trm_number_rewrite(out, number, ',', &other_grouped))
        reject(self, field, "a number that may have thousands separators", advice);
    return false;
}

/* The short way for digits with a decimal comma. Returns false for any other text. */
static bool replace_comma(trm_writer *out, const trm_field *field)
{
    size_t sign = field->len && *field->data == '-', commas = 0;
    trm_writer_reset(out);
    char *to = field->len > sign ? (char *)trm_writer_extend(out, field->len) : NULL;
    for (size_t i = 0; to && i < field->len; i++) {
        char byte = field->data[i];
        if (byte != ',' && (unsigned)(byte - '0') > 9 && i >= sign)
            return false;
        commas += byte == ',';
        to[i] = (char)(byte == ',' ? '.' : byte);
    }
    return to && commas <= 1 && field->len > sign + commas;
}

/* Writes the field's number to `out`. Returns false if it has none. */
static bool make_plain(trm_attempt *self, trm_writer *out, const trm_field *field)
{
    char decimal = trm_decimal_mark(self->env);
    if ((decimal ? decimal == ',' : field->comma) && replace_comma(out, field))
        return true;
    char with_e[TRM_FORTRAN_BYTES];
    trm_field number = trm_cell_bare(*field);
    if (trm_cell_from_fortran(with_e, number))
        number.data = with_e;
    bool grouped,
        good = decimal ? trm_number_rewrite(out, number, decimal, &grouped) : guess(self, out, field, number);
    if (!trm_writer_ok(out))
        trm_attempt_lack_memory(self);
    if (decimal == ',' && is_comma_separated(self) && trm_number_marked(number, '.') == TRM_MARKED_EITHER &&
        trm_record_reader_warns(&self->reader, TRM_GUESS_POINT))
        trm_warning(
            &self->task,
            "the point of \"%.*s\" in field %u counts as a thousands separator: leave out --decimal if "
            "the input was written with --format csv, which has decimal points [note]",
            trm_shown_len(number.len), number.data, field->column + 1);
    if (!good && decimal && trm_number_rewrite(out, number, decimal == ',' ? '.' : ',', &grouped))
        reject(self, field, "no number", " (it has another decimal mark than --decimal says)");
    return good;
}

static trm_field plain_number(trm_attempt *self, const trm_field *field)
{
    trm_writer *out = &trm_attempt_tables(self)->number;
    if (!make_plain(self, out, field))
        reject(self, field, "no number", NULL);
    return (trm_field){.data = (char *)out->data, .len = out->len, .column = field->column};
}

/* Whether a point in the field is certainly a decimal point. */
static bool has_plain_points(const trm_attempt *self, const trm_field *field)
{
    return !field->comma && trm_decimal_mark(self->env) != ',' &&
           !(field->unsure && field->len > 4 && field->data[field->len - 4] == '.');
}

trm_field trm_field_number(trm_task *task, const trm_field *field)
{
    trm_attempt *self = trm_attempt_of(task);
    size_t at = field->len && *field->data == '-', digits = 0, points = 0;
    for (; at < field->len && ((unsigned)(field->data[at] - '0') <= 9 || field->data[at] == '.'); at++)
        *(field->data[at] == '.' ? &points : &digits) += 1;
    bool plain = at == field->len && digits && points <= has_plain_points(self, field);
    return plain ? *field : plain_number(self, field);
}

double trm_field_f64(trm_task *task, const trm_field *field)
{
    trm_attempt *self = trm_attempt_of(task);
    double value = 0;
    if (has_plain_points(self, field) && trm_read_f64(field->data, field->len, &value))
        return value;
    trm_field number = plain_number(self, field);
    trm_read_f64(number.data, number.len, &value);
    return value;
}

/* Returns NaN if the field has no number. */
__attribute__((noinline)) static double try_slowly(trm_attempt *self, const trm_field *field)
{
    trm_writer *out = &trm_attempt_tables(self)->number;
    double value = NAN;
    if (!trm_field_is_null(field) && make_plain(self, out, field))
        trm_read_f64((char *)out->data, out->len, &value);
    return value;
}

/* Jobs without the trait count on the contract of trm_field_try_f64. */
__attribute__((noinline)) static bool take_nan(trm_attempt *self, const trm_field *field, double *out)
{
    if (!(self->env->rules & TRM_RULE_NAN_IS_NUMBER))
        return false;
    if (!trm_has_trait(self->env, TRM_TRAIT_NAN))
        return false;
    trm_field bare = trm_cell_bare(*field);
    return trm_read_f64(bare.data, bare.len, out);
}

bool trm_field_try_f64(trm_task *task, const trm_field *field, double *out)
{
    trm_attempt *self = trm_attempt_of(task);
    double value;
    if (!field->len)
        return false;
    if (!has_plain_points(self, field) || !trm_read_f64(field->data, field->len, &value))
        value = try_slowly(self, field);
    if (isnan(value))
        return take_nan(self, field, out);
    *out = value;
    return true;
}

/* Spreadsheets and data frames write whole numbers as 12.0. */
static trm_field plain_integer(trm_attempt *self, const trm_field *field)
{
    trm_field number = plain_number(self, field);
    size_t len = number.len;
    while (len && number.data[len - 1] == '0')
        len--;
    number.len = len && number.data[len - 1] == '.' ? len - 1 : number.len;
    return number;
}

int64_t trm_field_i64(trm_task *task, const trm_field *field)
{
    int64_t value;
    if (trm_read_i64(field->data, field->len, &value))
        return value;
    trm_field number = plain_integer(trm_attempt_of(task), field);
    if (!trm_read_i64(number.data, number.len, &value))
        reject(trm_attempt_of(task), field, "no whole number from -2^63 to 2^63 - 1", NULL);
    return value;
}

uint64_t trm_field_u64(trm_task *task, const trm_field *field)
{
    uint64_t value;
    if (trm_read_u64(field->data, field->len, &value))
        return value;
    trm_field number = plain_integer(trm_attempt_of(task), field);
    if (!trm_read_u64(number.data, number.len, &value))
        reject(trm_attempt_of(task), field, "no whole number from 0 to 2^64 - 1", NULL);
    return value;
}
