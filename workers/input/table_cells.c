/* See table_cells.h. Also trm_field_is_null of trireme.h. */
#include "config.h"

#include "workers/input/table_cells.h"

#include "workers/input/typed/value_text.h"

#include <ctype.h>
#include <strings.h>

trm_marked trm_number_marked(trm_field number, char mark)
{
    const char *at = number.data, *end = at + number.len;
    at += at < end && (*at == '-' || *at == '+');
    const char *first = at;
    while (at < end && isdigit((unsigned char)*at))
        at++;
    if (at == end || *at != mark)
        return TRM_MARKED_NOT;
    const char *fraction = ++at;
    while (at < end && isdigit((unsigned char)*at))
        at++;
    int64_t exponent;
    if (at == fraction ||
        (at < end && !((*at | 0x20) == 'e' && trm_read_i64(at + 1, end - at - 1, &exponent))))
        return TRM_MARKED_NOT;
    bool thousands =
        at == end && at - fraction == 3 && fraction - first <= 4 && *first >= '1' && *first <= '9';
    return thousands ? TRM_MARKED_EITHER : TRM_MARKED_FRACTION;
}

trm_field trm_cell_bare(trm_field field)
{
    field = trm_field_trim(field);
    if (field.len >= 2 && field.data[0] == '"' && field.data[field.len - 1] == '"') {
        field.data++;
        field.len -= 2;
    }
    return field;
}

bool trm_field_is_null(const trm_field *field)
{
    static const char *const words[] = {"NA",  "N/A",  "#N/A", "NULL",
                                        "NaN", "-NaN", "\\N"}; /* printf writes -nan */
    if (field->len && (unsigned)(*field->data - '0') <= 9)
        return false;
    trm_field bare = trm_cell_bare(*field);
    if (!bare.len || trm_is_empty_mark(bare.data, bare.len))
        return true;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (bare.len == strlen(words[i]) && strncasecmp(bare.data, words[i], bare.len) == 0)
            return true;
    return false;
}

static size_t leading_digits(trm_field field)
{
    size_t count = 0;
    while (count < field.len && isdigit((unsigned char)field.data[count]))
        count++;
    return count;
}

bool trm_cell_has_decimal_comma(trm_field field)
{
    const char *comma = memchr(field.data, ',', field.len);
    if (!comma)
        return false;
    if (comma - field.data > 4 && comma[-4] == '.') {
        field.len -= (size_t)(comma - 3 - field.data);
        field.data = comma - 3;
    }
    return trm_number_marked(field, ',') == TRM_MARKED_FRACTION;
}

/* Like 1,250.50 or 1 250. Bytes outside ASCII may be a typographic space or minus. */
static bool is_grouped(trm_field field)
{
    size_t digits = 0, groups = 0, points = 0;
    for (size_t i = 0; i < field.len; i++) {
        unsigned char byte = (unsigned char)field.data[i];
        if (isdigit(byte))
            digits++;
        else if (byte == '.')
            points++;
        else if (byte == ',' || byte == ' ' || byte == '\'' || byte >= 0x80)
            groups += digits &&
                      leading_digits((trm_field){.data = field.data + i + 1, .len = field.len - i - 1}) == 3;
        else if (i || byte != '-')
            return false;
    }
    return groups && points <= 1 && isdigit((unsigned char)field.data[field.len - 1]);
}

trm_cell trm_cell_of(trm_field field)
{
    double number;
    if (trm_field_is_null(&field))
        return TRM_CELL_NULL;
    field = trm_cell_bare(field);
    if (trm_read_f64(field.data, field.len, &number) || trm_number_marked(field, ',') ||
        trm_cell_has_decimal_comma(field) || is_grouped(field))
        return TRM_CELL_NUMBER;
    size_t digits = leading_digits(field);
    if (digits && digits < field.len && strchr("-/:.T", field.data[digits]))
        return TRM_CELL_DATE;
    return TRM_CELL_TEXT;
}

bool trm_line_is_json(const char *line, size_t len)
{
    if (len < 4 || memchr(line, '\t', len))
        return false;
    trm_field inner = trm_field_trim((trm_field){.data = line + 1, .len = len - 1});
    if (!inner.len || *inner.data != '"')
        return false;
    char last = inner.data[inner.len - 1];
    return (*line == '{' && last == '}') || (*line == '[' && last == ']');
}

const char *trm_line_advice(const char *line, size_t len, const char *otherwise)
{
    if (trm_line_is_json(line, len))
        return TRM_JSON_ADVICE;
    if (memmem(line, len, "\\\"", 2))
        return "it has \\\" where CSV doubles a quote: write the file with \"\" (in Spark, set the option "
               "escape to \"), or read it with --map";
    return otherwise;
}

static bool has_prefix(const char *at, const char *end, const char *text)
{
    return (size_t)(end - at) >= strlen(text) && memcmp(at, text, strlen(text)) == 0;
}

/* Returns the length of a thousands separator at `at` that exactly three digits follow, or 0. */
static size_t group_mark(const char *at, const char *end, char decimal)
{
    const char *const marks[] = {decimal == ',' ? "." : ",", " ", "'", "\u00a0", "\u202f", "\u2019"};
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        if (!has_prefix(at, end, marks[i]))
            continue;
        const char *digits = at + strlen(marks[i]), *after = digits;
        while (after < end && isdigit((unsigned char)*after))
            after++;
        return after - digits == 3 ? strlen(marks[i]) : 0;
    }
    return 0;
}

bool trm_number_rewrite(trm_writer *out, trm_field number, char decimal, bool *grouped)
{
    const char *at = number.data, *end = at + number.len;
    bool whole = true;
    double value;
    trm_writer_reset(out);
    *grouped = false;
    if (has_prefix(at, end, "\u2212")) { /* a typographic minus */
        trm_put_u8(out, '-');
        at += strlen("\u2212");
    }
    for (size_t digits = 0; at < end; at++) {
        size_t mark = whole && digits && digits <= 3 && !(digits == 1 && at[-1] == '0')
                          ? group_mark(at, end, decimal)
                          : 0;
        *grouped |= mark > 0;
        at += mark;
        if (*at == '.' && decimal == ',')
            return false;
        digits = isdigit((unsigned char)*at) ? (mark ? 0 : digits) + 1 : 0;
        whole &= *at != decimal;
        trm_put_u8(out, (uint8_t)(*at == decimal ? '.' : *at));
    }
    return trm_writer_ok(out) && out->len && trm_read_f64((char *)out->data, out->len, &value);
}

size_t trm_cell_from_fortran(char out[TRM_FORTRAN_BYTES], trm_field cell)
{
    static const char digits[] = "0123456789";
    if (cell.len >= TRM_FORTRAN_BYTES)
        return 0;
    memset(out, 0, TRM_FORTRAN_BYTES);
    memcpy(out, cell.data, cell.len);
    char *at = out + (*out == '-' || *out == '+');
    size_t before = strspn(at, digits), has_mark = at[before] == '.' || at[before] == ',';
    size_t after = strspn(at + before + has_mark, digits);
    char *letter = at + before + has_mark + after;
    if (!(before + after) || (*letter != 'D' && *letter != 'd'))
        return 0;
    size_t has_sign = letter[1] == '-' || letter[1] == '+', exponent = strspn(letter + 1 + has_sign, digits);
    *letter = 'E';
    bool is_whole_cell = letter + 1 + has_sign + exponent == out + cell.len;
    return exponent && is_whole_cell && has_mark ? cell.len : 0;
}
