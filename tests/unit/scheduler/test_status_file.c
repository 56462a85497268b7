/* scheduler/master/status/status_file, overview and journal: what users and their tools read while a job
 * runs. */
#include "config.h"

#include "scheduler/master/status/status_file.h"

#include "runtime/base/diag.h"
#include "runtime/base/json_reader.h"
#include "scheduler/master/status/overview.h"
#include "scheduler/state/interim.h"
#include "tests/support/hand_master.h"
#include "tests/support/one_failure.h"

#define STATUS "/out/.trireme/status.json"
#define EVENTS "/out/.trireme/events.jsonl"

static trm_fs *fs;
static trm_background *background;
static trm_err err;

static uint64_t at_once(void *context)
{
    return 0;
}

static void finish_writes(void)
{
    uint64_t wake_ns = UINT64_MAX;
    while (trm_background_turn(background, 1, &wake_ns))
        continue;
}

static void make_disk(void)
{
    static uint64_t seed;
    fs = may_fail(trm_fs_mem_create(++seed));
    assert_int_equal(trm_fs_make_dirs(fs, "/out/.trireme/stderr", 0, &err), TRM_OK);
    assert_int_equal(trm_background_create_stepped(&background, at_once, NULL, &err), TRM_OK);
}

static void remove_disk(void)
{
    trm_background_destroy(background, 0);
    trm_fs_mem_destroy(fs);
}

/* With ' for ", so that expected JSON is readable. */
static const char *json_of(trm_fs *on, const char *path)
{
    char *text = (char *)text_of(on, path);
    for (char *at = text; (at = strchr(at, '"'));)
        *at = '\'';
    return text;
}

/* ---- The journal ---- */

static trm_journal journal;

static void open_journal(void)
{
    make_disk();
    trm_journal_init(&journal, fs, background, "/out/.trireme");
}

static void close_journal(void)
{
    trm_journal_close(&journal);
    remove_disk();
}

static void note(const char *what)
{
    trm_journal_begin(&journal, what, 5);
    trm_journal_end(&journal);
}

/* Returns when the journal wants its next step. */
static uint64_t step_at(uint64_t ms)
{
    uint64_t wake_ns = UINT64_MAX;
    trm_journal_step(&journal, ms * MS, &wake_ns);
    finish_writes();
    return wake_ns / MS;
}

static void replace(const char *text, bool durable)
{
    trm_writer bytes = {0};
    trm_put_bytes(&bytes, text, strlen(text));
    trm_journal_replace(&journal, "status.json", &bytes, durable);
    trm_writer_close(&bytes);
}

static void events_are_written_after_a_second_and_at_the_end(void **state)
{
    open_journal();
    step_at(5000);
    note("a");
    assert_int_equal(step_at(5999), 6000);
    assert_false(path_exists(fs, EVENTS));
    step_at(6000);
    assert_string_equal(json_of(fs, EVENTS), "{'v':1,'t':5,'event':'a'}\n");
    note("b");
    trm_journal_close(&journal);
    finish_writes();
    assert_says(json_of(fs, EVENTS), "'a'}\n{'v':1,'t':5,'event':'b'}\n");
    remove_disk();
}

static void a_stalled_disk_costs_bounded_memory(void **state)
{
    static char large[TRM_EVENTS_BYTES];
    uint64_t wake_ns = UINT64_MAX;
    memset(large, 'x', sizeof large - 1);
    open_journal();
    note(large);
    assert_false(trm_journal_is_written(&journal));
    for (unsigned i = 0; i < TRM_EVENTS_BYTES_MAX / TRM_EVENTS_BYTES + 2; i++) {
        note(large);
        trm_journal_step(&journal, i * TRM_NS_PER_S, &wake_ns);
    }
    trm_journal_flush(&journal);
    finish_writes();
    assert_in_range(trm_fs_mem_used(fs), 2 * sizeof large, 5 * sizeof large);
    close_journal();
}

