/* jobs/table/command and jobs/table: what commands do, what they may not do, and that replicas
 * which were given the same commands (one of them by way of an image) are equal bytes. */
#include "jobs/table/table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

static uint64_t seed;

static uint32_t chance(uint32_t below)
{
    seed ^= seed << 13;
    seed ^= seed >> 7;
    seed ^= seed << 17;
    return (uint32_t)((seed >> 20) % below);
}

static trm_writer command;

static trm_status apply(trm_table *table, const trm_table_watch *watch)
{
    trm_err err;
    return trm_table_apply(table, command.data, command.len, watch, &err);
}

static void make_epoch(uint64_t epoch)
{
    trm_command_begin(&command, TRM_COMMAND_EPOCH, 0);
    trm_epoch_encode(&(trm_epoch){.epoch = epoch, .ranks = 2, .wall_ms = 1000 + epoch}, &command);
}

#define OUTPUTS 3u
#define TOTALS 2u
#define JOBS_MAX 16u

static trm_stage stage_room[JOBS_MAX][8];
static trm_stages stages_of[JOBS_MAX]; /* as they were submitted last */

static void put_stage(trm_stages *to, trm_stage_kind kind, uint32_t tasks, uint32_t partitions,
                      unsigned inputs, unsigned inputs_end)
{
    uint32_t begin = trm_stages_tasks(to);
    to->at[to->count++] =
        (trm_stage){.kind = (uint8_t)kind, .begin = begin, .end = begin + tasks, .partitions = partitions};
    trm_stage *added = &to->at[to->count - 1];
    for (unsigned i = inputs; i < inputs_end; i++)
        added->edge[added->edges++].stage = (uint8_t)i;
}

/* The number of a task, among all, by its number among those of its kind. */
static uint32_t number(uint32_t job, trm_stage_kind kind, uint32_t task)
{
    return trm_stages_begin(&stages_of[job], kind) + task;
}

static void make_submit_of(uint32_t job, uint32_t tasks, uint32_t partitions, uint32_t outputs)
{
    trm_identity identity = {.kernel = "/k.so",
                             .name = "test",
                             .tasks = tasks,
                             .partitions = partitions,
                             .outputs = outputs,
                             .totals = TOTALS,
                             .sorted = true,
                             .params_hash = 99,
                             .plan_crc = 5};
    trm_command_begin(&command, TRM_COMMAND_SUBMIT, job);
    trm_identity_encode(&identity, &command);
    trm_stages *stages = &stages_of[job % JOBS_MAX];
    *stages = (trm_stages){.at = stage_room[job % JOBS_MAX]};
    put_stage(stages, TRM_STAGE_MAP, tasks, partitions, 0, 0);
    if (partitions)
        put_stage(stages, TRM_STAGE_REDUCE, partitions, 0, 0, 1);
    trm_stages_encode(stages, &command);
}

static void make_submit(uint32_t job, uint32_t tasks, uint32_t partitions)
{
    make_submit_of(job, tasks, partitions, OUTPUTS);
}

static void make_member(uint64_t epoch, uint32_t rank)
{
    trm_member member = {.epoch = epoch, .rank = rank, .pid = 77, .host = "h", .run_store = "/s"};
    trm_command_begin(&command, TRM_COMMAND_MEMBER, 0);
    trm_member_encode(&member, &command);
}

/* What an attempt adds: no double holds the second sum while all of it is there. */
static void add_totals(uint32_t task, trm_exact_total totals[TOTALS])
{
    trm_total_add(&totals[0], task + 1);
    trm_total_add(&totals[1], task % 2 ? 1e300 : 1e-300);
}

/* With files in those outputs that are in `outputs`, a bit each. */
static void make_commit_of(uint32_t job, uint64_t epoch, trm_stage_kind kind, uint32_t task, uint32_t attempt,
                           uint64_t bytes, unsigned outputs)
{
    uint32_t previous = 0;
    trm_exact_total added[TOTALS] = {{{0}}};
    trm_writer totals = {0};
    trm_commit commit = {.task = number(job, kind, task), .attempt = attempt, .rank = attempt % 3};
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        if (bytes && outputs >> i & 1)
            commit.output[i] = (trm_output_file){.bytes = bytes + i, .records = 1 + i, .crc = 9 + i};
    commit.counters.value[0] = commit.task + 1;
    add_totals(commit.task, added);
    trm_totals_encode(added, TOTALS, &totals);
    commit.totals = totals.data;
    commit.totals_len = (uint32_t)totals.len;
    trm_command_begin(&command, TRM_COMMAND_COMMIT, job);
    trm_put_varint(&command, epoch);
    trm_commit_encode(&commit, &previous, &command);
    trm_writer_close(&totals);
}

static void make_commit(uint32_t job, uint64_t epoch, trm_stage_kind kind, uint32_t task, uint32_t attempt,
                        uint64_t bytes)
{
    make_commit_of(job, epoch, kind, task, attempt, bytes, 1);
}

static void make_fail(uint32_t job, uint64_t epoch, trm_stage_kind kind, uint32_t task, uint32_t attempt)
{
    trm_command_begin(&command, TRM_COMMAND_FAIL, job);
    trm_failure_encode(&(trm_failure){.epoch = epoch,
                                      .task = number(job, kind, task),
                                      .attempt = attempt,
                                      .rank = 1,
                                      .status = TRM_EKERNEL},
                       &command);
}

static void make_refs(trm_command_type type, uint32_t job, uint64_t epoch, uint32_t rank, uint64_t ref_epoch,
                      uint32_t task, uint32_t attempt)
{
    uint32_t previous = 0;
    trm_command_begin(&command, type, job);
    trm_put_varint(&command, epoch);
    if (type == TRM_COMMAND_MOVE)
        trm_put_varint(&command, rank);
    trm_output_ref_encode(&(trm_output_ref){.epoch = ref_epoch, .task = task, .attempt = attempt}, &previous,
                          &command);
}

