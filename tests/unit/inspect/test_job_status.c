/* inspect/job_status: what a record and a lock mean, what people read, and that a record which is none is
 * refused in a sentence. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/command_case.h"
#include "inspect/status/job_status.h"
#include "cli/query/report_command.h"
#include "cli/query/status_command.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NOW_MS 1000000u

static trm_err err;

static json_t *parse(const char *text)
{
    json_t *record;
    assert_int_equal(trm_json_parse(&record, text, strlen(text), &err), TRM_OK);
    return record;
}

static void the_exit_status(void **state)
{
    static const struct {
        const char *record; /* NULL: none */
        bool in_use, done;
        int code;
    } cases[] = {
        {NULL, true, false, 0},
        {NULL, false, false, 4},
        {NULL, false, true, 0},
        {"{\"state\":\"running\",\"written_ms\":999000}", false, false, 0},
        {"{\"state\":\"running\",\"written_ms\":990000}", false, false, 0},
        {"{\"state\":\"running\",\"written_ms\":989999}", false, false, 4},
        {"{\"state\":\"running\",\"written_ms\":989999}", true, false, 0},
        {"{\"state\":\"running\",\"written_ms\":989999}", false, true, 0},
        {"{\"state\":\"running\",\"written_ms\":1999999}", false, false, 0}, /* a clock before ours */
        {"{\"state\":\"running\"}", false, false, 4},
        {"{\"state\":\"interrupted\",\"written_ms\":999999,\"exit_status\":4}", false, false, 4},
        {"{\"state\":\"interrupted\",\"written_ms\":1,\"exit_status\":4}", true, false, 0},
        {"{\"state\":\"stopped\",\"written_ms\":999999,\"exit_status\":5}", false, false, 4},
        {"{\"state\":\"done\",\"written_ms\":1,\"exit_status\":0}", false, true, 0},
        {"{\"state\":\"done\",\"written_ms\":1,\"exit_status\":0}", true, true, 0},
        {"{\"state\":\"failed\",\"written_ms\":1,\"exit_status\":1}", false, false, 1},
        {"{\"state\":\"failed\",\"written_ms\":1,\"exit_status\":3}", true, false, 3},
        {"{\"state\":\"failed\",\"written_ms\":1,\"exit_status\":256}", false, false, 1},
        {"{\"state\":\"failed\"}", false, false, 1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        static trm_state_look look;
        look.in_use = cases[i].in_use;
        look.done = cases[i].done;
        json_t *record = cases[i].record ? parse(cases[i].record) : NULL;
        int code = trm_record_judge(record, &look, NOW_MS);
        if (code != cases[i].code)
            fail_msg("case %zu: %d, not %d", i, code, cases[i].code);
        json_decref(record);
    }
}

static const char *print(const char *text, bool in_use, bool done)
{
    static char out[8192];
    static trm_standing at;
    FILE *file = fmemopen(out, sizeof out, "w");
    at = (trm_standing){.now_ms = NOW_MS, .look = {.in_use = in_use, .done = done}};
    at.record = text ? parse(text) : NULL;
    trm_standing_print(&at, NULL, NULL, file);
    fclose(file);
    trm_standing_close(&at);
    return out;
}

#define REST                                                                                                 \
    "\"epoch\":2,\"term\":7,\"leader_rank\":1,\"leader_host\":\"b\",\"leader_pid\":12,\"failovers\":3,"      \
    "\"ranks\":["                                                                                            \
    "{\"rank\":0,\"host\":\"a\",\"pid\":11,\"state\":\"lost\",\"voter\":false},{\"rank\":1,\"host\":\"b\","  \
    "\"pid\":12,\"state\":\"ready\",\"voter\":true}],\"tasks\":{\"sample\":{\"total\":0,\"done\":0,"         \
    "\"running\":0},"                                                                                        \
    "\"map\":{\"total\":48,\"done\":12,\"running\":4},\"reduce\":{\"total\":8,\"done\":0,\"running\":0}},"   \
    "\"attempts_failed\":5,\"outputs_lost\":6,\"bytes_in\":310000000,\"bytes_total\":1200000000"

#define TASKS "  maps      12 of 48 done\n  reduces   0 of 8 done\n"
#define TASKS_RUN "  maps      12 of 48 done, 4 running\n  reduces   0 of 8 done, 0 running\n"
#define BODY                                                                                                 \
    "  input     310 MB of 1.2 GB\n"                                                                         \
    "  attempts  5 failed; outputs lost: 6\n"                                                                \
    "  leader    rank 1 on b, pid 12, since term 7 of launch 2; failovers: 3\n"                              \
    "  ranks     2, 1 ready\n"                                                                               \
    "        0  lost, a, pid 11\n"                                                                           \
    "        1  ready, voter, b, pid 12\n"

