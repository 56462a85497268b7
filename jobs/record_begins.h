/* Where tasks begin in plain files whose records cannot be told from any place within them.
 *
 * Of `lines`, all newlines before it are counted: the file is read once more, on several threads. A row of
 * CSV may have newlines within quotes, so that two readings of a place are possible: it lies within quotes,
 * or it does not. Both are followed until they agree on where a row begins. From there on they are one, and
 * one of them was right: this row begins there whatever the file looks like. That takes a quoted field or
 * two. A stretch of TRM_CSV_QUIET_BYTES without any quote is taken for one outside quotes; who reads the rows
 * before it sees if it was not.
 */
#ifndef TRM_JOBS_RECORD_BEGINS_H
#define TRM_JOBS_RECORD_BEGINS_H

#include "jobs/plan.h"

#define TRM_CSV_QUIET_BYTES (1u << 20)

/* Moves the tasks that begin within such a file to the first record that can be told there, or to the file's
 * end. `begin`: a copy of plan->begin. TRM_ENOMEM; TRM_EIO if lines cannot be counted. */
trm_status trm_record_begins_find(const trm_plan *plan, uint64_t *begin, trm_err *err);

uint64_t trm_count_newlines(const uint8_t *bytes, size_t len);

/* CSV as RFC 4180 has it. A quote opens a field at its begin only, behind a comma or another usual separator;
 * elsewhere it is a byte like others, as it is for most programs. */
typedef enum trm_csv {
    TRM_CSV_OPEN = 0, /* outside quotes */
    TRM_CSV_QUOTED,
    TRM_CSV_QUOTE /* within quotes, behind one that ends them unless another one follows */
} trm_csv;

/* From `byte` on; '\n' comes before a file's first. A row has ended when a newline leads to TRM_CSV_OPEN. */
static inline trm_csv trm_csv_step(trm_csv state, char before, char byte)
{
    if (state == TRM_CSV_QUOTED)
        return byte == '"' ? TRM_CSV_QUOTE : TRM_CSV_QUOTED;
    if (byte != '"')
        return TRM_CSV_OPEN;
    bool opens = before == ',' || before == '\n' || before == ';' || before == '\t' || before == '|';
    return state == TRM_CSV_QUOTE || opens ? TRM_CSV_QUOTED : TRM_CSV_OPEN;
}

#endif
