/* Whole tasks that fail, by what the kernel does, or by what it is given: which sentence and status the
 * attempt ends with, and that nothing of it stays; in this process, and by a real pool what only a process
 * of its own survives. */
#include "config.h"

#include "tests/support/pool_wait.h"
#include "tests/support/whole_job.h"
#include "tests/support/task_tree.h"
#include "workers/runs/run_store.h"
#include "workers/task/task_context.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* ---- Kernels that do what they must not ------------------------------------------------- */

static const char *misdeed; /* what the kernel does, once */
static uint32_t misdeed_attempts;

static bool now_do(const char *what)
{
    if (!misdeed || strcmp(misdeed, what) != 0)
        return false;
    misdeed_attempts++;
    return true;
}

static int naughty_setup(trm_task *task)
{
    return now_do("setup returns") ? 7 : 0;
}
static int naughty_cleanup(trm_task *task)
{
    return now_do("cleanup fails") ? trm_fail(task, "too late for %s", "that") : 0;
}

static char large[TRM_KEY_BYTES_MAX + 1];

/* Calls that may be misused by any function. */
static void misuse_something(trm_task *task)
{
    if (now_do("key"))
        trm_emit_u64(task, large, sizeof large, 1);
    if (now_do("value row"))
        trm_emit(task, "v", 1, "four", 4);
    if (now_do("text"))
        trm_emitf(task, "v", 1, "%s", "eight...");
    if (now_do("total"))
        trm_add(task, 2, 1);
    if (now_do("no number"))
        trm_add(task, 1, (double)NAN);
    if (now_do("no finite number"))
        trm_add(task, 1, -(double)INFINITY);
    if (now_do("output"))
        trm_emit_to(task, 1, "k", 1, "v", 1);
    if (now_do("side"))
        trm_side(task, "nobody");
    for (unsigned i = 0; now_do("cursors") && i <= TRM_TASK_CURSORS_MAX; i++)
        trm_next(trm_side(task, "words"));
    if (now_do("side by source"))
        trm_next_from(trm_side(task, "words"), 0);
}

static int naughty_map(trm_task *task, const trm_record *record)
{
    trm_emit_u64(task, record->data, record->len, 1);
    if (memcmp(record->data, "b", 1) != 0)
        return 0;
    misuse_something(task);
    if (now_do("map returns"))
        return -3;
    if (now_do("map fails")) {
        trm_fail(task, "no more of %.*s", (int)record->len, record->data);
        return trm_fail(task, "the first reason is the reason");
    }
    if (now_do("map fails for now")) {
        trm_fail(task, "a licence is missing");
        return 1;
    }
    if (now_do("map fails and says 0")) {
        trm_fail(task, "failed all the same");
        return 0;
    }
    if (now_do("map output"))
        trm_emit_to(task, 0, "k", 1, "v", 1);
    if (now_do("segfault"))
        raise(SIGSEGV);
    return 0;
}

static int naughty_combine(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    if (now_do("combine key"))
        trm_emit_u64(task, "other", 5, 1);
    if (now_do("combine value"))
        trm_emit(task, key, key_len, "four", 4);
    if (now_do("combine output"))
        trm_emit_to(task, 0, key, key_len, "v", 1);
    if (now_do("combine by source"))
        trm_next_from(values, 0);
    if (now_do("combine returns"))
        return 9;
    uint64_t sum = 0;
    for (const trm_record *next; (next = trm_next(values));)
        sum += *(uint64_t *)next->value;
    trm_emit_u64(task, key, key_len, sum);
    return 0;
}

static int naughty_reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_emit_u64(task, key, key_len, 1);
    if (*(const char *)key != 'b')
        return 0;
    misuse_something(task);
    if (now_do("reduce returns"))
        return 5;
    if (now_do("reduce fails"))
        return trm_fail(task, "I do not like it");
    if (now_do("reduce source"))
        trm_next_from(values, 1);
    return 0;
}

static trm_job naughty_job(void)
{
    return (trm_job){
        WHOLE_JOB("naughty"),
        .side = {"words"},
        .totals = {"records", "pairs"},
        .setup = naughty_setup,
        .cleanup = naughty_cleanup,
        .in = {{.map = naughty_map, .value = "u", .combine = naughty_combine}},
        .reduce = naughty_reduce,
        .out = {{.value = "u"}},
    };
}

typedef struct naughty {
    whole_job job;
    trm_job kernel;
    char *inputs[2], side[600];
} naughty;

