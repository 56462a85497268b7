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

#include "jobs/shape.h"

#define TRM_KEY_TAIL_BYTES_MAX (2u + 8u * TRM_ROW_MARKS_MAX)
#define TRM_KEY_TOO_LONG SIZE_MAX

/* A data set keeps its pairs ordered, too, with 0 for their source: whoever reads it puts its own there. */
typedef struct trm_key_order {
    const trm_shape *shape;
    bool plain, ordered;
    uint8_t tail[TRM_SOURCES_MAX]; /* its bytes, by source; 0 unless ordered */
} trm_key_order;

/* Borrows the shape. `reduces`: the job has a reduce, or a combine that takes its place, which may ask from
 * which source a value comes. */
void trm_key_order_init(trm_key_order *self, const trm_shape *shape, bool reduces);
/* Of pairs in a data set: `shape`, which is borrowed, becomes that of a job whose only source they are. */
void trm_key_order_of_data(trm_key_order *self, trm_shape *shape, const trm_row *key, const trm_row *value);

/* The source of a pair, by its key as it is kept; 0 unless ordered. */
static inline uint32_t trm_key_source(const trm_key_order *self, const void *key, size_t len)
{
    return self->ordered && len ? ((const uint8_t *)key)[len - 1] % TRM_SOURCES_MAX : 0;
}
/* How much of a key, as it is kept, is its group. */
static inline size_t trm_key_group_len(const trm_key_order *self, const void *key, size_t len)
{
    size_t tail = self->tail[trm_key_source(self, key, len)];
    return len > tail ? len - tail : self->ordered ? 0 : len;
}

/* Writes the key as it is kept to `out`, which has TRM_KEY_BYTES_MAX, and returns its length;
 * TRM_KEY_TOO_LONG: it takes more. `key` and `value` fit their rows. Not for plain keys. */
size_t trm_key_encode(const trm_key_order *self, uint32_t source, const void *key, size_t key_len,
                      const void *value, uint8_t *out);
/* The native key of a group. `out` has TRM_KEY_BYTES_MAX. Returns its length. */
size_t trm_key_decode(const trm_key_order *self, const void *group, size_t group_len, uint8_t *out);

#endif