static uint32_t parts_begin(uint32_t job)
{
    const trm_stages *stages = &stages_of[job];
    return stages->count ? stages->at[trm_stages_parts(stages)].begin : 0;
}

static void make_published(uint32_t job, uint64_t epoch, uint32_t task)
{
    uint32_t previous = 0;
    trm_command_begin(&command, TRM_COMMAND_PUBLISHED, job);
    trm_put_varint(&command, epoch);
    trm_task_number_encode(parts_begin(job) + task, &previous, &command);
}

static void make_finish(uint32_t job, uint64_t epoch, trm_job_state state, const char *text)
{
    trm_finish finish = {
        .epoch = epoch, .state = state, .exit_code = state == TRM_JOB_DONE ? 0 : 1, .wall_ms = 5};
    snprintf(finish.text, sizeof finish.text, "%s", text);
    trm_command_begin(&command, TRM_COMMAND_FINISH, job);
    trm_finish_encode(&finish, &command);
}

static void make_master(uint64_t epoch, uint64_t term)
{
    trm_command_begin(&command, TRM_COMMAND_MASTER, 0);
    trm_mastership_encode(&(trm_mastership){.epoch = epoch, .term = term}, &command);
}

static void begin(trm_table *table, uint32_t tasks, uint32_t partitions)
{
    trm_table_init(table);
    make_epoch(1);
    assert_int_equal(apply(table, NULL), TRM_OK);
    make_submit(0, tasks, partitions);
    assert_int_equal(apply(table, NULL), TRM_OK);
    assert_int_equal(table->jobs_count, 1);
}

static void one_attempt_of_a_task_is_committed(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    const trm_table_stage *maps = &table.jobs[0]->stage[0];
    make_commit(0, 1, TRM_STAGE_MAP, 2, 1, 10);
    apply(&table, NULL);
    assert_int_equal(maps->committed, 1);
    assert_int_equal(table.jobs[0]->task[2].attempt, 1);
    assert_true(table.jobs[0]->counters.value[0] == 3);
    make_commit(0, 1, TRM_STAGE_MAP, 2, 0, 10);
    apply(&table, NULL);
    make_commit(0, 1, TRM_STAGE_MAP, 2, 1, 10);
    apply(&table, NULL);
    make_commit(0, 1, TRM_STAGE_REDUCE, 2, 0, 10); /* no such task */
    apply(&table, NULL);
    assert_int_equal(maps->committed, 1);
    assert_true(table.jobs[0]->counters.value[0] == 3);
    assert_int_equal(table.refused, 3);
    trm_table_close(&table);
}

static void an_old_epoch_changes_nothing(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    make_epoch(2);
    apply(&table, NULL);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(table.refused, 1);
    make_commit(0, 1, TRM_STAGE_MAP, 2, 0, 10);
    apply(&table, NULL);
    make_fail(0, 1, TRM_STAGE_MAP, 1, 0);
    apply(&table, NULL);
    make_member(1, 0);
    apply(&table, NULL);
    make_finish(0, 1, TRM_JOB_FAILED, "x");
    apply(&table, NULL);
    assert_int_equal(table.refused, 5);
    assert_int_equal(table.jobs[0]->stage[0].committed, 0);
    assert_int_equal(table.jobs[0]->state, TRM_JOB_RUNNING);
    trm_table_close(&table);
}

static void failures_count_once_and_begin_again_with_a_launch(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    trm_table_task *task = &table.jobs[0]->task[number(0, TRM_STAGE_MAP, 3)];
    make_fail(0, 1, TRM_STAGE_MAP, 3, 0);
    apply(&table, NULL);
    apply(&table, NULL);
    assert_int_equal(task->failures, 1);
    make_fail(0, 1, TRM_STAGE_MAP, 3, 4);
    apply(&table, NULL);
    assert_int_equal(task->failures, 2);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(task->failures, 0);
    make_fail(0, 2, TRM_STAGE_MAP, 3, 5);
    apply(&table, NULL);
    assert_int_equal(task->failures, 1);
    assert_int_equal(table.jobs[0]->stage[0].failures, 3);
    trm_table_close(&table);
}

static void a_lost_output_goes_back_and_its_attempts_are_fenced(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    const trm_table_stage *maps = &table.jobs[0]->stage[0];
    make_commit(0, 1, TRM_STAGE_MAP, 0, 2, 10);
    apply(&table, NULL);
    make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, 0, 1); /* another attempt's */
    apply(&table, NULL);
    assert_int_equal(maps->committed, 1);
    make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, 0, 2);
    apply(&table, NULL);
    assert_int_equal(maps->committed, 0);
    assert_int_equal(maps->live, 0);
    make_commit(0, 1, TRM_STAGE_MAP, 0, 2, 10);
    apply(&table, NULL);
    assert_int_equal(maps->committed, 0);
    make_commit(0, 1, TRM_STAGE_MAP, 0, 3, 10);
    apply(&table, NULL);
    assert_int_equal(maps->committed, 1);
    trm_table_close(&table);
}

/* The table goes on from its image, as it does in another launch, or on a rank that was behind. */
static void go_on_from_image(trm_table *table)
{
    trm_writer image = {0};
    trm_table_encode(table, &image);
    trm_table_close(table);
    assert_int_equal(trm_table_decode(table, image.data, image.len, NULL), TRM_OK);
    trm_writer_close(&image);
}

/* Those of these tasks, once. */
static void assert_totals(const trm_table_job *job, const uint32_t *tasks, unsigned count)
{
    trm_exact_total expected[TOTALS] = {{{0}}};
    for (unsigned i = 0; i < count; i++)
        add_totals(tasks[i], expected);
    assert_memory_equal(job->totals, expected, sizeof expected);
}