static void open_naughty(naughty *self, const trm_job *kernel, bool through_pool)
{
    temp_tree_init(&tree);
    whole_job_init(&self->job, tree.path);
    self->kernel = *kernel;
    self->inputs[0] = temp_tree_text(&tree, "lines", "aa\nbb\ncc\nbb\n");
    snprintf(self->side, sizeof self->side, "words=%s", temp_tree_text(&tree, "words", "one\ntwo\n"));
    self->inputs[1] = self->side;
    whole_job_declare(&self->job, &self->kernel);
    self->job.spec.inputs = self->inputs;
    self->job.spec.inputs_count = kernel->side[0] || kernel->in[1].map ? 2 : 1;
    self->job.spec.partitions = kernel->sorted ? 2 : 1;
    self->job.spec.record_bytes_max = 1u << 20;
    self->job.through_pool = through_pool;
    self->job.spec.executors = 1;
    self->job.spec.memory_bytes = POOL_MEMORY_BYTES;
    trm_status status = whole_job_open(&self->job);
    if (status != TRM_OK)
        fail_msg("%s", self->job.err.text);
    misdeed_attempts = 0;
}

static void close_naughty(naughty *self)
{
    whole_job_close(&self->job);
    temp_tree_close(&tree);
    misdeed = NULL;
}

static int map_growing_texts(trm_task *task, const trm_record *record)
{
    for (int len = 1; len <= 1100; len++)
        trm_emitf(task, "k", 1, "%*s", len, "!");
    return 0;
}

/* Some of them fill the buffer of trm_emitf exactly. */
static void texts_of_every_length_keep_their_last_byte(void **state)
{
    naughty it;
    size_t len, ends = 0;
    temp_tree_init(&tree);
    whole_job_init(&it.job, tree.path);
    it.kernel = (trm_job){WHOLE_JOB("texts"), .in = {{.map = map_growing_texts}}};
    it.inputs[0] = temp_tree_text(&tree, "lines", "a\n");
    whole_job_declare(&it.job, &it.kernel);
    it.job.spec.inputs = it.inputs;
    it.job.spec.inputs_count = 1;
    assert_int_equal(whole_job_run(&it.job), TRM_OK);
    uint8_t *part = whole_job_part(&it.job, 0, &len);
    for (size_t i = 0; i < len; i++)
        ends += part[i] == '!';
    free(part);
    close_naughty(&it);
    assert_int_equal(ends, 1100);
}

static void expect_failure(whole_job *job, trm_status status, const char *sentence)
{
    if (job->status != status || strcmp(job->err.text, sentence) != 0)
        fail_msg("%s: %s: '%s' is not %s: '%s'", misdeed, trm_status_name(job->status), job->err.text,
                 trm_status_name(status), sentence);
    assert_int_equal(whole_job_runs(job), 0);
    assert_int_equal(whole_job_attempts(job), 0);
}

/* The map of a misdeed fails so, leaves nothing, and the next attempt is as if nothing had been. */
static void map_fails(const trm_job *kernel, const char *what, trm_status status, const char *sentence)
{
    naughty it;
    char full[2048];
    open_naughty(&it, kernel, false);
    misdeed = what;
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    snprintf(full, sizeof full, sentence, it.inputs[0]);
    expect_failure(&it.job, status, full);
    assert_true(misdeed_attempts > 0);
    misdeed = NULL;
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_true(it.job.report.counters.value[TRM_COUNTER_MAP_RECORDS_OUT] == 4);
    close_naughty(&it);
}

static void maps_that_fail(void **state)
{
    trm_job job = naughty_job();
    map_fails(&job, "setup returns", TRM_EKERNEL, "setup returned 7");
    map_fails(&job, "cleanup fails", TRM_EREFUSED, "too late for that");
    map_fails(&job, "map returns", TRM_EKERNEL, "'%s' at byte 3: map returned -3");
    map_fails(&job, "map fails", TRM_EREFUSED, "'%s' at byte 3: no more of bb");
    map_fails(&job, "map fails for now", TRM_EKERNEL, "'%s' at byte 3: a licence is missing");
    map_fails(&job, "map fails and says 0", TRM_EREFUSED, "'%s' at byte 3: failed all the same");
    map_fails(&job, "key", TRM_ERECORD,
              "'%s' at byte 3: a key of 65537 bytes was emitted, the limit is 65536");
    map_fails(&job, "combine returns", TRM_EKERNEL, "combine returned 9");
}

