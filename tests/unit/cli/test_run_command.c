/* cli/run/run_command, cli/args/kernels: whether a process becomes the launcher or a rank, and which one
 * reports a refusal. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/command_case.h"
#include "cli/args/declared_help.h"
#include "cli/args/kernels.h"
#include "cli/run/under_mpirun.h"
#include "launcher/launch.h"
#include "inspect/export/metrics.h"
#include "cli/args/options.h"
#include "rank/rank.h"
#include "cli/run/run_command.h"
#include "workers/task/kernel.h"

#include <poll.h>
#include <signal.h>

#define TOKEN "TRIREME_LAUNCH=0123456789abcdef "
#define SRUN "SLURM_STEP_NUM_TASKS=3 "

static char did[256];
static int measured;

__typeof__(trm_launch) __wrap_trm_launch;
__typeof__(trm_rank_run) __wrap_trm_rank_run;
__typeof__(trm_metrics_begin) __wrap_trm_metrics_begin;
__typeof__(trm_metrics_end) __wrap_trm_metrics_end;
__typeof__(poll) __wrap_poll;

int __wrap_trm_launch(const trm_options *options, int argc, char **argv)
{
    APPEND(did, "launch ");
    return 7;
}

__typeof__(trm_under_mpirun_launch) __wrap_trm_under_mpirun_launch;

int __wrap_trm_under_mpirun_launch(const trm_options *options, int argc, char **argv)
{
    APPEND(did, "keep ");
    return 9;
}

int __wrap_trm_rank_run(const trm_options *options)
{
    APPEND(did, "rank %s%s", options->spec.overwrite ? "overwrite " : "",
           options->spec.deadline_ns ? "deadline " : "");
    return 8;
}

void __wrap_trm_metrics_begin(trm_metrics *self, const char *path, const trm_spec *spec)
{
    APPEND(did, "metrics ");
}

void __wrap_trm_metrics_end(trm_metrics *self, int exit_status)
{
    measured = exit_status;
}

__typeof__(poll) __real_poll;
static bool time_flies; /* waits for a child return at once */

int __wrap_poll(struct pollfd *fds, nfds_t count, int ms)
{
    if (fds)
        return time_flies ? 0 : __real_poll(fds, count, ms);
    APPEND(did, "wait ");
    return 0;
}

static void run(const char *line, int closed_fd, const char *does, const char *says)
{
    start_afresh();
    did[0] = 0;
    split("run", line);
    capture();
    if (closed_fd >= 0)
        replace_fd(closed_fd, -1);
    int code = trm_run_command(here.argc, here.argv, "trireme run", false);
    restore_fds();
    APPEND(did, "%d", code);
    if (strcmp(did, does) || measured != code || (says ? !strstr(here.said, says) : here.said[0]))
        fail_msg("%s: %s, and says '%s'", line, did, here.said);
}

static void a_process_takes_its_role(void **state)
{
    run("./j - -o -", -1, "metrics launch 7", NULL);
    run("TRIREME_KEEPER=999 TRIREME_KEEP=1 ./j -o o --overwrite", -1, "rank overwrite 8", NULL);
    run("PMI_RANK=0 PMI_SIZE=2 ./j -o o", -1, "metrics keep 9", NULL);
    run("TRIREME_KEEPER=999 PMIX_RANK=1 ./j -o o --time-left 1h", -1, "rank deadline 8", NULL);
    run(TOKEN "./j - -o - --overwrite", -1, "rank overwrite 8", NULL);
    run(TOKEN "TRIREME_KEEP=1 ./j -o o --overwrite", -1, "rank 8", NULL);
    run("TRIREME_LAUNCH=short ./j -o o", -1, "metrics launch 7", NULL);
    run(SRUN "PMIX_RANK=0 ./j -o o", -1, "metrics keep 9", "srun may end the job");
    run(SRUN "PMIX_RANK=0 ./j -o o -q", -1, "metrics keep 9", NULL);
    run(SRUN "PMIX_RANK=1 SLURM_PROCID=1 ./j -o o", -1, "keep 9", NULL);
    run("SLURM_STEP_NUM_TASKS=1 ./j -o o", -1, "metrics launch 7", NULL);
}