/* An image may be made between any two steps of a task's life. */
static void a_task_that_is_run_again_counts_once(void **state)
{
    for (unsigned when = 0; when < 4; when++) {
        trm_table table;
        begin(&table, 4, 2);
        for (unsigned step = 0; step < 4; step++) {
            if (step % 2 == 0)
                make_commit(0, 1, TRM_STAGE_MAP, 2, step, 10);
            else
                make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, 2, step - 1);
            apply(&table, NULL);
            if (step == when)
                go_on_from_image(&table);
        }
        make_commit(0, 1, TRM_STAGE_MAP, 2, 4, 10);
        apply(&table, NULL);
        assert_int_equal(table.refused, 0);
        assert_int_equal(table.jobs[0]->stage[0].committed, 1);
        assert_int_equal(table.jobs[0]->counters.value[0], 3);
        assert_totals(table.jobs[0], (uint32_t[]){2}, 1);
        trm_table_close(&table);
    }
}

/* Each task may leave a part in each output, or in none. */
static void parts_are_kept_by_output(void **state)
{
    static const unsigned left[] = {1, 2, 4, 7, 6, 0};
    enum { TASKS = sizeof left / sizeof left[0] };
    trm_table table;
    for (unsigned map_only = 0; map_only < 2; map_only++) {
        trm_stage_kind which = map_only ? TRM_STAGE_MAP : TRM_STAGE_REDUCE;
        begin(&table, TASKS, map_only ? 0 : TASKS);
        for (uint32_t i = 0; i < TASKS; i++) {
            make_commit_of(0, 1, which, i, 0, 100 * (i + 1), left[i]);
            apply(&table, NULL);
            go_on_from_image(&table);
        }
        const trm_table_job *job = table.jobs[0];
        assert_int_equal(trm_table_output(job).committed, TASKS);
        for (uint32_t i = 0; i < TASKS * OUTPUTS; i++) {
            uint32_t task = i / OUTPUTS, output = i % OUTPUTS;
            bool there = left[task] >> output & 1;
            assert_int_equal(job->part[i].bytes, there ? 100 * (task + 1) + output : 0);
            assert_int_equal(job->part[i].records, there ? 1 + output : 0);
            assert_int_equal(job->part[i].crc, there ? 9 + output : 0);
            assert_int_equal(job->task[job->parts_begin + task].empty, left[task] == 0);
        }
        trm_table_close(&table);
    }
}

/* Whatever the order of the tasks: to the last bit. */
static void totals_do_not_depend_on_order(void **state)
{
    static const uint32_t order[][4] = {{0, 1, 2, 3}, {3, 2, 1, 0}, {1, 3, 0, 2}};
    for (unsigned i = 0; i < sizeof order / sizeof order[0]; i++) {
        trm_table table;
        begin(&table, 4, 2);
        for (unsigned k = 0; k < 4; k++) {
            make_commit(0, 1, TRM_STAGE_MAP, order[i][k], 0, 10);
            apply(&table, NULL);
        }
        assert_totals(table.jobs[0], order[0], 4);
        trm_table_close(&table);
    }
}

static void a_map_output_of_another_launch_lives_when_it_is_adopted(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    const trm_table_stage *maps = &table.jobs[0]->stage[0];
    make_member(1, 1);
    apply(&table, NULL);
    make_member(1, 0);
    apply(&table, NULL);
    make_commit(0, 1, TRM_STAGE_MAP, 0, 1, 10); /* rank 1 */
    apply(&table, NULL);
    make_commit(0, 1, TRM_STAGE_MAP, 1, 0, 0); /* empty */
    apply(&table, NULL);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(maps->committed, 2);
    assert_int_equal(maps->live, 1);
    assert_int_equal(table.members_count, 2); /* rank 0 holds nothing, but perhaps copies */
    assert_non_null(trm_table_member(&table, 1, 1));
    make_refs(TRM_COMMAND_MOVE, 0, 2, 5, 1, 0, 1);
    apply(&table, NULL);
    assert_int_equal(maps->live, 2);
    assert_int_equal(table.jobs[0]->task[0].rank, 5);
    assert_int_equal(table.jobs[0]->task[0].epoch, 2);
    apply(&table, NULL); /* told twice */
    assert_int_equal(maps->live, 2);
    make_refs(TRM_COMMAND_LOST, 0, 2, 0, 1, 0, 1); /* the old place is lost: it does not matter */
    apply(&table, NULL);
    assert_int_equal(maps->live, 2);
    make_epoch(3); /* nothing of the first launch is of use any more */
    apply(&table, NULL);
    assert_int_equal(table.members_count, 0);
    trm_table_close(&table);
}

/* Whichever of its ranks holds one: the others may have copies. */
static void a_launch_is_remembered_as_long_as_it_holds_an_output(void **state)
{
    for (uint32_t holder = 0; holder < 3; holder++) {
        trm_table table;
        begin(&table, 4, 2);
        for (uint64_t epoch = 1; epoch <= 3; epoch++) {
            if (epoch > 1) {
                make_epoch(epoch);
                apply(&table, NULL);
            }
            for (uint32_t rank = 0; rank < 3; rank++) {
                make_member(epoch, rank);
                apply(&table, NULL);
            }
            if (epoch == 2) /* it does nothing */
                continue;
            make_commit(0, epoch, TRM_STAGE_MAP, (uint32_t)epoch, holder, 10); /* the attempt says the rank */
            apply(&table, NULL);
        }
        make_epoch(4);
        apply(&table, NULL);
        for (uint64_t epoch = 1; epoch <= 3; epoch++)
            for (uint32_t rank = 0; rank < 3; rank++)
                assert_int_equal(trm_table_member(&table, epoch, rank) != NULL, epoch != 2);
        trm_table_close(&table);
    }
}

