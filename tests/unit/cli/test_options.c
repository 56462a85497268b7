/* cli/args/options: what a command line means, and one sentence for everything that is wrong. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/options/params.h"
#include "cli/args/options.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define ARGS_MAX 64

/* Splits at spaces; arguments have none of their own here. */
static trm_status read_line(trm_options *options, const char *line, bool own_program, trm_err *err)
{
    static char text[4096];
    char *argv[ARGS_MAX + 1];
    int argc = 0;
    snprintf(text, sizeof text, "run %s", line);
    for (char *save = NULL, *word = strtok_r(text, " ", &save); word; word = strtok_r(NULL, " ", &save)) {
        assert_true(argc < ARGS_MAX);
        argv[argc++] = word;
    }
    argv[argc] = NULL;
    err->text[0] = 0;
    return trm_options_read(options, argc, argv, own_program, err);
}

static void test_everything(void **state)
{
    trm_options options;
    trm_err err;
    assert_int_equal(
        read_line(
            &options,
            "-n4 wordcount a --output=/tmp/out// stop=b -p x=1 -p flag --param y=a=b --gzip --overwrite "
            "--partitions 7 --tasks 9 --split-size 64M --line-max 1K --record-max 2MiB --executors 3 "
            "--bind numa --memory 128M --max-attempts 2 --task-timeout 1.5s --compress zlib:6 --replicas 2 "
            "-v --report-bindings --relaunch 7 --start-timeout 2m --time-left 2h --speculate off -- -c",
            false, &err),
        TRM_OK);
    const trm_spec *spec = &options.spec;
    assert_int_equal(options.ranks, 4);
    assert_int_equal(options.relaunches, 7);
    assert_int_equal(options.start_timeout_ms, 120000);
    assert_int_equal(options.time_left_ms, 7200000);
    assert_string_equal(spec->kernel_name, "wordcount");
    assert_string_equal(spec->output_dir, "/tmp/out");
    assert_string_equal(spec->state_dir, "/tmp/out/.trireme");
    assert_int_equal(spec->inputs_count, 3);
    assert_string_equal(spec->inputs[0], "a");
    assert_string_equal(spec->inputs[1], "stop=b");
    assert_string_equal(spec->inputs[2], "-c");
    assert_int_equal(spec->params_count, 3);
    assert_string_equal(spec->params[0].value, "1");
    assert_null(spec->params[1].value);
    assert_string_equal(spec->params[2].name, "y");
    assert_string_equal(spec->params[2].value, "a=b");
    assert_true(spec->pack && spec->overwrite && spec->verbose && spec->report_bindings && !spec->quiet);
    assert_int_equal(spec->partitions, 7);
    assert_int_equal(spec->tasks, 9);
    assert_int_equal(spec->split_bytes, 64 << 20);
    assert_int_equal(spec->line_bytes_max, 1024);
    assert_int_equal(spec->record_bytes_max, 2 << 20);
    assert_int_equal(spec->executors, 3);
    assert_int_equal(spec->bind, TRM_BIND_NUMA);
    assert_int_equal(spec->memory_bytes, 128 << 20);
    assert_int_equal(spec->attempts_max, 2);
    assert_int_equal(spec->task_timeout_ms, 1500);
    assert_int_equal(spec->compress, TRM_COMPRESS_ZLIB);
    assert_int_equal(spec->compress_level, 6);
    assert_int_equal(spec->skips_max, 0);
    assert_true(spec->never_twice);
    assert_int_equal(spec->replicas, 2);
    trm_options_close(&options);
}

/* Its number, if there is one, is not the next argument. */
static void test_bad_records(void **state)
{
    trm_options options;
    trm_err err;
    assert_int_equal(read_line(&options, "--skip-bad-records wordcount in -o o", false, &err), TRM_OK);
    assert_int_equal(options.spec.skips_max, TRM_SKIPS_DEFAULT);
    assert_string_equal(options.spec.kernel_name, "wordcount");
    trm_options_close(&options);
    assert_int_equal(read_line(&options, "--skip-bad-records=7 wordcount in -o o", false, &err), TRM_OK);
    assert_int_equal(options.spec.skips_max, 7);
    trm_options_close(&options);
}

static void test_paths_are_absolute(void **state)
{
    trm_options options;
    trm_err err;
    char here[PATH_MAX], want[2 * PATH_MAX];
    assert_non_null(getcwd(here, sizeof here));
    assert_int_equal(read_line(&options, "grep -o out --scratch s --state t in", false, &err), TRM_OK);
    snprintf(want, sizeof want, "%s/out", here);
    assert_string_equal(options.spec.output_dir, want);
    snprintf(want, sizeof want, "%s/s", here);
    assert_string_equal(options.spec.scratch_dir, want);
    snprintf(want, sizeof want, "%s/t", here);
    assert_string_equal(options.spec.state_dir, want);
    trm_options_close(&options);
}

