/* A block has exactly the regular rows, with the fields that the splitter finds. A column of numbers has the
 * values of strtod. Vectors change neither. */
#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/plain_numbers.h"
#include "workers/input/row_block.h"
#include "workers/input/text_vectors.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define INPUT_BYTES_MAX 4096u
#define ROWS_MAX 40u
#define COLUMN_ROWS 13u
#define CELL_BYTES 32u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* ---- Rows ---------------------------------------------------------------------------------------------- */

/* Drawn bytes are seldom a table, so each stands for a cell, and a few for a stray byte. */
static void make_table(trm_writer *out, const uint8_t *data, size_t size, size_t width)
{
    static const char *const cells[] = {"",     "7",       "Oslo",           "a longer text",
                                        "\"\"", "\"a,b\"", "\"a \"\"b\"\"\""};
    for (size_t i = 1; i < size; i++) {
        const char *cell = cells[data[i] % (data[0] & 16 ? 7 : 4)];
        trm_put_bytes(out, cell, strlen(cell));
        if (data[i] < 5)
            trm_put_u8(out, (uint8_t) "\"\r\n,x"[data[i - 1] % 5]);
        if (i % width == 0 && data[0] & data[i] & 32)
            trm_put_u8(out, '\r');
        trm_put_u8(out, i % width ? ',' : '\n');
    }
}

/* Returns whether the line at `begin` is regular, and then sets the ends of its fields. */
static bool split_line(const trm_row_block *block, int32_t *ends, const char *text, size_t begin, size_t end)
{
    trm_splitter split = {0};
    size_t len = end - begin - (end > begin && text[end - 1] == '\r');
    bool is_regular = !memchr(text + begin, '\r', len) &&
                      trm_splitter_split(&split, block->dialect, text + begin, len) == TRM_SPLIT_DONE &&
                      split.count == block->width;
    for (size_t i = 0, at = begin; is_regular && i < split.count; i++) {
        size_t quotes = 0, is_quoted = block->dialect.quotes && text[at] == '"';
        for (size_t byte = 0; block->dialect.quotes && byte < split.field[i].len; byte++)
            quotes += split.field[i].data[byte] == '"';
        is_regular = is_quoted || !quotes;
        at += split.field[i].len + quotes + 2 * is_quoted;
        ends[i] = (int32_t)at++;
    }
    ends[block->width - 1] = (int32_t)end;
    if (is_regular) {
        assert(block->has_quotes || !split.quoted);
        assert(block->has_crs || len == end - begin);
        for (size_t i = 0; block->dialect.quotes && i < split.count; i++)
            assert(block->has_doubled_quotes || !memchr(split.field[i].data, '"', split.field[i].len));
    }
    trm_splitter_close(&split);
    return is_regular;
}

static void check_rows(trm_row_block block, const char *text, size_t len)
{
    block.ends = malloc((ROWS_MAX * block.width + TRM_BLOCK_SPARE_ENDS) * sizeof *block.ends);
    assert(block.ends);
    size_t found = trm_row_block_find(&block, text, len, ROWS_MAX), row = 0;
    for (size_t at = 0; row < ROWS_MAX; row++) {
        int32_t ends[4];
        const char *newline = memchr(text + at, '\n', len - at);
        if (!newline || !split_line(&block, ends, text, at, (size_t)(newline - text)))
            break;
        assert(row < found && !memcmp(ends, block.ends + 1 + row * block.width, block.width * sizeof *ends));
        at = (size_t)(newline - text) + 1;
    }
    assert(row == found);
    free(block.ends);
}

/* ---- Numbers ------------------------------------------------------------------------------------------- */

/* Makes a number of four bytes, with digits or points after its end. */
static trm_string make_number(char *out, const uint8_t *data, uint8_t style)
{
    size_t whole = 1 + data[0] % (1 + style % 18), decimals = style < 90 ? 0 : data[1] % (style / 18 - 3);
    size_t len = whole + (decimals || data[1] == 0) + decimals;
    for (size_t i = 0; i < CELL_BYTES; i++)
        out[i] = (char)('0' + data[i % 4] * (i + 1) / 7 % 10);
    out[whole] = '.';
    if (data[2] & 1 && whole > 1)
        out[0] = '-';
    if (data[3] < 8)
        out[data[2] % len] = "-./:e \xb0+"[data[3]];
    return (trm_string){out, data[3] == 8 ? 0 : len};
}

static void check_numbers(const trm_string *cell, bool uses_vectors)
{
    int64_t values[2][COLUMN_ROWS];
    bool missing[2][COLUMN_ROWS];
    trm_column column = {0}, portable = {0};
    bool are_plain = trm_plain_numbers_read(&column, values[0], missing[0], cell, COLUMN_ROWS, uses_vectors);
    assert(are_plain == trm_plain_numbers_read(&portable, values[1], missing[1], cell, COLUMN_ROWS, false));
    for (size_t i = 0; are_plain && i < COLUMN_ROWS; i++) {
        char text[CELL_BYTES] = "", *end;
        double expected = strtod(memcpy(text, cell[i].data, cell[i].len), &end), got = column.f64[i];
        bool is_null = trm_field_is_null(&(trm_field){.data = text, .len = cell[i].len});
        assert(column.type == portable.type && column.scale == portable.scale &&
               values[0][i] == values[1][i]);
        assert(is_null == (column.missing && column.missing[i]));
        if (column.type != TRM_COLUMN_F64)
            got = (double)values[0][i] / (double)trm_powers_of_ten[column.scale];
        assert(is_null || (!*end && got == expected && !signbit(got) == !signbit(expected)));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
    uint8_t data[INPUT_BYTES_MAX];
    static char numbers[COLUMN_ROWS][CELL_BYTES + TRM_PAD_BYTES];
    trm_string cell[COLUMN_ROWS];
    trm_writer table = {0};
    if (!size || size > INPUT_BYTES_MAX)
        return 0;
    for (size_t i = 0, sum = size; i < size; i++) { /* drawn bytes are mostly small */
        sum = 5 * sum + bytes[i];
        data[i] = (uint8_t)sum;
    }
    trm_row_block block = {.dialect = {',', data[0] & 12}, .width = 1 + data[0] % 4};
    if (data[0] >= 64)
        make_table(&table, data, size, block.width);
    else
        trm_put_bytes(&table, bytes + 1, size - 1);
    size_t len = table.len;
    for (size_t i = 0; i < TRM_PAD_BYTES; i++)
        trm_put_u8(&table, (uint8_t) "\n,\"\r"[(size + i) % 4]);
    for (; block.vectors <= trm_text_vectors_best(); block.vectors++)
        check_rows(block, (char *)table.data, len);
    trm_writer_close(&table);
    for (size_t at = 1; at + 4 + COLUMN_ROWS <= size; at += COLUMN_ROWS) {
        for (size_t i = 0; i < COLUMN_ROWS; i++)
            cell[i] = make_number(numbers[i], data + at + i, data[at - 1]);
        check_numbers(cell, trm_text_vectors_best() != TRM_VECTORS_NONE);
    }
    return 0;
}