static void a_failed_append_ends_the_events_but_not_the_status(void **state)
{
    for (long call = 0; call == 0 || has_failed(); call++) {
        open_journal();
        put_text(fs, EVENTS, "cut");
        fail_call(call);
        note("a");
        step_at(1);
        bool stops = has_failed() && !failed_in("memory");
        assert_true(trm_journal_is_written(&journal));
        note("b");
        replace("new", false);
        trm_journal_flush(&journal);
        finish_writes();
        assert_memory_equal(text_of(fs, EVENTS), "cut", 3);
        assert_int_equal(!strstr(json_of(fs, EVENTS), "\n{'v':1,'t':5,'event':'b'}\n"), stops);
        assert_string_equal(text_of(fs, STATUS), "new");
        close_journal();
    }
}

static void a_file_is_replaced_whole_or_not_at_all(void **state)
{
    for (long call = 0; call == 0 || has_failed(); call++) {
        open_journal();
        put_text(fs, STATUS, "old");
        put_text(fs, STATUS ".new", "left by a crash");
        fail_call(call);
        replace("new", false);
        finish_writes();
        assert_string_equal(text_of(fs, STATUS), has_failed() ? "old" : "new");
        assert_true(trm_journal_is_written(&journal));
        note("a");
        step_at(1);
        assert_true(path_exists(fs, EVENTS));
        close_journal();
    }
}

static uint64_t first_is_slow(void *context)
{
    return (*(unsigned *)context)++ ? 0 : 5;
}

static void a_slow_write_is_not_overtaken(void **state)
{
    unsigned writes = 0;
    uint64_t wake_ns = UINT64_MAX;
    open_journal();
    assert_int_equal(trm_background_create_stepped(&journal.background, first_is_slow, &writes, &err),
                     TRM_OK);
    replace("running", false);
    replace("done", true);
    for (uint64_t now_ns = 1; now_ns < 10; now_ns++)
        trm_background_turn(journal.background, now_ns, &wake_ns);
    assert_string_equal(text_of(fs, STATUS), "done");
    trm_journal_close(&journal);
    trm_background_destroy(journal.background, 0);
    remove_disk();
}

static void files_of_standard_error_are_limited(void **state)
{
    open_journal();
    put_text(fs, "/out/.trireme/stderr/0", "longer");
    for (unsigned i = 0; i < TRM_WORDS_FILES_MAX + 5; i++) {
        char name[16];
        snprintf(name, sizeof name, "%u", i);
        trm_journal_words(&journal, "empty", "", 0);
        trm_journal_words(&journal, name, "xy", 1);
    }
    finish_writes();
    assert_int_equal(trm_fs_mem_used(fs), TRM_WORDS_FILES_MAX);
    close_journal();
}

/* ---- The status ---- */

static bool only_first_votes(void *context, uint32_t rank)
{
    return rank == 0;
}