/* What is said of a misuse, when map's values are numbers. */
#define NO_ROW                                                                                               \
    "a value of 4 bytes was emitted, which does not fit its row \"u\" of 8 bytes (each number has 8)"
#define NO_TEXT "trm_emitf was called where the value's row is not \"s\""
#define NO_TOTAL "trm_add was called for total 2, but the job lists 2"
#define NO_NUMBER "an infinite or NaN amount was added to the total 'pairs'"
#define NO_OUTPUT "a pair was emitted to output 1, but the job has 1"
#define NO_SIDE "the job has no side input 'nobody': .side = {…}"
#define CURSORS "a task may have up to 64 cursors over side inputs"
#define NO_REDUCE "trm_next_from works only on the values of a reduce"
#define NOT_YET "trm_emit_to was called in a combine, or in a map whose pairs are not the output"
#define OTHER_KEY "combine emitted a different key from the one it was given"

static void maps_that_misuse_a_call(void **state)
{
    static const char *const misuses[][2] = {{"value row", NO_ROW},   {"text", NO_TEXT},
                                             {"total", NO_TOTAL},     {"no number", NO_NUMBER},
                                             {"side", NO_SIDE},       {"cursors", CURSORS},
                                             {"output", NO_OUTPUT},   {"no finite number", NO_NUMBER},
                                             {"map output", NOT_YET}, {"side by source", NO_REDUCE}};
    trm_job job = naughty_job(), fold = job;
    char sentence[300];
    fold.in[0].combine = NULL;
    fold.in[0].fold = trm_sum;
    for (unsigned i = 0; i < sizeof misuses / sizeof misuses[0]; i++) {
        snprintf(sentence, sizeof sentence, "'%%s' at byte 3: %s", misuses[i][1]);
        map_fails(&job, misuses[i][0], TRM_EREFUSED, sentence);
        if (i)
            map_fails(&fold, misuses[i][0], TRM_EREFUSED, sentence);
    }
    map_fails(&fold, "value row", TRM_EREFUSED,
              "'%s' at byte 3: a value of 4 bytes was emitted, but the numbers of its row take 8");
    map_fails(&job, "combine key", TRM_EREFUSED, OTHER_KEY);
    map_fails(&job, "combine value", TRM_EREFUSED, NO_ROW);
    map_fails(&job, "combine output", TRM_EREFUSED, NOT_YET);
    map_fails(&job, "combine by source", TRM_EREFUSED, NO_REDUCE);
}

/* ---- Keys and values that are too large, or of another shape --------------------------------- */

static const char *row_of_key, *row_of_value;
static size_t emitted[2]; /* the bytes of a key and a value */

static int emit_any(trm_task *task, const trm_record *record)
{
    static char value[2u << 20];
    trm_emit(task, large, emitted[0], value, emitted[1]);
    return 0;
}

static int emit_number(trm_task *task, const trm_record *record)
{
    trm_emit_u64(task, large, emitted[0], 1);
    return 0;
}

static int reduce_nothing(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    return 0;
}

static void emitting_fails(int (*map)(trm_task *, const trm_record *), size_t key_len, size_t value_len,
                           trm_status status, const char *sentence)
{
    naughty it;
    char full[2048];
    trm_job job = {WHOLE_JOB("rows"), .key = row_of_key, .in = {{.map = map, .value = row_of_value}}};
    emitted[0] = key_len;
    emitted[1] = value_len;
    job.reduce = reduce_nothing;
    open_naughty(&it, &job, false);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    snprintf(full, sizeof full, "'%s' at byte 0: %s", it.inputs[0], sentence);
    expect_failure(&it.job, status, full);
    close_naughty(&it);
}