static void what_people_read(void **state)
{
    static const char running[] =
        "{\"job\":\"words\",\"state\":\"running\",\"phase\":\"mapping\",\"written_ms\":988000," REST "}";
    assert_string_equal(print(running, true, false),
                        "words: running, mapping\n" TASKS_RUN BODY "  written   12 s ago: it may be dead\n");
    assert_string_equal(print(running, false, false),
                        "words: lost; run the same command to resume it\n" TASKS BODY
                        "  written   12 s ago\n");
    assert_string_equal(
        print("{\"job\":\"words\",\"state\":\"failed\",\"written_ms\":988000,\"exit_status\":1,"
              "\"why\":\"map 3\\u001b[2J\\u009b: no\\nstack\"," REST "}",
              false, false),
        "words: failed, exit status 1; fix the error below, then run the same command to do the rest; if the "
        "kernel, an option or an input has changed, start again with --overwrite\n  why       map 3?[2J?: "
        "no\n  "
        "        "
        "  stack\n" TASKS BODY "  written   12 s ago\n");
    assert_non_null(strstr(print(NULL, true, false), "no status record yet"));
    assert_non_null(strstr(print(NULL, false, false), "run the same command"));
    assert_non_null(strstr(print("{\"state\":\"running\",\"outputs_copied\":3,\"copies_used\":1,"
                                 "\"copies_missing\":2}",
                                 true, false),
                           "  copies    3 made, 1 used; outputs without one: 2\n"));
    /* Whatever is missing is a question, not a number. */
    assert_non_null(strstr(
        print("{\"state\":\"running\",\"ranks\":[7,{}],\"tasks\":{\"map\":{\"total\":1}}}", true, false),
        "  maps      ? of 1 done, ? running\n"));
}

static trm_status read_it(const temp_tree *tree, const char *text)
{
    json_t *doc;
    uint8_t *bytes;
    size_t len;
    if (text)
        temp_tree_text(tree, "status.json", text);
    trm_status status = trm_record_read(tree->path, trm_fs_posix(), &doc, &bytes, &len, &err);
    if (status != TRM_OK)
        return status;
    assert_int_equal(len, strlen(text));
    json_decref(doc);
    free(bytes);
    return TRM_OK;
}

static void records_that_are_none(void **state)
{
    static const char whole[] = "{\"version\":1,\"state\":\"running\"}";
    static const struct {
        const char *text;
        trm_status status;
        const char *says;
    } cases[] = {
        {"", TRM_ECORRUPT, "is damaged: invalid JSON at byte 0"},
        {"<html>", TRM_ECORRUPT, "is damaged: invalid JSON"},
        {"{}", TRM_ECORRUPT, "is not a job status file"},
        {"[1]", TRM_ECORRUPT, "is not a job status file"},
        {"7", TRM_ECORRUPT, "is damaged: invalid JSON"},
        {"{\"version\":1,\"state\":\"asleep\"}", TRM_ECORRUPT, "is not a job status file"},
        {"{\"version\":1,\"state\":7}", TRM_ECORRUPT, "is not a job status file"},
        {"{\"version\":\"1\",\"state\":\"done\"}", TRM_ECORRUPT, "is not a job status file"},
        {"{\"version\":2,\"state\":\"done\"}", TRM_EVERSION, "has version 2, this program reads version 1"},
        {whole, TRM_OK, ""},
        {"{\"version\":1,\"state\":\"stopped\"}", TRM_OK, ""},
    };
    temp_tree tree;
    temp_tree_init(&tree);
    assert_int_equal(read_it(&tree, NULL), TRM_ELOST);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        err.text[0] = 0;
        trm_status status = read_it(&tree, cases[i].text);
        if (status != cases[i].status || !strstr(err.text, cases[i].says))
            fail_msg("'%s': %s, '%s'", cases[i].text, trm_status_name(status), err.text);
    }
    for (size_t len = 0; len < sizeof whole - 1; len++) {
        char cut[sizeof whole];
        memcpy(cut, whole, len);
        cut[len] = 0;
        assert_int_equal(read_it(&tree, cut), TRM_ECORRUPT);
    }
    temp_tree_close(&tree);
}

static char said[200];

static void keep_line(void *context, const char *line, size_t len)
{
    snprintf(said, sizeof said, "%.*s", (int)len, line);
}

