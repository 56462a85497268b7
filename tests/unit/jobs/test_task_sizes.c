/* jobs/plan/task_sizes: maps and partitions, from one core to ten thousand hosts. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/task_sizes.h"
#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define MB 1000000ull
#define GB (1000 * MB)
#define TB (1000 * GB)

static const trm_metadata sorts = {0}, folds = {.folds = true}, loops = {.has_driver = true},
                          filters = {.map_only = true}, totals = {.one_group = true};
static trm_spec spec;

static int reset(void **state)
{
    spec = (trm_spec){0};
    return 0;
}

static trm_task_sizes choose(const trm_metadata *job, uint64_t bytes, uint32_t ranks, uint32_t executors)
{
    return trm_task_sizes_choose(&spec, job, &(trm_capacity){ranks, executors, GB, NULL},
                                 (trm_input_size){bytes, true});
}

/* Counts two half-size tasks as one. */
static uint64_t maps(const trm_metadata *job, uint64_t bytes, uint32_t executors)
{
    return bytes / choose(job, bytes, 1, executors).split_bytes + 1;
}

static void partitions_grow_with_the_input(void **state)
{
    assert_int_equal(choose(&sorts, 2 * GB, 1, 2).partitions, 2);
    assert_int_equal(choose(&sorts, 3 * GB, 1, 2).partitions, 4);
    assert_int_equal(choose(&folds, 25 * GB, 1, 2).partitions, 24);
    assert_int_equal(choose(&folds, 10 * TB, 1, 3).partitions, 510);
    assert_int_equal(choose(&sorts, 10 * TB, 1, 128).partitions, 4096);
    trm_capacity small = {1, 2, 8u << 20, NULL};
    assert_int_equal(trm_task_sizes_choose(&spec, &sorts, &small, (trm_input_size){TB, true}).partitions, 64);
}

static void some_jobs_keep_one_partition_per_executor(void **state)
{
    assert_int_equal(choose(&loops, TB, 1, 2).partitions, 2);
    assert_int_equal(choose(&loops, TB, 800, 12800).partitions, 12800);
    assert_int_equal(choose(&sorts, 0, 800, 12800).partitions, 12800);
    assert_int_equal(choose(&sorts, TB, 1, 1).partitions, 1);
    spec.executors = 2;
    assert_int_equal(choose(&sorts, TB, 1, 2).partitions, 2);
}

static void an_unsorted_result_in_one_file_keeps_its_order(void **state)
{
    char name[] = "result.csv";
    spec.result = name;
    assert_int_equal(choose(&folds, 25 * GB, 1, 2).partitions, 2);
    assert_int_equal(choose(&(trm_metadata){.sorted = true}, 25 * GB, 1, 2).partitions, 24);
}

static void a_wide_fold_gets_fewer_maps_but_all_executors(void **state)
{
    trm_metadata wide = folds;
    wide.traits = TRM_TRAIT_WIDE_FOLD;
    assert_int_equal(maps(&wide, 250 * MB, 2), 2);
    assert_int_equal(maps(&wide, 2 * GB, 2), 8);
    assert_int_equal(maps(&wide, 2 * GB, 128), 128);
}

static void capped_partitions_load_the_ranks_evenly(void **state)
{
    assert_int_equal(choose(&sorts, 10 * TB, 800, 12800).partitions, 4000);
    assert_int_equal(choose(&sorts, 10 * TB, 2100, 33600).partitions, 4200);
    assert_int_equal(choose(&sorts, 10 * TB, 4000, 128000).partitions, 4000);
    assert_int_equal(choose(&sorts, 10 * TB, 10000, 1280000).partitions, 4110);
    assert_int_equal(choose(&sorts, 100 * TB, 4000, 128000).partitions, 12000);
}

static void the_maps_of_a_shuffle_do_not_grow_with_the_hosts(void **state)
{
    assert_int_equal(maps(&sorts, TB, 12800), 2 * 12800);
    assert_int_equal(maps(&sorts, TB, 128000), 32768);
    assert_int_equal(maps(&sorts, 10 * TB, 128000), 10 * TB / TRM_SPLIT_BYTES_MAX + 1);
    assert_int_equal(maps(&sorts, 10 * TB, 1280000), 10 * TB / TRM_SPLIT_BYTES_MAX + 1);
    assert_int_equal(maps(&filters, 10 * TB, 128000), 128000 * TRM_PLAN_TASKS_AN_EXECUTOR);
}