static void rows_are_held_to(void **state)
{
    static const char no_u64[] = "trm_emit_u64 was called where the value's row is not \"u\"";
    row_of_key = row_of_value = NULL;
    emitting_fails(emit_any, 1, 2u << 20, TRM_ERECORD,
                   "a value of 2097152 bytes was emitted, the limit is 1048576: raise --record-max");
    emitting_fails(emit_number, 1, 0, TRM_EREFUSED, no_u64);
    row_of_value = "i";
    emitting_fails(emit_number, 1, 0, TRM_EREFUSED, no_u64);
    row_of_value = "us";
    emitting_fails(emit_number, 1, 0, TRM_EREFUSED, no_u64);
    emitting_fails(emit_any, 0, 7, TRM_EREFUSED,
                   "a value of 7 bytes was emitted, which does not fit its row \"us\" of at least 8 bytes "
                   "(each number has 8)");
    row_of_key = "<2fs";
    emitting_fails(emit_any, 15, 8, TRM_EREFUSED,
                   "a key of 15 bytes was emitted, which does not fit its row \"2fs\" of at least 16 bytes "
                   "(each number has 8)");
    row_of_key = "";
    emitting_fails(
        emit_any, 1, 8, TRM_EREFUSED,
        "a key of 1 bytes was emitted, which does not fit its row \"\" of 0 bytes (each number has 8)");
    row_of_key = NULL;
    row_of_value = ">i";
    emitting_fails(emit_any, TRM_KEY_BYTES_MAX - 8, 8, TRM_ERECORD,
                   "a key of 65528 bytes was emitted; the limit is 65536, including the marked numbers of "
                   "its value and counting zero bytes twice");
}

static void reduce_fails(const trm_job *kernel, const char *what, trm_status status, const char *sentence)
{
    naughty it;
    open_naughty(&it, kernel, false);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_int_equal(whole_job_list(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
    unsigned runs = whole_job_runs(&it.job);
    misdeed = what;
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), status);
    assert_string_equal(it.job.err.text, sentence);
    assert_int_equal(it.job.report.unreadable_len, 0);
    assert_int_equal(whole_job_attempts(&it.job), 0);
    assert_int_equal(whole_job_runs(&it.job), runs);
    misdeed = NULL;
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
    assert_true(it.job.report.output[0].records == 3);
    assert_int_equal(whole_job_attempts(&it.job), 1);
    close_naughty(&it);
}

static void reduces_that_fail(void **state)
{
    trm_job job = naughty_job();
    reduce_fails(&job, "reduce returns", TRM_EKERNEL, "key 'bb': reduce returned 5");
    reduce_fails(&job, "reduce fails", TRM_EREFUSED, "key 'bb': I do not like it");
    reduce_fails(&job, "key", TRM_ERECORD, "key 'bb': a key of 65537 bytes was emitted, the limit is 65536");
}

static void reduces_that_misuse_a_call(void **state)
{
    trm_job job = naughty_job();
    reduce_fails(&job, "value row", TRM_EREFUSED, "key 'bb': " NO_ROW);
    reduce_fails(&job, "text", TRM_EREFUSED, "key 'bb': " NO_TEXT);
    reduce_fails(&job, "total", TRM_EREFUSED, "key 'bb': " NO_TOTAL);
    reduce_fails(&job, "no number", TRM_EREFUSED, "key 'bb': " NO_NUMBER);
    reduce_fails(&job, "output", TRM_EREFUSED, "key 'bb': " NO_OUTPUT);
    reduce_fails(&job, "side", TRM_EREFUSED, "key 'bb': " NO_SIDE);
    reduce_fails(&job, "cursors", TRM_EREFUSED, "key 'bb': " CURSORS);
    reduce_fails(&job, "side by source", TRM_EREFUSED, "key 'bb': " NO_REDUCE);
    reduce_fails(&job, "reduce source", TRM_EREFUSED,
                 "key 'bb': a value from source 1 was requested, but the job has 1");
}

/* Whether a combiner is the last to see a key, or a map calls it, it may do the same. */
static void the_last_combiner_is_held_to_the_same(void **state)
{
    trm_job job = naughty_job();
    job.reduce = NULL;
    job.out[0].value = NULL;
    reduce_fails(&job, "combine key", TRM_EREFUSED, "key 'aa': " OTHER_KEY);
    reduce_fails(&job, "combine value", TRM_EREFUSED, "key 'aa': " NO_ROW);
    reduce_fails(&job, "combine output", TRM_EREFUSED, "key 'aa': " NOT_YET);
    reduce_fails(&job, "combine by source", TRM_EREFUSED, "key 'aa': " NO_REDUCE);
    reduce_fails(&job, "combine returns", TRM_EKERNEL, "key 'aa': combine returned 9");
}

/* Two sources; the values of the first one are marked. */
static int ask_by_source(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_next_from(values, 1);
    return 0;
}

static int emit_marked(trm_task *task, const trm_record *record)
{
    int64_t number = 1;
    trm_emit(task, record->data, record->len, &number, sizeof number);
    return 0;
}

