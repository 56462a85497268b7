/* jobs/table, table_image, command: one history with every kind of command and distinct values in every
 * field. Each step is also tried truncated, repeated, stale, from a snapshot and without memory. */
#include "jobs/table/table.h"
#include "runtime/base/crc32c.h"
#include "tests/support/nth_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define EPOCH 7u
#define RANK (TRM_RANKS_MAX - 1)

static trm_writer history[96], image;
static unsigned steps;
static trm_table table, other;

static const trm_identity identity = {.kernel = "/k.so",
                                      .name = "job",
                                      .kernel_crc = 0xf1000001,
                                      .params_hash = 0xf2ull << 56,
                                      .plan_crc = 0xf3000003,
                                      .tasks = 5,
                                      .partitions = 6,
                                      .asked_partitions = TRM_PARTITIONS_MAX,
                                      .asked_split_bytes = 9ull << 32,
                                      .metadata_crc = 0xf4000004,
                                      .outputs = 2,
                                      .totals = 3,
                                      .without_input = true,
                                      .pack = TRM_PACK_LAST};

/* A driver makes a data set (call 1), shares it, replaces it twice (2, 3) and writes it out (4). */
#define READS(number) .edges = 1, .edge[0].stage = number
static trm_stage all[16] = {
    {.kind = TRM_STAGE_DRIVER, .end = 1},
    {.kind = TRM_STAGE_MAP, .begin = 1, .end = 3, .call = 1, .partitions = 1, .names = 1},
    {.kind = TRM_STAGE_SIDE, .begin = 3, .end = 4, READS(1)},
    {.kind = TRM_STAGE_DRIVER, .begin = 4, .end = 5, READS(2)},
    {.kind = TRM_STAGE_REDUCE, .begin = 5, .end = 6, .call = 2, .partitions = 1, .names = 1, READS(1)},
    {.kind = TRM_STAGE_REDUCE, .begin = 6, .end = 7, .call = 3, .partitions = 1, .names = 1, READS(4)},
    {.kind = TRM_STAGE_DRIVER, .begin = 7, .end = 8, READS(5)},
    {.kind = TRM_STAGE_SIDE, .begin = 8, .end = 9, READS(5)},
    {.kind = TRM_STAGE_MAP, .begin = 9, .end = 10, .call = 4, .sides = 1, .side = {7}}};
static trm_stages stages = {.at = all};

/* ---- The history -------------------------------------------------------------------------------- */

static trm_writer *add(trm_command_type type)
{
    trm_command_begin(&history[steps], type, 0);
    return &history[steps++];
}

static trm_writer *add_list(trm_command_type type)
{
    trm_put_varint(add(type), EPOCH);
    return &history[steps - 1];
}

/* A driver adds `calls`, and the stages up to `stages_end`. */
static void add_commit(uint32_t task, uint32_t attempt, uint32_t calls, uint32_t stages_end)
{
    trm_writer totals = {0}, asked = {0};
    trm_exact_total added[3] = {{{0}}};
    trm_call call[2] = {{.totals = 1, .totals_count = 2}, {.totals = 1, .totals_count = 2}};
    trm_total_add(&added[2], task + 0.5);
    trm_totals_encode(added, 3, &totals);
    if (calls) {
        uint32_t first = stages.count;
        stages.count = stages_end;
        trm_asked_encode(&(trm_calls){.count = calls, .at = call}, &stages, first, &asked);
    }
    trm_commit commit = {.task = task,
                         .attempt = attempt,
                         .rank = RANK,
                         .output = {{5ull << 32, 6ull << 32, 7, 0}, {8, 9, 10, 0}},
                         .counters.value[1] = 1ull << 33,
                         .totals = totals.data,
                         .totals_len = (uint32_t)totals.len,
                         .partitions = {.bytes = (const uint8_t[]){0, 0}, .len = 2},
                         .asked = asked.data,
                         .asked_len = (uint32_t)asked.len};
    trm_commit_encode(&commit, &(uint32_t){0}, add_list(TRM_COMMAND_COMMIT));
    trm_writer_close(&totals);
    trm_writer_close(&asked);
}

