/* Tagged fields, which end the entries, results, summaries and snapshots of format 2:
 *
 *     varint twice the tag · varint value     or     varint twice the tag, plus 1 · varint length · bytes
 *
 * A zero ends the fields. A missing field is zero or empty, and a reader skips the tags that it does not
 * know. A new field that changes the table therefore needs a new version too. */
#ifndef TRM_JOBS_QUEUE_QUEUE_FIELDS_H
#define TRM_JOBS_QUEUE_QUEUE_FIELDS_H

#include "runtime/base/bytes.h"

/* Tags are stored, so a number is never used again. */
enum {
    TRM_RESULT_TAG_ATTEMPT = 1,
    TRM_RESULT_TAG_CAUSE,
    TRM_RESULT_TAG_CPU,
    TRM_RESULT_TAG_PEAK,
    TRM_RESULT_TAG_LOST_TO,
    TRM_RESULT_TAG_TIMED_OUT,
    TRM_RESULT_TAG_USES
};
enum {
    TRM_ENTRY_TAG_ATTEMPTS = 1,
    TRM_ENTRY_TAG_STARTS,
    TRM_ENTRY_TAG_LANES,
    TRM_ENTRY_TAG_REPEATS,
    TRM_ENTRY_TAG_REPAIR,
    TRM_ENTRY_TAG_PARENT,
    TRM_ENTRY_TAG_REMOVALS,
    TRM_ENTRY_TAG_RETIRES
};
enum { TRM_SNAPSHOT_TAG_ATTEMPTS = 1, TRM_SNAPSHOT_TAG_PAST };

typedef struct trm_queue_field {
    uint64_t tag, number;
    trm_reader bytes; /* borrowed */
} trm_queue_field;

/* These write nothing for a zero, or for no bytes. */
void trm_queue_field_put_number(trm_writer *out, unsigned tag, uint64_t number);
void trm_queue_field_put_bytes(trm_writer *out, unsigned tag, trm_reader bytes);
void trm_queue_fields_end(trm_writer *out);
/* Returns false after the last field, or if `in` has failed. */
bool trm_queue_field_next(trm_queue_field *self, trm_reader *in);

#endif