static void every_value_has_its_key(void **state)
{
    static const char *const states[] = {"'state':'stopped'", "'state':'done'", "'state':'failed'",
                                         "'state':'interrupted'"};
    static trm_submission submission = {.identity.name = "t",
                                        .metadata = {.jobs_count = 2, .job[1].name = "second"}};
    static trm_hello hello = {.host = "h", .pid = 77, .executors = 1, .bindings = "a\n"};
    static trm_table table;
    static trm_table_job job;
    trm_progress progress = {.phase = "p",
                             .job = "c",
                             .calls = 10,
                             .of[TRM_STAGE_REDUCE] = {11, 12, 13},
                             .working = {{TRM_STAGE_MAP, 1, 14, true, {15, 16, 17}}},
                             .working_count = 1,
                             .stages = 18,
                             .stages_done = 19,
                             .attempts_failed = 20,
                             .outputs_lost = 22,
                             .outputs_copied = 23,
                             .outputs_copied_bytes = 24,
                             .copies_used = 25,
                             .records_skipped = 27,
                             .speculated = 28,
                             .speculated_won = 29,
                             .bytes_in = 30,
                             .bytes_total = 31,
                             .records_in = 32,
                             .launch_ms = 33,
                             .failovers = 6};
    for (unsigned i = 0; i < 4; i++) {
        make_disk();
        progress.outputs_copied = 23;
        progress.outputs_copied_bytes = 24;
        trm_master_config config = {.spec = &(trm_spec){.state_dir = "/out/.trireme"},
                                    .submission = &submission,
                                    .fs = fs,
                                    .background = background,
                                    .ranks = 2,
                                    .longest_turn_ns = &(uint64_t){34000},
                                    .is_voter = only_first_votes};
        trm_turn turn = {.config = &config,
                         .table = &table,
                         .wall_ms = 3,
                         .epoch = 4,
                         .term = 5,
                         .own_rank = 1,
                         .verdict = &(trm_verdict){0},
                         .interrupted = i > 0};
        trm_status_of of = {.turn = &turn, .progress = &progress, .failed_tasks = 21, .replicas_missing = 26};
        trm_status_file file = {0};
        trm_ranks *ranks;
        uint64_t wake_ns = UINT64_MAX;
        assert_int_equal(trm_events_create(&of.events, &turn, &err), TRM_OK);
        assert_int_equal(trm_ranks_create(&ranks, &turn, of.events, &err), TRM_OK);
        trm_ranks_hello(ranks, 1, &hello);
        of.ranks = ranks;
        trm_status_file_write(&file, &of);
        assert_false(trm_status_file_is_due(&file, &turn, of.events, &wake_ns));
        assert_int_equal(turn.now_ns = wake_ns, 1000 * MS);
        assert_false(trm_status_file_is_due(&file, &turn, of.events, &wake_ns)); /* writes do not pile up */
        finish_writes();
        for (hello.bindings_len = 3; hello.bindings_len--;)
            trm_status_file_bindings(&file, &hello);
        assert_true(trm_status_file_is_due(&file, &turn, of.events, &wake_ns));
        finish_writes();
        assert_string_equal(text_of(fs, "/out/.trireme/bindings"), "a\na\n");
        assert_true(trm_status_file_is_due(&file, &turn, of.events, &wake_ns) &&
                    trm_journal_is_written(trm_events_journal(of.events)));
        const char *text = json_of(fs, STATUS);
        assert_says(text, "{'version':1,'job':'t','farm':false,'state':'running',"
                          "'phase':'p','written_ms':3,'epoch':4,'term':5,"
                          "'leader_rank':1,'leader_host':'h','leader_pid':77,'failovers':6,'ranks':["
                          "{'rank':0,'host':'','pid':0,'state':'absent','voter':true},"
                          "{'rank':1,'host':'h','pid':77,'state':'ready','voter':false}]");
        assert_says(text, "'reduce':{'total':11,'done':12,'running':13}");
        assert_says(text, "'stages':18,'stages_done':19,'working':[{'total':15,'done':16,'running':17,"
                          "'stage':'map','job':1,'name':'second','call':14,'reads_input':true}],"
                          "'called':'c','calls_done':10,'attempts_failed':20,'tasks_failed':21,"
                          "'outputs_lost':22,'outputs_copied':23,'outputs_copied_bytes':24,'copies_used':25,"
                          "'copies_missing':26,'records_skipped':27,'speculated':28,'speculated_won':29,"
                          "'bytes_in':30,'bytes_total':31,'records_in':32,'launch_ms':33,"
                          "'network_bytes':0,'network_full_ms':0,'longest_turn_us':34}");

        hello.bindings_len = 1;
        trm_status_file_bindings(&file, &hello);
        progress.outputs_copied++;
        progress.outputs_copied_bytes += 9900;
        job.state = i % 3;
        turn.job = &job;
        of.end = &(trm_end){.exit_code = 35, .text = "w"};
        trm_status_file_write_end(&file, &of);
        wake_ns = UINT64_MAX;
        assert_false(trm_status_file_end_is_written(&file, &turn, of.events, &wake_ns));
        assert_int_equal(wake_ns, 11000 * MS);
        finish_writes();
        assert_true(trm_status_file_end_is_written(&file, &turn, of.events, &wake_ns));
        assert_string_equal(text_of(fs, "/out/.trireme/bindings"), "a\na\na\n");
        assert_says(json_of(fs, EVENTS), states[i]);
        assert_says(json_of(fs, EVENTS),
                    ":24"); /* the bytes that were copied, before the first status and since */
        assert_says(json_of(fs, EVENTS), ":99");
        trm_fs_mem_crash(fs);
        assert_says(json_of(fs, STATUS), states[i]);
        assert_says(json_of(fs, STATUS), "'exit_status':35,'why':'w'}\n");
        trm_status_file_close(&file);
        trm_ranks_destroy(ranks);
        trm_events_destroy(of.events);
        remove_disk();
    }
}