static void add_ref(trm_command_type type, uint32_t task, uint32_t attempt)
{
    trm_writer *out = add_list(type);
    if (type == TRM_COMMAND_MOVE)
        trm_put_varint(out, RANK - 1);
    trm_output_ref_encode(&(trm_output_ref){EPOCH, task, attempt}, &(uint32_t){0}, out);
}

static void add_fail(uint32_t task, uint32_t attempt)
{
    trm_failure_encode(&(trm_failure){EPOCH, task, attempt, RANK, TRM_EIO}, add(TRM_COMMAND_FAIL));
}

static void add_skip(uint32_t task, uint32_t record, uint32_t fence)
{
    trm_skip_encode(&(trm_skip){EPOCH, task, record, fence}, add(TRM_COMMAND_SKIP));
}

static void add_published(uint32_t task)
{
    trm_task_number_encode(task, &(uint32_t){0}, add_list(TRM_COMMAND_PUBLISHED));
}

static void add_finish(trm_job_state state)
{
    trm_finish_encode(&(trm_finish){EPOCH, state, 255, 3ull << 40, "why"}, add(TRM_COMMAND_FINISH));
}

static void add_epoch(uint64_t epoch)
{
    trm_epoch_encode(&(trm_epoch){epoch, TRM_RANKS_MAX, 2ull << 40}, add(TRM_COMMAND_EPOCH));
}

static void add_submit(const trm_stages *of)
{
    trm_identity_encode(&identity, add(TRM_COMMAND_SUBMIT));
    trm_stages_encode(of, &history[steps - 1]);
}

static unsigned submitted, half_mapped, mapped, finished; /* numbers of steps */

static void make_history(void)
{
    steps = 0;
    stages.count = 1;
    add_epoch(EPOCH - 1);
    trm_mastership_encode(&(trm_mastership){EPOCH - 1, 1}, add(TRM_COMMAND_MASTER));
    add_submit(&stages);
    add_epoch(EPOCH);
    for (uint64_t term = 1; term < 3; term++)
        trm_mastership_encode(&(trm_mastership){EPOCH, term << 32}, add(TRM_COMMAND_MASTER));
    for (uint32_t i = 0; i < 17; i++)
        trm_member_encode(&(trm_member){EPOCH, RANK - i * 5 % 17, 1ull << 32, "h", "/s", 0, false},
                          add(TRM_COMMAND_MEMBER));
    submitted = steps;
    add_commit(0, 0, 1, 4);
    add_fail(1, 70000);
    for (uint32_t i = 0; i <= TRM_ORDER_SKIPS_MAX; i++)
        add_skip(i ? 1 : 2, i ? i * 5 % 16 : 15, 80000 - i);
    add_commit(2, 90000, 0, 0);
    half_mapped = steps;
    add_ref(TRM_COMMAND_MOVE, 2, 90000);
    add_ref(TRM_COMMAND_LOST, 2, 90000);
    add_commit(2, 90001, 0, 0);
    add_commit(1, 90002, 0, 0);
    mapped = steps;
    for (uint32_t task = 3; task < 10; task++)
        add_commit(task, 0, task == 4 ? 2 : task == 7, task == 4 ? 7 : 9);
    add_published(9);
    add_finish(TRM_JOB_DONE);
    finished = steps;
    add_epoch(EPOCH + 1);
}

static trm_status apply(trm_table *to, unsigned step)
{
    return trm_table_apply(to, history[step].data, history[step].len, NULL, NULL);
}

static void replay(trm_table *to, unsigned end)
{
    trm_table_close(to);
    for (unsigned i = 0; i < end; i++)
        assert_int_equal(apply(to, i), TRM_OK);
    assert_true(to->applied == end && !to->refused);
}

static void take_image(void)
{
    trm_writer_reset(&image);
    trm_table_encode(&table, &image);
}

static trm_status restore(void)
{
    trm_table_close(&other);
    return trm_table_decode(&other, image.data, image.len, NULL);
}