static int emit_length(trm_task *task, const trm_record *record)
{
    int64_t number = (int64_t)record->offset;
    trm_emit(task, "k", 1, &number, sizeof number);
    return 0;
}

static int combine_backwards(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    int64_t first = *(int64_t *)trm_next(values)->value, second = *(int64_t *)trm_next(values)->value;
    trm_emit(task, key, key_len, &second, sizeof second);
    trm_emit(task, key, key_len, &first, sizeof first);
    return 0;
}

static void a_combiner_keeps_the_order_of_marked_values(void **state)
{
    naughty it;
    trm_job job = {WHOLE_JOB("backwards"),
                   .in = {{.map = emit_length, .value = "<i", .combine = combine_backwards}}};
    open_naughty(&it, &job, false);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    expect_failure(&it.job, TRM_EREFUSED,
                   "combine emitted values that are not ordered by their marked numbers");
    close_naughty(&it);
}

static void marked_values_do_not_come_by_source(void **state)
{
    naughty it;
    trm_job job = {
        WHOLE_JOB("marked"),
        .in = {{.map = emit_marked, .value = "<i"}, {.from = "words", .map = emit_marked, .value = "i"}},
        .reduce = ask_by_source};
    open_naughty(&it, &job, false);
    assert_int_equal(it.job.plan.tasks, 2);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, i), TRM_OK);
    assert_int_equal(whole_job_list(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), TRM_EREFUSED);
    assert_string_equal(it.job.err.text, "key 'aa': trm_next_from was called, but a source other than the "
                                         "last has marked values, so they do not arrive by source");
    close_naughty(&it);
}

/* ---- Inputs of a reduce that are lost --------------------------------------------------- */

static void expect_lost_map(whole_job *job, trm_status status, uint32_t map)
{
    assert_int_equal(whole_job_order(job, TRM_STAGE_REDUCE, 0), status);
    trm_reader in;
    trm_reader_init(&in, job->report.unreadable, job->report.unreadable_len);
    trm_output_at lost;
    trm_output_at_decode(&lost, &in);
    assert_int_equal(lost.task, map);
    assert_int_equal(lost.attempt, job->attempt);
    assert_true(trm_reader_done(&in));
    assert_int_equal(whole_job_attempts(job), 0);
}

static void damage(const char *path)
{
    FILE *file = fopen(path, "r+b");
    assert_non_null(file);
    fseek(file, 40, SEEK_SET); /* in the first block's head */
    int byte = fgetc(file);
    fseek(file, 40, SEEK_SET);
    fputc(byte ^ 1, file);
    fclose(file);
}

static void lost_inputs_are_named(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    open_naughty(&it, &job, false);
    it.job.attempt = 3;
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), TRM_ELOST); /* no list: nobody to blame */
    assert_int_equal(it.job.report.unreadable_len, 0);
    assert_int_equal(whole_job_list(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
    damage(whole_job_run_path(&it.job, 0));
    expect_lost_map(&it.job, TRM_ECORRUPT, 0);
    assert_int_equal(unlink(whole_job_run_path(&it.job, 0)), 0);
    expect_lost_map(&it.job, TRM_ELOST, 0);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
    close_naughty(&it);
}

/* ---- What only a process of its own survives ----------------------------------------------- */

static trm_task *escaped;

/* From another thread, or when the attempt has ended. */
static void *emit_late(void *unused)
{
    trm_emit_u64(escaped, "late", 4, 1);
    return NULL;
}

static void on_alarm(int number)
{
    emit_late(NULL);
}

static pid_t *emitter; /* shared with the executor */

static int emit_on_alarm(trm_task *task, const trm_record *record)
{
    escaped = task;
    *emitter = getpid();
    return signal(SIGALRM, on_alarm) == SIG_ERR;
}

static int emit_from_thread(trm_task *task, const trm_record *record)
{
    pthread_t thread;
    escaped = task;
    if (pthread_create(&thread, NULL, emit_late, NULL) || pthread_join(thread, NULL))
        return 1;
    return 0;
}

static void *read_late(void *records)
{
    trm_next(records);
    return NULL;
}

static int read_from_thread(trm_task *task, const trm_record *record)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, read_late, trm_side(task, "words")) || pthread_join(thread, NULL))
        return 1;
    return 0;
}

static int exit_in_map(trm_task *task, const trm_record *record)
{
    exit(0);
}