/* The ranks begin attempts in turns, rank 1 first. */
static void the_longest_attempts_are_listed_first(void **state)
{
    world *self = begin_with_ranks(40, 1, false, (uint32_t[]){16, 16});
    may_fail(self->fs);
    for (unsigned begun = 1; begun <= 20; begun++) {
        json_t *doc;
        unsigned count = 0;
        uint64_t first_ms = 0;
        self->runs[begun % 2]++;
        say_pulse(self, begun % 2);
        wait_ms(self, 1000);
        const char *text = text_of(self->fs, STATUS);
        assert_int_equal(trm_json_parse(&doc, text, strlen(text), &err), TRM_OK);
        const json_t *running = json_object_get(doc, "running"), *at;
        json_array_foreach (running, count, at) {
            const given *of = order_of(self, TRM_STAGE_MAP, (uint32_t)trm_json_get_u64(at, "task", 99));
            uint64_t ms = trm_json_get_u64(at, "ms", 0);
            first_ms = count ? first_ms : ms;
            assert_int_equal(trm_json_get_u64(at, "rank", 99), of->to);
            assert_int_equal(ms, first_ms - 1000 * count);
        }
        assert_int_equal(first_ms / 1000, begun - 1);
        assert_int_equal(count, begun < 16 ? begun : 16);
        json_decref(doc);
    }
    trm_master_interrupt(self->master, "test");
    wait_ms(self, 100);
    assert_says(text_of(self->fs, EVENTS), "the launch ended");
    end(self);
}

/* ---- The overview ---- */

static void the_maps_of_two_sources_are_one_stage(void **state)
{
    trm_progress at;
    world *self = begin(&(shape){.tasks = 7, .partitions = 1, .ranks = 2, .hosts = 2, .replicas = 1});
    sim_two_sources(&self->submission.stages, 5);
    assert_string_equal(trm_master_phase(self->master), "starting");
    launch_again(self, 8);
    for (uint32_t task = 4; task < 7; task++)
        say_report(self, order_of(self, TRM_STAGE_MAP, task), TRM_OK, 1);
    wait_ms(self, 100);
    trm_master_progress(self->master, &at);
    assert_true(at.stages == 2 && at.stages_done == 0 && at.working_count == 1 && at.working[0].reads_input);
    assert_memory_equal(&at.working[0].is, (&(trm_stage_progress){7, 3, 4}), sizeof at.of[0]);
    assert_memory_equal(&at.working[0].is, &at.of[TRM_STAGE_MAP], sizeof at.of[0]);
    end(self);
}

