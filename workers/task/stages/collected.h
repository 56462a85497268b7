/* A map-only job that is cut by records would leave a part for each of its many tasks. So its maps put their
 * output into runs, as *items*, and each reduce task writes those of a range of maps in input order. No user
 * code runs there.
 *
 *     key: the partition        value: u8 kind · u8 output · u32 length of the key · key · value */
#ifndef TRM_WORKERS_TASK_STAGES_COLLECTED_H
#define TRM_WORKERS_TASK_STAGES_COLLECTED_H

#include "workers/task/task_context.h"

#define TRM_ITEM_HEAD_BYTES 6u

typedef enum trm_item_kind { TRM_ITEM_PAIR, TRM_ITEM_RECORD, TRM_ITEM_HEADER } trm_item_kind;

static inline bool trm_attempt_makes_items(const trm_attempt *self)
{
    return self->about->collects && self->stage.kind == TRM_STAGE_MAP;
}

/* In a map: keeps a pair or a record, after the output's header if it is the first. */
trm_status trm_attempt_put_item(trm_attempt *self, trm_item_kind kind, uint32_t output, trm_string key,
                                trm_string value);
/* After the map's cleanup: an empty result needs its headers too. */
trm_status trm_attempt_end_items(trm_attempt *self);

/* Returns what the output's `header` function returns, or has returned in the map; NULL without one. */
const char *trm_attempt_header_of(trm_attempt *self, uint32_t output);

/* Guards a `body` that calls it, with the address of `output`. The header's function gets buffers of its own
 * for trm_join and trm_field_number, because the function that emits may still use their results. */
trm_status trm_attempt_guard_header(trm_attempt *self, trm_status (*body)(trm_attempt *, void *),
                                    uint32_t output);

#endif