/* Two spellings of a place would be two places, in the job's identity and where the user's home is looked
 * for. */
static void test_paths_have_one_spelling(void **state)
{
    static const struct {
        const char *given, *want; /* behind the working directory; absolute as they are */
    } cases[] = {{".", ""},
                 {"./", ""},
                 {"a//b/./c/.", "/a/b/c"},
                 {"a/../b", "/b"},
                 {"..a/b..", "/..a/b.."},
                 {"a./.b/c", "/a./.b/c"},
                 {"/proc/self/root/../no", "/no"},
                 {"/proc/self/..a", "/proc/self/..a"},
                 {"/proc/../proc/self/fd/../fd/..", "/proc/%d"},
                 {"/no/such/../place//x/", "/no/place/x"},
                 {"/proc/self/fd/..", "/proc/%d"}};
    char here[PATH_MAX], want[2 * PATH_MAX], line[200];
    assert_non_null(getcwd(here, sizeof here));
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_options options;
        trm_err err;
        snprintf(line, sizeof line, "grep in -o %s", cases[i].given);
        assert_int_equal(read_line(&options, line, false, &err), TRM_OK);
        int len = snprintf(want, sizeof want, "%s", cases[i].given[0] == '/' ? "" : here);
        if (strchr(cases[i].want, '%')) /* "/proc/self" is a link */
            snprintf(want, sizeof want, "/proc/%d", (int)getpid());
        else
            snprintf(want + len, sizeof want - (size_t)len, "%s", cases[i].want);
        assert_string_equal(options.spec.output_dir, want);
        trm_options_close(&options);
    }
    trm_options options;
    trm_err err;
    assert_int_equal(read_line(&options, "grep in -o /tmp/..", false, &err), TRM_EUSAGE);
    trm_options_close(&options);
}

/* A command is the job: all arguments are inputs, wherever it stands. */
static void test_commands_in_place_of_a_job(void **state)
{
    trm_options options;
    trm_err err;
    assert_int_equal(read_line(&options, "one --map ./m --reduce sum two -o /tmp/o", false, &err), TRM_OK);
    assert_string_equal(options.spec.kernel_name, "stream");
    assert_int_equal(options.spec.inputs_count, 2);
    assert_string_equal(options.spec.inputs[0], "one");
    assert_int_equal(options.spec.params_count, 2);
    assert_string_equal(options.spec.params[0].name, "map");
    assert_string_equal(options.spec.params[1].value, "sum");
    trm_options_close(&options);
    assert_int_equal(
        read_line(&options, "grep in --records lines:4 --records begin:>> -o /tmp/o", false, &err), TRM_OK);
    assert_int_equal(options.spec.records.lines, 0);
    assert_string_equal(options.spec.records.begin, ">>");
    trm_options_close(&options);
    static const char *const wrong[] = {"lines",   "lines:0", "lines:-1", "begin:", "bytes:x",
                                        "line:4",  "files",   "file:",    "b:4",    "e:x",
                                        "words:4", "any:x",   "begin",    "end",    "bytes"};
    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        char line[64];
        snprintf(line, sizeof line, "grep in --records %s -o /tmp/o", wrong[i]);
        assert_int_equal(read_line(&options, line, false, &err), TRM_EUSAGE);
        trm_options_close(&options);
    }
    assert_int_equal(read_line(&options, "in --map ./m -o /tmp/o", true, &err), TRM_EUSAGE);
    trm_options_close(&options);
    assert_int_equal(read_line(&options, "in --map= -o /tmp/o", false, &err), TRM_EUSAGE);
    trm_options_close(&options);
}

static void test_own_job_needs_no_name(void **state)
{
    trm_options options;
    trm_err err;
    assert_int_equal(read_line(&options, "in -o /tmp/o", true, &err), TRM_OK);
    assert_null(options.spec.kernel_name);
    assert_int_equal(options.relaunches, TRM_RELAUNCHES_DEFAULT);
    assert_int_equal(options.start_timeout_ms, TRM_START_TIMEOUT_MS_DEFAULT);
    assert_int_equal(options.spec.inputs_count, 1);
    trm_options_close(&options);
}

/* A '-' is standard input, which lies where all ranks see it, and standard output, for which the launcher
 * makes a directory and names it to its ranks. */
