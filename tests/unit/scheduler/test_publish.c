/* scheduler/master/ending/publish, part_files and bye: when parts get their names, what the manifests say,
 * and how a master ends on a file system that fails or hangs. */
#include "config.h"

#define ORDERS_MAX 1024u

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "scheduler/master/ending/bye.h"
#include "scheduler/state/part_files.h"
#include "scheduler/master/ending/publish.h"
#include "scheduler/master/tasks/time_limit.h"
#include "tests/support/hand_master.h"
#include "tests/support/one_failure.h"

static world *self;
static uint64_t delay_ms; /* of each piece of file work */
static trm_err err;

static uint64_t delay(void *context)
{
    return delay_ms * MS;
}

/* A job without a reduce, on two ranks, with all its tasks ordered. */
static void start(uint32_t tasks, uint32_t outputs, bool replaces)
{
    self = begin(&(shape){
        .tasks = tasks, .outputs = outputs, .replaces = replaces, .ranks = 2, .hosts = 2, .replicas = 1});
    may_fail(self->fs);
    self->spec.never_twice = true;
    delay_ms = 0;
    if (replaces) {
        put_text(self->fs, "/out/.trireme/old/identity", "");
        put_text(self->fs, "/out/part-00000", "old");
        put_text(self->fs, "/out/_SUCCESS", "old");
    }
    assert_int_equal(trm_background_create_stepped(&self->background, delay, NULL, &err), TRM_OK);
    launch_again(self, tasks < TRM_EXECUTORS_MAX ? tasks : TRM_EXECUTORS_MAX);
}

/* The task has written one part for each digit of `sizes`. */
static void commit(uint32_t task, const char *sizes)
{
    given *of = order_of(self, TRM_STAGE_MAP, task);
    trm_report report = {.task = task, .attempt = of->order.attempt};
    trm_writer body = {0};
    for (uint32_t i = 0; sizes[i]; i++) {
        char path[128];
        uint32_t bytes = (uint32_t)(sizes[i] - '0');
        trm_part_attempt_name("/out", i, task, trm_master_epoch(self->master), report.attempt, path,
                              sizeof path);
        report.output[i] = (trm_output_file){.bytes = bytes, .records = 10 * bytes, .crc = 256 * bytes};
        if (bytes)
            put_text(self->fs, path, &"xxxxxxxxx"[9 - bytes]);
    }
    of->done = true;
    trm_report_encode(&report, &body);
    hear(self, of->to, TRM_WIRE_REPORT, &body);
    trm_writer_close(&body);
}

static const trm_table_job *job(void)
{
    return self->replica.table.jobs[0];
}

static uint32_t published(void)
{
    return trm_table_output(job()).published;
}

static bool exists(const char *path)
{
    return path_exists(self->fs, path);
}

#define PART(name, n)                                                                                        \
    "{\"name\":\"" name "\",\"records\":" #n "0,\"bytes\":" #n ",\"crc32c\":\"00000" #n "00\"}"
#define SUMS(files, n)                                                                                       \
    "\"job\":\"hand\",\"partitions\":3,\"totals\":{\"files\":" #files ",\"records\":" #n "0,\"bytes\":" #n   \
    "},\"files\":["

static void commit_three_outputs(bool replaces)
{
    start(3, 3, replaces);
    commit(2, "450");
    commit(0, "020");
    commit(1, "000");
}

static void assert_three_outputs(void)
{
    assert_says(text_of(self->fs, "/out/_SUCCESS"), "\"attempts\":0,\"weight\":0},\"warnings\":[]}\n");
    assert_says(tree_of(self->fs, "/out"),
                ") _SUCCESS part-00002 second(_SUCCESS part-00000 part-00002) third(_SUCCESS))");
    assert_says(text_of(self->fs, "/out/_SUCCESS"),
                SUMS(3, 11) PART("part-00002", 4) "," PART("second/part-00000",
                                                           2) "," PART("second/part-00002", 5) "]");
    assert_says(text_of(self->fs, "/out/second/_SUCCESS"),
                SUMS(2, 7) PART("part-00000", 2) "," PART("part-00002", 5) "]");
    assert_says(text_of(self->fs, "/out/third/_SUCCESS"),
                "{\"files\":0,\"records\":0,\"bytes\":0},\"files\":[]");
}

