/* Keys of any length, for sort and distinct. Trireme groups and orders pairs by the first HEAD_BYTES of a
 * key. The rest travels in the value, and reduce orders the few records that share a whole head in memory.
 *
 *     a short key                        the value is the record; nothing if the record equals the key
 *     a key of HEAD_BYTES or more        u64 length of the key's rest · that rest · the same value */
#ifndef TRM_KERNELS_LONG_KEYS_H
#define TRM_KERNELS_LONG_KEYS_H

#include "fields.h"

#define HEAD_BYTES 60000u

static_assert(HEAD_BYTES <= TRM_KEY_BYTES_MAX, "a head is a key");

static inline void emit_keyed(trm_task *task, const char *key, size_t key_len, const char *value, size_t len)
{
    static buffer pair;
    if (key_len < HEAD_BYTES) {
        trm_emit(task, key, key_len, value, len);
        return;
    }
    uint64_t rest = key_len - HEAD_BYTES;
    pair.len = 0;
    append(&pair, &rest, sizeof rest);
    append(&pair, key + HEAD_BYTES, rest);
    append(&pair, value, len);
    trm_emit(task, key, HEAD_BYTES, pair.data, pair.len);
}

/* A combiner that passes on the first value of a key. */
static inline int keep_first(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (const trm_record *next = trm_next(values); next;
         next = key_len < HEAD_BYTES ? NULL : trm_next(values))
        trm_emit(task, key, key_len, next->data, next->len);
    return 0;
}

typedef struct long_pair {
    char *rest; /* the value follows it */
    size_t rest_len, len, number;
} long_pair;

static inline int compare_rests(const long_pair *one, const long_pair *other)
{
    int order =
        memcmp(one->rest, other->rest, one->rest_len < other->rest_len ? one->rest_len : other->rest_len);
    return order ? order : (one->rest_len > other->rest_len) - (one->rest_len < other->rest_len);
}

static inline int compare_stably(const void *one, const void *other)
{
    int order = compare_rests(one, other);
    return order ? order : ((const long_pair *)one)->number < ((const long_pair *)other)->number ? -1 : 1;
}

/* Calls `use` in order for the values of the keys with this head; with `unique` only for each key's first. */
static inline void each_long_pair(trm_task *task, const void *head, trm_records *values, bool unique,
                                  void (*use)(trm_task *, const char *key, size_t, const char *value, size_t))
{
    static buffer pairs, bytes, key;
    size_t count = 0;
    pairs.len = bytes.len = 0;
    for (const trm_record *next; (next = trm_next(values)); count++) {
        size_t rest_len = *(uint64_t *)next->value, len = next->len - sizeof(uint64_t);
        if (!reserve(&bytes, len)) {
            trm_fail(task, "no memory for all records whose keys begin with these %u bytes: raise --memory",
                     HEAD_BYTES);
            return;
        }
        append(&pairs, &(long_pair){NULL, rest_len, len - rest_len, count}, sizeof(long_pair));
        append(&bytes, next->data + sizeof(uint64_t), len);
    }
    long_pair *all = (long_pair *)(void *)pairs.data;
    for (size_t i = 0, at = 0; i < count; at += all[i].rest_len + all[i].len, i++)
        all[i].rest = bytes.data + at;
    if (count > 1)
        qsort(all, count, sizeof *all, compare_stably);
    for (size_t i = 0; i < count; i++) {
        if (unique && i && compare_rests(&all[i - 1], &all[i]) == 0)
            continue;
        key.len = 0;
        append(&key, head, HEAD_BYTES);
        append(&key, all[i].rest, all[i].rest_len);
        use(task, key.data, key.len, all[i].rest + all[i].rest_len, all[i].len);
    }
}

#endif
