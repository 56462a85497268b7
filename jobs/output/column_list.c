/* See column_list.h. */
#include "jobs/output/column_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NARROW_DIGITS_MAX 18u
#define DIGITS_MAX 1000u

static const trm_stored_column types[] = {
    {"text", .type = TRM_COLUMN_TEXT},
    {"binary", TRM_COLUMN_TEXT, .spelling = TRM_SPELLS_BYTES},
    {"uuid", TRM_COLUMN_TEXT, .spelling = TRM_SPELLS_UUID},
    {"bool", TRM_COLUMN_BOOL, .bits = 1},
    {"int8", TRM_COLUMN_I64, .bits = 8},
    {"int16", TRM_COLUMN_I64, .bits = 16},
    {"int32", TRM_COLUMN_I64, .bits = 32},
    {"int64", TRM_COLUMN_I64, .bits = 64},
    {"uint8", TRM_COLUMN_U64, .bits = 8},
    {"uint16", TRM_COLUMN_U64, .bits = 16},
    {"uint32", TRM_COLUMN_U64, .bits = 32},
    {"uint64", TRM_COLUMN_U64, .bits = 64},
    {"float", TRM_COLUMN_F64, .bits = 32},
    {"double", TRM_COLUMN_F64, .bits = 64},
    {"date", TRM_COLUMN_DATE, .bits = 32},
    {"time(3)", TRM_COLUMN_TIME, 3, .bits = 32},
    {"time(6)", TRM_COLUMN_TIME, 6, .bits = 64},
    {"time(9)", TRM_COLUMN_TIME, 9, .bits = 64},
    {"timestamp(3)", TRM_COLUMN_TIMESTAMP, 3, .bits = 64},
    {"timestamp(6)", TRM_COLUMN_TIMESTAMP, 6, .bits = 64},
    {"timestamp(9)", TRM_COLUMN_TIMESTAMP, 9, .bits = 64},
    {"utc(3)", TRM_COLUMN_UTC, 3, .bits = 64},
    {"utc(6)", TRM_COLUMN_UTC, 6, .bits = 64},
    {"utc(9)", TRM_COLUMN_UTC, 9, .bits = 64},
};
static const trm_stored_column *const types_end = types + sizeof types / sizeof *types;

static trm_string trimmed(const char *at, const char *end)
{
    while (at < end && *at == ' ')
        at++;
    while (at < end && end[-1] == ' ')
        end--;
    return (trm_string){at, (size_t)(end - at)};
}

static bool parse_decimal(trm_stored_column *out, const char *text, size_t len)
{
    const size_t start = strlen("decimal(");
    const char *comma = memchr(text, ',', len);
    if (!comma || len <= start || memcmp(text, "decimal(", start) != 0 || text[len - 1] != ')')
        return false;
    trm_string first = trimmed(text + start, comma), second = trimmed(comma + 1, text + len - 1);
    uint64_t digits, scale;
    if (!trm_read_u64(first.data, first.len, &digits) || !trm_read_u64(second.data, second.len, &scale))
        return false;
    if (!digits || digits > DIGITS_MAX || scale > digits)
        return false;
    *out =
        (trm_stored_column){.type = TRM_COLUMN_DECIMAL, .scale = (uint32_t)scale, .digits = (uint32_t)digits};
    if (digits > NARROW_DIGITS_MAX) {
        out->type = TRM_COLUMN_TEXT;
        out->spelling = TRM_SPELLS_DECIMAL;
    }
    return true;
}

bool trm_column_type_parse(trm_stored_column *out, const char *text, size_t len)
{
    for (const trm_stored_column *it = types; it < types_end; it++) {
        if (strlen(it->name) == len && memcmp(it->name, text, len) == 0) {
            *out = *it;
            out->name = NULL;
            return true;
        }
    }
    return parse_decimal(out, text, len);
}

const char *trm_column_type_name(char out[TRM_TYPE_NAME_BYTES], const trm_stored_column *column)
{
    snprintf(out, TRM_TYPE_NAME_BYTES, "decimal(%u,%u)", column->digits, column->scale);
    for (const trm_stored_column *it = types; it < types_end; it++)
        if (it->type == column->type && it->scale == column->scale && it->bits == column->bits &&
            it->spelling == column->spelling)
            snprintf(out, TRM_TYPE_NAME_BYTES, "%s", it->name);
    return out;
}

trm_status trm_column_list_next(trm_listed_column *out, const char **list, trm_err *err)
{
    const char *end = *list + strcspn(*list, ",:"), *quote = **list == '"' ? strchr(*list + 1, '"') : NULL;
    bool is_quoted = quote && quote > end && quote[1] == ':'; /* only a name that needs it */
    if (is_quoted)
        end = quote + 1;
    *out = (trm_listed_column){.name = trimmed(*list + is_quoted, end - is_quoted), .has_type = *end == ':'};
    if (!out->name.len)
        return trm_err_set(err, TRM_EJOB, ".columns has an empty name: write a list such as \"id,day:date\"");
    if (out->has_type) {
        const char *begin = end + 1;
        end += strcspn(end, ",(");
        if (*end == '(')
            end += strcspn(end, ")");
        end += strcspn(end, ",");
        trm_string type = trimmed(begin, end);
        if (!trm_column_type_parse(&out->type, type.data, type.len))
            return trm_err_set(err, TRM_EJOB,
                               ".columns has the unknown type '%.*s': write one such as text, bool, int32, "
                               "float, decimal(9,2), date or timestamp(6)",
                               (int)type.len, type.data);
    }
    *list = *end ? end + 1 : NULL;
    return TRM_OK;
}