static void test_pipes(void **state)
{
    trm_options options;
    trm_err err;
    const trm_spec *spec = &options.spec;
    assert_int_equal(read_line(&options, "join a=- b=@- ./- - c=d- -o /o/out", false, &err), TRM_OK);
    static const char *const inputs[] = {"a=/o/.out.stdin", "b=@/o/.out.stdin", "./-", "/o/.out.stdin",
                                         "c=d-"};
    for (unsigned i = 0; i < 5; i++)
        assert_string_equal(spec->inputs[i], inputs[i]);
    assert_string_equal(spec->stdin_path, "/o/.out.stdin");
    assert_false(trm_spec_is_passed_on(spec));
    trm_options_close(&options);

    assert_int_equal(read_line(&options, "wordcount - -o /o/out --single", false, &err), TRM_OK);
    assert_string_equal(spec->result, "/o/out");
    assert_string_equal(spec->output_dir, "/o/.out.trireme");
    assert_string_equal(spec->stdin_path, "/o/.out.stdin");
    trm_options_close(&options);

    assert_int_equal(read_line(&options, "wordcount in -o -", false, &err), TRM_OK);
    assert_true(trm_spec_is_passed_on(spec));
    assert_null(spec->stdin_path);
    assert_true(spec->output_dir[0] == '/');
    setenv("TRIREME_OUTPUT", spec->output_dir, 1);
    setenv("TRIREME_LAUNCH", "0123456789abcdef", 1);
    trm_options of_rank;
    assert_int_equal(read_line(&of_rank, "wordcount in -o -", false, &err), TRM_OK);
    assert_string_equal(of_rank.spec.output_dir, spec->output_dir);
    unsetenv("TRIREME_LAUNCH");
    trm_options_close(&of_rank);
    assert_int_equal(read_line(&of_rank, "wordcount in -o -", false, &err), TRM_OK);
    assert_string_not_equal(of_rank.spec.output_dir, spec->output_dir);
    unsetenv("TRIREME_OUTPUT");
    trm_options_close(&of_rank);
    trm_options_close(&options);
}

static void test_help_wins(void **state)
{
    trm_options options;
    trm_err err;
    assert_int_equal(read_line(&options, "--help --nonsense", false, &err), TRM_OK);
    assert_true(options.help);
    trm_options_close(&options);
}