static void masters_of_a_launch_are_counted(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    make_master(1, 3);
    apply(&table, NULL);
    apply(&table, NULL); /* told twice */
    assert_int_equal(table.epoch_masters, 1);
    assert_int_equal(table.failovers, 0);
    make_master(1, 2); /* from before */
    apply(&table, NULL);
    make_master(2, 9); /* of a launch that has not begun */
    apply(&table, NULL);
    assert_int_equal(table.epoch_masters, 1);
    make_master(1, 7);
    apply(&table, NULL);
    assert_int_equal(table.epoch_masters, 2);
    assert_int_equal(table.failovers, 1);
    assert_int_equal(table.master_term, 7);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(table.epoch_masters, 0);
    make_master(2, 1); /* a launch has terms of its own */
    apply(&table, NULL);
    assert_int_equal(table.epoch_masters, 1);
    assert_int_equal(table.masters, 3);
    assert_int_equal(table.failovers, 1);
    trm_table_close(&table);
}

/* Of the same launch or of another, be it that the log of those between is lost. */
static void no_two_masters_give_out_the_same_attempt(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    assert_int_equal(trm_table_first_attempt(&table), 0);
    uint64_t epoch = 1, term = 0, end = 0;
    for (int n = 0; n < 200; n++) {
        if (n && chance(3) == 0) {
            make_epoch(++epoch);
            apply(&table, NULL);
        }
        if (chance(10) == 0) {
            trm_table_masters_unknown(&table);
            end += TRM_TABLE_MASTERS_UNKNOWN * (uint64_t)TRM_MASTER_ATTEMPTS;
        }
        make_master(epoch, ++term);
        apply(&table, NULL);
        uint32_t first = trm_table_first_attempt(&table);
        assert_true(first >= end);
        end = (uint64_t)first + TRM_MASTER_ATTEMPTS;
    }
    trm_table_close(&table);
}

static void masters_are_bounded(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    table.masters = TRM_TABLE_MASTERS_MAX - 1;
    make_master(1, 1);
    apply(&table, NULL);
    assert_true(trm_table_first_attempt(&table) <= UINT32_MAX - TRM_MASTER_ATTEMPTS);
    uint64_t refused = table.refused;
    make_master(1, 2);
    apply(&table, NULL);
    assert_int_equal(table.masters, TRM_TABLE_MASTERS_MAX);
    assert_int_equal(table.master_term, 1);
    assert_int_equal(table.refused, refused + 1);
    trm_table_masters_unknown(&table);
    assert_int_equal(table.masters, TRM_TABLE_MASTERS_MAX);
    trm_table_close(&table);
}

/* A failure is counted once also when its attempt has a large number. */
static void failures_of_late_masters_count_once(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    make_fail(0, 1, TRM_STAGE_MAP, 0, 100 * TRM_MASTER_ATTEMPTS);
    apply(&table, NULL);
    apply(&table, NULL);
    make_fail(0, 1, TRM_STAGE_MAP, 0, 100 * TRM_MASTER_ATTEMPTS + 1);
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->task[number(0, TRM_STAGE_MAP, 0)].failures, 2);
    trm_table_close(&table);
}

static void make_skip(uint64_t epoch, uint32_t task, uint32_t record, uint32_t fence)
{
    trm_command_begin(&command, TRM_COMMAND_SKIP, 0);
    trm_skip_encode(&(trm_skip){.epoch = epoch, .task = task, .record = record, .fence = fence}, &command);
}

static void assert_skips(const trm_table *table, uint32_t task, const uint32_t *expected, unsigned count)
{
    const trm_table_skip *skips;
    assert_int_equal(trm_table_skips(table->jobs[0], task, &skips), count);
    for (unsigned i = 0; i < count; i++)
        assert_int_equal(skips[i].record, expected[i]);
}

static void skipped_records_fence_and_stay(void **state)
{
    trm_table table;
    begin(&table, 4, 2);
    make_skip(1, 2, 70, 3);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_skip(1, 2, 7, 5);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_skip(1, 1, 9, 1);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_skip(1, 2, 7, 9); /* told twice; it fences nothing any more */
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_skip(1, 4, 0, 1); /* there is no such task … */
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_skip(2, 0, 0, 1); /* … or launch */
    assert_int_equal(apply(&table, NULL), TRM_OK);
    assert_int_equal(table.refused, 3);
    assert_skips(&table, 2, (uint32_t[]){7, 70}, 2);
    assert_skips(&table, 1, (uint32_t[]){9}, 1);
    assert_skips(&table, 0, NULL, 0);

    make_commit(0, 1, TRM_STAGE_MAP, 2, 4, 100); /* it was given the record */
    assert_int_equal(apply(&table, NULL), TRM_OK);
    assert_int_equal(table.jobs[0]->stage[0].committed, 0);
    make_commit(0, 1, TRM_STAGE_MAP, 2, 5, 100);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    assert_int_equal(table.jobs[0]->stage[0].committed, 1);
    make_skip(1, 2, 8, 9); /* what is committed has its records */
    assert_int_equal(apply(&table, NULL), TRM_OK);
    assert_int_equal(table.refused, 5);

    /* A later launch makes the output again from the same records. */
    make_epoch(2);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    make_refs(TRM_COMMAND_LOST, 0, 2, 0, 1, 2, 5);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    assert_int_equal(table.jobs[0]->task[number(0, TRM_STAGE_MAP, 2)].state, TRM_TASK_PENDING);
    assert_skips(&table, 2, (uint32_t[]){7, 70}, 2);
    trm_table_close(&table);
}

static void a_task_has_attempt_numbers_for_any_number_of_skips(void **state)
{
    trm_table table;
    uint32_t expected[1000];
    begin(&table, 2, 1);
    for (uint32_t i = 0; i < 1000; i++) {
        expected[i] = i + 1;
        assert_true(7 * i + 900 < trm_table_first_attempt(&table) + TRM_MASTER_ATTEMPTS);
        make_skip(1, 1, 1000 - i, 7 * i);
        assert_int_equal(apply(&table, NULL), TRM_OK);
    }
    assert_skips(&table, 1, expected, 1000);
    trm_table_close(&table);
}