/* A kernel that refuses a line says what is in it, and most often that is a carriage return. */
static void a_message_does_not_steer_a_terminal(void **state)
{
    trm_diag_redirect(keep_line, NULL);
    trm_error("no tab in \"%s\"", "\033[31m\tgr\303\274n\302\233\177\r");
    trm_diag_redirect(NULL, NULL);
    assert_string_equal(said, "trireme: error: no tab in \"?[31m\tgr\303\274n????\"\n");
}

/* Spares the backslashes. */
static const char *json(const char *text)
{
    static char out[2048];
    snprintf(out, sizeof out, "%s", text);
    for (char *at = out; (at = strchr(at, '\''));)
        *at = '"';
    return out;
}

static void each_line_appears_when_it_has_something_to_say(void **state)
{
    static const char *const cases[][2] = {
        {"{'state':'stopped','why':'old'}",
         "running again; the status record is from the previous launch (stopped)\n  input"},
        {"{'state':'stopped','written_ms':988000}", "12 s ago\n"},
        {"{'state':'running','written_ms':990000}", "10 s ago\n"},
        {"{'state':'done','job':'\x7f\\u00a0','stages':4}", "?\u00a0: done, exit status 0\n  input"},
        {"{'called':'step','calls_done':3}", "  runs      3 done; now step\n"},
        {"{'stages':5,'stages_done':2,'working':[{'name':'a','stage':'map','done':1,'total':4},{}]}",
         "  stages    2 of 5 done; now a map 1 of 4, ? ? ? of ?\n"},
        {"{'running':[{'ms':12000,'stage':'map','task':3,'rank':2,'file':'f','offset':7},{}]}",
         "  longest   12 s, map task 3 on rank 2: f from byte 7\n"},
        {"{'running':[{'rank':2}]}", "on rank 2\n"},
        {"{'tasks':{'sample':{'total':3,'done':2,'running':1}}}", "  samples   2 of 3 done, 1 running\n"},
        {"{'bytes_in':310000001,'bytes_total':310000000}", "MB (unpacked) of"},
        {"{'called':'step','bytes_in':9000,'bytes_total':1000}", "kB in all runs"},
        {"{'bytes_in':310000000,'bytes_total':310000000}", "MB of"},
        {"{'records_skipped':1}", "  skipped   1 bad record\n"},
        {"{'tasks_failed':2,'records_skipped':3}", "  failed    2 after the last attempt\n  skipped   3 bad"},
        {"{'called':'step','bytes_in':0,'bytes_total':0}", "now step\n  attempts"},
        {"{'state':'running','phase':'mapping','commands':{'total':9,'running':4}}",
         ": running\n  commands  0 of 9 done, 0 failed, 4 running or about to\n"},
        {"{'commands':{},'running':[{'ms':12000,'stage':'map','task':3,'rank':2}]}", "12 s, on rank 2\n"},
        {"{'copies_missing':2}", "without one: 2\n"},
        {"{'outputs_copied':2}", "2 made"},
    };
    char many[2048] = "{'ranks':[{'state':'ready'}";
    for (size_t i = 0; i < COUNT(cases); i++)
        assert_has(print(json(cases[i][0]), true, false), cases[i][1]);
    assert_has(print(json("{'state':'running','written_ms':999999}"), false, true),
               "done; its status record is out of date");
    assert_has(print(NULL, false, true), "done; there is no");
    assert_null(strstr(print(json("{'state':'stopped','running':[{'rank':2}]}"), false, false), "longest"));
    for (unsigned i = 1; i <= TRM_STATUS_RANKS_MAX; i++)
        APPEND(many, ",{'pid':%u}%s", i, i == TRM_STATUS_RANKS_MAX ? "]}" : "");
    assert_has(print(json(many), true, false), "pid 63\n    … (--json lists them all)\n  written");
    assert_has(print(json(many), true, false), "65, 1 ready");
}