static void after_a_failed_call_the_next_launch_publishes(void **state)
{
    static const int numbers[] = {EIO, EACCES, ENOSPC};
    failure.spares_memory = true;
    for (unsigned replaces = 0; replaces < 2; replaces++)
        for (long call = 0; call == 0 || has_failed(); call++) {
            commit_three_outputs(replaces);
            failure.number = numbers[call % 3];
            fail_call(call);
            wait_ms(self, 100);
            has_failed();
            trm_fs_mem_crash(self->fs);
            if (self->end.exit_code) {
                assert_int_equal(self->end.exit_code,
                                 failure.number == EACCES ? TRM_EXIT_REFUSED : TRM_EXIT_LAUNCH);
                assert_says(self->end.text, strerror(failure.number));
                if (text_of(self->fs, "/out/_SUCCESS")[0] == '{')
                    assert_three_outputs();
                launch_again(self, 1);
                assert_true(self->end.exit_code == 0 && self->count == 0);
            }
            assert_three_outputs();
            end(self);
        }
}

/* Runs a publisher by itself on the job's table, until it has nothing more to do. */
static trm_verdict publish_alone(long call, bool restores)
{
    trm_verdict verdict = {0};
    trm_master_config config = {
        .spec = &self->spec, .submission = &self->submission, .fs = self->fs, .may_be_followed = true};
    trm_turn turn = {.config = &config,
                     .table = &self->replica.table,
                     .job = job(),
                     .epoch = 1,
                     .life = TRM_LIFE_RUN,
                     .verdict = &verdict};
    trm_proposals *proposals;
    trm_publish *publish = NULL;
    uint64_t wake_ns = UINT64_MAX;
    assert_int_equal(trm_proposals_create(&proposals, &turn, &self->replica, &err), TRM_OK);
    fail_call(call);
    if (trm_publish_create(&publish, &turn, proposals, &err) != TRM_OK)
        verdict = (trm_verdict){.ending = TRM_ENDING_UNABLE};
    else if (restores)
        trm_publish_restore(publish);
    for (unsigned i = 0; publish && trm_publish_step(publish, &wake_ns); i++)
        assert_true(i < 10);
    assert_true(!publish || trm_publish_is_done(publish) == (restores && !verdict.ending));
    has_failed();
    trm_publish_destroy(publish);
    trm_proposals_destroy(proposals);
    return verdict;
}

/* Another rank may have memory and a good mount, but not more room. */
static void another_leader_is_asked_unless_the_disk_is_full(void **state)
{
    for (unsigned i = 0; i < 4; i++)
        for (long call = 0; call == 0 || has_failed(); call++) {
            bool restores = i & 1, full = i & 2;
            commit_three_outputs(false);
            delay_ms = restores ? 0 : 1000;
            wait_ms(self, 100);
            self->submission.replaces = !restores;
            self->fs->ops->remove(self->fs, "/out/_SUCCESS", &err);
            failure.number = full ? ENOSPC : EIO;
            trm_ending ending = publish_alone(call, restores).ending;
            if (ending == TRM_ENDING_DEPOSED && failed_in("memory")) /* for a command of the log */
                ending = TRM_ENDING_UNABLE;
            assert_int_equal(ending, !has_failed()                  ? TRM_ENDING_NONE
                                     : full && !failed_in("memory") ? TRM_ENDING_GIVE_UP
                                                                    : TRM_ENDING_UNABLE);
            if (restores && !ending)
                assert_three_outputs();
            end(self);
        }
}

