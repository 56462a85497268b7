/* workers/task/side: data sets that every task reads. */
#include "config.h"

#include "runtime/base/crc32c.h"
#include "tests/support/small_program.h"
#include "workers/task/side/side_writer.h"

static uint64_t pairs, mapped, read_aside;
static uint32_t mapped_crc, side_crc;
static bool is_ragged;

static int ignore(trm_task *task, const trm_record *record)
{
    return 0;
}

/* Every reduce has a value for every key. */
static int scatter(trm_task *task)
{
    for (uint64_t key = 0; key < pairs && task->reducing; key++)
        trm_emit(task, &key, sizeof key, (double[]){(double)key, (double)task->index},
                 is_ragged && key ? 8 : 16);
    return 0;
}

static int reduce_nothing(trm_task *task, const void *key, size_t len, trm_records *values)
{
    return 0;
}

static int map_pair(trm_task *task, const trm_record *pair)
{
    mapped++;
    mapped_crc = trm_crc32c(mapped_crc, pair->value, pair->len);
    return 0;
}

static int read_side(trm_task *task)
{
    if (task->index > 1)
        return 0;
    trm_records *all = trm_side(task, "x");
    read_aside = side_crc = 0;
    for (const trm_record *next; (next = trm_next(all)); read_aside++) {
        assert_int_equal(*(const uint64_t *)next->key, (uint64_t)((double *)next->value)[0]);
        side_crc = trm_crc32c(side_crc, next->value, next->len);
        memset(next->value, 0, next->len); /* no other reader may see this */
    }
    const trm_matrix *matrix = trm_side_matrix(task, "x");
    assert_int_equal(matrix->rows, read_aside);
    assert_int_equal(trm_crc32c(0, matrix->at, matrix->rows * matrix->columns * 8), side_crc);
    return 0;
}

static void declare(const char *key, const char *value, uint32_t partitions, uint64_t count)
{
    static const trm_job reader = {WHOLE_JOB("b"), .in = {{.from = "x", .map = map_pair, .setup = read_side}},
                                   .side = {"x"}};
    static trm_job writer;
    end_program(NULL);
    writer = (trm_job){WHOLE_JOB("a"),           .key = key,
                       .in = {{.map = ignore}},  .cleanup = scatter,
                       .reduce = reduce_nothing, .out = {{.to = "x", .key = "u", .value = value}}};
    PROGRAM(&writer, &reader);
    input("", "a\n");
    job.spec.partitions = partitions;
    pairs = count;
    mapped = read_aside = mapped_crc = side_crc = 0;
    is_ragged = false;
}

static void expect_the_order_of_the_maps(uint64_t count)
{
    assert_true(mapped == count && read_aside == count);
    assert_int_equal(side_crc, mapped_crc);
}

static void forget_value(uint32_t task)
{
    uint64_t key = trm_side_key_of_task(&job.stages, task);
    assert_true(trm_int_map_get(&job.calls.values.at, key));
    trm_int_map_remove(&job.calls.values.at, key);
}

/* All side tasks run here, so this removes the values of those that the job table would spare. */
static void keep_one_file(uint32_t task)
{
    const trm_stage *side = &job.stages.at[2];
    for (uint32_t i = side->begin + 1; task == side->end && i < side->end; i++)
        forget_value(i);
}

static void keep_the_other_files(uint32_t task)
{
    if (task == job.stages.at[2].end)
        forget_value(job.stages.at[2].begin);
}

static void several_files_have_the_same_order(void **state)
{
    static const uint32_t cases[][2] = {{2, 1}, {9, 4}, {67, 500}};
    for (unsigned i = 0; i < 3; i++) {
        declare("u", "*f", cases[i][0], cases[i][1]);
        job.before = keep_the_other_files;
        succeeds();
        expect_the_order_of_the_maps(pairs * cases[i][0]);
    }
}

