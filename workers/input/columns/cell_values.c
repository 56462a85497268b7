/* See cell_values.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/columns/cell_values.h"

#include "jobs/model/tables/civil_dates.h"
#include "jobs/output/cell_text.h"
#include "jobs/model/numbers/decimal_digits.h"
#include "workers/input/dates/dating.h"
#include "workers/input/filter/date_parts.h"
#include "workers/input/table_cells.h"

#include <string.h>
#include <strings.h>

#define DAY_BYTES (sizeof "2000-01-31" - 1)
#define RECENT_BITS 13

static bool is_word(trm_field text, const char *word)
{
    return (text.len == 1 || text.len == strlen(word)) && strncasecmp(text.data, word, text.len) == 0;
}

static bool store(uint64_t *word, uint32_t type, trm_i128 value)
{
    *word = (uint64_t)value;
    return type == TRM_COLUMN_U64 ? value == *word : value == (int64_t)*word;
}

static bool read_exact(uint64_t *word, uint32_t type, uint32_t scale, trm_field text)
{
    trm_numeral numeral;
    trm_i128 up, down;
    if (!trm_numeral_read(&numeral, text))
        return false;
    trm_numeral_round(&numeral, &up, &down, scale);
    return up == down && store(word, type, up);
}

static bool store_time(uint64_t *word, uint32_t scale, int64_t days, int64_t clock_ns)
{
    int64_t unit_ns = trm_powers_of_ten[9 - scale];
    return clock_ns % unit_ns == 0 &&
           store(word, TRM_COLUMN_I64, (trm_i128)days * (TRM_DAY_NS / unit_ns) + clock_ns / unit_ns);
}

static bool read_moment(uint64_t *word, uint32_t type, uint32_t scale, trm_field text)
{
    trm_moment moment;
    if (!trm_moment_read(&moment, text))
        return false;
    int64_t days = trm_civil_days(moment.date.year, moment.date.month, moment.date.day);
    if (moment.date.day > 28 && trm_civil_date(days).day != moment.date.day)
        return false;
    if (moment.offset_ns && type != TRM_COLUMN_UTC)
        trm_dating_doubt();
    int64_t clock_ns = trm_moment_in(moment, type == TRM_COLUMN_UTC).clock_ns;
    if (type == TRM_COLUMN_DATE)
        return clock_ns % TRM_DAY_NS == 0 && store(word, type, days + clock_ns / TRM_DAY_NS);
    return store_time(word, scale, days, clock_ns);
}

/* A table has few different days. */
static bool read_recent_day(uint64_t *word, trm_string text)
{
    static struct known {
        char text[DAY_BYTES];
        bool is_set;
        int32_t days;
    } recent[1u << RECENT_BITS];
    struct known *slot = &recent[trm_load_u64(text.data + 2) * 0x9e3779b97f4a7c15u >> (64 - RECENT_BITS)];
    if (slot->is_set && memcmp(slot->text, text.data, DAY_BYTES) == 0) {
        *word = (uint64_t)(int64_t)slot->days;
        return true;
    }
    if (!trm_cell_parse(word, TRM_COLUMN_DATE, 0, text))
        return false;
    *slot = (struct known){.is_set = true, .days = (int32_t)*word};
    memcpy(slot->text, text.data, DAY_BYTES);
    return true;
}

bool trm_cell_value(uint64_t *word, uint32_t type, uint32_t scale, trm_string text)
{
    int64_t ns;
    if (type == TRM_COLUMN_DATE && text.len == DAY_BYTES && read_recent_day(word, text))
        return true;
    if (trm_cell_parse(word, type, scale, text))
        return true;
    const trm_field bare = trm_cell_bare((trm_field){.data = text.data, .len = text.len});
    if (bare.len < text.len && trm_cell_parse(word, type, scale, (trm_string){bare.data, bare.len}))
        return true;
    switch (type) {
    case TRM_COLUMN_F64:
        return false;
    case TRM_COLUMN_BOOL:
        *word = is_word(bare, "true");
        return *word || is_word(bare, "false");
    case TRM_COLUMN_TIME:
        return trm_time_of_day_read(&ns, bare) && store_time(word, scale, 0, ns);
    default:
        return (type >= TRM_COLUMN_DATE ? read_moment : read_exact)(word, type, scale, bare);
    }
}
