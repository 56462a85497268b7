/* Encodes keys in runs so that comparing bytes gives the job's sort order.
 *
 *     plain    the key as emitted: row "s"
 *     numbers  each number as the 8 bytes of trm_number_encode · then the bytes, if the row has any
 *     ordered  the same, with the bytes terminated (0 becomes 0 255, the end is 0 0) · then the *tail*:
 *              u8 1 if the value has marked numbers, else 0 · those numbers, encoded · u8 source
 *
 * A job uses ordered keys if it has marked values or several sources. The part before the tail is the
 * *group*: equal keys have equal groups, and no group is a prefix of another. */
#ifndef TRM_WORKERS_KEY_ORDER_H
#define TRM_WORKERS_KEY_ORDER_H

#include "jobs/model/shape.h"

#define TRM_KEY_TAIL_BYTES_MAX (2u + 8u * TRM_ROW_MARKS_MAX)
#define TRM_KEY_TOO_LONG SIZE_MAX

/* Data sets also use the ordered encoding, with source 0; each reader substitutes its own source number. */
typedef struct trm_key_order {
    const trm_shape *shape;
    bool plain, ordered;
    uint8_t tail[TRM_SOURCES_MAX]; /* tail length by source; 0 unless ordered */
} trm_key_order;

/* Borrows the shape. `reduces`: the job has a reduce, or a combine that takes its place, which may ask from
 * which source a value comes. */
void trm_key_order_init(trm_key_order *self, const trm_shape *shape, bool reduces);
/* Initializes the order for a data set's pairs. Fills in `shape` as for a job with the data set as its only
 * source, and borrows it. */
void trm_key_order_of_data(trm_key_order *self, trm_shape *shape, const trm_row *key, const trm_row *value);

/* Returns the source number in an encoded key; 0 unless ordered. */
static inline uint32_t trm_key_source(const trm_key_order *self, const void *key, size_t len)
{
    return self->ordered && len ? ((const uint8_t *)key)[len - 1] % TRM_SOURCES_MAX : 0;
}
/* Returns the length of the group part of an encoded key. */
static inline size_t trm_key_group_len(const trm_key_order *self, const void *key, size_t len)
{
    size_t tail = self->tail[trm_key_source(self, key, len)];
    return len > tail ? len - tail : self->ordered ? 0 : len;
}

/* Encodes the key into `out`, which holds TRM_KEY_BYTES_MAX. Returns its length, or TRM_KEY_TOO_LONG if it
 * does not fit. `key` and `value` must match their rows. Not for plain keys. */
size_t trm_key_encode(const trm_key_order *self, uint32_t source, const void *key, size_t key_len,
                      const void *value, uint8_t *out);
/* Decodes a group into its native key and returns the length. `out` holds TRM_KEY_BYTES_MAX. */
size_t trm_key_decode(const trm_key_order *self, const void *group, size_t group_len, uint8_t *out);

#endif
