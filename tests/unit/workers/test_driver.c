/* workers/task/stages/driver_task: real drivers and their jobs, without a master. */
#include "config.h"

#include "tests/support/open_descriptors.h"
#include "tests/support/small_program.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>

static uint64_t number[TRM_CALL_PARAMS_MAX + 1]; /* parameters */
static struct {
    bool loud; /* one more */
    char beside[7];
} flags;

static int scale(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t value = sum_of(values) * number[1];
    trm_emit_u64(task, key, len, value);
    trm_add(task, 0, 1);
    trm_add(task, 1, (double)value);
    return 0;
}

static int note_params(trm_task *task)
{
    note("%u%s%u%s ", (unsigned)number[1], flags.loud ? "!" : ",", (unsigned)number[3], flags.beside);
    return 0;
}

static const trm_job sorted = {WHOLE_JOB("sorted"), .in = {{COUNT_LINES}}, .sorted = true,
                               .out = {{.to = "counts"}}, .totals = {"unused"}};
static const trm_job step = {WHOLE_JOB("step"),
                             .in = {{.from = "counts"}},
                             .setup = note_params,
                             .reduce = scale,
                             .out = {{.to = "counts", .value = "u"}},
                             .totals = {"keys", "sum"}};
static const trm_job show = {WHOLE_JOB("show"), .in = {{.from = "counts"}}, .setup = note_params};
static const trm_job early = {WHOLE_JOB("early"), .in = {{.from = "counts"}}, .setup = note_params,
                              .out = {{.file = "early"}}};
static const trm_job aside = {WHOLE_JOB("aside"), .in = {{COUNT_LINES}}, .side = {"counts"},
                              .out = {{.file = "aside"}}};

static void begin(int (*driver)(trm_driver *))
{
    static const char *const names[] = {"a", "b", "c", "d", "e", "f", "g", "h", "i"};
    static trm_param_arg given = {"b", "2"};
    PROGRAM(&counts, &sorted, &step, &show, &early, &aside);
    declare_driver(driver);
    memset(number, 0, sizeof number);
    memset(&flags, 0, sizeof flags);
    for (unsigned i = 0; i <= TRM_CALL_PARAMS_MAX; i++)
        trm_declare(TRM_ABI, TRM_DECLARE_U64, names[i], NULL, &number[i]);
    trm_declare(TRM_ABI, TRM_DECLARE_BOOL, "loud", NULL, &flags.loud);
    job.spec.params = &given;
    job.spec.params_count = 1;
    input("", "a\nb\nb\n");
}

static int rounds(trm_driver *driver)
{
    printf("begin;");
    trm_run(driver, &counts);
    printf("%u;", (unsigned)sum_of(trm_read(driver, "counts")));
    trm_run(driver, &step);
    number[1] = 5;
    number[3] = 7;
    trm_run(driver, &early);
    printf("%g;", trm_total(driver, &step, 1));
    flags.loud = true;
    trm_run(driver, &step);
    number[1] = 2;
    trm_run(driver, &step);
    printf("%g;", trm_total(driver, &step, 0));
    printf("%g;", trm_total(driver, &step, 1));
    for (unsigned i = 0; i < 100; i++) /* more cursors than a task may have */
        trm_read(driver, "counts");
    fprintf(stderr, "%u;", (unsigned)sum_of(trm_read(driver, "counts")));
    flags.loud = false;
    trm_run(driver, &show);
    return 0;
}

static void set_beside(uint32_t task)
{
    flags.beside[0] = 'x';
}

/* In `trireme test` a driver prints to standard error. */
static void run_into_file(void)
{
    int before = dup(STDERR_FILENO), file = open(temp_tree_name(&tree, "err"), O_RDWR | O_CREAT, 0600);
    dup2(file, STDERR_FILENO);
    trm_status status = whole_job_run(&job);
    dup2(before, STDERR_FILENO);
    dup2(before, STDOUT_FILENO);
    assert_true(status == TRM_OK && pread(file, job.printed, sizeof job.printed - 1, 0) > 0);
    close(before);
    close(file);
}

