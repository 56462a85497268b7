/* A kernel for kernel_memory.sh. It holds memory of its own while it emits ones, and prints their sum. */
#include <trireme.h>

#include <stdlib.h>
#include <string.h>

TRM_PARAM(uint64_t, hold, 1, "bytes that it writes and keeps");
TRM_PARAM(uint64_t, reserve, 1, "bytes that it never touches");
TRM_PARAM(const char *, when, "before", "it takes them: before or after its pairs, or in reduce");
TRM_PARAM(const char *, how, "fold", "pairs, fold, vector, copy (of a vector) or emit (a wide value)");
TRM_PARAM(uint64_t, keys, 1, "how many");
TRM_PARAM(uint64_t, passes, 1, "over the keys");
TRM_PARAM(uint64_t, width, 1, "numbers per value");
TRM_PARAM(bool, sorted, false, "adds sample tasks");

static char *volatile held, *volatile reserved;
static uint64_t sum;

static void take_memory(const char *now)
{
    if (held || strcmp(when, now) != 0)
        return;
    held = malloc(hold);
    reserved = malloc(reserve);
    if (!held || !reserved)
        abort();
    memset(held, 1, hold);
}

static void add_one(trm_task *task, uint64_t key, const uint64_t *value)
{
    if (*how == 'v') {
        trm_vector_u64(task, &key, sizeof key, width)[width - 1]++;
    } else if (*how == 'c') {
        uint64_t other = keys;
        trm_emit(task, &key, sizeof key, trm_vector_u64(task, &other, sizeof other, width), width * 8);
    } else {
        trm_emit(task, &key, sizeof key, value, width * 8);
    }
}

static int map(trm_task *task, const trm_record *record)
{
    static uint64_t *value;
    if (!value && *how != 'v') {
        value = calloc(width, sizeof *value);
        if (!value)
            abort();
        value[width - 1] = 1;
    }
    take_memory("before");
    for (uint64_t i = 0; i < passes * keys; i++) {
        add_one(task, i % keys, value);
        if (*how == 'f') /* a table grows only while it finds keys */
            trm_emit_u64(task, &(uint64_t){i % keys}, sizeof i, 0);
    }
    take_memory("after");
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    take_memory("reduce");
    for (const trm_record *one; (one = trm_next(values));)
        sum += ((const uint64_t *)one->value)[width - 1];
    return 0;
}

static int print_sum(trm_task *task)
{
    if (task->reducing && sum)
        trm_emitf(task, &(uint64_t){0}, sizeof sum, "%llu", (unsigned long long)sum);
    sum = 0;
    return 0;
}

static const char *configure(trm_job *job)
{
    job->sorted = sorted;
    if (width > 1)
        job->in[0].value = "*u";
    if (*how != 'p')
        job->in[0].fold = trm_sum;
    return NULL;
}

TRM_JOB(holder, .key = "u", .in = {{.map = map, .value = "u"}}, .reduce = reduce, .cleanup = print_sum,
        .configure = configure);
