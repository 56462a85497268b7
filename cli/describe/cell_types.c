/* See cell_types.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/describe/cell_types.h"

#include "jobs/output/cell_text.h"
#include "workers/input/columns/cell_values.h"
#include "workers/input/filter/constants.h"
#include "workers/input/table_cells.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum {
    WORD = 1 << 0,
    CODE = 1 << 1, /* digits that a number would not keep, as in 007 */
    WHOLE = 1 << 2,
    REAL = 1 << 3,
    TRUTH = 1 << 4,
    DAY = 1 << 5,
    LOCAL = 1 << 6,
    ZONED = 1 << 7,
    CLOCK = 1 << 8,
    FINE = 1 << 9, /* with nanoseconds */
    LONG = 1 << 10 /* whole, with more digits than a double holds */
};

static bool fits(trm_field cell, uint32_t type, uint32_t scale)
{
    return trm_cell_value(&(uint64_t){0}, type, scale, (trm_string){cell.data, cell.len});
}

static uint32_t of_number(trm_field cell)
{
    trm_numeral numeral = {0};
    if (cell.len > 1 && *cell.data == '0' && isdigit((unsigned char)cell.data[1]))
        return CODE;
    if (!trm_numeral_read(&numeral, cell) || !numeral.is_integer)
        return REAL;
    if (!fits(cell, TRM_COLUMN_I64, 0) || *cell.data == '+')
        return CODE;
    return trm_cell_is_too_long_for_double((trm_string){cell.data, cell.len}) ? LONG : WHOLE;
}

uint32_t trm_cell_type_bit(trm_field cell)
{
    trm_moment moment;
    if (trm_field_is_null(&cell))
        return 0;
    if (fits(cell, TRM_COLUMN_F64, 0))
        return of_number(cell);
    if (trm_cell_of(cell) == TRM_CELL_NUMBER)
        return REAL;
    if (cell.len > 1 && fits(cell, TRM_COLUMN_BOOL, 0)) /* F may be a sex */
        return TRUTH;
    if (trm_time_of_day_read(&(int64_t){0}, cell) && fits(cell, TRM_COLUMN_TIME, 6))
        return CLOCK;
    if (!trm_moment_read(&moment, cell) || !fits(cell, TRM_COLUMN_UTC, moment.clock_ns % 1000 ? 9 : 6))
        return WORD;
    if (cell.len == strlen("2000-01-31"))
        return DAY;
    return (moment.has_zone ? ZONED : LOCAL) | (moment.clock_ns % 1000 ? FINE : 0);
}

static const char *type_for(uint32_t cells)
{
    static const struct {
        uint32_t holds;
        const char *name;
    } types[] = {{0, NULL},
                 {WHOLE | LONG, "int64"},
                 {WHOLE | REAL, "double"},
                 {WHOLE | LONG | REAL | CODE, "text"},
                 {TRUTH, "bool"},
                 {CLOCK, "time(6)"},
                 {DAY, "date"},
                 {DAY | LOCAL, "timestamp(6)"},
                 {DAY | LOCAL | FINE, "timestamp(9)"},
                 {ZONED, "utc(6)"},
                 {ZONED | FINE, "utc(9)"}};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (!(cells & ~types[i].holds))
            return types[i].name;
    return NULL;
}

bool trm_column_resists_types(const trm_file_entry *column)
{
    return column->extent.cells && !type_for(column->extent.cells) && strcmp(column->value, "text") != 0;
}

void trm_description_types(const trm_description *self, trm_writer *out)
{
    size_t position = 0;
    for (const trm_file_entry *one = NULL; (one = trm_description_next(self, one, TRM_ENTRY_COLUMN));) {
        char numbered[TRM_NUMBER_BYTES];
        snprintf(numbered, sizeof numbered, "column%zu", ++position);
        const char *type = type_for(one->extent.cells), *name = *one->name ? one->name : numbered;
        const char *quote = strpbrk(name, ",:") ? "\"" : "";
        if (!type || (*quote && strchr(name, '"')))
            continue;
        const char *const words[] = {out->len ? "," : "", quote, name, quote, ":", type};
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            trm_put_bytes(out, words[i], strlen(words[i]));
    }
    trm_put_bytes(out, "", out->len > 0);
}