static void the_publisher_asks_to_be_woken(void **state)
{
    start(2, 1, false);
    commit(0, "1");
    wait_ms(self, 30);
    for (unsigned i = 0; i < 3;
         i++) { /* parts of several jobs wait for each other, and those of a failed job for good */
        trm_master_config config = {.spec = &self->spec,
                                    .submission = &self->submission,
                                    .fs = self->fs,
                                    .background = self->background};
        trm_turn turn = {.config = &config,
                         .job = job(),
                         .life = i == 2 ? TRM_LIFE_FLUSH : TRM_LIFE_RUN,
                         .verdict = &(trm_verdict){0}};
        trm_publish *publish;
        self->submission.metadata.jobs_count = 1 + i % 2;
        assert_int_equal(trm_publish_create(&publish, &turn, NULL, &err), TRM_OK);
        assert_int_equal(trm_publish_is_idle(publish), i == 1);
        for (uint64_t wake_ns = 0; wake_ns != UINT64_MAX;) {
            turn.now_ns = wake_ns;
            wake_ns = UINT64_MAX;
            while (trm_publish_step(publish, &wake_ns) && !turn.verdict->ending)
                continue;
        }
        assert_int_equal(turn.now_ns, i ? 0 : (TRM_IO_TIMEOUT_MS_DEFAULT + 50) * MS);
        assert_int_equal(turn.verdict->ending, i ? TRM_ENDING_NONE : TRM_ENDING_UNABLE);
        trm_publish_destroy(publish);
    }
    end(self);
}

static void parts_of_an_earlier_launch_are_checked(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        bool done = i & 1, removed = i & 2;
        start(2, 2, false);
        commit(1, "12");
        if (done)
            commit(0, "34");
        wait_ms(self, 100);
        assert_int_equal(published(), 1 + done);
        put_text(self->fs, "/out/second/part-00001", "x");
        if (removed)
            self->fs->ops->remove(self->fs, "/out/second/part-00001", &err);
        if (done) /* a finished result is the user's */
            assert_int_equal(publish_alone(-1, true).ending, TRM_ENDING_NONE);
        self->fs->ops->remove(self->fs, "/out/_SUCCESS", &err);
        launch_again(self, 1);
        if (!done)
            commit(0, "34");
        wait_ms(self, 1100);
        assert_int_equal(self->end.exit_code, TRM_EXIT_REFUSED);
        assert_says(self->end.text, removed ? "second/part-00001 was complete and has been removed"
                                            : "has 1 bytes and should have 2");
        assert_false(exists("/out/_SUCCESS"));
        end(self);
    }
}

static void a_part_that_has_vanished_is_not_published(void **state)
{
    start(1, 1, false);
    commit(0, "1");
    assert_int_equal(trm_fs_remove_tree(self->fs, "/out/.trireme/attempts", &err), TRM_OK);
    wait_ms(self, 100);
    assert_true(self->end.exit_code == TRM_EXIT_REFUSED && !published());
    assert_int_equal(publish_alone(-1, false).ending, TRM_ENDING_UNABLE); /* another host may see it */
    end(self);
}

static unsigned syncs;

static int count_syncs(const char *call, const char *path)
{
    syncs += strcmp(call, "sync_dir") == 0 && strcmp(path, "/out") == 0;
    return 0;
}

static void parts_share_a_sync_but_do_not_wait_long(void **state)
{
    start(700, 1, false);
    failure.hook = count_syncs;
    for (uint32_t task = 0; task < 30; task++) {
        commit(task, "1");
        wait_ms(self, 10);
        assert_true(published() + 10 > task);
    }
    wait_ms(self, 100);
    assert_in_range(syncs, 3, 8);
    syncs = 0;
    delay_ms = 1000; /* several batches are under way at once */
    for (uint32_t task = 30; task < 400; task++)
        commit(task, "1");
    wait_ms(self, 1100);
    assert_true(published() == 400 && syncs == 2);
    end(self);
}

static void an_interrupt_publishes_unless_an_old_result_is_there(void **state)
{
    for (unsigned replaces = 0; replaces < 2; replaces++) {
        start(2, 1, replaces);
        commit(0, "1");
        delay_ms = 200;
        wait_ms(self, 30);
        trm_master_interrupt(self->master, "test");
        wait_ms(self, 2000);
        assert_int_equal(self->end.exit_code, TRM_EXIT_INTERRUPTED);
        assert_int_equal(published(), !replaces);
        assert_string_equal(text_of(self->fs, "/out/part-00000"), replaces ? "old" : "x");
        assert_true(exists("/out/.trireme/attempts"));
        end(self);
    }
}

