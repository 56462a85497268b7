/* cli/run/each_command: which job `trireme each` starts, and when DIR.each is kept, emptied or removed. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/command_case.h"
#include "cli/run/each_command.h"
#include "cli/run/run_command.h"

#define EMPTY "command lines"
#define LOGGED "0.log command lines"

enum { TWO_FAIL = 100, REFUSED_AT_ONCE }; /* outcomes of the job, besides exit codes */

static struct {
    int outcome;
    char arguments[1024], found[4096], lines[8192]; /* when it began; "": it did not */
} job;

__typeof__(trm_run_command) __wrap_trm_run_command;

int __wrap_trm_run_command(int argc, char **argv, const char *command, bool own_program)
{
    for (int i = 0; i < argc; i++)
        APPEND(job.arguments, "%s ", argv[i]);
    strcpy(job.found, names_in("out.each/run"));
    strcpy(job.lines, text_of("out.each/run/lines"));
    if (job.outcome == REFUSED_AT_ONCE)
        return TRM_EXIT_REFUSED;
    put_file("out.each/run/0.log", "");
    put_file(job.outcome == TWO_FAIL || job.outcome == TRM_EXIT_DONE ? "out/_SUCCESS" : "out/begun",
             job.outcome == TWO_FAIL ? "{\"counters\":{\"failed\":2}}" : "{}");
    return job.outcome == TWO_FAIL ? TRM_EXIT_DONE : job.outcome;
}

static int each(const char *line, int outcome)
{
    memset(&job, 0, sizeof job);
    job.outcome = outcome;
    split("each", line);
    capture();
    int code = trm_each_command(here.argc, here.argv);
    restore_fds();
    return code;
}

static int each_line(const char *lines, size_t len)
{
    replace_fd(STDIN_FILENO, fd_with(lines, len));
    return each("c -o out", 0);
}

static void values_become_tasks(void **state)
{
    static char lines[128 << 10];
    assert_int_equal(each("c -o out --partitions 2 ::: a -b c", 0), 0);
    assert_has(job.arguments,
               "run each --farm --partitions 1 --speculate off -p command=c -o out --partitions 2 -p "
               "rounds=0 --tasks 3 -p place=/");
    assert_string_equal(job.lines, "a\n-b\nc\n");
    assert_int_equal(each_line("a\n\nb", 4), 0);
    assert_string_equal(job.lines, "a\n\nb\n");
    assert_int_equal(each_line("a\n", 2), 0);
    assert_string_equal(job.lines, "a\n");
    assert_int_equal(each_line("a\n\0", 3), TRM_EXIT_USAGE);
    assert_int_equal(each_line("", 0), 0);
    assert_has(job.arguments, "--tasks 1 ");
    memset(lines, '\n', sizeof lines);
    assert_int_equal(each_line(lines, 2001), 0);
    assert_has(job.arguments, "--tasks 2000 ");
    memset(lines, 'x', sizeof lines);
    assert_int_equal(each_line(lines, sizeof lines - 1), 0);
    assert_int_equal(each_line(lines, sizeof lines), TRM_EXIT_USAGE);
    replace_fd(STDIN_FILENO, open(".", O_RDONLY));
    assert_int_equal(each("c -o out", 0), TRM_EXIT_REFUSED);
    assert_string_equal(names_in("."), "out");
}

static void mistakes_leave_nothing(void **state)
{
    static const char *const cases[][2] = {
        {"", "missing command"},
        {"-o out c ::: 1", "must be the first"},
        {"c d -o out ::: 1", "unexpected argument 'd'"},
        {"c -o - ::: 1", "needs a directory"},
        {"c -o out --single ::: 1", "needs a directory"},
        {"c -o out --gzip ::: 1", "compression"},
        {"c -o out --skip-bad-records ::: 1", "does not apply"},
        {"c -o out ::: 1 :::+ 2", "a second list"},
        {"c -o out ::: 1\n2", "newline"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(each(cases[i][0], 0), TRM_EXIT_USAGE);
        assert_has(here.said, cases[i][1]);
    }
    int terminal = posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK);
    if (terminal >= 0) {
        replace_fd(STDIN_FILENO, terminal);
        assert_int_equal(each("c -o out", 0), TRM_EXIT_USAGE);
    }
    replace_fd(STDOUT_FILENO, fd_with("", 0));
    assert_int_equal(each("c -o out --help ::: 1", 1), 0);
    assert_int_equal(each("PMIX_RANK=0 c -o out ::: 1", 0), TRM_EXIT_LAUNCH);
    assert_string_equal(names_in("."), "");
}