static void a_job_is_done_when_its_parts_are_in_place(void **state)
{
    trm_table table;
    begin(&table, 1, 2);
    make_commit(0, 1, TRM_STAGE_REDUCE, 0, 0, 10);
    apply(&table, NULL);
    make_published(0, 1, 0);
    apply(&table, NULL);
    make_published(0, 1, 1); /* not committed */
    apply(&table, NULL);
    make_finish(0, 1, TRM_JOB_DONE, "early");
    apply(&table, NULL);
    assert_int_equal(table.refused, 2);
    make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, 0, 0); /* parts are never lost */
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->stage[1].published, 1);
    make_commit(0, 1, TRM_STAGE_REDUCE, 1, 0, 10);
    apply(&table, NULL);
    make_published(0, 1, 1);
    apply(&table, NULL);
    make_finish(0, 1, TRM_JOB_DONE, "done");
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->state, TRM_JOB_DONE);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->state, TRM_JOB_DONE);
    trm_table_close(&table);
}

static void a_failed_job_may_be_tried_again(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    make_finish(0, 1, TRM_JOB_FAILED, "the kernel crashed");
    apply(&table, NULL);
    assert_string_equal(table.jobs[0]->text, "the kernel crashed");
    make_commit(0, 1, TRM_STAGE_MAP, 0, 0, 0);
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->stage[0].committed, 0);
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(table.jobs[0]->state, TRM_JOB_RUNNING);
    assert_null(table.jobs[0]->text);
    trm_table_close(&table);
}

static void make_random_command(const trm_table *table)
{
    uint64_t epoch = table->epoch ? table->epoch - (chance(8) == 0) : 0;
    epoch = epoch ? epoch : 1;
    uint32_t job = chance(3), task = chance(9), attempt = chance(4);
    trm_stage_kind kind = chance(2) ? TRM_STAGE_MAP : TRM_STAGE_REDUCE;
    uint64_t ref_epoch = epoch - (epoch > 1 && chance(3) == 0);
    switch (chance(22)) {
    case 21:
        make_skip(epoch, task, chance(20), attempt);
        break;
    case 20:
        make_master(epoch, chance(12));
        break;
    case 0:
        make_epoch(table->epoch + chance(2));
        if (table->epoch == 0)
            make_epoch(1);
        break;
    case 1:
        make_submit_of(table->jobs_count < JOBS_MAX ? table->jobs_count : 0, chance(9),
                       chance(3) ? chance(9) : 0, 1 + chance(TRM_OUTPUTS_MAX));
        break;
    case 2:
        make_member(epoch, chance(5));
        break;
    case 4:
        if (chance(4) == 0)
            make_finish(job, epoch, chance(2) ? TRM_JOB_DONE : TRM_JOB_FAILED, "so");
        else
            make_member(epoch, chance(5));
        break;
    case 5:
    case 6:
        make_fail(job, epoch, kind, task, attempt);
        break;
    case 7:
    case 8:
        make_refs(TRM_COMMAND_LOST, job, epoch, 0, ref_epoch, task, attempt);
        break;
    case 9:
    case 10:
        make_refs(TRM_COMMAND_MOVE, job, epoch, chance(5), ref_epoch, task, attempt);
        break;
    case 11:
    case 12:
    case 13:
        make_published(job, epoch, task);
        break;
    default:
        make_commit_of(job, epoch, kind, task, attempt, chance(3) * 100, chance(1u << TRM_OUTPUTS_MAX));
        break;
    }
}

static void assert_sums(const trm_table *table)
{
    for (uint32_t j = 0; j < table->jobs_count; j++)
        for (uint32_t s = 0; s < table->jobs[j]->stages.count; s++) {
            const trm_table_job *job = table->jobs[j];
            uint32_t committed = 0, live = 0, published = 0;
            for (uint32_t i = job->stages.at[s].begin; i < job->stages.at[s].end; i++) {
                committed += job->task[i].state != TRM_TASK_PENDING;
                published += job->task[i].state == TRM_TASK_PUBLISHED;
                live += job->task[i].state != TRM_TASK_PENDING && job->task[i].epoch == table->epoch;
            }
            assert_int_equal(job->stage[s].committed, committed);
            assert_int_equal(job->stage[s].published, published);
            assert_int_equal(job->stage[s].live, live);
        }
}

/* Counters and totals are applied with the first commit of a task or never: an output that is lost and
 * made again adds none. */
typedef struct tally {
    uint64_t accepted[3];
    trm_exact_total totals[3][TOTALS];
    bool counted[3][32];
} tally;

static void on_committed(void *context, uint32_t job, const trm_commit *commit, bool accepted)
{
    tally *self = context;
    bool *counted = &self->counted[job][commit->task];
    if (accepted && !*counted) {
        self->accepted[job] += commit->counters.value[0];
        add_totals(commit->task, self->totals[job]);
    }
    *counted |= accepted;
}

static void replicas_are_equal_bytes(void **state)
{
    for (int round = 0; round < 60; round++) {
        trm_table one, two;
        tally counts = {0};
        trm_table_watch watch = {.committed = on_committed, .context = &counts};
        trm_table_init(&one);
        trm_table_init(&two);
        trm_writer image, other;
        trm_writer_init(&image);
        trm_writer_init(&other);
        for (int i = 0; i < 300; i++) {
            make_random_command(&one);
            assert_int_equal(apply(&one, &watch), TRM_OK);
            assert_int_equal(apply(&two, NULL), TRM_OK);
            if (chance(20))
                continue;
            assert_sums(&one);
            trm_writer_reset(&image);
            trm_writer_reset(&other);
            trm_table_encode(&one, &image);
            trm_table_encode(&two, &other);
            assert_int_equal(image.len, other.len);
            assert_memory_equal(image.data, other.data, image.len);
            trm_table_close(&two); /* the second goes on from the image */
            assert_int_equal(trm_table_decode(&two, image.data, image.len, NULL), TRM_OK);
        }
        for (uint32_t j = 0; j < one.jobs_count && j < 3; j++) {
            assert_true(one.jobs[j]->counters.value[0] == counts.accepted[j]);
            assert_memory_equal(one.jobs[j]->totals, counts.totals[j], sizeof counts.totals[j]);
        }
        trm_table_close(&one);
        trm_table_close(&two);
        trm_writer_close(&image);
        trm_writer_close(&other);
    }
}

