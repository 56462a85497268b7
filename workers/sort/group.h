/* A key and a stream of its values: the input of combine and reduce. It comes from a spilling collector, a
 * merge pass or the final merge.
 *
 * The user's trm_records is a thin wrapper around this.
 */
#ifndef TRM_WORKERS_GROUP_H
#define TRM_WORKERS_GROUP_H

#include "workers/sort/key_order.h"

#include <stddef.h>
#include <stdint.h>

typedef struct trm_group trm_group;
struct trm_group {
    const void *key; /* as it is kept (key_order.h); valid, and at the same place, until the next group is
                        asked for */
    size_t key_len;  /* without the tail */
    uint32_t source; /* of the value that was given last */
    trm_status (*next)(trm_group *self, const void **value, size_t *value_len, trm_err *err);
};

/* The next value, valid until the next call: TRM_OK; TRM_EOF when there is none (and again
 * when asked again); or why it cannot be read. Values that are not asked for are skipped by
 * whoever made the group. */
static inline trm_status trm_group_next(trm_group *self, const void **value, size_t *value_len, trm_err *err)
{
    return self->next(self, value, value_len, err);
}

/* Where a combiner's pairs go. */
typedef struct trm_group_out trm_group_out;
/* Appends a pair of the group that is being combined; its key is as it is kept. TRM_EREFUSED when it is not
 * the group's, or comes before the one that was emitted last; TRM_ERECORD over a limit, or what writing says.
 * Copies both. */
trm_status trm_group_out_put(trm_group_out *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err);

/* A record takes at most half of the arena that it is merged in: what is larger could not be reduced.
 * `merge_bytes` 0: there is no such bound. */
static inline uint64_t trm_value_bytes_max(uint64_t record_bytes_max, uint64_t merge_bytes)
{
    uint64_t most = merge_bytes / 2 - TRM_KEY_BYTES_MAX - 64;
    return record_bytes_max < most ? record_bytes_max : most;
}
/* Values of a key that a combiner is given at once: one that joins them, and adds as much again, stays
 * within what can be reduced. One value that is larger, or than TRM_COMBINE_VALUE_BYTES_MAX, is passed on as
 * it is. */
#define TRM_COMBINE_VALUE_BYTES_MAX (128u * 1024u)
static inline uint64_t trm_combine_bytes_max(uint64_t record_bytes_max, uint64_t merge_bytes)
{
    return trm_value_bytes_max(record_bytes_max, merge_bytes) / 2;
}
static inline bool trm_combine_takes(uint64_t value_len, uint64_t bytes_left)
{
    return value_len <= bytes_left && value_len <= TRM_COMBINE_VALUE_BYTES_MAX;
}
/* TRM_ERECORD, and which option is to be raised. */
trm_status trm_value_refuse(size_t value_len, uint64_t record_bytes_max, trm_err *err);

/* Runs the user's combine over one group, putting what it emits into `out`. Anything but
 * TRM_OK ends the attempt. */
typedef trm_status (*trm_combine_cb)(void *context, trm_group *group, trm_group_out *out, trm_err *err);

#endif