/* As after an exec that has failed. */
static int fork_in_map(trm_task *task, const trm_record *record)
{
    int status;
    trm_emit_u64(task, record->data, record->len, 1);
    pid_t child = record->offset == 3 ? fork() : 0;
    if (child == 0)
        return 0;
    if (waitpid(child, &status, 0) != child || !WIFEXITED(status))
        return 1;
    trm_emit_u64(task, "parent", 6, 1);
    return 0;
}

static void executor_dies(int (*map)(trm_task *, const trm_record *), trm_status status, const char *sentence)
{
    naughty it;
    trm_job job = naughty_job();
    job.in[0].map = map;
    open_naughty(&it, &job, true);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    assert_true(it.job.died);
    assert_int_equal(it.job.status, status);
    if (!strstr(it.job.err.text, sentence))
        fail_msg("'%s' does not say '%s'", it.job.err.text, sentence);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0); /* the next executor is up */
    assert_true(it.job.died);
    close_naughty(&it);
}

static void executors_that_die(void **state)
{
    misdeed = "segfault";
    executor_dies(naughty_map, TRM_EKERNEL, "at byte 3 of");
    executor_dies(emit_from_thread, TRM_EKERNEL, "from a thread other than its task's");
    executor_dies(read_from_thread, TRM_EKERNEL, "from a thread other than its task's");
    executor_dies(exit_in_map, TRM_EKERNEL, "exit");
}

static void a_process_that_a_kernel_forks_does_not_go_on_with_the_task(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    job.in[0].map = fork_in_map;
    open_naughty(&it, &job, true);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_true(it.job.report.counters.value[TRM_COUNTER_MAP_RECORDS_OUT] == 5);
    close_naughty(&it);
}

static void emitting_after_the_end_is_the_end(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    trm_pool_event event;
    job.in[0].map = emit_on_alarm;
    emitter = mmap(NULL, sizeof *emitter, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(emitter != MAP_FAILED);
    open_naughty(&it, &job, true);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_true(*emitter > 0);
    assert_int_equal(kill(*emitter, SIGALRM), 0);
    assert_int_equal(pool_wait(it.job.pool, &event), TRM_OK);
    assert_int_equal(event.kind, TRM_POOL_DIED);
    assert_false(event.running);
    assert_non_null(strstr(event.last_words, "the kernel emitted after its task ended"));
    assert_int_equal(pool_wait(it.job.pool, &event), TRM_OK);
    assert_int_equal(event.kind, TRM_POOL_READY);
    close_naughty(&it);
    munmap(emitter, sizeof *emitter);
}

/* An executor that is killed while it merges cannot remove what it has written on the way. */
static void the_next_executor_removes_what_one_has_left(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    misdeed = "segfault";
    open_naughty(&it, &job, true);
    char path[2048];
    assert_int_equal(trm_executor_scratch_name(it.job.run_store, 0, path, sizeof path), TRM_OK);
    assert_int_equal(mkdir(path, 0700), 0);
    snprintf(path + strlen(path), 32, "/r0.a0.p0.merge");
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fclose(file);
    whole_job_order(&it.job, TRM_STAGE_MAP, 0);
    assert_true(it.job.died);
    assert_int_equal(access(path, F_OK), -1);
    close_naughty(&it);
}

static void a_pool_s_attempt_fails_alone(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    misdeed = "map returns"; /* before the fork: the executors know it */
    open_naughty(&it, &job, true);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_EKERNEL);
    assert_false(it.job.died);
    assert_non_null(strstr(it.job.err.text, "at byte 3: map returned -3"));
    close_naughty(&it);
}

/* Orders that no master gives, and plans that are not there. */
static void orders_that_make_no_sense(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    open_naughty(&it, &job, true);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 1), TRM_EPEER);
    it.job.setup.plan_crc ^= 1;
    assert_int_equal(trm_pool_setup(it.job.pool, &it.job.setup, WHOLE_JOB_EPOCH), TRM_OK);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_ECORRUPT);
    it.job.setup.plan_crc ^= 1;
    assert_int_equal(trm_pool_setup(it.job.pool, &it.job.setup, WHOLE_JOB_EPOCH), TRM_OK);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    close_naughty(&it);
}

static void maps_wait_for_split_points(void **state)
{
    naughty it;
    trm_job job = naughty_job();
    job.sorted = true;
    open_naughty(&it, &job, true);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_EPEER);
    assert_string_equal(it.job.err.text, "a map task was assigned before the split points existed");
    assert_int_equal(whole_job_sample(&it.job), TRM_OK);
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    close_naughty(&it);
}