static void a_cut_command_changes_nothing(void **state)
{
    trm_table table;
    begin(&table, 8, 2);
    trm_writer image, after;
    trm_writer_init(&image);
    trm_writer_init(&after);
    trm_table_encode(&table, &image);
    uint32_t previous = 0;
    trm_command_begin(&command, TRM_COMMAND_COMMIT, 0);
    trm_put_varint(&command, 1);
    size_t whole[4] = {command.len};
    for (uint32_t i = 0; i < 3; i++) {
        trm_commit commit = {.task = i * 2, .output[0].bytes = 1 + i};
        commit.counters.value[3] = 1000;
        trm_commit_encode(&commit, &previous, &command);
        whole[i + 1] = command.len;
    }
    for (size_t len = 0; len < command.len; len++) {
        if (len == whole[0] || len == whole[1] || len == whole[2])
            continue; /* shorter lists, and well-formed */
        assert_int_equal(trm_table_apply(&table, command.data, len, NULL, NULL), TRM_ECORRUPT);
        trm_writer_reset(&after);
        trm_table_encode(&table, &after);
        assert_int_equal(after.len, image.len);
        assert_memory_equal(after.data, image.data, image.len);
    }
    for (size_t len = 0; len < image.len; len++) {
        trm_table untouched = {0};
        image.data[len] ^= 0x10;
        assert_int_not_equal(trm_table_decode(&untouched, image.data, image.len, NULL), TRM_OK);
        image.data[len] ^= 0x10;
        assert_null(untouched.jobs);
    }
    trm_writer_close(&image);
    trm_writer_close(&after);
    trm_table_close(&table);
}

static void a_small_task_is_a_few_bytes_in_the_log(void **state)
{
    uint32_t previous = 0;
    trm_command_begin(&command, TRM_COMMAND_COMMIT, 0);
    trm_put_varint(&command, 1);
    for (uint32_t i = 0; i < 10000; i++) {
        trm_commit commit = {.task = 500000 + i, .rank = i & 1};
        commit.counters.value[TRM_COUNTER_MAP_RECORDS_IN] = 1;
        trm_commit_encode(&commit, &previous, &command);
    }
    assert_true(command.len < 10000 * 8);
}

/* By stage, as bits. */
static unsigned wanted(const trm_table_job *job)
{
    unsigned bits = 0;
    for (uint32_t i = 0; i < job->stages.count; i++)
        bits |= (unsigned)trm_table_wants(job, i) << i;
    return bits;
}

/* Three stages, each of which reads the one before it: what is lost is wanted as long as somebody who reads
 * it is to be run, and is wanted himself. */
static void what_is_lost_is_wanted_upward(void **state)
{
    enum { FIRST = 0, SECOND = 2, LAST = 4, TASKS = 6 };
    trm_table table;
    trm_identity identity = {.name = "chain", .tasks = 2, .partitions = 2, .outputs = 1, .plan_crc = 5};
    trm_table_init(&table);
    make_epoch(1);
    apply(&table, NULL);
    stages_of[0] = (trm_stages){.at = stage_room[0]};
    put_stage(&stages_of[0], TRM_STAGE_MAP, 2, 2, 0, 0);
    put_stage(&stages_of[0], TRM_STAGE_REDUCE, 2, 2, 0, 1);
    put_stage(&stages_of[0], TRM_STAGE_REDUCE, 2, 0, 1, 2);
    trm_command_begin(&command, TRM_COMMAND_SUBMIT, 0);
    trm_identity_encode(&identity, &command);
    trm_stages_encode(&stages_of[0], &command);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    const trm_table_job *job = table.jobs[0];
    assert_int_equal(wanted(job), 7);
    assert_true(trm_table_has_inputs(job, 0) && !trm_table_has_inputs(job, 1));
    for (uint32_t i = 0; i < TASKS; i++) {
        make_commit(0, 1, TRM_STAGE_MAP, i, 0, 10);
        apply(&table, NULL);
        assert_int_equal(trm_table_has_inputs(job, 1), i >= SECOND - 1);
        assert_int_equal(trm_table_has_inputs(job, 2), i >= LAST - 1);
        assert_int_equal(wanted(job), i >= TASKS - 1 ? 4 : i >= LAST - 1 ? 6 : 7);
    }
    make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, SECOND, 0); /* nobody reads it any more */
    apply(&table, NULL);
    assert_int_equal(wanted(job), 4);
    trm_table_close(&table);
}

