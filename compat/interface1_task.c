/* The tasks of a job of interface 1: calls into the kernel, and the kernel's calls.
 *
 * Interface 1 has no rows, and both interfaces have functions named trm_emit and trm_emit_u64. The kernel's
 * calls to these are redirected here, where values become accumulators and pairs become lines of text. */
#include "config.h"

#include "compat/interface1_self.h"
#include "compat/rebind.h"

#include <inttypes.h>
#include <locale.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_BYTES 32u
#define FAILURE_BYTES 1024u

static const trm_job1 *old;
static bool map_only;
static bool values_are_states; /* the fold needs no `init` */
static bool row_is_u64;        /* trm_emit_u64, the fastest way to emit, accepts the accumulators */

static struct attempt {
    void *state;
    bool to_output; /* otherwise pairs go to the shuffle */
    bool failed;
} attempt;

/* ---- Text output ------------------------------------------------------------------------------------ */

static size_t format_double(char out[NUMBER_BYTES], double value)
{
    static locale_t plain; /* the program's locale may have a decimal comma */
    plain = plain ? plain : newlocale(LC_ALL_MASK, "C", (locale_t)0);
    locale_t before = uselocale(plain);
    int len = 0;
    for (int digits = 15; digits <= 17; digits++) {
        len = snprintf(out, NUMBER_BYTES, "%.*g", digits, value);
        if (strtod(out, NULL) == value)
            break;
    }
    uselocale(before);
    return (size_t)len;
}

/* If `type` is a number, replaces *bytes and *len with its text in `room`. */
static bool format_field(trm_task *task, unsigned type, const void **bytes, size_t *len,
                         char room[NUMBER_BYTES])
{
    union {
        uint64_t u;
        int64_t i;
        double f;
    } number;
    if (type == TYPE1_BYTES)
        return true;
    if (*len != sizeof number) {
        trm_task_fail(task, "the job's output type is a number of 8 bytes, but %zu bytes were emitted", *len);
        return false;
    }
    memcpy(&number, *bytes, sizeof number);
    *bytes = room;
    *len = type == TYPE1_U64   ? (size_t)snprintf(room, NUMBER_BYTES, "%" PRIu64, number.u)
           : type == TYPE1_I64 ? (size_t)snprintf(room, NUMBER_BYTES, "%" PRId64, number.i)
                               : format_double(room, number.f);
    return true;
}

/* TRM_TEXT would escape newlines and tabs, which interface 1 writes as they are. */
static void emit_line(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    static char *rest;
    static size_t rest_bytes;
    char key_text[NUMBER_BYTES], value_text[NUMBER_BYTES];
    if (!format_field(task, old->key_type, &key, &key_len, key_text) ||
        !format_field(task, old->value_type, &value, &value_len, value_text))
        return;
    if (rest_bytes < 2 || value_len > rest_bytes - 2) {
        char *larger = value_len < SIZE_MAX / 4 ? realloc(rest, 2 * value_len + 2) : NULL;
        if (!larger) {
            trm_task_fail(task, "no memory for a value of %zu bytes", value_len);
            return;
        }
        rest = larger;
        rest_bytes = 2 * value_len + 2;
    }
    rest[0] = '\t';
    if (value_len)
        memcpy(rest + 1, value, value_len);
    rest[value_len + 1] = '\n';
    trm_emit(task, key, key_len, rest, value_len + 2);
}

/* ---- Emitting --------------------------------------------------------------------------------------- */

static void emit_state(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    uint64_t state[TRM_FOLD_BYTES_MAX / 8];
    size_t words = (old->fold->state_bytes + 7) / 8;
    if (values_are_states && value_len != sizeof state[0]) {
        trm_task_fail(task, "a value of %zu bytes was emitted, but the job's fold takes 8", value_len);
        return;
    }
    memset(state, 0, words * 8);
    old->fold->init(state, value, value_len);
    if (row_is_u64)
        trm_emit_u64(task, key, key_len, state[0]);
    else
        trm_emit(task, key, key_len, state, words * 8);
}

static void emit(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    if (attempt.to_output && old->output == OUTPUT1_TEXT)
        emit_line(task, key, key_len, value, value_len);
    else if (!attempt.to_output && old->fold)
        emit_state(task, key, key_len, value, value_len);
    else
        trm_emit(task, key, key_len, value, value_len);
}