static void a_refusal_is_reported_once(void **state)
{
    run(SRUN "./j -o o", -1, "5", "3 copies");
    run(SRUN "SLURM_PROCID=1 ./j -o o", -1, "wait 5", NULL);
    run("./j", -1, "2", "`trireme run --help`");
    run(TOKEN "PMIX_RANK=1 ./j", -1, "wait 2", NULL);
    run("PMIX_RANK=2 missing -o o", -1, "wait 3", "rank 2 on ");
    run(TOKEN "PMIX_RANK=2 missing -o o", -1, "3", "0123456789abcdef result 3\n");
    run("PMIX_RANK=0 ./j -o -", -1, "2", "-o - works only");
    run("PMIX_RANK=0 ./j -o o --single", -1, "2", "--single works only");
    run("PMIX_RANK=0 ./j - -o o", -1, "2", "'-', works only");
    run("PMI_RANK=0 PMI_SIZE=1 ./j /dev/fd/63 -o o", -1, "2", "only standard input");
    run("./j -o -", STDIN_FILENO, "metrics launch 7", NULL);
    run("./j - -o o", STDOUT_FILENO, "metrics launch 7", NULL);
    run("./j - -o o", STDIN_FILENO, "3", "standard input is closed");
    run("./j -o -", STDOUT_FILENO, "3", "standard output is closed");
}

static void kernels_are_found_by_name_or_path(void **state)
{
    trm_options options;
    put_file("kernels/a.so", "");
    read_options(&options, "TRIREME_KERNEL_DIR=kernels a -o o");
    assert_int_equal(trm_kernel_find(&options.spec, NULL), TRM_OK);
    assert_string_equal(options.spec.kernel_path, "kernels/a.so");
    trm_options_close(&options);
    read_options(&options, "./kernels/a.so -o o");
    assert_int_equal(trm_kernel_find(&options.spec, NULL), TRM_OK);
    assert_memory_equal(options.spec.kernel_path, here.path, strlen(here.path));
    trm_options_close(&options);
}

static int jobs(const char *line)
{
    split("jobs", line);
    capture();
    int code = trm_jobs_command(here.argc, here.argv);
    restore_fds();
    return code;
}

static void a_bad_kernel_does_not_end_the_list(void **state)
{
    assert_int_equal(jobs("TRIREME_KERNEL_DIR=kernels"), TRM_EXIT_REFUSED);
    put_file("kernels/a.la", "");
    assert_int_equal(jobs(""), 0);
    put_file("kernels/a.so", "");
    put_file("kernels/b.so", "");
    assert_int_equal(jobs(""), TRM_EXIT_REFUSED);
    assert_true(strstr(here.said, "a.so") && strstr(here.said, "b.so"));
    assert_int_equal(jobs("c"), TRM_EXIT_REFUSED);
    assert_int_equal(jobs("a b"), TRM_EXIT_USAGE);
}

__typeof__(trm_kernel_open) __wrap_trm_kernel_open;

/* The kernel's path says what happens. */
trm_status __wrap_trm_kernel_open(trm_kernel *self, const trm_spec *spec, trm_err *err)
{
    if (strcmp(spec->kernel_path, "crashes") == 0)
        raise(SIGKILL);
    if (strcmp(spec->kernel_path, "hangs") == 0)
        pause();
    return trm_err_set(err, TRM_EJOB, "%s", spec->kernel_path);
}

static void a_check_forgives_only_what_may_change(void **state)
{
    assert_int_equal(trm_kernel_check(&(trm_spec){.kernel_path = "crashes"}), TRM_EXIT_REFUSED);
    assert_int_equal(trm_kernel_check(&(trm_spec){.kernel_path = "is no kernel"}), TRM_EXIT_REFUSED);
    assert_int_equal(trm_kernel_check(&(trm_spec){.kernel_path = "cannot open shared object file"}), 0);
    time_flies = true;
    assert_int_equal(trm_kernel_check(&(trm_spec){.kernel_path = "hangs"}), TRM_EXIT_REFUSED);
    time_flies = false;
}

static void a_program_lists_each_input_once_and_no_data_set(void **state)
{
    static const trm_job first = {.in = {{.from = "a"}}, .out = {{.to = "between"}}},
                         second = {.in = {{.from = "between"}, {.from = "a"}, {.from = "b"}}, .side = {"c"}};
    capture();
    replace_fd(STDOUT_FILENO, dup(STDERR_FILENO));
    trm_declared_print(&(trm_declared){.all = {&first, &second}, .jobs = 2});
    restore_fds();
    assert_string_equal(here.said, "    a=INPUT\n    b=INPUT\n    c=INPUT  read whole by every task\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(a_process_takes_its_role),
        command_test(a_refusal_is_reported_once),
        command_test(kernels_are_found_by_name_or_path),
        command_test(a_bad_kernel_does_not_end_the_list),
        command_test(a_check_forgives_only_what_may_change),
        command_test(a_program_lists_each_input_once_and_no_data_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
