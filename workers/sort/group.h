/* A key and a stream of its values: the input of combine and reduce. It comes from a spilling collector, a
 * merge pass or the final merge.
 *
 * The user's trm_records is a thin wrapper around this.
 */
#ifndef TRM_WORKERS_GROUP_H
#define TRM_WORKERS_GROUP_H

#include "workers/runs/record.h"
#include "workers/sort/key_order.h"
#include "workers/sort/sort.h"

#include <stddef.h>
#include <stdint.h>

typedef struct trm_group trm_group;
struct trm_group {
    const void *key; /* encoded (key_order.h); valid, at a fixed address, until the next group is requested */
    size_t key_len;  /* without the tail */
    uint32_t source; /* of the value returned last */
    uint32_t ready;  /* so many more values of that source lie in consecutive records … */
    const uint8_t *record; /* … from here on */
    /* NULL if the group is *whole*: its other values lie in the records of the entries … */
    trm_status (*next)(trm_group *self, const void **value, size_t *value_len, trm_err *err);
    const trm_sort_entry *entry, *end; /* … from here to there */
    const uint8_t *base;
};

/* Makes the values of a whole group's next entry ready. */
static inline void trm_group_take_entry(trm_group *self)
{
    trm_sort_entry entry = *self->entry++;
    self->source = entry.listed.source;
    self->ready = trm_sort_key_records(entry.key);
    self->record = self->base + entry.key.place - trm_sort_key_head(entry.key);
}

/* Gets the next value, valid until the next call. Returns TRM_OK, TRM_EOF at the end (also on later calls),
 * or a read error. The group's producer skips unread values. 16 bytes are readable at the key and at each
 * value. */
static inline trm_status trm_group_next(trm_group *self, const void **value, size_t *value_len, trm_err *err)
{
    if (!self->ready) {
        if (self->next)
            return self->next(self, value, value_len, err);
        if (self->entry == self->end)
            return TRM_EOF;
        trm_group_take_entry(self);
    }
    trm_stored_pair pair = trm_record_load(self->record);
    self->ready--;
    self->record = pair.value + pair.value_len;
    *value = pair.value;
    *value_len = pair.value_len;
    return TRM_OK;
}

/* Where a combiner's pairs go. */
typedef struct trm_group_out trm_group_out;
/* Appends a pair to the group being combined, copying the encoded key and the value. Returns TRM_EREFUSED if
 * the key is not the group's or sorts before the last one emitted, TRM_ERECORD if a limit is exceeded, or a
 * write error. */
trm_status trm_group_out_put(trm_group_out *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err);

/* A record may take at most half of the merge arena; a larger one could not be reduced. `merge_bytes` 0
 * disables this limit. */
static inline uint64_t trm_value_bytes_max(uint64_t record_bytes_max, uint64_t merge_bytes)
{
    uint64_t most = merge_bytes / 2 - TRM_KEY_BYTES_MAX - 64;
    return record_bytes_max < most ? record_bytes_max : most;
}
/* Limits the value bytes passed to one combiner call, so that output twice that size can still be reduced. A
 * single value above this limit or above TRM_COMBINE_VALUE_BYTES_MAX bypasses the combiner. */
#define TRM_COMBINE_VALUE_BYTES_MAX (128u * 1024u)
static inline uint64_t trm_combine_bytes_max(uint64_t record_bytes_max, uint64_t merge_bytes)
{
    return trm_value_bytes_max(record_bytes_max, merge_bytes) / 2;
}
static inline bool trm_combine_takes(uint64_t value_len, uint64_t bytes_left)
{
    return value_len <= bytes_left && value_len <= TRM_COMBINE_VALUE_BYTES_MAX;
}
/* Returns TRM_ERECORD, with a message that names the option to raise. */
trm_status trm_value_refuse(size_t value_len, uint64_t record_bytes_max, trm_err *err);

/* Runs the user's combine over one group, putting what it emits into `out`. Anything but
 * TRM_OK ends the attempt. */
typedef trm_status (*trm_combine_cb)(void *context, trm_group *group, trm_group_out *out, trm_err *err);

#endif
