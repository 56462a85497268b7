/* What the tests of collectors, merges and the run format share. Include it after cmocka.h. */
#ifndef TRM_TESTS_SUPPORT_SORT_CASE_H
#define TRM_TESTS_SUPPORT_SORT_CASE_H

#include "tests/support/nth_call.h"
#include "tests/support/own_dir.h"
#include "workers/sort/merge.h"

static trm_err err;
static trm_arena arena;
static trm_key_order plain, marked; /* marked: source 0 has "<u" values, and source 1 "u" */
static trm_fold adding;
static uint8_t filler[600000]; /* does not compress */

/* The combiner `join`: what it does, and what it has seen. */
static struct {
    size_t extra; /* it emits this many bytes more than it reads */
    bool drops;   /* it reads one value and emits nothing */
    trm_status status;
    size_t calls, bytes_max;
} joining;

static inline trm_status join(void *context, trm_group *group, trm_group_out *out, trm_err *why)
{
    const void *value;
    size_t len, sum = 0;
    trm_status status;
    assert_ptr_equal(context, &joining);
    joining.calls++;
    while ((status = trm_group_next(group, &value, &len, why)) == TRM_OK && !joining.drops) {
        assert_true(len <= TRM_COMBINE_VALUE_BYTES_MAX);
        sum += len;
    }
    joining.bytes_max = sum > joining.bytes_max ? sum : joining.bytes_max;
    if (status != TRM_EOF)
        return status;
    return joining.status
               ? joining.status
               : trm_group_out_put(out, group->key, group->key_len, filler, sum + joining.extra, why);
}

static inline uint64_t ticks_ns(void)
{
    static uint64_t now;
    return now += 1000;
}

/* Whether `status` reports this round's failure. A block that cannot be read counts as damaged. */
static inline bool is_injected(trm_status status)
{
    return status == nth_stop() || (nth.failed && status == TRM_ECORRUPT && strstr(err.text, "nth_read"));
}

/* Lists the segments of partitions [first, last). */
static inline size_t segments_of(const char *path, uint32_t first, uint32_t last, trm_segment_at *out,
                                 size_t room)
{
    trm_run_index index;
    OK(trm_run_index_load(&index, nth_fs(), path, first, last, &err));
    size_t count = trm_run_index_segments(&index, path, first, last, 0, out, room);
    trm_run_index_close(&index);
    return count;
}

static inline int sort_case_begin(void)
{
    static trm_shape text = {.sources = 1, .key = {.text = true}},
                     two = {.sources = 2, .key = {.text = true}};
    OK(trm_row_parse(&two.value[0], "<u", &err));
    OK(trm_row_parse(&two.value[1], "u", &err));
    trm_key_order_init(&plain, &text, true);
    trm_key_order_init(&marked, &two, true);
    trm_fold_init(&adding, trm_sum, &two.value[1]);
    for (uint64_t i = 0, x = 1; i < sizeof filler; i++)
        filler[i] = (uint8_t)((x = x * 6364136223846793005u + 1) >> 56);
    memset(&joining, 0, sizeof joining);
    nth.held = 0;
    nth_stop();
    return own_dir_enter() || mkdir("scratch", 0700) ||
           trm_arena_open(&arena, TRM_MERGE_ARENA_BYTES_MIN, &err);
}

static inline int sort_case_end(void)
{
    trm_arena_close(&arena);
    assert_int_equal(nth.held, 0);
    assert_int_equal(names_in("scratch"), 0);
    return own_dir_leave();
}

#endif