#define SAME(field) assert_true(!memcmp(&a->field, &b->field, sizeof a->field))
#define SAME_ITEMS(field, count)                                                                             \
    assert_true(!(size_t){count} || !memcmp(a->field, b->field, (count) * sizeof *a->field))

static void assert_same_job(const trm_table_job *a, const trm_table_job *b)
{
    SAME(identity), SAME(state), SAME(exit_code), SAME(submitted_epoch), SAME(finished_ms), SAME(counters);
    SAME(stages.count), SAME(calls.count), SAME(tasks), SAME(parts_begin), SAME(skips_count);
    SAME_ITEMS(stage, a->stages.count), SAME_ITEMS(use, a->stages.count), SAME_ITEMS(task, a->tasks);
    SAME_ITEMS(skips, a->skips_count), SAME_ITEMS(totals, 3), SAME_ITEMS(calls.total, a->calls.totals_count);
    assert_string_equal(a->text ? a->text : "-", b->text ? b->text : "-");
    for (uint32_t i = 0; i < 2 * (a->tasks - a->parts_begin); i++)
        SAME(part[i].bytes), SAME(part[i].records), SAME(part[i].crc);
}

/* Field by field, because two snapshots are also equal if both lack something. */
static void assert_same(void)
{
    const trm_table *a = &table, *b = &other;
    SAME(epoch), SAME(epoch_ranks), SAME(epoch_ms), SAME(epoch_masters), SAME(masters), SAME(master_term);
    SAME(failovers), SAME(jobs_count), SAME(members_count), SAME_ITEMS(members, a->members_count);
    if (a->jobs_count)
        assert_same_job(a->jobs[0], b->jobs[0]);
}

static void assert_refused(unsigned step)
{
    take_image();
    assert_int_equal(restore(), TRM_OK);
    assert_int_equal(apply(&other, step), TRM_OK);
    assert_true(other.refused == table.refused + 1 && other.applied == table.applied + 1);
    assert_same();
}

static int tear_down(void **state)
{
    trm_table_close(&table);
    trm_table_close(&other);
    trm_writer_close(&image);
    for (unsigned i = 0; i < sizeof history / sizeof history[0]; i++)
        trm_writer_close(&history[i]);
    return 0;
}

/* ---- Commands ----------------------------------------------------------------------------------- */

static void every_field_reaches_the_table(void **state)
{
    make_history();
    replay(&table, finished);
    const trm_table_job *job = table.jobs[0];
    const trm_member *member = trm_table_member(&table, EPOCH, RANK - 16);
    trm_table_stage maps = trm_table_kind(job, TRM_STAGE_MAP);
    assert_memory_equal(&job->identity, &identity, sizeof identity);
    assert_true(table.epoch_ranks == TRM_RANKS_MAX && table.epoch_ms == 2ull << 40 &&
                table.master_term == 2ull << 32);
    assert_true(member->pid == 1ull << 32 && !strcmp(member->host, "h") && !strcmp(member->run_store, "/s"));
    assert_false(trm_table_member(&table, EPOCH, 0) || trm_table_member(&table, EPOCH - 1, RANK - 16));
    assert_true(job->submitted_epoch == EPOCH - 1 && job->finished_ms == 3ull << 40 && job->exit_code == 255);
    assert_true(job->task[1].rank == RANK && job->task[1].failed_high == 70001 && !job->split_points_crc);
    assert_true(maps.tasks == 3 && maps.committed == 3 && maps.live == 1 && maps.counted == 3);
    assert_true(maps.published == 1 && maps.failures == 1 && maps.lost == 1);
    assert_true(job->counters.value[1] == 10ull << 33 && job->calls.total[1] == 1.5 + 2.5);
    apply(&table, finished);
    assert_true(!table.members_count && !table.master_term && !strcmp(job->text, "why"));
}