static void emit_u64(trm_task *task, const void *key, size_t key_len, uint64_t value)
{
    if (!attempt.to_output && values_are_states && row_is_u64)
        trm_emit_u64(task, key, key_len, value);
    else
        emit(task, key, key_len, &value, sizeof value);
}

void trm_emit_many_u64(trm_task *task, const trm_key1 *keys, size_t count, uint64_t value)
{
    for (size_t i = 0; i < count; i++)
        emit_u64(task, keys[i].data, keys[i].len, value);
}

/* ---- The kernel's other calls ------------------------------------------------------------------------ */

bool trm_values_next(trm_records *values, const void **value, size_t *value_len)
{
    const trm_record *record = trm_next(values);
    if (!record)
        return false;
    *value = record->value;
    *value_len = record->len;
    return true;
}

int trm_reduce_identity(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (const trm_record *record; (record = trm_next(values));)
        emit(task, key, key_len, record->value, record->len);
    return 0;
}

void trm_count(trm_task *task, unsigned counter, uint64_t amount)
{
    /* Each half is exact as a double, so only the final total is rounded. */
    uint64_t low = amount & UINT32_MAX;
    trm_add(task, counter, (double)low);
    if (amount != low)
        trm_add(task, counter, (double)(amount - low));
}

void trm_task_set_state(trm_task *task, void *state)
{
    attempt.state = state;
}

void *trm_task_state(trm_task *task)
{
    return attempt.state;
}

uint64_t trm_task_index(const trm_task *task)
{
    return task->index;
}

int trm_task_fail(trm_task *task, const char *format, ...)
{
    char why[FAILURE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(why, sizeof why, format, args);
    va_end(args);
    attempt.failed = true;
    return trm_fail(task, "%s", why);
}

/* ---- Calls into the kernel --------------------------------------------------------------------------- */

/* In interface 1 every failure is retried; after trm_fail, that takes a positive result. */
static int result_of(int result)
{
    return attempt.failed ? 1 : result;
}

static int setup(trm_task *task)
{
    attempt = (struct attempt){.to_output = map_only || task->reducing};
    return old->setup && !task->reducing ? result_of(old->setup(task)) : 0;
}

static int cleanup(trm_task *task)
{
    return old->cleanup && !task->reducing ? result_of(old->cleanup(task)) : 0;
}

static int map(trm_task *task, const trm_record *record)
{
    trm_record1 as_before = {record->data, record->len, record->offset,
                             record->path, task->index, task->count};
    return result_of(old->map(task, &as_before));
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    bool to_output = attempt.to_output; /* a reduce task combines too, in its merge passes */
    attempt.to_output = false;
    int result = old->combine(task, key, key_len, values);
    attempt.to_output = to_output;
    return result_of(result);
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    return result_of(old->reduce(task, key, key_len, values));
}

static int finish(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const void *state = trm_next(values)->value;
    if (old->finish)
        return result_of(old->finish(task, key, key_len, state));
    emit(task, key, key_len, state, old->fold->state_bytes);
    return result_of(0);
}

bool trm_interface1_attach(trm_job *job, const trm_job1 *given)
{
    trm_source *in = &job->in[0];
    old = given;
    map_only = !old->fold && !old->reduce;
    values_are_states = old->fold && trm_interface1_set_fold(in, old->fold);
    row_is_u64 = in->value && strcmp(in->value, "u") == 0;
    in->map = map;
    in->combine = old->combine ? combine : NULL;
    job->setup = setup;
    job->cleanup = cleanup;
    job->out[0].format = old->output == OUTPUT1_PAIRS ? TRM_PAIRS : TRM_RAW;
    /* A sorted job without a reduce passes its pairs on without grouping them, which is faster. */
    bool only_sorts =
        old->reduce == trm_reduce_identity && job->sorted && !old->combine && old->output != OUTPUT1_TEXT;
    job->reduce = old->fold ? finish : map_only || only_sorts ? NULL : reduce;
    return trm_rebind("trm_emit", (uintptr_t)emit) && trm_rebind("trm_emit_u64", (uintptr_t)emit_u64);
}