/* Ten jobs of one task each. */
static void many_stages_work_at_once(void **state)
{
    trm_progress at;
    world *self = begin(&(shape){.tasks = 10, .ranks = 1, .hosts = 1, .replicas = 1});
    trm_stages *stages = &self->submission.stages;
    for (stages->count = 0; stages->count < 10; stages->count++) {
        uint32_t i = stages->count;
        stages->at[i] =
            (trm_stage){.kind = TRM_STAGE_MAP, .job = (uint8_t)i, .begin = i, .end = i + 1, .planned = i};
    }
    wait_ms(self, SET_UP_MS);
    trm_master_progress(self->master, &at);
    assert_true(at.stages == 10 && at.working_count == 1); /* the one that is due */
    launch_again(self, 10);
    trm_master_progress(self->master, &at);
    assert_true(at.working_count == TRM_PROGRESS_WORKING_MAX && at.working[7].job == 7 &&
                !at.working[0].reads_input);
    trm_master_interrupt(self->master, "test");
    trm_master_progress(self->master, &at);
    assert_int_equal(at.working_count, 0);
    end(self);
}

static void a_driver_shows_its_newest_calls(void **state)
{
    static const struct {
        uint8_t kind, job, call;
        const char *phase;
    } stages[] = {{TRM_STAGE_DRIVER, 0, 0, "deciding"}, {TRM_STAGE_MAP, 1, 1, "mapping"},
                  {TRM_STAGE_MAP, 1, 2, "mapping"},     {TRM_STAGE_SIDE, 0, 0, "sharing"},
                  {TRM_STAGE_DRIVER, 0, 0, "deciding"}, {TRM_STAGE_SAMPLE, 2, 3, "sampling"},
                  {TRM_STAGE_MAP, 2, 3, "mapping"},     {TRM_STAGE_REDUCE, 0, 4, "reducing"}};
    static trm_submission submission = {.metadata.job = {{.name = "a"}, {.name = "b"}, {.name = "c"}}};
    trm_table_job job = {
        .stages = {.count = 8, .at = (trm_stage[8]){{0}}},
        .stage = (trm_table_stage[8]){{0}},
        .use = (uint8_t[8]){0},
        .skips_count = 9,
        .counters.value = {[TRM_COUNTER_MAP_BYTES_IN] = 40, [TRM_COUNTER_MAP_RECORDS_IN] = 41}};
    static __typeof__(job.calls.at[0]) calls[] = {{.is_done = true}, {.is_done = false}, {.is_done = true}};
    trm_turn turn = {.config = &(trm_master_config){.submission = &submission, .spec = &(trm_spec){0}},
                     .job = &job,
                     .life = TRM_LIFE_RUN,
                     .verdict = &(trm_verdict){0}};
    job.calls.at = calls;
    job.calls.count = 3;
    job.calls.answers = 2;
    for (uint16_t i = 0; i < 8; i++) {
        job.stages.at[i] = (trm_stage){.kind = stages[i].kind,
                                       .job = stages[i].job,
                                       .call = stages[i].call,
                                       .partitions = i<7, .edges = i> 0,
                                       .edge = {{.stage = (uint16_t)(i - 1)}}};
        job.stage[i] = (trm_table_stage){.tasks = i + 1u, .failures = 2, .lost = 3};
        job.use[i] = TRM_USE_NOW;
        trm_stage_set_add(&job.active, i);
    }
    for (unsigned i = 0; i < 8; i++) {
        trm_progress at = {0};
        assert_string_equal(trm_overview_phase(&turn), stages[i].phase);
        job.stage[i].committed = job.stage[i].tasks;
        if (i == 5) /* lost, but not needed any more */
            job.stage[1].committed = job.use[1] = 0;
        trm_overview_add_job(&turn, NULL, NULL, NULL, &at);
        assert_int_equal(at.job[0], "bbbbccaa"[i]);
        assert_true(at.calls == 2 && at.stages == 8 && at.stages_done == i + 1);
        assert_int_equal(at.of[TRM_STAGE_MAP].total, i < 4 ? 12 : 7);
        assert_int_equal(at.of[TRM_STAGE_MAP].done, "02550077"[i] - '0');
        assert_true(at.attempts_failed == 16 && at.outputs_lost == 24 && at.records_skipped == 9);
        assert_true(at.bytes_in == 40 && at.records_in == 41);
    }
    assert_string_equal(trm_overview_phase(&turn), "publishing");
    for (turn.life = TRM_LIFE_END; turn.life <= TRM_LIFE_ENDED; turn.life++) { /* now all calls count */
        trm_progress at = {0};
        trm_overview_add_job(&turn, NULL, NULL, NULL, &at);
        assert_true(!at.job && at.of[TRM_STAGE_MAP].total == 12);
        assert_string_equal(trm_overview_phase(&turn), turn.life == TRM_LIFE_END ? "ending" : "ended");
    }
    trm_progress at = {0};
    turn.life = TRM_LIFE_RUN;
    job.stages.count = 5; /* the driver has ended without another call */
    trm_overview_add_job(&turn, NULL, NULL, NULL, &at);
    assert_true(!at.job && at.of[TRM_STAGE_MAP].total == 5);
}