/* A job is resumed from what an older build wrote. If this fails, increment the version of the format. */
static void the_formats_change_only_with_their_versions(void **state)
{
    uint32_t commands = 0, images = 0;
    make_history();
    replay(&table, 0);
    for (unsigned step = 0; step < steps; step++) {
        apply(&table, step);
        take_image();
        commands = trm_crc32c(commands, history[step].data, history[step].len);
        if (step < mapped - 1) /* the results of calls are in the machine's byte order */
            images = trm_crc32c(images, image.data, image.len - 4);
    }
    assert_int_equal((uint64_t)commands << 32 | images, 0x29496a5b0c7d88bc);
    history[0].data[0]++;
    assert_int_equal(apply(&table, 0), TRM_EVERSION);
    image.data[4] = TRM_TABLE_VERSION_MIN - 1;
    assert_int_equal(restore(), TRM_EVERSION);
    image.data[0]--;
    assert_int_equal(restore(), TRM_ECORRUPT);
}

static void a_malformed_or_repeated_command_changes_nothing(void **state)
{
    make_history();
    replay(&table, 0);
    for (unsigned step = 0; step < steps; step++) {
        trm_writer *it = &history[step];
        size_t whole = it->len;
        unsigned well_formed = 0;
        replay(&other, step);
        trm_put_u8(it, 0x80);
        assert_int_equal(apply(&other, step), TRM_ECORRUPT);
        for (it->len = 0; it->len < whole; it->len++)
            well_formed += apply(&other, step) != TRM_ECORRUPT;
        assert_true(well_formed <= 1 && other.applied == step + well_formed); /* an empty list */
        assert_same();
        apply(&table, step);
        if (it->data[1] != TRM_COMMAND_MOVE)
            assert_refused(step);
    }
}

static void impossible_values_are_malformed(void **state)
{
    trm_stages called = {.count = 1, .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .end = 1, .call = 1}}};
    trm_stages behind_driver = {.count = 2,
                                .at = (trm_stage[]){{.kind = TRM_STAGE_DRIVER, .end = 1},
                                                    {.kind = TRM_STAGE_MAP, .begin = 1, .end = 2}}};
    make_history();
    replay(&table, half_mapped);
    steps = 0;
    add_epoch(0);
    add_epoch(1ull << 32);
    add_finish(TRM_JOB_RUNNING);
    add_finish((trm_job_state)3);
    add_submit(&called);
    add_submit(&behind_driver);
    stages.count = 1;
    trm_identity_encode(&(trm_identity){.outputs = 0}, add(TRM_COMMAND_SUBMIT));
    trm_stages_encode(&stages, &history[steps - 1]);
    trm_failure_encode(&(trm_failure){.epoch = EPOCH, .status = TRM_OK}, add(TRM_COMMAND_FAIL));
    trm_failure_encode(&(trm_failure){.epoch = EPOCH, .status = 15}, add(TRM_COMMAND_FAIL));
    trm_member_encode(&(trm_member){.epoch = EPOCH, .rank = RANK + 1}, add(TRM_COMMAND_MEMBER));
    trm_commit_encode(&(trm_commit){.rank = RANK + 1}, &(uint32_t){0}, add_list(TRM_COMMAND_COMMIT));
    trm_put_varint(add_list(TRM_COMMAND_MOVE), RANK + 1);
    trm_put_varint(add_list(TRM_COMMAND_PUBLISHED), 1); /* task -1 */
    trm_put_varint(add_list(TRM_COMMAND_PUBLISHED), 2ull * TRM_TASK_NUMBERS_MAX);
    for (uint8_t flag = 1; flag <= 8; flag *= 2) /* optional fields that are empty, or unknown */
        trm_put_bytes(add_list(TRM_COMMAND_COMMIT), (uint8_t[6]){0, flag}, flag < 8 ? 6 : 5);
    trm_command_begin(&history[steps++], (trm_command_type)0, 1);
    trm_command_begin(&history[steps++], (trm_command_type)(TRM_COMMAND_TYPE_MAX + 1), 1);
    for (unsigned step = 0; step < steps; step++)
        if (apply(&table, step) != TRM_ECORRUPT)
            fail_msg("command %u is accepted", step);
}