/* ---- Parts that cannot be finished --------------------------------------------------------- */

static unsigned syncs_left;

static trm_status sync_some(trm_file *file, trm_err *err)
{
    return syncs_left-- ? trm_fs_posix()->ops->sync(file, err) : trm_err_set(err, TRM_ENOSPACE, "full");
}

static int emit_to_both(trm_task *task, const trm_record *record)
{
    trm_emit_to(task, 0, "k", 1, "v", 1);
    trm_emit_to(task, 1, "k", 1, "v", 1);
    return 0;
}

static void a_part_goes_when_the_next_one_fails(void **state)
{
    naughty it;
    trm_job job = {WHOLE_JOB("both"), .in = {{.map = emit_to_both}}, .out = {{.file = "a"}, {.file = "b"}}};
    open_naughty(&it, &job, false);
    trm_fs_ops ops = *it.job.env.fs->ops;
    trm_fs fs = {&ops};
    ops.flush = sync_some;
    it.job.env.fs = &fs;
    for (syncs_left = 0; syncs_left < 2;) {
        unsigned before = syncs_left;
        whole_job_order(&it.job, TRM_STAGE_MAP, 0);
        expect_failure(&it.job, TRM_ENOSPACE, "full");
        syncs_left = before + 1;
    }
    assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_int_equal(whole_job_attempts(&it.job), 2);
    close_naughty(&it);
}

/* ---- Odds and ends ------------------------------------------------------------------------- */

static int emit_nothing(trm_task *task, const trm_record *record)
{
    return 0;
}
static int emit_no_bytes(trm_task *task, const trm_record *record)
{
    trm_emit(task, "", 0, "", 0);
    return 0;
}

static int reduce_to_values(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (const trm_record *next; (next = trm_next(values));)
        trm_emit(task, key, key_len, next->value, next->len);
    return 0;
}

/* What leaves no bytes leaves no file, and says so. */
static void nothing_is_no_part(void **state)
{
    naughty it;
    trm_job job = {WHOLE_JOB("nothing"), .out = {{.format = TRM_RAW}}};
    int (*const maps[])(trm_task *, const trm_record *) = {emit_nothing, emit_no_bytes};
    for (unsigned i = 0; i < 2; i++) {
        job.in[0].map = maps[i];
        job.reduce = NULL;
        open_naughty(&it, &job, false);
        assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
        assert_int_equal(it.job.report.output[0].bytes, 0);
        assert_int_equal(whole_job_attempts(&it.job), 0);
        close_naughty(&it);
        job.reduce = reduce_to_values;
        open_naughty(&it, &job, false);
        assert_int_equal(whole_job_order(&it.job, TRM_STAGE_MAP, 0), TRM_OK);
        assert_int_equal(whole_job_list(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
        assert_int_equal(whole_job_order(&it.job, TRM_STAGE_REDUCE, 0), TRM_OK);
        assert_int_equal(it.job.report.output[0].bytes, 0);
        assert_int_equal(whole_job_attempts(&it.job), 0);
        close_naughty(&it);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_of_every_length_keep_their_last_byte),
        cmocka_unit_test(maps_that_fail),
        cmocka_unit_test(maps_that_misuse_a_call),
        cmocka_unit_test(rows_are_held_to),
        cmocka_unit_test(reduces_that_fail),
        cmocka_unit_test(reduces_that_misuse_a_call),
        cmocka_unit_test(the_last_combiner_is_held_to_the_same),
        cmocka_unit_test(a_combiner_keeps_the_order_of_marked_values),
        cmocka_unit_test(marked_values_do_not_come_by_source),
        cmocka_unit_test(lost_inputs_are_named),
        cmocka_unit_test(executors_that_die),
        cmocka_unit_test(a_process_that_a_kernel_forks_does_not_go_on_with_the_task),
        cmocka_unit_test(emitting_after_the_end_is_the_end),
        cmocka_unit_test(the_next_executor_removes_what_one_has_left),
        cmocka_unit_test(a_pool_s_attempt_fails_alone),
        cmocka_unit_test(orders_that_make_no_sense),
        cmocka_unit_test(maps_wait_for_split_points),
        cmocka_unit_test(a_part_goes_when_the_next_one_fails),
        cmocka_unit_test(nothing_is_no_part),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