static void test_mistakes(void **state)
{
    static const struct {
        const char *line, *says;
    } mistakes[] = {
        {"", "missing job"},
        {"wordcount in", "missing output directory"},
        {"wordcount in -o", "--output takes DIR"},
        {"wordcount in -o /", "root directory"},
        {"wordcount in -o - --state s", "--state requires an output directory"},
        {"wordcount in -o f --single --state s", "--state requires an output directory"},
        {"wordcount in -o o --frobnicate", "unknown option --frobnicate"},
        {"wordcount in -o o -z", "unknown option -z"},
        {"wordcount in -o o -n 0", "--ranks 0 is out of range"},
        {"wordcount in -o o -n four", "--ranks takes a whole number, not 'four'"},
        {"wordcount in -o o -n -1", "--ranks takes a whole number, not '-1'"},
        {"wordcount in -o o -n 99999999999999999999", "--ranks takes a whole number"},
        {"wordcount in -o o -np 4", "unknown option -np: use -n N for the number of ranks"},
        {"wordcount in -o o --memory 1K", "--memory 1K is out of range: 16M to 1024T"},
        {"wordcount in -o o --line-max 3G", "--line-max 3G is out of range: 1 to 2G"},
        {"wordcount in -o o --memory lots", "--memory takes a size"},
        {"wordcount in -o o --task-timeout soon", "--task-timeout takes a time"},
        {"wordcount in -o o --task-timeout 1ms", "--task-timeout 1ms is out of range: 10ms to 8760h"},
        {"wordcount in -o o --replicas 3", "--replicas 3 is out of range: 1 to 2"},
        {"wordcount in -o o --format xml",
         "--format takes csv, json, spreadsheet, parquet, netcdf or npy, not 'xml'"},
        {"wordcount in -o o --compress lz4", "--compress takes auto"},
        {"wordcount in -o o --compress zlib:12", "--compress takes auto"},
        {"wordcount in -o o --bind socket", "--bind takes core"},
        {"wordcount in -o o -p =3", "-p takes NAME=VALUE"},
        {"wordcount in -o o --gzip=yes", "--gzip takes no value"},
        {"wordcount in -o o --scratch=", "--scratch takes DIR, not an empty string"},
        {"wordcount in -o o --cores 2 --executors 2", "cannot be combined"},
        {"wordcount in -o o --host=", "not an empty string"},
        {"wordcount in -o o --over", "unknown option --over"},
        {"wordcount in -o o --compress zstd:1", "--compress takes auto"},
        {"wordcount in -o o --compress zlib:0", "--compress takes auto"},
        {"wordcount in -o o --records bytes:0", "--records takes"},
        {"wordcount in -o o --records end:", "--records takes"},
        {"wordcount in -o o -qv", "cannot be combined"},
        {"wordcount in -o o --partitions 65537", "--partitions 65537 is out of range"},
        {"wordcount in -o o --relaunch 1001", "--relaunch 1001 is out of range: 0 to 1000"},
        {"wordcount in -o o --start-timeout 0", "--start-timeout 0 is out of range"},
        {"wordcount in -o o --time-left", "--time-left takes TIME"},
        {"wordcount in -o o --time-left -1h", "--time-left takes a time such as 500ms, 30s or 2h, not '-1h'"},
        {"wordcount in -o o --time-left 1:00:00", "--time-left takes a time"},
        {"wordcount in -o o --time-left 0", "--time-left 0 is out of range: 30s to 8760h"},
        {"wordcount in -o o --relaunch often", "--relaunch takes a whole number, not 'often'"},
        {"wordcount in -o o --max-attempts 0", "--max-attempts 0 is out of range"},
        {"wordcount in -o o --speculate maybe", "--speculate takes on or off"},
        {"wordcount in -o o --speculate", "--speculate takes on|off"},
        {"wordcount in -o o --skip-bad-records=0", "--skip-bad-records 0 is out of range"},
        {"wordcount in -o o --skip-bad-records=", "--skip-bad-records takes a whole number"},
    };
    for (size_t i = 0; i < sizeof mistakes / sizeof mistakes[0]; i++) {
        trm_options options;
        trm_err err;
        trm_status status = read_line(&options, mistakes[i].line, false, &err);
        if (status != TRM_EUSAGE || !strstr(err.text, mistakes[i].says))
            fail_msg("'%s': %s, '%s' (wanted '%s')", mistakes[i].line, trm_status_name(status), err.text,
                     mistakes[i].says);
        trm_options_close(&options);
    }
}

#define FIELD(name) offsetof(trm_options, name), sizeof((trm_options *)0)->name

static void test_bounds_are_inclusive(void **state)
{
    static const struct {
        const char *name, *unit;
        unsigned long long min, max;
        size_t at, bytes;
    } cases[] = {
        {"ranks", "", 1, TRM_RANKS_MAX, FIELD(ranks)},
        {"partitions", "", 1, TRM_PARTITIONS_MAX, FIELD(spec.partitions)},
        {"tasks", "", 1, TRM_TASKS_MAX, FIELD(spec.tasks)},
        {"split-size", "", 1, 1ull << 40, FIELD(spec.split_bytes)},
        {"line-max", "", 1, 1ull << 31, FIELD(spec.line_bytes_max)},
        {"record-max", "", 1, 1ull << 31, FIELD(spec.record_bytes_max)},
        {"executors", "", 1, TRM_EXECUTORS_MAX, FIELD(spec.executors)},
        {"cores", "", 1, TRM_EXECUTORS_MAX, FIELD(spec.executor_cores)},
        {"memory", "", 16 << 20, 1ull << 50, FIELD(spec.memory_bytes)},
        {"max-attempts", "", 1, 100, FIELD(spec.attempts_max)},
        {"skip-bad-records", "", 1, TRM_SKIPS_MAX, FIELD(spec.skips_max)},
        {"replicas", "", 1, 2, FIELD(spec.replicas)},
        {"voters", "", 1, 15, FIELD(spec.voters)},
        {"relaunch", "", 0, 1000, FIELD(relaunches)},
        {"task-timeout", "ms", 10, 8760 * 3600000ull, FIELD(spec.task_timeout_ms)},
        {"election-timeout", "ms", 50, 3600000, FIELD(spec.election_timeout_ms)},
        {"start-timeout", "ms", 100, 24 * 3600000, FIELD(start_timeout_ms)},
        {"time-left", "ms", 30000, 8760 * 3600000ull, FIELD(time_left_ms)},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const unsigned long long values[] = {cases[i].min, cases[i].max, cases[i].min - 1, cases[i].max + 1};
        for (unsigned j = 0; j < 4; j++) {
            trm_options options;
            trm_err err;
            char line[128];
            const void *field = (char *)&options + cases[i].at;
            snprintf(line, sizeof line, "j -o o --%s=%llu%s", cases[i].name, values[j], cases[i].unit);
            assert_int_equal(read_line(&options, line, false, &err), j < 2 ? TRM_OK : TRM_EUSAGE);
            if (j < 2)
                assert_int_equal(cases[i].bytes == 4 ? *(const uint32_t *)field : *(const uint64_t *)field,
                                 values[j]);
            trm_options_close(&options);
        }
    }
}