static void a_closed_job_and_a_later_launch_refuse_every_command(void **state)
{
    make_history();
    add_finish(TRM_JOB_FAILED);
    for (unsigned step = submitted; step < finished; step++) {
        replay(&table, step);
        apply(&table, steps - 1);
        assert_refused(step);
        apply(&table, finished);
        assert_true(table.jobs[0]->state == TRM_JOB_RUNNING && !table.jobs[0]->exit_code);
        assert_refused(step);
    }
}

static void commands_that_do_not_fit_their_task_are_refused(void **state)
{
    make_history();
    replay(&table, 0);
    assert_refused(2); /* SUBMIT before any launch */
    assert_refused(submitted);
    replay(&table, half_mapped);
    unsigned first = steps;
    add_fail(2, 90001); /* committed */
    add_fail(1, 79998); /* fenced, although later SKIPs had lower fences */
    add_commit(1, 79998, 0, 0);
    add_fail(5, 0);
    add_skip(3, 0, 1);
    add_skip(5, 0, 1);
    add_published(2);
    add_published(5);
    add_finish(TRM_JOB_DONE); /* the driver has not returned */
    for (trm_command_type type = TRM_COMMAND_LOST; type <= TRM_COMMAND_MOVE; type++) {
        add_ref(type, 0, 0);
        add_ref(type, 2, 90001);
        add_ref(type, 5, 0);
    }
    while (steps > first)
        assert_refused(--steps);
    replay(&table, half_mapped + 2);
    add_ref(TRM_COMMAND_LOST, 2, 90001); /* pending */
    assert_refused(--steps);
}

static void failure_counts_saturate(void **state)
{
    make_history();
    replay(&table, submitted);
    for (uint32_t i = 300; i-- > 0;) {
        add_fail(0, UINT32_MAX - 2 * i);
        apply(&table, --steps);
    }
    assert_true(table.jobs[0]->task[0].failures == UINT8_MAX &&
                table.jobs[0]->task[0].failed_high == UINT32_MAX);
}

static void the_skipped_records_of_a_job_are_bounded(void **state)
{
    trm_stages maps = {.count = 1, .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .end = TRM_SKIPS_MAX + 1}}};
    steps = 0;
    add_epoch(EPOCH);
    add_submit(&maps);
    replay(&table, steps);
    for (uint32_t task = 0; task <= TRM_SKIPS_MAX; task++) {
        add_skip(task, 0, 0);
        apply(&table, --steps);
    }
    assert_int_equal(table.refused, 1);
    assert_refused(steps);
}

static void empty_and_lost_runs_need_no_store(void **state)
{
    for (unsigned lost = 0; lost < 2; lost++) {
        make_history();
        steps = half_mapped;
        add_ref(TRM_COMMAND_LOST, 2, 90000);
        trm_commit_encode(&(trm_commit){.task = 1, .attempt = 90000, .rank = RANK}, &(uint32_t){0},
                          add_list(TRM_COMMAND_COMMIT));
        if (lost)
            add_ref(TRM_COMMAND_LOST, 1, 90000);
        add_epoch(EPOCH + 1);
        replay(&table, steps);
        assert_true(!table.members_count && table.jobs[0]->stage[1].live == !lost);
        assert_refused(steps - 1);
    }
}

/* A letter per stage. Of runs: Needed now, Kept, Gone. Of others: it has its inputs (+) or not (-). */
static void assert_stages(const char *expected)
{
    const trm_table_job *job = table.jobs[0];
    char found[16] = "";
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (job->stages.at[i].partitions || job->stages.at[i].is_gone)
            found[i] = job->stages.at[i].is_gone    ? 'G'
                       : trm_table_wants(job, i)    ? 'N'
                       : trm_table_may_want(job, i) ? 'K'
                                                    : '.';
        else
            found[i] = trm_table_has_inputs(job, i) ? '+' : '-';
    assert_string_equal(found, expected);
}

