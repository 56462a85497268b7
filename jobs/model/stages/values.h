/* The values of a program: the arrays that its driver shares, and the data sets that the driver or all tasks
 * read. An attempt reports them, and its first commit appends them to this list, which the job table, the
 * ranks and the executors have. A small value is in the list itself. For a larger one, the list says where it
 * is in the state directory. Releases up to 0.4.0 stored each in a file of its own, so a resumed job may have
 * values that are not listed.
 *
 *     entry:  u64 key · u8 form · LISTED: u32 digest · blob │ APPENDED, ALONE: u32 digest · u64 file · varint
 * offset, length
 *
 * Of two entries with the same key, the later counts. */
#ifndef TRM_JOBS_MODEL_STAGES_VALUES_H
#define TRM_JOBS_MODEL_STAGES_VALUES_H

#include "runtime/base/bytes.h"
#include "runtime/base/int_map.h"
#include "runtime/base/status.h"

#define TRM_LISTED_BYTES_MAX 8192u            /* of a value in the list … */
#define TRM_VALUES_FULL_BYTES (8u << 20)      /* … until the list is this long, … */
#define TRM_TINY_BYTES_MAX 512u               /* … and from then on */
#define TRM_NEW_VALUES_BYTES_MAX (48u << 10)  /* the entries of one attempt, or of one update */
#define TRM_NEW_VALUES_FULL_BYTES (16u << 10) /* an attempt with more lists only tiny values */

typedef enum trm_value_form {
    TRM_VALUE_LISTED,
    TRM_VALUE_APPENDED, /* to a file with other values */
    TRM_VALUE_ALONE,    /* in its file */
    TRM_VALUE_RELEASED  /* the key is the number of a file that no task will read again */
} trm_value_form;

/* The low bits of a key say what it names. An odd key is the hash of a set of shared arrays, a multiple of 4
 * is the number of a file, and any other comes from trm_side_key. */
typedef struct trm_value {
    uint64_t key;
    trm_value_form form;
    uint32_t digest;      /* of a data set's content */
    const uint8_t *bytes; /* LISTED: borrowed, and not aligned */
    uint64_t file, offset, len;
} trm_value;

/* All zero is empty. */
typedef struct trm_values {
    trm_writer entries;
    trm_int_map at;    /* by key: 1 + the offset of its entry */
    uint32_t released; /* entries of that form */
} trm_values;

void trm_values_close(trm_values *self); /* leaves an empty list */

/* Append encoded entries, which may be any bytes, or one value. Errors: TRM_ECORRUPT, which changes nothing;
 * TRM_ENOMEM, after which the first few may have been added. */
trm_status trm_values_append(trm_values *self, const uint8_t *entries, size_t len);
trm_status trm_values_add(trm_values *self, const trm_value *value);

/* out->bytes is valid until the list changes. */
bool trm_values_find(const trm_values *self, uint64_t key, trm_value *out);

/* Returns the length of the whole entries from `offset` on that fit into one update. */
size_t trm_values_next_len(const trm_values *self, size_t offset);

/* Reads a blob with the entries of one attempt, at least one, and borrows it. Marks `in` failed on anything
 * else. */
const uint8_t *trm_new_values_get(uint32_t *len, trm_reader *in);

/* Whether an attempt that has `added` these to the `known` values may list one of `len` bytes. */
bool trm_values_may_list(const trm_values *known, const trm_values *added, size_t len);

/* `data` is the number of a data set, or TRM_DATA_SETS_MAX. */
static inline uint64_t trm_side_key(uint32_t task, uint32_t data)
{
    return (uint64_t)task << 8 | data << 2 | 2;
}

#endif