/* The old result must not go without the new parts taking its place. */
static void an_interrupt_waits_for_the_switch(void **state)
{
    start(1, 1, true);
    commit(0, "1");
    delay_ms = 500;
    wait_ms(self, 100);
    trm_master_interrupt(self->master, "test");
    wait_ms(self, 2000);
    assert_string_equal(text_of(self->fs, "/out/part-00000"), "x");
    end(self);
}

static void a_file_system_that_hangs_ends_the_launch(void **state)
{
    for (unsigned step = 0; step < 3; step++) { /* making room, renaming, the manifest */
        trm_end how;
        start(1, 1, true);
        self->spec.io_timeout_ms = step ? 20000 : 0;
        commit(0, "1");
        delay_ms = 1000;
        wait_ms(self, step ? step * 1000 - 500 : 0);
        delay_ms = 1000000;
        wait_ms(self, step ? 19000 : TRM_IO_TIMEOUT_MS_DEFAULT - 1000);
        assert_false(trm_master_is_over(self->master));
        assert_int_equal(published(), step == 2);
        wait_ms(self, 2000);
        assert_true(trm_master_is_over(self->master));
        assert_int_equal(self->end.exit_code, UINT32_MAX); /* the final status comes first, for 10 s */
        wait_ms(self, 11000);
        assert_says(self->end.text, "does not answer");
        assert_int_equal(self->end.exit_code, TRM_EXIT_LAUNCH);
        wait_ms(self, TRM_BYE_MS);
        assert_true(trm_master_ended(self->master, &how));
        end(self);
    }
}

static int take_long(const char *call, const char *path)
{
    if (strncmp(path, "/out/part-", 10) == 0 && strcmp(call, "check_owner") != 0)
        wait_ms(self, TRM_IO_TIMEOUT_MS_DEFAULT * 2 / 3);
    return 0;
}

static int hang_at_second_part(const char *call, const char *path)
{
    if (strstr(path, "attempts/part-00001")) {
        wait_ms(self, TRM_IO_TIMEOUT_MS_DEFAULT + 1000);
        assert_true(trm_master_is_over(self->master));
    }
    return 0;
}

static void a_hang_after_some_progress_is_noticed(void **state)
{
    start(2, 1, false);
    commit(0, "1");
    commit(1, "1");
    failure.hook = hang_at_second_part;
    wait_ms(self, 100);
    end(self);
}

static void slow_moves_and_checks_are_waited_for(void **state)
{
    start(2, 1, true);
    put_text(self->fs, "/out/part-00001", "old");
    launch_again(self, 2);
    commit(0, "1");
    commit(1, "1");
    failure.hook = take_long;
    for (unsigned i = 0; i < 4; i++)
        wait_ms(self, 100);
    assert_int_equal(self->end.exit_code, 0);
    end(self);
}

/* Job 0 of this program has never run. Parts are numbered within their own job. */
static void each_job_has_its_own_parts(void **state)
{
    static const trm_metadata metadata = {.jobs_count = 3,
                                          .outputs_count = 3,
                                          .output = {"a", "b", "c"},
                                          .job = {{.outputs_count = 1},
                                                  {.outputs = 1, .outputs_count = 1},
                                                  {.outputs = 2, .outputs_count = 1}}};
    static trm_exact_total none;
    static trm_output_file parts[5 * 3] = {[1 * 3 + 1] = {.bytes = 1}, [4 * 3 + 2] = {.bytes = 2}};
    trm_table_job of = {
        .identity.pack = TRM_PACK_GZIP,
        .part = parts,
        .totals = &none,
        .stage = (trm_table_stage[]){{.tasks = 7}, {.tasks = 2}, {.tasks = 3}},
        .stages = {.count = 3,
                   .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .job = 1, .end = 7, .partitions = 2},
                                       {.kind = TRM_STAGE_REDUCE, .job = 1, .begin = 7, .end = 9},
                                       {.kind = TRM_STAGE_MAP, .job = 2, .begin = 9, .end = 12}}}};
    trm_fs *fs = may_fail(trm_fs_mem_create(1));
    put_text(fs, "/out/x", "");
    trm_write_manifest *work = trm_write_manifest_create(fs, "/out", &of, &metadata);
    work->work.run(&work->work);
    assert_string_equal(tree_of(fs, "/out"), "(_SUCCESS b(_SUCCESS) c(_SUCCESS) x)");
    assert_says(text_of(fs, "/out/_SUCCESS"), "\"b/part-00001.gz\"");
    assert_says(text_of(fs, "/out/_SUCCESS"), "\"c/part-00002.gz\"");
    assert_says(text_of(fs, "/out/c/_SUCCESS"), "\"partitions\":3,");
    work->work.destroy(&work->work);
    trm_fs_mem_destroy(fs);
}

