/* inspect/history and inspect/findings: of jobs that were slow or failed in one way each, the record names
 * the cause and what helps; and a record that is torn or damaged still says the rest. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/temp_tree.h"
#include "inspect/findings/findings.h"

#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#define BEGIN_MS UINT64_C(1700000000000)
#define RANKS 4u /* with an executor each, on hosts a to d */

static trm_err err;
static temp_tree tree;
static FILE *events;
static trm_history history;
static trm_findings findings;

static FILE *open_file(const char *name)
{
    char path[8192];
    snprintf(path, sizeof path, "%s/.trireme/%s", tree.path, name);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    return file;
}

static void event(uint64_t at_ms, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void event(uint64_t at_ms, const char *format, ...)
{
    va_list args;
    fprintf(events, "{\"v\":1,\"t\":%" PRIu64 ",", BEGIN_MS + at_ms);
    va_start(args, format);
    vfprintf(events, format, args);
    va_end(args);
    fprintf(events, "}\n");
}

/* An attempt that was done, of so many ms from `from_ms` on; `more`: what else is said of it. */
static void task(const char *stage, unsigned number, unsigned rank, uint64_t from_ms, uint64_t ms,
                 const char *more)
{
    event(from_ms + ms,
          "\"event\":\"task\",\"stage\":\"%s\",\"task\":%u,\"attempt\":0,\"rank\":%u,\"executor\":0,\"from\":"
          "%" PRIu64 ",\"to\":%" PRIu64 ",\"bytes\":1000,\"records\":10%s",
          stage, number, rank, BEGIN_MS + from_ms, BEGIN_MS + from_ms + ms, more);
}

/* Sixteen maps, a second each: ranks do well. */
static void even_maps(void)
{
    for (unsigned i = 0; i < 16; i++)
        task("map", i, i % RANKS, i / RANKS * 1000u, 1000, ",\"cpu_ms\":990,\"bytes_in\":1000000");
}

static void begin(void)
{
    temp_tree_init(&tree);
    temp_tree_dir(&tree, ".trireme");
    fclose(open_file("lock"));
    events = open_file("events.jsonl");
    event(0,
          "\"event\":\"launch\",\"job\":\"words\",\"epoch\":1,\"term\":1,\"ranks\":4,\"compress\":\"auto\"");
    for (unsigned i = 0; i < RANKS; i++)
        event(0, "\"event\":\"rank_ready\",\"rank\":%u,\"host\":\"%c\",\"pid\":%u,\"executors\":1", i,
              'a' + i, 100 + i);
}

/* `record`: what status.json has beside its version. */
static void read_back(const char *record)
{
    fclose(events);
    FILE *file = open_file("status.json");
    fprintf(file, "{\"version\":1,%s}\n", record);
    fclose(file);
    assert_int_equal(trm_history_read(&history, tree.path, &err), TRM_OK);
    assert_int_equal(trm_findings_make(&findings, &history, BEGIN_MS + 20000, &err), TRM_OK);
}

#define DONE "\"job\":\"words\",\"state\":\"done\",\"exit_status\":0"
#define FAILED "\"job\":\"words\",\"state\":\"failed\",\"exit_status\":1,\"why\":\"a task has failed\""

static void end(void)
{
    trm_history_close(&history);
    temp_tree_close(&tree);
}

/* The dearest finding is `name`, and its words have both texts in them. */
static void expect(const char *name, const char *what, const char *help)
{
    if (!findings.count)
        fail_msg("nothing was found, not %s", name);
    const trm_finding *first = &findings.at[0];
    if (strcmp(first->name, name) != 0 || !strstr(first->what, what) || !strstr(first->help, help))
        fail_msg("%s: %s\n%s", first->name, first->what, first->help);
    end();
}

/* ---- Slow jobs -------------------------------------------------------------------------------------- */

static void nothing_stands_out(void **state)
{
    begin();
    even_maps();
    read_back(DONE);
    if (findings.count)
        fail_msg("%s: %s", findings.at[0].name, findings.at[0].what);
    assert_string_equal(findings.summary,
                        "words took 4.0 s on 4 executors, 4 ranks and 4 hosts: 16 map tasks.");
    end();
}

static void a_skewed_key(void **state)
{
    begin();
    even_maps();
    for (unsigned i = 0; i < 8; i++)
        task("reduce", i, i % RANKS, 4000, i == 5 ? 9000 : 300,
             i == 5 ? ",\"cpu_ms\":8900,\"bytes_in\":900000,\"records_in\":5000,\"key\":\"'the'\",\"key_"
                      "records\":4900"
                    : ",\"cpu_ms\":290,\"bytes_in\":1000");
    read_back(DONE);
    expect("skew", "reduce task 5 on b, which took 9.0 s (the median is 0.30 s): key 'the' has 4900 of",
           "`.fold`");
}

static void a_short_task_behind_the_skewed_one(void **state)
{
    begin();
    for (unsigned i = 0; i < RANKS; i++)
        task("reduce", i, i, i ? 0 : 9000, 50, ",\"cpu_ms\":50,\"bytes_in\":1000");
    task("reduce", 4, 0, 0, 9000, ",\"cpu_ms\":8900,\"bytes_in\":900000");
    read_back(DONE);
    expect("skew", "reduce task 4", "--partitions");
}

static void a_large_partition(void **state)
{
    begin();
    for (unsigned i = 0; i < 8; i++)
        task("reduce", i, i % RANKS, 0, i == 5 ? 9000 : 300,
             i == 5 ? ",\"cpu_ms\":8900,\"bytes_in\":30000" : ",\"cpu_ms\":290,\"bytes_in\":1000");
    read_back(DONE);
    expect("skew", "it read 30 kB, others 1", "--partitions");
}

static void few_partitions(void **state)
{
    begin();
    even_maps();
    task("reduce", 0, 0, 4000, 8000, ",\"cpu_ms\":7900,\"bytes_in\":1000");
    read_back(DONE);
    expect("few-partitions", "3 of 4 executors", "--partitions 4");
}

static void a_slow_host(void **state)
{
    begin();
    for (unsigned i = 0; i < 12; i++)
        task("map", i, i % 3, i / 3 * 1000u, 1000, ",\"cpu_ms\":990,\"bytes_in\":1000000");
    task("map", 12, 3, 0, 2600, ",\"cpu_ms\":900,\"bytes_in\":1000000");
    task("map", 13, 3, 2600, 2600, ",\"cpu_ms\":900,\"bytes_in\":1000000");
    read_back(DONE);
    expect("slow-rank",
           "Rank 3 on host d is slow: its map tasks took 2.6 s, elsewhere 1.0 s; they had a processor for",
           "`--host`");
}

/* One task has all files, of 1000 bytes each. */
static void save_plan(trm_record_form form, uint32_t files)
{
    trm_plan plan = {.sources_count = 1, .tasks = 1, .partitions = 1, .split_bytes = 1000000};
    uint64_t cuts[2] = {0, files * 1000ull};
    plan.source[0].form = form;
    for (unsigned i = 0; i < files; i++) {
        char path[64];
        snprintf(path, sizeof path, "/data/%u", i);
        trm_plan_file file = {.path = path, .bytes = 1000};
        assert_int_equal(trm_plan_add_file(&plan, &file, &err), TRM_OK);
    }
    plan.source[0].files_end = files;
    plan.source[0].tasks_end = 1;
    assert_int_equal(trm_plan_lay_files(&plan, &err), TRM_OK);
    plan.begin = cuts;
    char state_dir[8192];
    uint32_t crc;
    snprintf(state_dir, sizeof state_dir, "%s/.trireme", tree.path);
    assert_int_equal(trm_plan_save(&plan, trm_fs_posix(), state_dir, &crc, &err), TRM_OK);
    plan.begin = NULL;
    trm_plan_close(&plan);
}

static void few_maps_of_paths(void **state)
{
    for (uint32_t files = 1; files <= 3; files += 2) {
        begin();
        save_plan((trm_record_form){.form = TRM_FORM_PATH}, files);
        task("map", 0, 0, 0, 1200, "");
        read_back(DONE);
        expect("few-maps", "3 of 4 executors", files == 1 ? "is one record" : "`--tasks 3`");
    }
}

static void many_small_files(void **state)
{
    begin();
    save_plan((trm_record_form){.form = TRM_FORM_LINES, .size = 1}, 1000);
    for (unsigned i = 0; i < 16; i++)
        task("map", i, i % RANKS, i / RANKS * 1000u, 1000,
             ",\"cpu_ms\":190,\"read_ms\":800,\"bytes_in\":62500");
    read_back(DONE);
    expect("small-files", "1000 files of 1.0 kB", "`cat`");
}

/* A job of sixteen tasks that took a second each, for the same reason. */
static void alike(const char *stage, const char *effort)
{
    begin();
    for (unsigned i = 0; i < 16; i++)
        task(stage, i, i % RANKS, i / RANKS * 1000u, 1000, effort);
    read_back(DONE);
}

static void slow_disks(void **state)
{
    alike("map", ",\"cpu_ms\":190,\"read_ms\":800,\"bytes_in\":8000000");
    expect("slow-input", "10 MB/s per executor", "file server");
    alike("reduce", ",\"cpu_ms\":190,\"sync_ms\":800,\"bytes_in\":8000");
    expect("slow-output", "The disk of the output directory", "--partitions 4");
}

static void little_memory(void **state)
{
    alike("map", ",\"cpu_ms\":800,\"write_ms\":150,\"sort_ms\":300,\"spills\":12,\"bytes_in\":8000000");
    expect("little-memory", "12 sorted pieces", "--memory");
}

static void waiting_for_no_file(void **state)
{
    alike("map", ",\"cpu_ms\":350,\"queued_ms\":600,\"read_ms\":50,\"bytes_in\":8000000");
    expect("no-processor", "9.6 s of their 16 s for a processor", "`-n`");
    alike("map", ",\"cpu_ms\":400,\"bytes_in\":8000000");
    expect("waiting", "9.6 s of their 16 s, neither for a file", "`--executors N`");
}

/* Sixteen maps of a sort of 1.6 GB: what `ms` a map say it waited for the disk, and compressed. */
static void compressed(const char *ms)
{
    begin();
    event(0, "\"event\":\"end\",\"state\":\"stopped\"");
    event(0,
          "\"event\":\"launch\",\"job\":\"words\",\"epoch\":2,\"term\":1,\"ranks\":4,\"compress\":\"zlib\"");
    for (unsigned i = 0; i < 16; i++)
        task("map", i, i % RANKS, i / RANKS * 1000u, 1000, ms);
    event(4000, "\"event\":\"end\",\"state\":\"done\",\"counters\":{\"run_bytes_raw\":1604321280,"
                "\"run_bytes_stored\":330422738,\"shuffle_local_bytes\":330422738}");
    read_back(DONE);
}

static void shuffled(unsigned written)
{
    begin();
    even_maps();
    for (unsigned i = 0; i < RANKS; i++)
        task("reduce", i, i, 9000, 100, ",\"cpu_ms\":99,\"remote_bytes\":1000000");
    event(9100, "\"event\":\"end\",\"counters\":{\"map_records_out\":100,\"combine_records_out\":%u}",
          written);
    read_back(DONE);
}

static void a_job_that_folds_is_not_told_to(void **state)
{
    shuffled(100);
    expect("shuffle", "before the first reduce", "If the job has no `.fold`");
    shuffled(99);
    assert_null(strstr(findings.at[0].help, "fold"));
    expect("shuffle", "before the first reduce", "fewer keys");
}

static void a_job_that_sends_little_is_not_told_to_emit_less(void **state)
{
    begin();
    even_maps();
    for (unsigned i = 0; i < RANKS; i++)
        task("reduce", i, i, 9000, 100, ",\"cpu_ms\":99,\"remote_bytes\":1000");
    read_back(DONE);
    assert_null(strstr(findings.at[0].help, "Emit"));
    expect("shuffle", "before the first reduce", "fast network");
}

static void a_short_task_is_not_blamed_for_a_long_wait(void **state)
{
    begin();
    for (unsigned i = 0; i < RANKS; i++)
        task("reduce", i, i, i ? 0 : 9000, i ? 1 : 3, "");
    read_back(DONE);
    assert_int_equal(findings.count, 0);
    end();
}

static void the_rounds_of_a_long_loop_are_not_one_stage_of_short_tasks(void **state)
{
    begin();
    for (unsigned i = 0; i < RANKS * (TRM_FINDINGS_STAGES_APART + 200); i++) {
        char call[32];
        snprintf(call, sizeof call, ",\"call\":%u,\"cpu_ms\":1", 1 + i / RANKS);
        task("map", i, i % RANKS, i / RANKS * 10u, 1, call);
    }
    read_back(DONE);
    assert_true(findings.stage[findings.stages - 1].has_later);
    assert_int_equal(findings.count, 0);
    end();
}

static void useless_compression(void **state)
{
    compressed(",\"cpu_ms\":980,\"write_ms\":10,\"compress_ms\":470,\"bytes_in\":98305100");
    expect("compression", "1.6 GB of pairs to 330 MB, which took executors 7.5 s and saved them about 0.62 s",
           "--compress");
    compressed(",\"cpu_ms\":700,\"write_ms\":290,\"spills\":1,\"compress_ms\":470,\"bytes_in\":98305100");
    assert_int_equal(findings.count,
                     1); /* the disk is slow, and would have had five times as much to write */
    expect("slow-scratch", "is slow", "--scratch");
}

static void compression_hides_a_slow_scratch(void **state)
{
    begin();
    for (unsigned i = 0; i < RANKS; i++)
        event(0, "\"event\":\"rank_ready\",\"rank\":%u,\"host\":\"a\",\"executors\":1", i);
    for (unsigned i = 0; i < 16; i++)
        task("map", i, i % RANKS, i / RANKS * 1000u, 1000,
             ",\"cpu_ms\":850,\"write_ms\":150,\"compress_ms\":400,\"spills\":1");
    read_back(DONE);
    expect("slow-scratch", "6.4 s on compression", "--scratch DIR");
}

static void the_first_task_is_not_the_only_one(void **state)
{
    begin();
    task("map", 0, 0, 0, 8000, ",\"cpu_ms\":7900");
    read_back("\"state\":\"running\",\"written_ms\":1700000019500");
    assert_int_equal(findings.count, 0);
    end();
}

static void a_host_that_finishes_nothing(void **state)
{
    begin();
    event(3000, "\"event\":\"speculated\",\"stage\":\"map\",\"task\":11,\"rank\":2,\"first_rank\":3");
    for (unsigned i = 0; i < 12; i++)
        task("map", i, i % 3, i / 3 * 1000u, 1000, ",\"cpu_ms\":990");
    read_back(DONE);
    expect("slow-rank", "Rank 3 on host d is slow: it finished 0", "`--host`");
}

static void a_driver_is_no_straggler(void **state)
{
    begin();
    even_maps();
    for (unsigned i = 0; i < 3; i++)
        task("driver", i, 0, i * 2000u, 1 + i * i * 10, "");
    read_back(DONE);
    assert_int_equal(findings.count, 0);
    end();
}

/* A day later, with fewer ranks, on other hosts. */
static void resumed_elsewhere(void **state)
{
    const uint64_t day_ms = 86400000;
    begin();
    for (unsigned i = 0; i < 4; i++)
        task("map", i, i, 0, i == 1 ? 9000 : 300,
             i == 1 ? ",\"cpu_ms\":8900,\"bytes_in\":30000" : ",\"cpu_ms\":290,\"bytes_in\":1000");
    event(day_ms, "\"event\":\"launch\",\"job\":\"words\",\"epoch\":2");
    for (unsigned i = 0; i < 2; i++)
        event(day_ms, "\"event\":\"rank_ready\",\"rank\":%u,\"host\":\"z\",\"executors\":1", i);
    read_back(DONE);
    assert_non_null(strstr(findings.summary, "took 9.0 s on 2 executors, 2 ranks and 1 host"));
    expect("skew", "map task 1 on b,", "--split-size");
}

static void most_tasks_are_only_counted(void **state)
{
    begin();
    for (unsigned i = 0; i < 4; i++)
        task("map", i, i, 0, 1000, ",\"job\":1,\"cpu_ms\":190,\"read_ms\":800,\"bytes_in\":8000000");
    event(100000, "\"event\":\"tasks\",\"stage\":\"map\",\"job\":1,\"tasks\":396,\"ms\":396000,\"bytes_in\":"
                  "3168000000");
    read_back(DONE);
    assert_int_equal(findings.stages, 1);
    expect("slow-input", "10 MB/s", "file server");
}

/* ---- Jobs that fail, or stand still ------------------------------------------------------------------- */

static void failures(void **state)
{
    static const struct {
        const char *status, *help;
    } cases[] = {
        {"TRM_EKERNEL", "trireme logs --task 7"},
        {"TRM_ENOSPACE", "--scratch DIR"},
        {"TRM_ELIMIT", "--memory SIZE"},
        {"TRM_ETIMEOUT", "--skip-bad-records"},
        {"TRM_ERECORD", "--line-max"},
        {"TRM_ERECORD", "shorter key"},
        {"TRM_EINPUT", "--overwrite"},
        {"TRM_ETEXT", "Correct the file"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin();
        even_maps();
        event(4100,
              "\"event\":\"failed\",\"stage\":\"map\",\"task\":7,\"attempt\":3,\"rank\":2,\"executor\":0,"
              "\"from\":%u,"
              "\"to\":%u,\"status\":\"%s\",\"why\":\"'x' at byte 12: no\\nit had printed:\\nhelp\"",
              0, 0, cases[i].status);
        read_back(FAILED);
        assert_string_equal(findings.state, "failed");
        expect("failed", "map task 7 failed on rank 2 (c): 'x' at byte 12: no", cases[i].help);
    }
}

static void skipped_records_are_named_once(void **state)
{
    begin();
    event(10, "\"event\":\"skipped\",\"task\":7,\"record\":2"); /* another such event was lost */
    event(20, "\"event\":\"warning\",\"name\":\"bad-records\",\"text\":\"2 bad records were skipped\"");
    read_back(DONE ",\"records_skipped\":2");
    assert_int_equal(findings.count, 1);
    expect("skipped", "2 bad records", tree.path);
}

static void a_leader_dies_before_its_first_event_is_written(void **state)
{
    begin();
    event(10, "\"event\":\"rank_lost\",\"rank\":0,\"why\":\"silence\"");
    read_back(DONE ",\"failovers\":1");
    expect("lost-ranks", "1 change of leader", "");
}

static void the_status_replaces_all_events_of_the_first_leader(void **state)
{
    char record[256];
    for (unsigned epoch = 1; epoch <= 2; epoch++) { /* the status of a later launch cannot */
        begin();
        fclose(events);
        events = open_file("events.jsonl");
        event(3000, "\"event\":\"rank_lost\",\"rank\":1,\"host\":\"\",\"why\":\"silence\"");
        event(3000, "\"event\":\"launch\",\"job\":\"words\",\"epoch\":1,\"term\":2");
        event(4000, "\"event\":\"end\",\"state\":\"done\"");
        snprintf(record, sizeof record,
                 DONE ",\"epoch\":%u,\"failovers\":1,\"launch_ms\":4000,\"written_ms\":%" PRIu64
                      ",\"ranks\":[{\"rank\":0,\"host\":\"a\"},{\"rank\":1,\"host\":\"b\"}]",
                 epoch, (uint64_t)BEGIN_MS + 4000);
        read_back(record);
        assert_non_null(strstr(findings.summary, epoch == 1 ? "took 4.0 s" : "took 1.0 s"));
        expect("lost-ranks", epoch == 1 ? "Rank 1 (b) was lost" : "Rank 1 (host unknown) was lost", "");
    }
}

static void a_replaced_leader_wakes_after_the_job_is_done(void **state)
{
    begin();
    event(4000, "\"event\":\"end\",\"state\":\"done\"");
    event(9000, "\"event\":\"rank_lost\",\"rank\":2,\"why\":\"its process is gone\"");
    read_back(DONE ",\"failovers\":1");
    assert_non_null(strstr(findings.summary, "took 4.0 s"));
    expect("failovers", "1 change of leader", "");
}

static void a_lost_launch_is_named_but_no_stopped_one(void **state)
{
    begin();
    event(1000, "\"event\":\"end\",\"state\":\"stopped\"");
    event(2000, "\"event\":\"launch\",\"job\":\"words\",\"epoch\":2");
    event(3000, "\"event\":\"launch\",\"job\":\"words\",\"epoch\":3");
    read_back(DONE);
    expect("lost-launches", "1 earlier launch was lost", "batch system");
}

static void the_leader_changes_although_no_rank_is_lost(void **state)
{
    begin();
    read_back(DONE ",\"failovers\":2");
    assert_int_equal(findings.count, 1);
    expect("failovers", "2 changes of leader", "--election-timeout");
}

static void a_failed_attempt_is_not_the_cause(void **state)
{
    begin();
    event(10,
          "\"event\":\"failed\",\"stage\":\"map\",\"task\":7,\"status\":\"TRM_EKERNEL\",\"why\":\"once\"");
    even_maps();
    read_back("\"state\":\"failed\",\"tasks_failed\":0,\"why\":\"cannot publish\"");
    expect("failed", "cannot publish", "");
}

static void an_excluded_rank(void **state)
{
    begin();
    even_maps();
    event(10, "\"event\":\"rank_excluded\",\"rank\":2,\"host\":\"c\",\"why\":\"no room\"");
    read_back(DONE);
    expect("unused-ranks", "Rank 2 (c): no room", "");
}

static void interrupted(void **state)
{
    begin();
    even_maps();
    read_back("\"job\":\"words\",\"state\":\"interrupted\",\"exit_status\":4");
    expect("interrupted", "was interrupted", "same command");
}

static void a_kernel_that_loops(void **state)
{
    begin();
    even_maps();
    char record[512];
    snprintf(record, sizeof record,
             "\"job\":\"words\",\"state\":\"running\",\"written_ms\":%" PRIu64
             ",\"running\":[{\"stage\":\"map\",\"task\":16,\"rank\":1,\"ms\":600000,\"file\":\"/data/"
             "x\",\"offset\":77}]",
             (uint64_t)BEGIN_MS + 19500);
    read_back(record);
    assert_string_equal(findings.state, "running");
    expect("stuck",
           "Map task 16 has run for 10 min 0 s on rank 1 (b), at '/data/x' from byte 77; others took 1.0 s",
           "--skip-bad-records");
}

static void lost_ranks(void **state)
{
    begin();
    even_maps();
    event(4000, "\"event\":\"rank_lost\",\"rank\":2,\"host\":\"c\",\"executors\":1,\"why\":\"silence\"");
    event(4000, "\"event\":\"lost\",\"count\":4");
    read_back(DONE);
    assert_string_equal(history.marks[0].text, "Rank 2 (c) was lost: silence");
    expect("lost-ranks", "Rank 2 (c) was lost: silence. 4 map outputs had to be made again.", "--replicas 2");
}

static void a_loop_loses_its_leader(void **state)
{
    static const struct {
        const char *state, *summary;
    } cases[] = {{"done", ": 20 map tasks."}, {"failed", ": 16 map tasks done."}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char record[128];
        begin();
        even_maps(); /* the events of four more died with the leader */
        event(4000, "\"event\":\"rank_lost\",\"rank\":0,\"why\":\"silence\"");
        event(4000, "\"event\":\"launch\",\"epoch\":1,\"term\":2,\"jobs\":[\"load\",\"step\"]");
        snprintf(record, sizeof record, "\"state\":\"%s\",\"tasks\":{\"map\":{\"done\":20}}", cases[i].state);
        read_back(record);
        assert_non_null(strstr(findings.summary, cases[i].summary));
        assert_non_null(
            strstr(findings.at[findings.count - 1].what, "silence. The job had 1 change of leader."));
        end();
    }
}

static void nobody_waits_between_a_task_and_its_recomputation(void **state)
{
    begin();
    task("map", 0, 2, 0, 10, "");
    event(9000, "\"event\":\"rank_lost\",\"rank\":2,\"host\":\"c\",\"executors\":1,\"why\":\"silence\"");
    event(9000, "\"event\":\"lost\",\"count\":1");
    task("map", 0, 1, 9010, 20, "");
    read_back(DONE);
    assert_int_equal(findings.count, 1);
    expect("lost-ranks", "1 map output had to be made again.", "--replicas 2");
}

static void a_farm_names_its_lost_rank(void **state)
{
    begin();
    event(4000, "\"event\":\"launch\",\"job\":\"each\",\"farm\":true,\"epoch\":1,\"term\":2,\"ranks\":4");
    event(4000, "\"event\":\"rank_lost\",\"rank\":0,\"host\":\"a\",\"executors\":1,\"why\":\"silence\"");
    read_back(DONE ",\"farm\":true");
    assert_true(history.farm);
    expect("lost-ranks", "Rank 0 (a) was lost: silence.", "");
}

static void the_largest_cause_comes_first(void **state)
{
    for (unsigned writing = 0; writing < 2; writing++) {
        begin();
        for (unsigned i = 0; i < 16; i++)
            task("map", i, i % RANKS, i / RANKS * 1000u, 1000,
                 writing ? ",\"read_ms\":400,\"write_ms\":600" : ",\"read_ms\":600,\"write_ms\":400");
        read_back(DONE);
        assert_int_equal(findings.count, 2);
        expect(writing ? "slow-output" : "slow-input", "9.6 s", "");
    }
}

/* A failure still counts under the next leader, but not after the user has resumed the job. */
static void leaders_and_launches(void **state)
{
    for (unsigned epoch = 1; epoch <= 2; epoch++) {
        begin();
        event(0, "\"event\":\"failed\",\"stage\":\"map\",\"task\":7,\"status\":\"TRM_ENOSPACE\"");
        event(0, "\"event\":\"launch\",\"job\":\"words\",\"epoch\":%u,\"term\":2", epoch);
        even_maps();
        read_back(DONE);
        assert_int_equal(history.marks_count, 1);
        assert_non_null(strstr(history.marks[0].text, epoch == 1 ? "term 2" : "Launch 2"));
        assert_int_equal(findings.count,
                         epoch == 1 ? 2 : 1); /* a new leader keeps the failure, a launch not */
        end();
    }
}

/* ---- Damaged records ------------------------------------------------------------------------------------
 */

static void damage(void **state)
{
    begin();
    even_maps();
    fprintf(events, "{\"v\":1,\"t\":17000\n\n[]\n{\"t\":\"x\",\"event\":7}\n\xff\xfe\n{\"v\":1,\"t\":1,"
                    "\"event\":\"task\","
                    "\"stage\":\"none\",\"rank\":99999999}\n");
    task("map", 16, 4000000000u, 0, 1, "");
    fprintf(events, "{\"v\":1,\"t\":1700000000001,\"event\":\"ta");
    read_back(DONE);
    assert_int_equal(history.count, 16);
    assert_int_equal(history.damaged, 6);
    assert_int_equal(findings.stage[0].tasks, 16);
    end();
}

static void no_job(void **state)
{
    begin();
    fclose(events);
    events = open_file("events.jsonl");
    fclose(events);
    assert_int_equal(trm_history_read(&history, tree.path, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "Nothing is recorded yet"));
    temp_tree_close(&tree);
}

static void skipping_is_advised_only_where_it_can_help(void **state)
{
    static const struct {
        const char *options, *stage, *help;
    } cases[] = {
        {"\"skips_max\":0", "map", "`--skip-bad-records` finds"},
        {"\"skips_max\":100", "map", "`--task-timeout`. `trireme logs"},
        {"\"skips_max\":0", "reduce", "`--task-timeout`. `trireme logs"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        begin();
        event(1, "\"event\":\"launch\",\"epoch\":2,%s", cases[i].options);
        event(2, "\"event\":\"failed\",\"stage\":\"%s\",\"status\":\"TRM_ETIMEOUT\"", cases[i].stage);
        read_back(FAILED);
        expect("failed", "failed", cases[i].help);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_stands_out),
        cmocka_unit_test(a_skewed_key),
        cmocka_unit_test(a_short_task_behind_the_skewed_one),
        cmocka_unit_test(a_large_partition),
        cmocka_unit_test(few_partitions),
        cmocka_unit_test(a_slow_host),
        cmocka_unit_test(few_maps_of_paths),
        cmocka_unit_test(many_small_files),
        cmocka_unit_test(slow_disks),
        cmocka_unit_test(little_memory),
        cmocka_unit_test(waiting_for_no_file),
        cmocka_unit_test(useless_compression),
        cmocka_unit_test(a_job_that_folds_is_not_told_to),
        cmocka_unit_test(a_job_that_sends_little_is_not_told_to_emit_less),
        cmocka_unit_test(a_short_task_is_not_blamed_for_a_long_wait),
        cmocka_unit_test(the_rounds_of_a_long_loop_are_not_one_stage_of_short_tasks),
        cmocka_unit_test(failures),
        cmocka_unit_test(skipped_records_are_named_once),
        cmocka_unit_test(a_leader_dies_before_its_first_event_is_written),
        cmocka_unit_test(the_status_replaces_all_events_of_the_first_leader),
        cmocka_unit_test(a_replaced_leader_wakes_after_the_job_is_done),
        cmocka_unit_test(a_lost_launch_is_named_but_no_stopped_one),
        cmocka_unit_test(the_leader_changes_although_no_rank_is_lost),
        cmocka_unit_test(a_host_that_finishes_nothing),
        cmocka_unit_test(the_first_task_is_not_the_only_one),
        cmocka_unit_test(compression_hides_a_slow_scratch),
        cmocka_unit_test(a_driver_is_no_straggler),
        cmocka_unit_test(resumed_elsewhere),
        cmocka_unit_test(most_tasks_are_only_counted),
        cmocka_unit_test(a_failed_attempt_is_not_the_cause),
        cmocka_unit_test(an_excluded_rank),
        cmocka_unit_test(interrupted),
        cmocka_unit_test(a_kernel_that_loops),
        cmocka_unit_test(lost_ranks),
        cmocka_unit_test(a_loop_loses_its_leader),
        cmocka_unit_test(nobody_waits_between_a_task_and_its_recomputation),
        cmocka_unit_test(a_farm_names_its_lost_rank),
        cmocka_unit_test(the_largest_cause_comes_first),
        cmocka_unit_test(leaders_and_launches),
        cmocka_unit_test(damage),
        cmocka_unit_test(no_job),
        cmocka_unit_test(skipping_is_advised_only_where_it_can_help),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