#define WRITER(term) "{\"epoch\":1,\"term\":" #term "}"
#define NOTED(what) "{'v':1,'t':5,'event':'" what "'}\n"

static void expect_newest(const char *text)
{
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_interim_read_status(fs, "/out/.trireme", &bytes, &len, &err), TRM_OK);
    assert_string_equal((char *)bytes, text);
    free(bytes);
}

/* The wait for the usual files stays in the pool, and all other writes run at once. */
static void follow_a_dead_host(uint64_t term)
{
    uint64_t wake_ns = UINT64_MAX;
    trm_journal_close(&journal);
    finish_writes();
    trm_journal_init(&journal, fs, background, "/out/.trireme");
    trm_journal_follow(&journal, term, 0);
    journal.background = NULL;
    assert_false(trm_journal_is_written(&journal));
    trm_journal_step(&journal, TRM_INTERIM_AFTER_MS * MS, &wake_ns);
    assert_true(trm_journal_is_written(&journal));
}

static void later_leaders_write_aside_until_the_usual_files_are_free(void **state)
{
    open_journal();
    note("a");
    replace(WRITER(1), false);
    follow_a_dead_host(9);
    note("b");
    replace(WRITER(9), false);
    follow_a_dead_host(10);
    note("c");
    trm_journal_flush(&journal);
    replace(WRITER(10), true);
    assert_string_equal(text_of(fs, STATUS), WRITER(1));
    assert_string_equal(json_of(fs, EVENTS), NOTED("a"));
    expect_newest(WRITER(10));
    finish_writes();
    assert_true(trm_journal_is_written(&journal));
    assert_string_equal(text_of(fs, STATUS), WRITER(10));
    assert_string_equal(json_of(fs, EVENTS), NOTED("a") NOTED("b") NOTED("c"));
    assert_false(path_exists(fs, "/out/.trireme/trireme.interim"));
    follow_a_dead_host(9); /* it was only suspended */
    replace(WRITER(9), false);
    expect_newest(WRITER(10));
    trm_interim_settle(fs, "/out/.trireme", UINT64_MAX);
    assert_string_equal(text_of(fs, STATUS), WRITER(10));
    close_journal();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITHOUT_LEAKS(events_are_written_after_a_second_and_at_the_end),
        WITHOUT_LEAKS(a_stalled_disk_costs_bounded_memory),
        WITHOUT_LEAKS(a_failed_append_ends_the_events_but_not_the_status),
        WITHOUT_LEAKS(a_file_is_replaced_whole_or_not_at_all),
        WITHOUT_LEAKS(a_slow_write_is_not_overtaken),
        WITHOUT_LEAKS(files_of_standard_error_are_limited),
        WITHOUT_LEAKS(every_value_has_its_key),
        WITHOUT_LEAKS(the_longest_attempts_are_listed_first),
        WITHOUT_LEAKS(the_maps_of_two_sources_are_one_stage),
        WITHOUT_LEAKS(a_driver_shows_its_newest_calls),
        WITHOUT_LEAKS(many_stages_work_at_once),
        WITHOUT_LEAKS(later_leaders_write_aside_until_the_usual_files_are_free),
    };
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