/* ---- The end ---- */

static uint64_t ms_until_ended(void)
{
    trm_end how;
    uint64_t begin_ns = self->now_ns;
    for (;;) { /* sleeps for as long as the master allows */
        uint64_t wake_ns = UINT64_MAX;
        bool any = trm_master_step(self->master, self->now_ns, self->now_ns / MS, &wake_ns);
        if (trm_master_ended(self->master, &how))
            return (self->now_ns - begin_ns) / MS;
        if (!trm_background_turn(self->background, self->now_ns, &wake_ns) && !any)
            self->now_ns = wake_ns;
        assert_true(self->now_ns - begin_ns < 100 * TRM_NS_PER_S);
    }
}

static void end_is_repeated_for_a_limited_time(void **state)
{
    unsigned said = 0;
    start(1, 1, false);
    commit(0, "1");
    for (unsigned i = 0; i < 45; i++) {
        self->end.exit_code = UINT32_MAX;
        wait_ms(self, 100);
        said += self->end.exit_code == 0;
    }
    assert_int_equal(said, 5);
    assert_false(exists("/out/.trireme/attempts"));
    assert_in_range(ms_until_ended(), TRM_BYE_MS - 4500, TRM_BYE_MS - 4300);
    end(self);
}

static void the_last_removal_is_awaited_for_a_limited_time(void **state)
{
    for (unsigned hangs = 0; hangs < 2; hangs++) {
        start(1, 1, false);
        commit(0, "1");
        wait_ms(self, 100);
        delay_ms = hangs ? 1000000 : 3000;
        for (uint32_t rank = 0; rank < 2; rank++)
            hear(self, rank, TRM_WIRE_BYE, &(trm_writer){0});
        assert_int_equal(ms_until_ended() / 1000, hangs ? TRM_BYE_MS / 1000 : 3);
        end(self);
    }
}

static void absent_ranks_are_awaited_briefly_after_a_failover(void **state)
{
    for (unsigned follows = 0; follows < 2; follows++) {
        start(1, 1, false);
        commit(0, "1");
        wait_ms(self, 100);
        self->dead[0] = self->dead[1] = true;
        uint64_t epoch = trm_master_epoch(self->master);
        unmake_master(self);
        make_master(self, follows ? epoch : 0);
        assert_in_range(ms_until_ended(), follows * 2500, follows * 3000 + 100);
        end(self);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITHOUT_LEAKS(after_a_failed_call_the_next_launch_publishes),
        WITHOUT_LEAKS(another_leader_is_asked_unless_the_disk_is_full),
        WITHOUT_LEAKS(parts_of_an_earlier_launch_are_checked),
        WITHOUT_LEAKS(a_part_that_has_vanished_is_not_published),
        WITHOUT_LEAKS(parts_share_a_sync_but_do_not_wait_long),
        WITHOUT_LEAKS(an_interrupt_publishes_unless_an_old_result_is_there),
        WITHOUT_LEAKS(an_interrupt_waits_for_the_switch),
        WITHOUT_LEAKS(a_file_system_that_hangs_ends_the_launch),
        WITHOUT_LEAKS(slow_moves_and_checks_are_waited_for),
        WITHOUT_LEAKS(each_job_has_its_own_parts),
        WITHOUT_LEAKS(end_is_repeated_for_a_limited_time),
        WITHOUT_LEAKS(the_last_removal_is_awaited_for_a_limited_time),
        WITHOUT_LEAKS(absent_ranks_are_awaited_briefly_after_a_failover),
        WITHOUT_LEAKS(the_publisher_asks_to_be_woken),
        WITHOUT_LEAKS(a_hang_after_some_progress_is_noticed),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