static void commands_of_version_7_mean_the_same(void **state)
{
    make_history();
    replay(&table, steps);
    for (unsigned step = 0; step < steps; step++)
        history[step].data[0] = 7;
    replay(&other, steps);
    assert_same();
}

static void only_a_first_commit_spares_the_side_task(void **state)
{
    trm_stage at[] = {{.kind = TRM_STAGE_MAP, .end = 1, .partitions = 4, .names = 9},
                      {.kind = TRM_STAGE_SIDE, .begin = 1, .end = 2, .planned = 2, READS(0)},
                      {.kind = TRM_STAGE_SIDE, .begin = 2, .end = 3, .planned = 2, .source = 3, READS(0)},
                      {.kind = TRM_STAGE_MAP, .begin = 3, .end = 4}};
    trm_commit again = {
        .attempt = 1, .output = {{1, 1, 9, 0}}, .partitions = {.bytes = (const uint8_t[]){2, 0}, .len = 2}};
    steps = 0;
    add_epoch(EPOCH);
    add_submit(&(trm_stages){.count = 4, .at = at});
    add_commit(0, 0, 0, 0);
    add_ref(TRM_COMMAND_LOST, 0, 0);
    trm_commit_encode(&again, &(uint32_t){0}, add_list(TRM_COMMAND_COMMIT));
    trm_table_close(&table);
    for (unsigned i = 0; i < steps; i++)
        assert_int_equal(trm_table_apply(&table, history[i].data, history[i].len, NULL, NULL), TRM_OK);
    trm_writer_reset(&image);
    trm_table_encode(&table, &image);
    trm_table_close(&other);
    assert_int_equal(trm_table_decode(&other, image.data, image.len, NULL), TRM_OK);
    const trm_table_job *job = other.jobs[0];
    assert_true(job->stage[0].shared == 1 && job->stage[1].committed && !job->stage[2].committed);
    assert_false(trm_partition_set_meets(trm_table_partitions(job, 0), 0, 2));
    assert_true(trm_partition_set_meets(trm_table_partitions(job, 0), 2, 3));
    make_history();
}

static void a_loop_keeps_its_last_two_rounds(void **state)
{
    static const char *const expected[] = {"+N--",    "+N+-",    "+K++",      "+N++NN-",
                                           "+G-+NN-", "+G-+KK+", "+G-+GN++-", "+G-+GG+-+"};
    make_history();
    for (unsigned i = 0; i < 8; i++) {
        replay(&table, mapped - 1 + i);
        assert_stages(expected[i]);
    }
    replay(&table, mapped + 4);
    add_ref(TRM_COMMAND_LOST, 5, 0);
    add_ref(TRM_COMMAND_LOST, 6, 0);
    apply(&table, steps - 2);
    apply(&table, steps - 1);
    assert_stages("+K-+KK+"); /* nothing is recomputed until it has a reader */
    apply(&table, mapped + 4);
    assert_stages("+N-+NN+--");
    replay(&table, mapped + 5);
    apply(&table, steps - 2);
    assert_stages("+G-+.N++-"); /* an incomplete stage may still be running */
}

/* ---- Snapshots ---------------------------------------------------------------------------------- */

static void a_replica_continues_from_the_snapshot_of_any_step(void **state)
{
    make_history();
    for (unsigned step = 0; step <= steps; step++) {
        replay(&table, step);
        take_image();
        assert_int_equal(restore(), TRM_OK);
        for (unsigned i = step; assert_same(), i < steps; i++)
            assert_int_equal(apply(&table, i), apply(&other, i));
    }
    steps = half_mapped; /* with the members of two launches */
    add_epoch(EPOCH + 1);
    trm_member_encode(&(trm_member){.epoch = EPOCH + 1}, add(TRM_COMMAND_MEMBER));
    replay(&table, steps);
    assert_int_equal(table.members_count, 18);
    assert_refused(steps - 1);
}

static trm_status restore_resealed(void)
{
    trm_put_u32(&image, trm_crc32c(0, image.data, image.len));
    return restore();
}