static void a_cap_is_reported_if_it_leaves_executors_idle(void **state)
{
    trm_task_sizes sizes = choose(&sorts, TB, 4000, 128000);
    assert_true(sizes.are_maps_capped && sizes.are_partitions_capped);
    assert_false(choose(&sorts, TB, 800, 12800).are_maps_capped);
    assert_false(choose(&sorts, GB, 4000, 128000).are_maps_capped);
    assert_false(choose(&sorts, TB, 256, 4096).are_partitions_capped);
    assert_false(choose(&totals, TB, 4000, 128000).are_partitions_capped);
    spec = (trm_spec){.partitions = 50000, .tasks = 9};
    sizes = choose(&sorts, TB, 4000, 128000);
    assert_false(sizes.are_maps_capped || sizes.are_partitions_capped);
    assert_int_equal(sizes.partitions, 50000);
}

static void a_fold_gets_few_large_splits(void **state)
{
    assert_int_equal(maps(&folds, 250 * MB, 2), 8);
    assert_int_equal(maps(&folds, 250 * MB, 128), 128);
    assert_int_equal(choose(&folds, 250 * MB, 1, 128).whole_tasks, UINT64_MAX);
    assert_int_equal(maps(&folds, 10 * GB, 128), 2 * 128);
    assert_int_equal(maps(&folds, 500 * GB, 128), 4 * 128);
    assert_int_equal(maps(&folds, 100 * GB, 2), 94);
    assert_int_equal(choose(&folds, 100 * GB, 1, 2).whole_tasks, 92);
    trm_metadata folds_in_a_loop = folds;
    folds_in_a_loop.has_driver = true;
    assert_int_equal(choose(&folds_in_a_loop, 100 * GB, 1, 2).whole_tasks, UINT64_MAX);
    spec.maps_by_command = true;
    assert_int_equal(maps(&folds, GB, 128), 4 * 128);
}

static void no_executor_lacks_a_reduce_without_a_notice(void **state)
{
    static const trm_metadata many = {.jobs_count = 1, .job = {{.data_sets = TRM_OUTPUTS_MAX}}};
    static const trm_metadata *const jobs[] = {&sorts, &folds, &loops, &many};
    trm_draw draw = trm_draw_from(1);
    for (unsigned i = 0; i < 20000; i++) {
        uint64_t bytes = trm_draw_below(&draw, 1ull << i % 63);
        uint32_t ranks = 1 + (uint32_t)trm_draw_below(&draw, 1u << i % 17);
        uint32_t executors = ranks * (1 + (uint32_t)trm_draw_below(&draw, TRM_EXECUTORS_MAX));
        trm_task_sizes sizes = choose(jobs[i % 4], bytes, ranks, executors);
        assert_in_range(sizes.partitions, 1, trm_partitions_max(jobs[i % 4]));
        if (sizes.partitions < trm_partitions_max(jobs[i % 4]))
            assert_int_equal(sizes.partitions % executors != 0, sizes.are_partitions_capped);
    }
}

static void a_bundled_job_gets_the_executors_that_its_data_is_worth(void **state)
{
    static const trm_metadata bundled = {.name = "sort", .jobs_count = 1},
                              costly = {.name = "trajectory", .jobs_count = 1},
                              own = {.name = "sort", .jobs_count = 1, .has_user_code = true};
    assert_int_equal(choose(&costly, 200 * MB, 1, 128).partitions, 128);
    assert_int_equal(choose(&bundled, MB, 1, 128).partitions, TRM_FEW_EXECUTORS);
    assert_int_equal(choose(&bundled, 200 * MB, 1, 128).partitions, 21);
    assert_int_equal(choose(&bundled, 20 * GB, 1, 128).partitions, 128);
    assert_int_equal(choose(&own, 200 * MB, 1, 128).partitions, 128);
    assert_in_range(maps(&bundled, 200 * MB, 128), 20, 22);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(partitions_grow_with_the_input, reset),
        cmocka_unit_test_setup(some_jobs_keep_one_partition_per_executor, reset),
        cmocka_unit_test_setup(an_unsorted_result_in_one_file_keeps_its_order, reset),
        cmocka_unit_test_setup(a_wide_fold_gets_fewer_maps_but_all_executors, reset),
        cmocka_unit_test_setup(capped_partitions_load_the_ranks_evenly, reset),
        cmocka_unit_test_setup(the_maps_of_a_shuffle_do_not_grow_with_the_hosts, reset),
        cmocka_unit_test_setup(a_cap_is_reported_if_it_leaves_executors_idle, reset),
        cmocka_unit_test_setup(a_fold_gets_few_large_splits, reset),
        cmocka_unit_test_setup(a_bundled_job_gets_the_executors_that_its_data_is_worth, reset),
        cmocka_unit_test_setup(no_executor_lacks_a_reduce_without_a_notice, reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
