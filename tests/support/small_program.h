/* Runs a program of a few jobs on a few lines, in this process. Include it after config.h. */
#ifndef TRM_TESTS_SUPPORT_SMALL_PROGRAM_H
#define TRM_TESTS_SUPPORT_SMALL_PROGRAM_H

#include "tests/support/whole_job.h"
#include "tests/support/temp_tree.h"

#include <setjmp.h>
#include <stddef.h>

#include <cmocka.h>

static temp_tree tree;
static whole_job job;
static char notes[4096]; /* what the kernel has seen */

#define JOB(id, ...) (&(const trm_job){WHOLE_JOB(id), __VA_ARGS__})
#define PROGRAM(...) begin_program((const trm_job *const[]){__VA_ARGS__, NULL})
#define PROGRAM_TEST(test) cmocka_unit_test_teardown(test, end_program)
#define COUNTED(counter) job.counters.value[TRM_COUNTER_##counter]
#define note(...) snprintf(notes + strlen(notes), sizeof notes - strlen(notes), __VA_ARGS__)

static inline int end_program(void **state)
{
    if (tree.path[0]) {
        whole_job_close(&job);
        temp_tree_close(&tree);
    }
    tree.path[0] = notes[0] = 0;
    return 0;
}

/* Ends the previous program. The new one has one partition and no input yet. */
static inline void begin_program(const trm_job *const *jobs)
{
    end_program(NULL);
    temp_tree_init(&tree);
    whole_job_init(&job, tree.path);
    job.spec.partitions = 1;
    job.spec.compress = TRM_COMPRESS_NONE;
    job.memory_bytes = 4u << 20;
    for (whole_job_declare(&job, *jobs++); *jobs; jobs++)
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, (*jobs)->name, NULL, *jobs);
}

static inline void declare_driver(int (*driver)(trm_driver *))
{
    trm_declare(TRM_ABI, TRM_DECLARE_DRIVER, "drive", NULL, &driver);
}

/* Adds a file, named by its position. `prefix` is "" or "NAME=". */
static inline void input(const char *prefix, const char *text)
{
    static char words[8][1100], *inputs[8];
    unsigned i = job.spec.inputs_count++;
    snprintf(words[i], sizeof words[i], "%s%s", prefix,
             temp_tree_text(&tree, (char[]){(char)('0' + i), 0}, text));
    inputs[i] = words[i];
    job.spec.inputs = inputs;
}

static inline void succeeds(void)
{
    if (whole_job_run(&job) != TRM_OK)
        fail_msg("%s", job.err.text);
}

static inline void fails(trm_status status, const char *message)
{
    trm_status got = whole_job_run(&job);
    if (got != status || !strstr(job.err.text, message))
        fail_msg("%s '%s', not %s '%s'", trm_status_name(got), job.err.text, trm_status_name(status),
                 message);
    assert_int_equal(whole_job_attempts(&job), 0);
}

static inline void expect_part(uint32_t output, uint32_t part, const char *text)
{
    size_t len;
    char *got = (char *)whole_job_part_of(&job, output, part, &len);
    assert_string_equal(got, text);
    free(got);
}

/* ---- Common functions of kernels ------------------------------------------------------------- */

static inline int count_line(trm_task *task, const trm_record *line)
{
    trm_emit_u64(task, line->data, line->len, 1);
    return 0;
}

static inline int copy_pair(trm_task *task, const trm_record *pair)
{
    trm_emit(task, pair->key, pair->key_len, pair->value, pair->len);
    return 0;
}

static inline uint64_t sum_of(trm_records *values)
{
    uint64_t sum = 0;
    for (const trm_record *next; (next = trm_next(values));)
        sum += *(uint64_t *)next->value;
    return sum;
}

static inline int add_up(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_emit_u64(task, key, len, sum_of(values));
    return 0;
}

#define COUNT_LINES .map = count_line, .value = "u"

static const trm_job counts = {WHOLE_JOB("counts"), .in = {{COUNT_LINES, .fold = trm_sum}},
                               .out = {{.to = "counts"}}};

#endif
