/* Keeps a copy of a program's stages, calls, results and values up to date: a rank's copy of the master's,
 * and an executor's copy of its rank's. All four lists only grow, so an update carries what lies behind a
 * mark.
 *
 *     varint stages, calls, answers, bytes of values (the mark) · new stages · new calls, without results ·
 *     varint count, then each result as varint call · totals · blob new values · u8 whether it is the last
 * update
 *
 * An update has a bounded size; a receiver that is far behind gets several. A sender that does not know what
 * the receiver has starts from the zero mark, and the receiver skips what it knows. */
#ifndef TRM_JOBS_MODEL_STAGES_UPDATE_H
#define TRM_JOBS_MODEL_STAGES_UPDATE_H

#include "jobs/model/stages/calls.h"

#define TRM_UPDATE_STAGES_MAX 256u
#define TRM_UPDATE_CALLS_MAX 64u /* and as many results */
#define TRM_UPDATE_BYTES_MAX                                                                                 \
    (48u + TRM_NEW_VALUES_BYTES_MAX + TRM_UPDATE_STAGES_MAX * TRM_STAGE_BYTES_MAX +                          \
     TRM_UPDATE_CALLS_MAX * (TRM_CALL_BYTES_MAX + 3u + 8u * TRM_TOTALS_MAX))

/* How much of the sender's lists has been sent, or received. */
typedef struct trm_update_mark {
    uint32_t stages, calls, answers;
    bool is_whole;   /* nothing was left at the last update */
    uint64_t values; /* bytes */
} trm_update_mark;

/* The mark of a receiver that has all of these. */
static inline trm_update_mark trm_update_mark_of(const trm_stages *stages, const trm_calls *calls)
{
    return (trm_update_mark){stages->count, calls->count, calls->answers, true, calls->values.entries.len};
}

static inline bool trm_update_mark_equals(trm_update_mark a, trm_update_mark b)
{
    return a.stages == b.stages && a.calls == b.calls && a.answers == b.answers && a.values == b.values;
}

/* Encodes the next update, and advances *sent. */
void trm_update_encode(const trm_stages *stages, const trm_calls *calls, trm_update_mark *sent,
                       trm_writer *out);
/* Applies an update, which must be the rest of `in`, and advances *received. On failure, the lists and the
 * mark are unchanged, but for some values. TRM_AGAIN: an update before it is missing, so the sender must
 * start again. TRM_EJOB: it contradicts the stages that are known. TRM_ECORRUPT, TRM_ENOMEM. */
trm_status trm_update_decode(trm_stages *stages, trm_calls *calls, trm_update_mark *received, trm_reader *in);

#endif