static void one_file_has_all_partitions_in_order(void **state)
{
    /* The last has several pieces, and more than TRM_SIDE_SEGMENTS_MAX segments. */
    static const uint32_t cases[][2] = {{1, 0}, {1, 5}, {9, 0}, {9, 4}, {141, 500}};
    for (unsigned i = 0; i < 5; i++) {
        declare("u", "*f", cases[i][0], cases[i][1]);
        job.before = keep_one_file;
        succeeds();
        expect_the_order_of_the_maps(pairs * cases[i][0]);
    }
}

static void run_without_side_task(uint32_t task)
{
    if (task != 2)
        return;
    assert_int_equal(job.report.output[0].crc, 1);
    assert_int_equal(whole_job_attempt(&job, 1), TRM_OK);
    assert_int_equal(job.report.output[0].crc, 0); /* the file is not of this attempt */
    assert_int_equal(whole_job_list(&job, TRM_STAGE_MAP, 3), TRM_OK);
    assert_int_equal(whole_job_attempt(&job, 3), TRM_OK);
    note("%u", side_crc);
    mapped = mapped_crc = 0;
}

static void the_only_reduce_saves_the_file_once(void **state)
{
    for (uint64_t count = 0; count <= 40000; count += 20000) {
        declare("", "2f", 3, count);
        job.before = run_without_side_task;
        succeeds();
        expect_the_order_of_the_maps(count);
        assert_int_equal(strtoul(notes, NULL, 10), mapped_crc);
    }
}

static void disturb_second_reader(uint32_t task)
{
    keep_one_file(task);
    if (task != job.stages.at[3].begin + 1)
        return;
    trm_side_copies_close(&job.env.sides); /* as in another executor */
    if (pairs == 40)
        forget_value(job.stages.at[2].begin);
    else
        assert_int_equal(truncate(temp_tree_name(&tree, "runs/host.e7.side-2.pairs"), 64), 0);
}

static void a_host_reads_the_file_once_unless_its_copy_is_damaged(void **state)
{
    for (uint64_t count = 40; count < 42; count++) {
        declare("u", "2f", 8, count);
        job.before = disturb_second_reader;
        succeeds();
        expect_the_order_of_the_maps(8 * count);
    }
}

static void a_stored_stage_with_a_task_per_partition_still_runs(void **state)
{
    declare("u", "2f", 3, 9);
    assert_int_equal(whole_job_open(&job), TRM_OK);
    job.stages.at[2].planned = 0;
    job.stages.at[2].end--;
    job.stages.at[3].begin--;
    job.stages.at[3].end--;
    for (uint32_t task = 0; task < 10; task++) {
        if (task)
            assert_int_equal(whole_job_list(&job, TRM_STAGE_MAP, task), TRM_OK);
        assert_int_equal(
            task < 4 ? whole_job_order(&job, TRM_STAGE_MAP, task) : whole_job_attempt(&job, task), TRM_OK);
        assert_int_equal(trm_values_append(&job.calls.values, job.report.values, job.report.values_len),
                         TRM_OK);
    }
    expect_the_order_of_the_maps(27);
    forget_value(6);
}

static void a_matrix_needs_equal_rows_of_doubles_that_fit(void **state)
{
    declare("u", "fu", 1, 2);
    fails(TRM_EREFUSED, "the data set 'x' are not all doubles");
    declare("u", "*f", 1, 2);
    is_ragged = true;
    fails(TRM_EREFUSED, "has values of 2 and of 1 numbers");
    declare("u", "2f", 1, 40000);
    job.spec.memory_bytes = 1u << 20;
    fails(TRM_EREFUSED, "needs --memory 2M");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PROGRAM_TEST(one_file_has_all_partitions_in_order),
        PROGRAM_TEST(several_files_have_the_same_order),
        PROGRAM_TEST(the_only_reduce_saves_the_file_once),
        PROGRAM_TEST(a_host_reads_the_file_once_unless_its_copy_is_damaged),
        PROGRAM_TEST(a_stored_stage_with_a_task_per_partition_still_runs),
        PROGRAM_TEST(a_matrix_needs_equal_rows_of_doubles_that_fit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
