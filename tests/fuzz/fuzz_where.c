/* A condition, a newline and a cell. A condition that parses is tried on every type of column. Bounds must
 * never exclude a value that matches, and a value must match as its text does. The two lines are also tried
 * as --dates, and as a cell of each type. */
#include "workers/input/filter/comparison.h"
#include "jobs/model/tables/date_choice.h"
#include "workers/input/columns/cell_values.h"
#include "workers/input/typed/value_text.h"

#include <stdio.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void compare_with_text(const trm_comparison *typed, const trm_column *column, bool matches)
{
    static const char *const exact[] = {"content", "numbers", NULL};
    trm_comparison test = {.where = typed->where, .path = ""};
    char text[TRM_VALUE_TEXT_BYTES];
    trm_field cell = {.data = text, .len = trm_value_text(text, column, 0, false)};
    trm_err err;
    if (trm_comparison_prepare(&test, &(trm_column){.attributes = exact}, &err) != TRM_OK)
        return;
    if (matches != ((trm_comparison_of_text(&test, cell) & test.where->accepts) != 0))
        abort();
}

static void try_column(trm_comparison test, const trm_column *column)
{
    trm_err err;
    bool keep = true;
    if (trm_comparison_prepare(&test, column, &err) != TRM_OK ||
        trm_comparison_apply(&test, &keep, column, 1, &err) != TRM_OK)
        return;
    if (keep && !trm_comparison_may_match(&test, column))
        abort();
    if (!test.part && test.how == TRM_COMPARE_INTEGERS && column->type <= TRM_COLUMN_DECIMAL)
        compare_with_text(&test, column, keep);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    const char *text = len ? (const char *)bytes : "", *newline = memchr(text, '\n', len);
    trm_string line = {text, len}, cell = {"", 0};
    trm_where where;
    trm_err err;
    int64_t number = 0;
    if (newline) {
        line.len = (size_t)(newline - text);
        cell = (trm_string){newline + 1, len - line.len - 1};
    }
    char words[200];
    snprintf(words, sizeof words, "%.*s", (int)line.len, text);
    trm_date_choice_parse(&(trm_date_choice){0}, words, &err);
    for (uint32_t type = TRM_COLUMN_U64; type <= TRM_COLUMN_UTC; type++)
        trm_cell_value(&(uint64_t){0}, type, len % 10, cell);
    if (trm_where_parse(&where, line, &err) != TRM_OK)
        return 0;
    trm_read_i64(cell.data, cell.len, &number);
    trm_comparison test = {
        .where = &where, .part = trm_date_part_take(&where.column), .path = "", .is_untyped = len % 2};
    const int64_t integers[] = {number, number};
    const double doubles[] = {(double)number / 8, (double)number / 8};
    try_column(test, &(trm_column){.name = "", .text = (trm_string[]){cell, cell}});
    for (uint32_t type = TRM_COLUMN_U64; type <= TRM_COLUMN_UTC; type++) {
        trm_column column = {
            .name = "", .type = type, .scale = len % 19, .i64 = integers, .units = "days since 1-1-1"};
        if (type == TRM_COLUMN_F64)
            column.f64 = doubles;
        try_column(test, &column);
    }
    return 0;
}