/* They stay over launches, as parts do. */
static void split_points_are_made_once(void **state)
{
    trm_table table;
    trm_identity identity = {.name = "sort", .tasks = 2, .partitions = 2, .outputs = 1, .sorted = true};
    trm_table_init(&table);
    make_epoch(1);
    apply(&table, NULL);
    stages_of[0] = (trm_stages){.at = stage_room[0]};
    put_stage(&stages_of[0], TRM_STAGE_SAMPLE, 2, 1, 0, 0);
    put_stage(&stages_of[0], TRM_STAGE_SPLIT, 1, 0, 0, 1);
    put_stage(&stages_of[0], TRM_STAGE_MAP, 2, 2, 1, 2);
    put_stage(&stages_of[0], TRM_STAGE_REDUCE, 2, 0, 2, 3);
    trm_command_begin(&command, TRM_COMMAND_SUBMIT, 0);
    trm_identity_encode(&identity, &command);
    trm_stages_encode(&stages_of[0], &command);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    const trm_table_job *job = table.jobs[0];
    make_member(1, 0);
    apply(&table, NULL);
    for (uint32_t i = 0; i < 3; i++) {
        assert_false(trm_table_has_inputs(job, 2));
        make_commit(0, 1, TRM_STAGE_SAMPLE, i, 0, 10);
        apply(&table, NULL);
    }
    assert_int_equal(job->split_points_crc, 9);
    assert_int_equal(wanted(job), 2 + 4 + 8); /* the samples are not, any more */
    make_epoch(2);
    apply(&table, NULL);
    assert_int_equal(table.members_count, 0); /* nor where they are */
    go_on_from_image(&table);
    job = table.jobs[0];
    assert_int_equal(job->split_points_crc, 9);
    assert_true(trm_table_has_inputs(job, 2));
    make_refs(TRM_COMMAND_LOST, 0, 2, 0, 1, 2, 0);
    apply(&table, NULL);
    assert_true(trm_table_has_inputs(job, 2));
    trm_table_close(&table);
}

/* Commits an attempt with one kept file, or with none. */
static void commit_keeping(trm_table *table, uint32_t task, uint32_t attempt, const char *name)
{
    uint32_t previous = 0;
    trm_writer list = {0};
    trm_kept_file file = {.bytes = 3};
    snprintf(file.name, sizeof file.name, "%s", name);
    if (*name)
        trm_kept_file_encode(&file, &list);
    trm_commit commit = {.task = task, .attempt = attempt, .kept = list.data, .kept_len = (uint32_t)list.len};
    commit.output[0].bytes = 10;
    trm_command_begin(&command, TRM_COMMAND_COMMIT, 0);
    trm_put_varint(&command, 1);
    trm_commit_encode(&commit, &previous, &command);
    assert_int_equal(apply(table, NULL), TRM_OK);
    trm_writer_close(&list);
}

static void assert_keeps(const trm_table *table, uint32_t task, uint32_t attempt, const char *name)
{
    trm_reader in;
    trm_kept_file file;
    const trm_kept_list *list = trm_table_kept(table->jobs[0], task);
    assert_non_null(list);
    assert_int_equal(list->attempt, attempt);
    trm_reader_init(&in, list->bytes, list->len);
    assert_true(trm_kept_file_next(&file, &in));
    assert_string_equal(file.name, name);
}

static void lose(trm_table *table, uint32_t task, uint32_t attempt)
{
    make_refs(TRM_COMMAND_LOST, 0, 1, 0, 1, task, attempt);
    assert_int_equal(apply(table, NULL), TRM_OK);
}

static void kept_files_are_those_of_the_last_attempt_that_counts(void **state)
{
    trm_table table;
    begin(&table, 2, 1);
    commit_keeping(&table, 0, 0, "first");
    commit_keeping(&table, 0, 1, "speculative");
    lose(&table, 0, 0);
    go_on_from_image(&table);
    assert_keeps(&table, 0, 0, "first");
    commit_keeping(&table, 0, 2, "again");
    assert_keeps(&table, 0, 2, "again");

    commit_keeping(&table, 1, 0, "withdrawn");
    lose(&table, 1, 0);
    commit_keeping(&table, 1, 1, "");
    assert_null(trm_table_kept(table.jobs[0], 1));
    trm_table_close(&table);
}

static void kept_files_do_not_change_after_the_last_part(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    commit_keeping(&table, 0, 0, "first");
    lose(&table, 0, 0);
    commit_keeping(&table, 1, 0, "");
    commit_keeping(&table, 0, 1, "late");
    assert_int_equal(table.refused, 0);
    assert_keeps(&table, 0, 0, "first");
    trm_table_close(&table);
}

static void commit_and_reload(trm_table *table, const trm_commit *commit)
{
    trm_command_begin(&command, TRM_COMMAND_COMMIT, 0);
    trm_put_varint(&command, 1);
    trm_commit_encode(commit, &(uint32_t){0}, &command);
    assert_int_equal(apply(table, NULL), TRM_OK);
    go_on_from_image(table);
}

static void a_member_counts_its_failures_since_its_last_commit(void **state)
{
    trm_table table;
    begin(&table, 3, 1);
    make_member(1, 1);
    apply(&table, NULL);
    for (uint32_t i = 1; i <= UINT8_MAX + 1; i++) {
        make_fail(0, 1, TRM_STAGE_MAP, 0, i);
        apply(&table, NULL);
        apply(&table, NULL); /* a duplicate */
        assert_int_equal(table.members[0].failures, i < UINT8_MAX ? i : UINT8_MAX);
    }
    commit_and_reload(&table, &(trm_commit){.task = 0, .rank = 0});
    commit_and_reload(
        &table, &(trm_commit){.task = 1, .rank = 1, .counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED] = 1});
    assert_true(table.members[0].failures == UINT8_MAX && !table.members[0].has_committed);
    commit_and_reload(&table, &(trm_commit){.task = 2, .rank = 1});
    assert_true(table.members[0].failures == 0 && table.members[0].has_committed);
    trm_table_close(&table);
}

static void a_snapshot_remembers_that_tasks_have_own_files(void **state)
{
    trm_table table;
    begin(&table, 1, 1);
    go_on_from_image(&table);
    assert_false(table.has_own_files);
    trm_command_begin(&command, TRM_COMMAND_OWN_FILES, 0);
    assert_int_equal(apply(&table, NULL), TRM_OK);
    go_on_from_image(&table);
    assert_true(table.has_own_files);
    trm_table_close(&table);
}

/* Commits a task of a job with one map, whose attempt `read` a reduce has read. `version` is the run's
 * checksum and the task's total. Returns whether the table accepts it. */
