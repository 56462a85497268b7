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
#include "workers/sort/key.h"

#define TRM_KEY_TAIL_BYTES_MAX (2u + 8u * TRM_ROW_MARKS_MAX)
#define TRM_KEY_TOO_LONG SIZE_MAX

/* The rows of keys that are encoded and decoded inline, in two words. */
typedef enum trm_key_form {
    TRM_KEY_OTHER = 0,
    TRM_KEY_TEXT,         /* "s", plain */
    TRM_KEY_TEXT_ORDERED, /* "s" */
    TRM_KEY_INTEGER,      /* "u" or "i" */
    TRM_KEY_INTEGERS      /* two of them */
} trm_key_form;

/* Data sets also use the ordered encoding, with source 0; each reader substitutes its own source number. */
typedef struct trm_key_order {
    const trm_shape *shape;
    bool plain, ordered;
    uint8_t tail[TRM_SOURCES_MAX]; /* tail length by source; 0 unless ordered */
    trm_key_form form;
    uint64_t flip[2]; /* of integers: the encoding of 0 */
    trm_dealing dealing;
} trm_key_order;

static inline void trm_key_order_deal(trm_key_order *self, bool evenly)
{
    self->dealing = (trm_dealing){evenly && self->form == TRM_KEY_INTEGER, self->flip[0]};
}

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
/* trm_key_encode_short, for a caller that may know the order's form and the source's tail at compile time. */
__attribute__((always_inline)) static inline bool
trm_key_encode_as(const trm_key_order *self, trm_key_form form, size_t tail, uint32_t source, const void *key,
                  size_t key_len, trm_key16 *out, size_t *out_len)
{
    if (form == TRM_KEY_TEXT && key_len - 1 < 16) {
        *out = trm_key16_load(key, key_len);
        *out_len = key_len;
    } else if (form == TRM_KEY_INTEGER && key_len == 8 && tail <= 2) {
        *out = (trm_key16){__builtin_bswap64(trm_load_u64(key)) ^ self->flip[0], tail ? source << 8 : 0};
        *out_len = 8 + tail;
    } else if (form == TRM_KEY_TEXT_ORDERED && key_len - 1 < 12 && tail == 2) {
        *out = trm_key16_load(key, key_len);
        *out_len = key_len + 4;
        if (trm_key16_has_zero(*out, key_len))
            return false;
        if (source && key_len + 3 < 8)
            out->low |= (uint64_t)source << (key_len + 3) * 8;
        else if (source)
            out->high |= (uint64_t)source << (key_len + 3 - 8) * 8;
    } else if (form == TRM_KEY_INTEGERS && key_len == 16 && !tail) {
        *out = (trm_key16){__builtin_bswap64(trm_load_u64(key)) ^ self->flip[0],
                           __builtin_bswap64(trm_load_u64((const uint8_t *)key + 8)) ^ self->flip[1]};
        *out_len = 16;
    } else {
        return false;
    }
    return true;
}

/* trm_key_encode in two words, for the most common keys. Returns false for all others, and for a key that
 * does not match its row. */
__attribute__((always_inline)) static inline bool trm_key_encode_short(const trm_key_order *self,
                                                                       uint32_t source, const void *key,
                                                                       size_t key_len, trm_key16 *out,
                                                                       size_t *out_len)
{
    return trm_key_encode_as(self, self->form, self->tail[source], source, key, key_len, out, out_len);
}

#define TRM_KEY_INTEGERS_MAX 6u

/* The encoding of a source whose key and marked numbers are a few integers. */
typedef struct trm_integer_code {
    size_t key_len, marks_len, encoded_len; /* encoded_len 0: they are something else */
    uint64_t flip[TRM_KEY_INTEGERS_MAX];    /* the encoding of 0 */
    uint8_t source;
} trm_integer_code;

trm_integer_code trm_integer_code_of(const trm_key_order *order, uint32_t source);

/* Does what trm_key_encode does, and may write two more bytes. */
__attribute__((always_inline)) static inline void
trm_integers_encode(const trm_integer_code *code, const uint8_t *key, const uint8_t *value, uint8_t *out)
{
    const uint64_t *flip = code->flip;
    for (const uint8_t *end = key + code->key_len; key < end; key += 8, out += 8)
        trm_store_u64(out, __builtin_bswap64(trm_load_u64(key)) ^ *flip++);
    *out++ = code->marks_len > 0;
    for (size_t at = 0, end = code->marks_len; at < end; at += 8, out += 8)
        trm_store_u64(out, __builtin_bswap64(trm_load_u64(value + at)) ^ *flip++);
    *out = code->source;
}

/* Decodes a group into its native key and returns the length. `out` holds TRM_KEY_BYTES_MAX. */
size_t trm_key_decode(const trm_key_order *self, const void *group, size_t group_len, uint8_t *out);

/* The same for the most common groups, followed by a zero byte; returns SIZE_MAX for all others. Reads 16
 * bytes. It stores whole words, because a load that spans several smaller stores stalls the processor. */
static inline size_t trm_key_decode_short(const trm_key_order *self, const uint8_t *group, size_t len,
                                          uint64_t *out)
{
    trm_key16 k = {trm_load_u64(group), trm_load_u64(group + 8)};
    if (self->form >= TRM_KEY_INTEGER) {
        bool two = self->form == TRM_KEY_INTEGERS;
        out[0] = __builtin_bswap64(k.low ^ self->flip[0]);
        out[1] = two ? __builtin_bswap64(k.high ^ self->flip[1]) : 0;
        out[2] = 0;
        return len == (two ? 16u : 8u) ? len : SIZE_MAX;
    }
    len -= self->form == TRM_KEY_TEXT_ORDERED ? 2 : 0;
    if (self->form == TRM_KEY_OTHER || len > 16 || (self->ordered && trm_key16_has_zero(k, len)))
        return SIZE_MAX;
    out[0] = k.low & trm_key_masks[len][0];
    out[1] = k.high & trm_key_masks[len][1];
    out[2] = 0;
    return len;
}

#endif