/* Valid until the next call. */
static const trm_spec *spec_of(const char *line)
{
    static trm_options options;
    trm_err err;
    trm_options_close(&options);
    assert_int_equal(read_line(&options, line, false, &err), TRM_OK);
    return &options.spec;
}

static void test_values_and_defaults(void **state)
{
    assert_string_equal(spec_of("j -oo --records end:\\n\\r\\t\\f\\\\n\\x\\")->records.end,
                        "\n\r\t\f\\n\\x\\");
    assert_string_equal(spec_of("j -oo --records end:\\0")->records.end, "");
    assert_int_equal(spec_of("j -oo --records lines:4294967297")->records.lines, UINT32_MAX);
    assert_int_equal(spec_of("j -oo --records bytes:2K")->records.bytes, 2048);
    assert_int_equal(spec_of("j -oo --compress zlib:9 --compress zlib")->compress_level, 1);
    assert_int_equal(spec_of("j -oo --compress zlib:1 --compress auto")->compress, TRM_COMPRESS_AUTO);
    assert_int_equal(spec_of("j -oo --compress none")->compress, TRM_COMPRESS_NONE);
    assert_int_equal(spec_of("j -oo --bind none")->bind, TRM_BIND_NONE);
    assert_false(spec_of("j -oo --speculate off --speculate on")->never_twice);
    assert_true(spec_of("j -oo --unsafe-recover")->unsafe_recover);
    assert_string_equal(spec_of("j -oo -p a=")->params[0].value, "");
    setenv("TMPDIR", "/a//b/", 1);
    assert_string_equal(spec_of("j -oo")->scratch_dir, "/a/b");
    setenv("TMPDIR", "", 1);
    const trm_spec *spec = spec_of("j --farm -oo --memory 1G");
    assert_string_equal(spec->scratch_dir, "/tmp");
    assert_true(spec->command_bytes == 1 << 30 && !spec->memory_bytes);
    assert_true(spec->line_bytes_max == 16 << 20 && spec->record_bytes_max == 64 << 20);
    assert_true(spec->attempts_max == 4 && spec->replicas == 1 && spec->compress_level == 1);
    spec = spec_of("each -oo --memory 1G");
    assert_true(spec->memory_bytes == 1 << 30 && !spec->command_bytes);
}

static trm_status read_repeated(const char *argument, unsigned times)
{
    const char *argv[3 + TRM_PARAMS_MAX + TRM_MPIRUN_OPTIONS_MAX] = {"run", "j", "-oo"};
    trm_options options;
    for (unsigned i = 0; i < times; i++)
        argv[3 + i] = argument;
    trm_status status = trm_options_read(&options, 3 + (int)times, (char **)argv, false, NULL);
    trm_options_close(&options);
    return status;
}

static void test_limits(void **state)
{
    char path[PATH_MAX];
    for (unsigned over = 0; over < 2; over++) {
        snprintf(path, sizeof path, "-o%0*d", PATH_MAX / 2 - 1 + (int)over, 0);
        assert_int_equal(read_repeated(path, 1), over ? TRM_EUSAGE : TRM_OK);
        assert_int_equal(read_repeated("", over), over ? TRM_EUSAGE : TRM_OK);
        assert_int_equal(read_repeated("-pa", TRM_PARAMS_MAX + over), over ? TRM_EUSAGE : TRM_OK);
        assert_int_equal(read_repeated("--mpirun-option=a", TRM_MPIRUN_OPTIONS_MAX + over),
                         over ? TRM_EUSAGE : TRM_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_everything),
        cmocka_unit_test(test_bad_records),
        cmocka_unit_test(test_paths_are_absolute),
        cmocka_unit_test(test_paths_have_one_spelling),
        cmocka_unit_test(test_commands_in_place_of_a_job),
        cmocka_unit_test(test_own_job_needs_no_name),
        cmocka_unit_test(test_pipes),
        cmocka_unit_test(test_help_wins),
        cmocka_unit_test(test_mistakes),
        cmocka_unit_test(test_bounds_are_inclusive),
        cmocka_unit_test(test_values_and_defaults),
        cmocka_unit_test(test_limits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