#define assert_unsound(change)                                                                               \
    do {                                                                                                     \
        replay(&table, finished);                                                                            \
        job = table.jobs[0];                                                                                 \
        change;                                                                                              \
        take_image();                                                                                        \
        assert_int_equal(restore(), TRM_ECORRUPT);                                                           \
    } while (0)

static void an_unsound_snapshot_is_refused_despite_its_checksum(void **state)
{
    trm_table_job *job;
    make_history();
    assert_unsound(table.epoch_masters = table.masters + 1);
    assert_unsound(table.masters = TRM_TABLE_MASTERS_MAX + 1);
    assert_unsound(table.members[1].rank--);
    assert_unsound(table.members[0].epoch++);
    assert_unsound(job->state = 3);
    assert_unsound(job->task[9].state = TRM_TASK_FORGOTTEN);
    assert_unsound(job->task[1].state = TRM_TASK_PUBLISHED);
    assert_unsound(job->stages.at[8].partitions = 1; job->task[9].state = TRM_TASK_COMMITTED);
    assert_unsound(job->stages.at[8].call++);
    assert_unsound(job->stages.at[3].edge[0].stage = 0);
    assert_unsound(job->calls.at[3].totals++);
    assert_unsound(job->skips[1].record--);
    assert_unsound(job->skips[0].task++);
    assert_unsound(job->skips[16].task++);

    replay(&table, half_mapped);
    take_image();
    for (size_t whole = image.len - 4, len = 0; len <= whole + 1; len++) {
        take_image();
        image.len = len;
        assert_int_equal(restore_resealed(), len == whole ? TRM_OK : TRM_ECORRUPT);
    }
}

/* ---- Memory ------------------------------------------------------------------------------------- */

/* A replica that went on with another result would differ from the others for good. */
static void a_replica_without_memory_says_so(void **state)
{
    make_history();
    for (unsigned step = 0; step < steps; step++) {
        replay(&table, step + 1);
        take_image();
        trm_table_close(&other);
        long held = nth.held;
        for (unsigned restores = 0; restores < 2; restores++)
            for (unsigned n = 1, failed = true; failed; n++) {
                replay(&other, restores ? 0 : step);
                nth.left = n;
                trm_status status = restores ? restore() : apply(&other, step);
                failed = !nth.left;
                nth.left = 0;
                if (restores && failed && step >= submitted && status == TRM_ECORRUPT)
                    status = TRM_ENOMEM; /* the decoder of calls cannot tell them apart */
                assert_int_equal(status, failed ? TRM_ENOMEM : TRM_OK);
                trm_table_close(&other);
                assert_int_equal(nth.held, held);
            }
    }
}

static void the_tests_above_have_leaked_nothing(void **state)
{
    tear_down(NULL);
    assert_int_equal(nth.held, 0);
}

int main(void)
{
    nth.held = 0; /* scripts/coverage links code that allocates before main */
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_field_reaches_the_table),
        cmocka_unit_test(the_formats_change_only_with_their_versions),
        cmocka_unit_test(a_malformed_or_repeated_command_changes_nothing),
        cmocka_unit_test(impossible_values_are_malformed),
        cmocka_unit_test(a_closed_job_and_a_later_launch_refuse_every_command),
        cmocka_unit_test(commands_that_do_not_fit_their_task_are_refused),
        cmocka_unit_test(failure_counts_saturate),
        cmocka_unit_test(the_skipped_records_of_a_job_are_bounded),
        cmocka_unit_test(empty_and_lost_runs_need_no_store),
        cmocka_unit_test(commands_of_version_7_mean_the_same),
        cmocka_unit_test(only_a_first_commit_spares_the_side_task),
        cmocka_unit_test(a_loop_keeps_its_last_two_rounds),
        cmocka_unit_test(a_replica_continues_from_the_snapshot_of_any_step),
        cmocka_unit_test(an_unsound_snapshot_is_refused_despite_its_checksum),
        cmocka_unit_test(a_replica_without_memory_says_so),
        cmocka_unit_test(the_tests_above_have_leaked_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, tear_down);
}