static void progress_is_kept_until_all_have_succeeded(void **state)
{
    static const struct {
        int before; /* the outcome of "c -o out ::: 1 2" */
        const char *line;
        int outcome, code;
        const char *found, *left;
    } cases[] = {
        {4, "c -o out ::: 1 2", 0, 0, LOGGED, "(missing)"},
        {4, "c -o out --overwrite ::: 1 2", 5, 5, LOGGED, LOGGED},
        {4, "c -o out ::: 1 2", REFUSED_AT_ONCE, 3, LOGGED, LOGGED},
        {0, "c -o out ::: 1 2", REFUSED_AT_ONCE, 3, EMPTY, "(missing)"},
        {0, "c -o out ::: 1 2", 2, 2, EMPTY, LOGGED},
        {0, "c -o out ::: 1 2", 1, 1, EMPTY, LOGGED},
        {4, "d -o out ::: 1 2", 0, 3, "", LOGGED},
        {4, "c -o out ::: 1 3", 0, 3, "", LOGGED},
        {4, "c -o out ::: 1", 0, 3, "", LOGGED},
        {4, "d -o out --overwrite ::: 1 2", 4, 4, EMPTY, LOGGED},
        {TWO_FAIL, "c -o out ::: 1 2", 4, 4, LOGGED " round", LOGGED " round"},
        {TWO_FAIL, "c -o out --overwrite ::: 1 2", 4, 4, EMPTY, LOGGED},
        {TWO_FAIL, "d -o out --overwrite ::: 1", REFUSED_AT_ONCE, 3, EMPTY, LOGGED " round"},
        {4, "d -o out --overwrite ::: 1", REFUSED_AT_ONCE, 3, EMPTY, LOGGED},
        {TWO_FAIL, "c -o out --overwrite :::", 0, 3, "", LOGGED " round"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_afresh();
        each("c -o out ::: 1 2", cases[i].before);
        assert_int_equal(each(cases[i].line, cases[i].outcome), cases[i].code);
        assert_string_equal(job.found, cases[i].found);
        assert_string_equal(names_in("out.each/run"), cases[i].left);
        if (job.found[0])
            assert_has(job.arguments, strstr(job.found, "round") ? "--overwrite -p rounds=1" : "rounds=0");
    }
}

static void each_finished_command_is_counted_once(void **state)
{
    assert_int_equal(each("c -o out ::: a b c d e f", TWO_FAIL), TRM_EXIT_FAILED);
    put_file("out.each/run/1.log", "0 0 0 0 0 0 0 0\n0 1 0 0 0 0 0 0\n" /* twice */
                                   "1 0 0 0 0 0 1 0\n2 0 0 0 0 0 0 9\n" /* failed in the last round */
                                   "3 1 0 0 0 0 1 0\n6 1 0 0 0 0 0 0\n4 1 0 0 0 0 0 0");
    put_file("out.each/run/1.out", "5 1 0 0 0 0 0 0\n");
    assert_int_equal(each("c -o out ::: a b c d e f", TWO_FAIL), TRM_EXIT_FAILED);
    assert_has(here.said, "2 of 6 commands are done already");
    assert_memory_equal(text_of("out.each/run/round"), "2 ", 2);
    each("c -q -o out ::: a b c d e f", 0);
    assert_string_equal(here.said, "");
}

static void a_failing_file_call_loses_no_progress(void **state)
{
    for (unsigned call = 1; !here.fail_in; call++) {
        start_afresh();
        each("c -o out ::: 1 2", TWO_FAIL);
        put_file("out.each/run/1.out", "hours of work");
        here.fail_in = call;
        assert_int_not_equal(each("c -q -o out ::: 1 2", TWO_FAIL), 0);
        assert_string_equal(text_of("out.each/run/1.out"), "hours of work");
        assert_true(here.fail_in || strstr(here.said, "injected"));
    }
}

/* Otherwise a log could name output that is gone, or old results could pass for new ones. */
static void a_partly_emptied_directory_is_not_resumed(void **state)
{
    char name[32], whole[4096];
    for (unsigned call = 1, left = 0; !left; call++) {
        start_afresh();
        for (unsigned i = 0; i < 12; i++) {
            snprintf(name, sizeof name, "out.each/run/%u.out", i);
            if (i % 6 == 0)
                each("c -o out ::: 1 2", TWO_FAIL);
            put_file(name, "");
        }
        strcpy(whole, names_in("out.each/run"));
        here.fail_in = call;
        int code = each("c -o out --overwrite ::: 1 2", 4);
        left = here.fail_in;
        assert_int_equal(code, left ? 4 : TRM_EXIT_LAUNCH);
        here.fail_in = 0;
        assert_int_equal(each("c -o out ::: 1 2", 4), 4);
        if (strcmp(job.found, whole) != 0)
            assert_string_equal(job.found, left ? LOGGED : EMPTY);
    }
}

static void the_run_of_the_result_outlives_unfinished_replacements(void **state)
{
    each("c -o out ::: 1 2", TWO_FAIL);
    each("c -o out ::: 1 2", TWO_FAIL);
    each("d -o out --overwrite ::: 3", 4);
    each("e -o out --overwrite ::: 4", 4);
    assert_int_equal(each("c -o out ::: 1 2", TWO_FAIL), TRM_EXIT_FAILED);
    assert_has(job.arguments, "probe=true");
    each("c -o out ::: 1 2", 4);
    assert_has(job.arguments, "--overwrite -p rounds=3");
    each("d -o out --overwrite ::: 3", TWO_FAIL);
    assert_string_equal(names_in("out.each"), ".trireme-each run");
}

static void a_run_that_was_put_aside_survives_a_crash(void **state)
{
    each("c -o out ::: 1 2", TWO_FAIL);
    assert_int_equal(rename("out.each/run", "out.each/old"), 0);
    put_file("out.each/run/lines", "3\n"); /* the new run has no command yet */
    each("c -o out ::: 1 2", 4);
    assert_string_equal(job.found, LOGGED " round");
}

static void a_retry_replaces_no_other_result(void **state)
{
    each("c -o out ::: 1 2", TWO_FAIL);
    put_file("out/_SUCCESS", "{}");
    each("c -o out ::: 1 2", REFUSED_AT_ONCE);
    assert_has(job.arguments, "-o out -p rounds=1");
}

static void an_interrupted_retry_is_not_mixed_with_a_new_run(void **state)
{
    each("c -o out ::: 1 2", TWO_FAIL);
    put_file("out/.trireme/old/identity", "");
    each("c -o out --overwrite ::: 1 2", 4);
    assert_string_equal(job.found, LOGGED " round");
    assert_has(here.said, "resuming the interrupted retry");
}

static void a_result_is_guarded_during_the_switch(void **state)
{
    for (unsigned i = 0; i < 2; i++) {
        start_afresh();
        put_file(i ? "out/.trireme/old/output/_SUCCESS" : "out/.trireme/replaced/output/_SUCCESS", "");
        each("c -o out --overwrite ::: 1 2", 4);
        assert_has(job.arguments, "guard=2");
    }
}

static void removing_the_output_starts_again(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        each(i < 2 ? "c -o out ::: 1 2" : "d -o out ::: 1 2", TWO_FAIL);
        assert_string_equal(job.found, EMPTY);
        assert_has(job.arguments, "-o out -p rounds=0");
        assert_int_equal(trm_fs_remove_tree(trm_fs_posix(), "out", NULL), TRM_OK);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(values_become_tasks),
        command_test(mistakes_leave_nothing),
        command_test(progress_is_kept_until_all_have_succeeded),
        command_test(each_finished_command_is_counted_once),
        command_test(a_failing_file_call_loses_no_progress),
        command_test(a_partly_emptied_directory_is_not_resumed),
        command_test(the_run_of_the_result_outlives_unfinished_replacements),
        command_test(a_run_that_was_put_aside_survives_a_crash),
        command_test(a_retry_replaces_no_other_result),
        command_test(an_interrupted_retry_is_not_mixed_with_a_new_run),
        command_test(a_result_is_guarded_during_the_switch),
        command_test(removing_the_output_starts_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