static void progress_is_read_back(void **state)
{
    static trm_standing at;
    trm_progress is;
    at.record =
        parse(json("{'phase':'sharing','called':'step','calls_done':1,'stages':4294967297,'stages_done':3,'"
                   "bytes_in':4,'bytes_total':5,'attempts_failed':6,'records_skipped':7,'outputs_lost':8,"
                   "'tasks':{'reduce':{'total':11,'done':10,'running':9}},'ranks':[{},{'state':'ready'},{}],"
                   "'working':[{},{'stage':'reduce','job':2,'call':300,'reads_input':true,'total':12},"
                   "{'total':1},{'total':1},{'total':1},{'total':1},{'total':1},{'total':1},{'total':1},{'"
                   "total':1}]}"));
    trm_standing_progress(&at, &is);
    assert_string_equal(is.job, "step");
    trm_standing_close(&at);
    assert_string_equal(is.phase, "sharing");
    assert_true(is.calls == 1 && is.stages == UINT32_MAX && is.stages_done == 3 && is.bytes_in == 4 &&
                is.bytes_total == 5);
    assert_true(is.attempts_failed == 6 && is.records_skipped == 7 && is.outputs_lost == 8);
    assert_memory_equal(&is.of[TRM_STAGE_REDUCE], (&(trm_stage_progress){11, 10, 9}), sizeof is.of[0]);
    assert_true(is.ranks == 3 && is.ranks_alive == 1 && is.working_count == TRM_PROGRESS_WORKING_MAX);
    const trm_working *first = is.working;
    assert_true(first->kind == TRM_STAGE_REDUCE && first->job == 2 && first->call == 300 &&
                first->reads_input && first->is.total == 12);
}

/* Both streams go to here.said. */
static int status(const char *line)
{
    split("status", line);
    capture();
    replace_fd(STDOUT_FILENO, dup(STDERR_FILENO));
    int code = trm_status_command(here.argc, here.argv);
    restore_fds();
    return code;
}

static void the_command(void **state)
{
    put_file("out/.trireme/lock", "");
    assert_int_equal(status("out --json"), TRM_EXIT_INTERRUPTED);
    assert_has(here.said, "no record yet");
    put_file("out/_SUCCESS", json("{'version':1,'job':'each','counters':{'failed':2}}"));
    put_file("out/.trireme/status.json", json("{'version':1,'state':'done','job':'mine'}"));
    assert_int_equal(status("out --json"), 0);
    assert_string_equal(here.said, text_of("out/.trireme/status.json"));
    static const char *const wrong[] = {"", "out out", "-x", "out --json --watch", "out --watch --json"};
    for (size_t i = 0; i < COUNT(wrong); i++)
        assert_int_equal(status(wrong[i]), TRM_EXIT_USAGE);
}

static void failed_commands_never_pass_for_success(void **state)
{
    put_file("out/.trireme/lock", "");
    put_file("out/_SUCCESS", json("{'version':1,'job':'each','counters':{'failed':2}}"));
    put_file("out/.trireme/status.json", json("{'version':1,'state':'done','job':'each'}"));
    for (unsigned call = 1; !here.fail_in; call++) {
        here.fail_in = call;
        if (status("out") == 0)
            fail_msg("call %u: %s", call, here.said);
    }
    assert_has(here.said, "2 commands have failed");
    here.fail_in = 0;
    unlink("out/_SUCCESS"); /* a running job has none */
    put_file("out/.trireme/status.json",
             json("{'version':1,'state':'running','job':'each','written_ms':99999999999999}"));
    assert_int_equal(status("out"), 0);
}

static void only_a_farm_counts_failed_commands(void **state)
{
    put_file("out/.trireme/lock", "");
    put_file("out/_SUCCESS", json("{'version':1,'job':'each','counters':{'failed':2}}"));
    put_file("out/.trireme/status.json", json("{'version':1,'state':'done','job':'each','farm':false}"));
    assert_int_equal(status("out"), 0);
    put_file("out/.trireme/status.json", json("{'version':1,'state':'done','job':'other','farm':true}"));
    assert_int_equal(status("out"), TRM_EXIT_FAILED);
}

static void query_commands_take_the_spellings_of_run(void **state)
{
    put_file("-out/.trireme/lock", "");
    put_file("-out/.trireme/status.json", json("{'version':1,'state':'done','job':'j'}"));
    assert_int_equal(status("--json -- -out"), 0);
    assert_int_equal(status("-out"), TRM_EXIT_USAGE);
    split("report", "--output=page.html -- -out");
    capture();
    int code = trm_report_command(here.argc, here.argv);
    restore_fds();
    assert_int_equal(code, 0);
    assert_int_equal(access("page.html", F_OK), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_exit_status),
        cmocka_unit_test(what_people_read),
        cmocka_unit_test(records_that_are_none),
        cmocka_unit_test(a_message_does_not_steer_a_terminal),
        command_test(each_line_appears_when_it_has_something_to_say),
        command_test(progress_is_read_back),
        command_test(the_command),
        command_test(failed_commands_never_pass_for_success),
        command_test(only_a_farm_counts_failed_commands),
        command_test(query_commands_take_the_spellings_of_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