static void jobs_see_the_parameters_and_data_of_their_call(void **state)
{
    for (unsigned here = 0; here < 2; here++) {
        begin(rounds);
        job.pairs_first = here;
        job.before = set_beside;
        if (here)
            run_into_file();
        else
            succeeds();
        assert_string_equal(notes, "2,0x 5!7x 2!7x 5,7x 2,7x ");
        assert_string_equal(job.printed, "begin;3;6;2;60;60;");
        assert_string_equal(job.metadata.name, "drive");
        expect_part(0, 0, "a\t20\nb\t40\n");
        expect_part(1, 0, "a\t2\nb\t4\n");
    }
}

/* ---- Mistakes -------------------------------------------------------------------------------- */

static const char *how;

static bool is(const char *what)
{
    return strcmp(how, what) == 0;
}

static void misuse_before(trm_driver *driver)
{
    if (is("source") || is("side"))
        trm_run(driver, is("side") ? &aside : &show);
    if (is("undeclared") || is("null"))
        trm_run(driver, is("null") ? NULL : JOB("other", .key = ""));
    if (is("unwritten") || is("unknown"))
        trm_read(driver, is("unknown") ? "other" : "counts");
    if (is("not run"))
        trm_total(driver, &step, 0);
}

static int wrong(trm_driver *driver)
{
    bool replay = job.calls.count > 0;
    misuse_before(driver);
    trm_run(driver, replay && is("other job") ? &counts : &sorted);
    if (is("sorted twice"))
        trm_run(driver, &sorted);
    if (is("shorter") && replay)
        return 0;
    number[replay && is("other name") ? 2 : 0] = replay && is("other value") ? 4 : 3;
    flags.loud = (is("more") && replay) || (is("fewer") && !replay) || is("nine");
    for (unsigned i = 0; i < TRM_CALL_PARAMS_MAX && (is("eight") || is("nine")); i++)
        number[i] = 9;
    trm_run(driver, &step);
    trm_total(driver, is("files") ? &show : &step, is("total") ? 2 : 1);
    for (int i = is("silent"); i <= is("twice"); i++)
        trm_run(driver, &show);
    return is("returns") ? -1 : 0;
}

