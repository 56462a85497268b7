/* Finds task boundaries in plain files whose records a reader cannot recognise from an arbitrary offset: CSV,
 * and those of science_records.h.
 *
 * A CSV row may contain quoted newlines, so an offset is either inside or outside quotes. The scan follows
 * both interpretations, for each separator, until they all agree on the start of a row, usually after one or
 * two quoted fields. One of them was right, so a row certainly starts there. It assumes that
 * TRM_CSV_QUIET_BYTES without a quote are outside quotes; the task that reads the preceding rows detects if
 * that was wrong. */
#ifndef TRM_JOBS_PLAN_RECORD_BEGINS_H
#define TRM_JOBS_PLAN_RECORD_BEGINS_H

#include "jobs/plan/plan.h"

#define TRM_CSV_QUIET_BYTES (1u << 20)

/* Moves each task that starts inside such a file to the first record boundary it can identify, or to the end
 * of the file. `begin` is a copy of plan->begin. Can fail with TRM_ENOMEM. */
trm_status trm_record_begins_find(const trm_plan *plan, uint64_t *begin, trm_err *err);

uint64_t trm_count_newlines(const uint8_t *bytes, size_t len);

/* CSV as in RFC 4180. A quote is special only at the start of a field. Elsewhere it is an ordinary byte, as
 * in most programs. */
#define TRM_CSV_SEPARATORS ",;\t|"
typedef enum trm_csv {
    TRM_CSV_OPEN = 0, /* outside quotes */
    TRM_CSV_QUOTED,
    TRM_CSV_QUOTE /* after a quote that closes the field unless doubled */
} trm_csv;

static inline bool trm_csv_is_separator(char byte)
{
    const char *all = TRM_CSV_SEPARATORS;
    _Static_assert(sizeof TRM_CSV_SEPARATORS == 5, "every separator is compared");
    return byte == all[0] || byte == all[1] || byte == all[2] || byte == all[3];
}

/* Returns the state after `byte`; `before` is '\n' at the start of a file. If `separator` is not one of
 * TRM_CSV_SEPARATORS, a field may start after any of them. A row ends when a newline yields
 * TRM_CSV_OPEN. */
static inline trm_csv trm_csv_step(trm_csv state, char separator, char before, char byte)
{
    if (state == TRM_CSV_QUOTED)
        return byte == '"' ? TRM_CSV_QUOTE : TRM_CSV_QUOTED;
    if (byte != '"')
        return TRM_CSV_OPEN;
    bool opens = before == '\n' ||
                 (trm_csv_is_separator(separator) ? before == separator : trm_csv_is_separator(before));
    return state == TRM_CSV_QUOTE || opens ? TRM_CSV_QUOTED : TRM_CSV_OPEN;
}

#endif
