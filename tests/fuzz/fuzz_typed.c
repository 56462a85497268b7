/* What the core parses of files with a format: signatures, Hive paths and units of time. Also checks, with
 * the input's lines as cells, that a column of numbers equals its single fields, and that a row splits back
 * into its values. */
#include "jobs/plan/signatures.h"
#include "workers/input/plain_numbers.h"
#include "workers/input/typed/typed_table.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define CELLS_MAX 32u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_numbers(const trm_string *cell, size_t count)
{
    int64_t values[CELLS_MAX], whole;
    bool missing[CELLS_MAX];
    trm_column column = {0};
    if (!trm_plain_numbers_read(&column, values, missing, cell, count, false))
        return;
    for (size_t i = 0; i < count; i++) {
        double expected = NAN, got = column.f64[i];
        bool is_null = trm_field_is_null(&(trm_field){.data = cell[i].data, .len = cell[i].len});
        assert(is_null == (column.missing && column.missing[i]));
        if (column.type != TRM_COLUMN_F64)
            got = (double)values[i] / (double)trm_powers_of_ten[column.scale];
        trm_read_f64(cell[i].data, cell[i].len, &expected);
        assert(is_null || (got == expected && !signbit(got) == !signbit(expected)));
        if (trm_read_i64(cell[i].data, cell[i].len, &whole))
            assert(whole == (column.type == TRM_COLUMN_I64 ? values[i] : (int64_t)got));
    }
}

/* The text of a converted value converts to itself. */
static void check_cast(trm_column column, const char *type)
{
    trm_type_cast cast[2] = {{.is_declared = true}};
    char room[2][TRM_VALUE_TEXT_BYTES];
    trm_string text[2];
    size_t done = 0;
    trm_column_type_parse(&cast->to, type, strlen(type));
    cast[1] = cast[0];
    for (column.name = "v"; done < 2 && trm_type_cast_apply(&cast[done], &column, 1, "", NULL) == TRM_OK;
         done++) {
        if (column.type == TRM_COLUMN_TEXT)
            text[done] = *column.text;
        else
            text[done] = (trm_string){room[done], trm_value_text(room[done], &column, 0, false)};
        column = (trm_column){.name = "v", .text = &text[done]};
    }
    assert(!done ||
           (done == 2 && text[0].len == text[1].len && memcmp(text[0].data, text[1].data, text[0].len) == 0));
    trm_type_cast_close(&cast[0]);
    trm_type_cast_close(&cast[1]);
}

static void check_row(const trm_string *cell, size_t count, char separator)
{
    trm_row_text row = {.separator = separator};
    trm_splitter again = {0};
    trm_column column[CELLS_MAX];
    uint32_t shown[CELLS_MAX];
    int64_t number[CELLS_MAX];
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *bytes = (const uint8_t *)cell[i].data;
        shown[i] = i;
        column[i] = (trm_column){.text = &cell[i]};
        if (cell[i].len != 2 + sizeof *number)
            continue;
        memcpy(&number[i], bytes + 2, sizeof *number);
        column[i] =
            (trm_column){.type = 1 + bytes[0] % TRM_COLUMN_UTC, .scale = bytes[1] % 19, .i64 = &number[i]};
    }
    bool done = trm_splitter_pad(&row.fields, count) && trm_row_text_write(&row, column, shown, count, 0) &&
                trm_splitter_split_padded(&again, (trm_dialect){separator, true}, row.line, row.len) ==
                    TRM_SPLIT_DONE;
    assert(done && again.count == count && again.quoted == row.fields.quoted);
    for (size_t i = 0; i < count; i++) {
        char text[TRM_VALUE_TEXT_BYTES];
        trm_string value = cell[i];
        static const char *const types[] = {"decimal(38,3)", "decimal(18,2)", "int64", "float", "text"};
        for (size_t k = 0; k < sizeof types / sizeof *types; k++)
            check_cast(column[i], types[k]);
        if (column[i].type)
            value = (trm_string){text, trm_value_text(text, &column[i], 0, false)};
        assert(again.field[i].len == value.len && memcmp(again.field[i].data, value.data, value.len) == 0);
        assert(row.fields.field[i].len == value.len &&
               memcmp(row.fields.field[i].data, value.data, value.len) == 0);
    }
    trm_splitter_close(&again);
    trm_row_text_close(&row);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static trm_hive_path hive;
    trm_time_units units;
    trm_string cell[CELLS_MAX];
    size_t count = 0;
    if (!len)
        return 0;
    char *text = strndup((const char *)data, len);
    trm_signature_find(data, len);
    trm_hive_path_parse(&hive, text);
    if (trm_time_units_parse(&units, text, len % TRM_CALENDAR_UNKNOWN))
        assert(trm_time_convert(2.5, &units, &units) == 2.5);
    free(text);
    for (size_t at = 0; at < len && count < CELLS_MAX; at += cell[count++].len + 1) {
        const uint8_t *end = memchr(data + at, '\n', len - at);
        cell[count] = (trm_string){(const char *)data + at, end ? (size_t)(end - data) - at : len - at};
    }
    check_numbers(cell, count);
    check_row(cell, count, len % 4 ? ',' : '-');
    return 0;
}