static void mistakes_are_named(void **state)
{
    static const char *const cases[][2] = {
        {"source", "trm_run(show): no job has written the data set 'counts' yet"},
        {"side", "trm_run(aside): no job has written the data set 'counts' yet"},
        {"undeclared", "trm_run: the job is not declared"},
        {"null", "trm_run: the job is not declared"},
        {"unwritten", "trm_read: no job has written the data set 'counts' yet"},
        {"unknown", "trm_read: no job has written the data set 'other' yet"},
        {"not run", "trm_total(step, …): it has not been run yet"},
        {"other job", "call number 1 was 'sorted' before and is 'counts' now"},
        {"other name", "call number 2 was 'step' with a=3 before and is 'step' with c=3 now"},
        {"other value", "with a=3 before and is 'step' with a=4 now"},
        {"more", "with a=3 before and is 'step' with a=3, loud=true now"},
        {"fewer", "with a=3, loud=true before and is 'step' with a=3 now"},
        {"sorted twice", "a .sorted job can be run only once"},
        {"shorter", "it returned after 1 calls, but made 2 before"},
        {"eight", ""},
        {"nine", "the driver has changed more than 8 parameters"},
        {"files", "trm_total(show, …): it writes files"},
        {"total", "trm_total(step, 2): there is no such total"},
        {"silent", "without running a job that writes files"},
        {"twice", "a job that writes files can be run only once"},
        {"returns", "the driver returned -1"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        how = cases[i][0];
        begin(wrong);
        fails(*cases[i][1] ? TRM_EREFUSED : TRM_OK, cases[i][1]);
    }
}

/* ---- Limits ---------------------------------------------------------------------------------- */

static unsigned steps;

static int many_steps(trm_driver *driver)
{
    trm_run(driver, &counts);
    for (unsigned i = 0; i < TRM_CALL_PARAMS_MAX && is("parameters"); i++)
        number[i] = 9;
    for (unsigned i = 0; i < steps; i++)
        trm_run(driver, &step);
    if (is("total"))
        trm_total(driver, &step, 0);
    if (is("read"))
        trm_read(driver, "counts");
    trm_run(driver, &show);
    return 0;
}

/* The driver and "counts" take 3 stages. Empty stages fill the list, all but ROOM entries. */
static void a_program_may_reach_its_limits_exactly(void **state)
{
    enum { ROOM = 100 };
    static const struct {
        const char *how;
        unsigned most;
    } cases[] = {{"files", ROOM - 4}, {"total", ROOM - 4}, {"read", ROOM - 5}};
    begin(many_steps);
    assert_int_equal(whole_job_open(&job), TRM_OK);
    assert_true(trm_stages_reserve(&job.stages, TRM_STAGES_MAX));
    while (job.stages.count <= TRM_STAGES_MAX - ROOM)
        job.stages.at[job.stages.count++] = (trm_stage){.begin = 1, .end = 1};
    for (unsigned i = 0; i < 12; i++) {
        how = cases[i / 4].how;
        steps = cases[i / 4].most + i % 4;
        assert_int_equal(whole_job_attempt(&job, 0), i % 4 ? TRM_EREFUSED : TRM_OK);
        assert_true(i % 4 == 0 || strstr(job.err.text, "has reached its limit of 1048575 stages"));
    }
}

static void a_driver_that_never_waits_asks_for_a_few_stages_at_a_time(void **state)
{
    begin(many_steps);
    assert_int_equal(whole_job_open(&job), TRM_OK);
    how = "parameters";
    steps = 10000;
    assert_int_equal(whole_job_order(&job, TRM_STAGE_DRIVER, 0), TRM_OK);
    const trm_stage *last = &job.stages.at[job.stages.count - 1];
    assert_in_range(job.stages.count, 100, 1000);
    assert_true(last->kind == TRM_STAGE_DRIVER && last->edge[0].stage == job.stages.count - 2);
}

/* ---- Its process ----------------------------------------------------------------------------- */

static int gate[2];

static int unruly(trm_driver *driver)
{
    char byte;
    if (is("prints"))
        printf("a%*s", 3 * TRM_TEXT_BYTES_MAX, "\n");
    if (is("forks") && fork() == 0) /* it keeps the driver's output open until the test closes the gate */
        _exit(close(gate[1]) + (int)read(gate[0], &byte, 1));
    if (is("exits"))
        _exit(5);
    if (is("dies")) {
        signal(SIGUSR1, SIG_DFL);
        raise(SIGUSR1);
    }
    number[0]++;
    return 1;
}

static void an_attempt_leaves_only_its_report(void **state)
{
    unsigned before = open_descriptors();
    how = "prints";
    begin(unruly);
    fails(TRM_EREFUSED, "the driver returned 1");
    assert_int_equal(job.report.text_len, TRM_TEXT_BYTES_MAX);
    assert_int_equal(job.report.text[0], 'a');
    assert_memory_equal(job.report.text + TRM_TEXT_BYTES_MAX - 5, " …\n", 5);
    how = "forks";
    job.attempt = 6;
    assert_int_equal(pipe(gate), 0);
    assert_int_equal(whole_job_attempt(&job, 0), TRM_EREFUSED);
    close(gate[0]);
    close(gate[1]);
    assert_true(job.report.text_len == 0 && job.report.attempt == 6 && number[0] == 0);
    assert_int_equal(open_descriptors(), before);
    assert_true(waitpid(-1, NULL, WNOHANG) < 0 && errno == ECHILD);
}

static void the_executor_ends_as_its_driver_did(void **state)
{
    for (unsigned dies = 0; dies < 2; dies++) {
        int ended;
        how = "";
        begin(unruly);
        fails(TRM_EREFUSED, ""); /* a complete result, which the next attempt must not repeat */
        how = dies ? "dies" : "exits";
        pid_t executor = fork();
        if (executor == 0) {
            signal(SIGUSR1, SIG_IGN);
            _exit(whole_job_attempt(&job, 0));
        }
        assert_int_equal(waitpid(executor, &ended, 0), executor);
        assert_int_equal(ended, dies ? W_EXITCODE(0, SIGUSR1) : W_EXITCODE(5, 0));
    }
}

static int asks_twice(trm_driver *driver)
{
    trm_run(driver, &sorted);
    trm_run(driver, &step);
    trm_total(driver, &sorted, 0);
    return trm_total(driver, &step, 0) < 0;
}

static void a_known_call_without_a_result_is_waited_for(void **state)
{
    begin(asks_twice);
    assert_int_equal(whole_job_open(&job), TRM_OK);
    assert_int_equal(whole_job_order(&job, TRM_STAGE_DRIVER, 0), TRM_OK);
    assert_int_equal(trm_calls_answer(&job.calls, 0, &(double){0}), TRM_OK);
    assert_int_equal(whole_job_order(&job, TRM_STAGE_DRIVER, trm_stages_tasks(&job.stages) - 1), TRM_OK);
    assert_int_equal(job.stages.at[job.stages.count - 1].edge[0].stage, trm_stages_of_call(&job.stages, 2));
}

/* Prints in each round how many calls were known when its process started. */
static int tells_its_start(trm_driver *driver)
{
    unsigned known = job.calls.count;
    number[0] = 3;
    trm_run(driver, &counts);
    for (unsigned i = 0; i < 10; i++) {
        trm_run(driver, &step);
        trm_total(driver, &step, 0);
        printf("%u;", known);
    }
    return 0;
}

static trm_status order_next_driver(void)
{
    job.printed[0] = 0;
    return whole_job_order(&job, TRM_STAGE_DRIVER, trm_stages_tasks(&job.stages) - 1);
}

static void run_until_paused(void)
{
    begin(tells_its_start);
    assert_int_equal(whole_job_open(&job), TRM_OK);
    for (uint32_t call = 1; call <= 5; call++) {
        assert_int_equal(order_next_driver(), TRM_OK);
        assert_int_equal(trm_calls_answer(&job.calls, call, (double[]){0, 0}), TRM_OK);
    }
}

/* Each change stands for another attempt, which was committed in place of the paused one. */
static void a_paused_driver_goes_on_only_after_its_own_request(void **state)
{
    run_until_paused();
    assert_int_equal(order_next_driver(), TRM_OK);
    assert_string_equal(job.printed, "5;");

    run_until_paused();
    job.stages.at[job.stages.count - 1].edge[0].stage = trm_stages_of_call(&job.stages, job.calls.count - 1);
    assert_int_equal(order_next_driver(), TRM_OK);
    assert_non_null(strstr(job.printed, "6;"));

    run_until_paused();
    job.calls.at[job.calls.count - 1].value[0] = 4;
    assert_int_equal(order_next_driver(), TRM_EREFUSED);
    assert_non_null(strstr(job.err.text, "with a=4 before and is 'step' with a=3 now"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PROGRAM_TEST(jobs_see_the_parameters_and_data_of_their_call),
        PROGRAM_TEST(mistakes_are_named),
        PROGRAM_TEST(a_program_may_reach_its_limits_exactly),
        PROGRAM_TEST(a_driver_that_never_waits_asks_for_a_few_stages_at_a_time),
        PROGRAM_TEST(an_attempt_leaves_only_its_report),
        PROGRAM_TEST(the_executor_ends_as_its_driver_did),
        PROGRAM_TEST(a_known_call_without_a_result_is_waited_for),
        PROGRAM_TEST(a_paused_driver_goes_on_only_after_its_own_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