static bool commit_version(trm_table *table, uint32_t task, uint32_t version, uint32_t read)
{
    trm_exact_total total = {{0}};
    trm_writer totals = {0};
    trm_total_add(&total, version);
    trm_totals_encode(&total, 1, &totals);
    trm_commit commit = {.task = task,
                         .attempt = table->jobs[0]->task[task].attempt,
                         .output[0] = {.bytes = 1, .checksum = TRM_CHECKSUM_MARK | version},
                         .counters.value[TRM_COUNTER_SPILLS] = 1,
                         .totals = totals.data,
                         .totals_len = (uint32_t)totals.len,
                         .read_attempts = task ? trm_versions_add(0, 0, read) : 0};
    uint64_t refused = table->refused;
    commit_and_reload(table, &commit);
    trm_writer_close(&totals);
    return table->refused == refused;
}

static void begin_with_lost_map(trm_table *table)
{
    begin(table, 1, 2);
    assert_true(commit_version(table, 0, 1, 0));
    assert_true(commit_version(table, 1, 10, 0));
    lose(table, 0, 0);
}

static void a_changed_map_withdraws_its_readers_and_their_totals(void **state)
{
    trm_table table;
    begin_with_lost_map(&table);
    assert_true(commit_version(&table, 0, 2, 0));
    assert_int_equal(table.jobs[0]->task[1].state, TRM_TASK_PENDING);
    assert_false(commit_version(&table, 2, 100, 0)); /* its rank still had the old run */
    assert_true(commit_version(&table, 2, 200, 1));
    assert_true(commit_version(&table, 1, 20, 1));
    assert_true(trm_total_round(&table.jobs[0]->totals[0]) == 222);
    assert_int_equal(table.jobs[0]->counters.value[TRM_COUNTER_SPILLS], 3);
    trm_table_close(&table);
}

static void readers_of_an_equal_repeat_may_read_either_attempt(void **state)
{
    trm_table table;
    begin_with_lost_map(&table);
    assert_true(commit_version(&table, 0, 1, 0));
    assert_true(commit_version(&table, 2, 100, 0));
    assert_int_equal(table.jobs[0]->stage[1].committed, 2);
    assert_true(trm_total_round(&table.jobs[0]->totals[0]) == 111);
    trm_table_close(&table);
}

static void a_changed_map_is_refused_after_the_last_part(void **state)
{
    trm_table table;
    begin_with_lost_map(&table);
    assert_true(commit_version(&table, 2, 100, 0));
    assert_false(commit_version(&table, 0, 2, 0));
    assert_true(trm_total_round(&table.jobs[0]->totals[0]) == 111);
    trm_table_close(&table);
}

static void a_map_of_an_earlier_release_is_not_known_to_be_equal(void **state)
{
    trm_table table;
    begin(&table, 1, 2);
    commit_and_reload(&table, &(trm_commit){.task = 0, .output[0].bytes = 1});
    commit_and_reload(&table, &(trm_commit){.task = 1, .output[0].bytes = 1});
    lose(&table, 0, 0);
    assert_true(commit_version(&table, 0, 1, 0));
    assert_int_equal(table.jobs[0]->stage[1].committed, 0);
    trm_table_close(&table);
}

int main(int argc, char **argv)
{
    const char *given = argc > 1 ? argv[1] : getenv("TRM_TEST_SEED");
    seed = given ? strtoull(given, NULL, 0) : 0x9e3779b97f4a7c15ull;
    printf("seed %llu: replay with %s %llu\n", (unsigned long long)seed, argv[0], (unsigned long long)seed);
    seed |= 1;
    trm_writer_init(&command);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_attempt_of_a_task_is_committed),
        cmocka_unit_test(an_old_epoch_changes_nothing),
        cmocka_unit_test(failures_count_once_and_begin_again_with_a_launch),
        cmocka_unit_test(a_lost_output_goes_back_and_its_attempts_are_fenced),
        cmocka_unit_test(a_task_that_is_run_again_counts_once),
        cmocka_unit_test(parts_are_kept_by_output),
        cmocka_unit_test(kept_files_are_those_of_the_last_attempt_that_counts),
        cmocka_unit_test(kept_files_do_not_change_after_the_last_part),
        cmocka_unit_test(a_member_counts_its_failures_since_its_last_commit),
        cmocka_unit_test(a_snapshot_remembers_that_tasks_have_own_files),
        cmocka_unit_test(a_changed_map_withdraws_its_readers_and_their_totals),
        cmocka_unit_test(readers_of_an_equal_repeat_may_read_either_attempt),
        cmocka_unit_test(a_changed_map_is_refused_after_the_last_part),
        cmocka_unit_test(a_map_of_an_earlier_release_is_not_known_to_be_equal),
        cmocka_unit_test(totals_do_not_depend_on_order),
        cmocka_unit_test(a_map_output_of_another_launch_lives_when_it_is_adopted),
        cmocka_unit_test(a_launch_is_remembered_as_long_as_it_holds_an_output),
        cmocka_unit_test(masters_of_a_launch_are_counted),
        cmocka_unit_test(no_two_masters_give_out_the_same_attempt),
        cmocka_unit_test(masters_are_bounded),
        cmocka_unit_test(failures_of_late_masters_count_once),
        cmocka_unit_test(skipped_records_fence_and_stay),
        cmocka_unit_test(a_task_has_attempt_numbers_for_any_number_of_skips),
        cmocka_unit_test(a_job_is_done_when_its_parts_are_in_place),
        cmocka_unit_test(a_failed_job_may_be_tried_again),
        cmocka_unit_test(what_is_lost_is_wanted_upward),
        cmocka_unit_test(split_points_are_made_once),
        cmocka_unit_test(replicas_are_equal_bytes),
        cmocka_unit_test(a_cut_command_changes_nothing),
        cmocka_unit_test(a_small_task_is_a_few_bytes_in_the_log),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    trm_writer_close(&command);
    return failed;
}
