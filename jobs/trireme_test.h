/* trireme_test.h: unit tests of a kernel's map, combine and reduce, with cmocka or with assert.
 *
 * Include the kernel's source and then this header in one file, and do not link the library. The test
 * passes input to the functions and inspects the pairs they emit; nothing is sorted, folded or checked
 * against rows. Parameters are variables: assign to them. Use `trireme test` for side inputs, several
 * sources, drivers and whole jobs.
 */
#ifndef TRIREME_TEST_H
#define TRIREME_TEST_H

#include <trireme.h>

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* What the last trm_test_map or trm_test_reduce has left; it lasts until the next one. */
static struct {
    trm_record *pairs; /* as emitted, with a zero behind key and value; `source` is the output */
    size_t count;
    double totals[TRM_TOTALS_MAX];
    char failure[1024]; /* of trm_fail */
} trm_test;

struct trm_records {
    const trm_record *next, *end;
    trm_record now;
};

/* `len` bytes, which are zeros without `bytes`, and the pad. */
static inline char *trm_test_copy(const void *bytes, size_t len)
{
    char *copy = (char *)calloc(len + TRM_PAD_BYTES, 1);
    if (!copy)
        abort();
    return bytes ? (char *)memcpy(copy, bytes, len) : copy;
}

/* These assign each field, because C and C++ share no initialiser that is free of warnings. */
static inline trm_record trm_test_record(void)
{
    trm_record record;
    memset(&record, 0, sizeof record);
    record.path = "";
    return record;
}

static inline trm_task trm_test_task(bool reducing)
{
    trm_task task;
    memset(&task, 0, sizeof task);
    task.count = 1;
    task.reducing = reducing;
    return task;
}

static inline void trm_test_clear(void)
{
    for (size_t i = 0; i < trm_test.count; i++) {
        free(trm_test.pairs[i].key);
        free(trm_test.pairs[i].data);
    }
    free(trm_test.pairs);
    memset(&trm_test, 0, sizeof trm_test);
}

/* Calls `function` with a copy of one record. Returns what it returns. */
static inline int trm_test_map(int (*function)(trm_task *, const trm_record *), const void *data, size_t len)
{
    trm_task task = trm_test_task(false);
    trm_record record = trm_test_record();
    record.data = trm_test_copy(data, len);
    record.len = len;
    trm_test_clear();
    int result = function(&task, &record);
    free(record.data);
    return result;
}

/* Calls a reduce or a combine with copies of the test's own `values`. Returns what it returns. */
static inline int trm_test_reduce(int (*function)(trm_task *, const void *, size_t, trm_records *),
                                  const void *key, size_t key_len, const trm_record *values, size_t count)
{
    trm_task task = trm_test_task(true);
    trm_records cursor = {values, values + count, trm_test_record()};
    cursor.now.key = trm_test_copy(key, key_len);
    cursor.now.key_len = key_len;
    trm_test_clear();
    int result = function(&task, cursor.now.key, key_len, &cursor);
    free(cursor.now.key);
    free(cursor.now.data);
    return result;
}

/* ---- In the place of the library -------------------------------------------------------------------- */

void trm_emit_to(trm_task *task, unsigned output, const void *key, size_t key_len, const void *value,
                 size_t value_len)
{
    (void)task;
    trm_test.pairs = (trm_record *)realloc(trm_test.pairs, (trm_test.count + 1) * sizeof *trm_test.pairs);
    if (!trm_test.pairs)
        abort();
    trm_record pair = trm_test_record();
    pair.data = trm_test_copy(value, value_len);
    pair.len = value_len;
    pair.key = trm_test_copy(key, key_len);
    pair.key_len = key_len;
    pair.source = output;
    trm_test.pairs[trm_test.count++] = pair;
}

void trm_emit(trm_task *task, const void *key, size_t key_len, const void *value, size_t value_len)
{
    trm_emit_to(task, 0, key, key_len, value, value_len);
}

void trm_emit_u64(trm_task *task, const void *key, size_t key_len, uint64_t value)
{
    trm_emit(task, key, key_len, &value, sizeof value);
}

void trm_emitf(trm_task *task, const void *key, size_t key_len, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    size_t len = (size_t)vsnprintf(NULL, 0, format, args);
    va_end(args);
    trm_emit(task, key, key_len, NULL, len);
    va_start(args, format);
    vsnprintf(trm_test.pairs[trm_test.count - 1].data, len + 1, format, args);
    va_end(args);
}

const trm_record *trm_next(trm_records *records)
{
    if (records->next == records->end)
        return NULL;
    const trm_record *given = records->next++;
    free(records->now.data);
    records->now.data = trm_test_copy(given->data, given->len);
    records->now.len = given->len;
    records->now.source = given->source;
    return &records->now;
}

const char *trm_header(trm_task *task, unsigned source)
{
    (void)task, (void)source;
    return NULL;
}

uint32_t trm_task_partitions(const trm_task *task)
{
    (void)task;
    return 1;
}

void trm_add(trm_task *task, unsigned total, double amount)
{
    (void)task;
    trm_test.totals[total] += amount;
}

int trm_fail(trm_task *task, const char *format, ...)
{
    va_list args;
    (void)task;
    va_start(args, format);
    vsnprintf(trm_test.failure, sizeof trm_test.failure, format, args);
    va_end(args);
    return -1;
}

void trm_declare(uint32_t abi, int what, const char *name, const char *help, const void *address)
{
    (void)abi, (void)what, (void)name, (void)help, (void)address;
}

/* A job may name these. */
void trm_sum(void *into, const void *value)
{
    (void)into, (void)value;
    fputs("trm_sum, trm_min and trm_max need a job: use `trireme test`\n", stderr);
    abort();
}
void trm_min(void *into, const void *value) __attribute__((alias("trm_sum")));
void trm_max(void *into, const void *value) __attribute__((alias("trm_sum")));

#endif
