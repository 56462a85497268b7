/* What the files of the adapter share. The structs have the layout of compat/trireme1.h, which cannot be
 * included together with trireme.h because the two use the same names. */
#ifndef TRM_COMPAT_INTERFACE1_SELF_H
#define TRM_COMPAT_INTERFACE1_SELF_H

#include "compat/interface1.h"
#include "jobs/trireme.h"

enum { INPUT1_LINES, INPUT1_FIXED, INPUT1_FILES, INPUT1_NONE, INPUT1_BLOCKS };
enum { OUTPUT1_TEXT, OUTPUT1_PAIRS, OUTPUT1_RAW };
enum { TYPE1_BYTES, TYPE1_U64, TYPE1_I64, TYPE1_F64 };
enum { PARAM1_STRING, PARAM1_INT, PARAM1_SIZE, PARAM1_DOUBLE, PARAM1_BOOL };
enum { PARTITION1_HASH, PARTITION1_RANGE };

typedef struct trm_record1 {
    const char *data;
    size_t len;
    uint64_t offset;
    const char *path;
    uint64_t index, tasks;
} trm_record1;

typedef struct trm_fold1 {
    size_t state_bytes;
    void (*init)(void *state, const void *value, size_t value_len);
    void (*add)(void *state, const void *value, size_t value_len);
    void (*merge)(void *state, const void *other);
} trm_fold1;

typedef struct trm_param1 {
    const char *name;
    unsigned type;
    const char *value, *help;
    double min, max;
} trm_param1;

typedef struct trm_key1 {
    const void *data;
    size_t len;
} trm_key1;

struct trm_job1 {
    uint32_t magic, abi;
    size_t struct_bytes;
    const char *name, *help;
    const trm_param1 *params;
    const char *const *counters;
    unsigned input;
    size_t record_bytes;
    int (*setup)(trm_task *task);
    int (*map)(trm_task *task, const trm_record1 *record);
    int (*cleanup)(trm_task *task);
    const trm_fold1 *fold;
    int (*combine)(trm_task *task, const void *key, size_t key_len, trm_records *values);
    int (*reduce)(trm_task *task, const void *key, size_t key_len, trm_records *values);
    uint32_t (*partition)(trm_task *task, const void *key, size_t key_len, uint32_t partitions);
    unsigned partitioner;
    int (*compare)(const void *a, size_t a_len, const void *b, size_t b_len);
    int (*finish)(trm_task *task, const void *key, size_t key_len, const void *state);
    unsigned output, key_type, value_type;
    const void *reserved[8];
};

/* ---- Exported for kernels; compat/trireme1.h has the contracts -------------------------------------- */

extern TRM_API const trm_fold1 trm_fold_sum_u64, trm_fold_sum_i64, trm_fold_sum_f64;
extern TRM_API const trm_fold1 trm_fold_min_u64, trm_fold_min_i64, trm_fold_min_f64;
extern TRM_API const trm_fold1 trm_fold_max_u64, trm_fold_max_i64, trm_fold_max_f64;
extern TRM_API const trm_fold1 trm_fold_count, trm_fold_first_8;
TRM_API void trm_emit_many_u64(trm_task *task, const trm_key1 *keys, size_t count, uint64_t value);
TRM_API bool trm_values_next(trm_records *values, const void **value, size_t *value_len);
TRM_API int trm_reduce_identity(trm_task *task, const void *key, size_t key_len, trm_records *values);
TRM_API void trm_count(trm_task *task, unsigned counter, uint64_t amount);
TRM_API const char *trm_param_string(trm_task *task, const char *name);
TRM_API int64_t trm_param_int(trm_task *task, const char *name);
TRM_API uint64_t trm_param_size(trm_task *task, const char *name);
TRM_API double trm_param_double(trm_task *task, const char *name);
TRM_API bool trm_param_bool(trm_task *task, const char *name);
TRM_API void trm_task_set_state(trm_task *task, void *state);
TRM_API void *trm_task_state(trm_task *task);
TRM_API uint64_t trm_task_index(const trm_task *task);
TRM_API int trm_task_fail(trm_task *task, const char *format, ...) TRM_PRINTF(2, 3);

/* ---- Within the adapter ----------------------------------------------------------------------------- */

/* Formats a sentence into a buffer that the next call reuses, and returns it. */
const char *trm_interface1_say(const char *format, ...) TRM_PRINTF(1, 2);

/* Declares the parameters with their defaults. Returns NULL, or why the list is invalid. */
const char *trm_interface1_declare_params(const trm_param1 *list);
/* A job's `configure`: checks the values against their bounds. */
const char *trm_interface1_check_bounds(trm_job *job);

/* Sets `in`'s row and fold so that it merges the accumulators of `fold`. Returns whether `fold` is a built-in
 * one whose values are 8-byte accumulators already. */
bool trm_interface1_set_fold(trm_source *in, const trm_fold1 *fold);

/* Sets the functions and formats of `job` so that its tasks run `old`, and redirects the emit calls. Returns
 * false, with errno set, if the calls cannot be redirected. */
bool trm_interface1_attach(trm_job *job, const trm_job1 *old);

#endif
