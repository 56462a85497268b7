/* launcher/deadline: how long a command may run, from the option, Slurm's environment, squeue and qstat. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/clock.h"
#include "tests/support/temp_tree.h"
#include "launcher/deadline.h"
#include "jobs/protocol/launched.h"

#include <inttypes.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#define WALL_MS 1700000000000ull
#define NOW_NS (5 * TRM_NS_PER_S)
#define HOUR_MS 3600000ull

static const char *const batch[] = {"SLURM_JOB_ID",       "SLURM_ARRAY_JOB_ID",   "SLURM_ARRAY_TASK_ID",
                                    "SLURM_JOB_END_TIME", "SLURM_JOB_START_TIME", "PBS_JOBID",
                                    "FLUX_URI",           "FLUX_JOB_ID"};

/* An environment in which nothing is known of a limit. */
static int forget(void **state)
{
    for (size_t i = 0; i < sizeof batch / sizeof batch[0]; i++)
        unsetenv(batch[i]);
    unsetenv(TRM_LAUNCH_VARIABLE);
    unsetenv(TRM_DEADLINE_VARIABLE);
    return 0;
}

static void tell(uint64_t time_left_ms, uint64_t wall_ms)
{
    trm_deadline_tell(trm_deadline_find(time_left_ms, wall_ms, NOW_NS), NOW_NS);
}

/* Whether a rank of a launcher, `later_ms` after its command began, has so much time left, all of it or not.
 */
static void expect(uint64_t later_ms, uint64_t left_ms, bool full)
{
    trm_options options = {0};
    setenv(TRM_LAUNCH_VARIABLE, "0123456789abcdef", 1);
    trm_deadline_take(&options, WALL_MS + 99 * HOUR_MS, NOW_NS + later_ms * TRM_NS_PER_MS);
    assert_int_equal(options.spec.deadline_ns, left_ms ? NOW_NS + (later_ms + left_ms) * TRM_NS_PER_MS : 0);
    assert_int_equal(options.spec.has_full_time, full);
}

/* From the start of the command: a launch that is made again has less. */
static void the_option_counts_over_all_launches(void **state)
{
    setenv("SLURM_JOB_END_TIME", "1700000600", 1); /* the option wins */
    tell(2 * HOUR_MS, WALL_MS);
    expect(1000, 2 * HOUR_MS - 1000, true);
    expect(720000, 2 * HOUR_MS - 720000, true); /* nine tenths */
    expect(720001, 2 * HOUR_MS - 720001, false);
    trm_options late = {0};
    trm_deadline_take(&late, WALL_MS, NOW_NS + 3 * HOUR_MS * TRM_NS_PER_MS);
    assert_int_equal(late.spec.deadline_ns,
                     NOW_NS + 3 * HOUR_MS * TRM_NS_PER_MS); /* over, and not "no limit" */
}

static void another_host_counts_from_its_own_start(void **state)
{
    setenv(TRM_DEADLINE_VARIABLE, "60000000000 60000 999000000000000 another-boot", 1);
    expect(HOUR_MS, 60000, true);
}

static void slurm_says_when_its_job_ends(void **state)
{
    setenv("SLURM_JOB_END_TIME", "1700003600", 1);
    tell(0, WALL_MS);
    expect(0, HOUR_MS, false); /* of what, is not known */
    setenv("SLURM_JOB_START_TIME", "1699999990", 1);
    tell(0, WALL_MS);
    expect(0, HOUR_MS, true);
    setenv("SLURM_JOB_START_TIME", "1699990000", 1); /* another command of the batch script was first */
    tell(0, WALL_MS);
    expect(0, HOUR_MS, false);
    setenv("SLURM_JOB_END_TIME", "99999999999", 1); /* too far for nanoseconds */
    tell(0, WALL_MS);
    expect(0, 0, false);
}

/* A squeue of the test's own on the PATH, which knows one job. */
static void install_squeue(temp_tree *tree, const char *job, const char *answer)
{
    char script[512];
    snprintf(script, sizeof script, "#!/bin/sh\n[ \"$*\" = '-h -j %s -o %%L %%l' ] || exit 1\n%s\n", job,
             answer);
    chmod(temp_tree_text(tree, "squeue", script), 0700);
}

/* What the squeue that was given up has started. Whoever reaps what it has left may take a moment. */
static bool child_lives(const temp_tree *tree)
{
    char path[4096];
    int child = 0;
    snprintf(path, sizeof path, "%s/squeue.pid", tree->path);
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fscanf(file, "%d", &child), 1);
    fclose(file);
    for (unsigned i = 0; i < 100 && kill(child, 0) == 0; i++)
        poll(NULL, 0, 50);
    return kill(child, 0) == 0;
}

static void squeue_is_asked_where_the_environment_does_not_say(void **state)
{
    static const struct {
        const char *answer;
        uint64_t left_ms;
        bool full;
    } cases[] = {{"echo 1-02:03:04 2-00:00:00", 93784000, false},
                 {"echo 59:55 1:00:00", 3595000, true},
                 {"echo 0:50 10:00", 50000, false},
                 {"echo UNLIMITED UNLIMITED", 0, false},
                 {"echo INVALID 1:00:00", 0, false},
                 {"echo 12 1:00:00", 0, false},
                 {"echo 1:00x 1:00:00", 0, false},
                 {"echo 9999999-00:00:00 1:00:00", 0, false},
                 {"echo 1:2:3:4:5 1:00:00", 0, false},
                 {"yes", 0, false},
                 {"exit 1", 0, false},
                 {"mkdir \"$0.failed\" || echo 0:50 10:00", 50000, false},
                 {"[ ! -e \"$0.pid\" ] || exec echo 0:40 10:00; sleep 1000 & echo $! >\"$0.pid\"; wait",
                  40000, false}};
    char *path = strdup(getenv("PATH")), with_ours[4096];
    temp_tree tree;
    temp_tree_init(&tree);
    snprintf(with_ours, sizeof with_ours, "%s:%s", tree.path, path);
    setenv("PATH", with_ours, 1);
    setenv("SLURM_JOB_ID", "77", 1);
    setenv("SLURM_JOB_END_TIME", "1699999999", 1); /* past: the limit has been raised since */
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        install_squeue(&tree, "77", cases[i].answer);
        tell(0, WALL_MS);
        expect(0, cases[i].left_ms, cases[i].full);
    }
    assert_false(child_lives(&tree));
    setenv("SLURM_ARRAY_JOB_ID", "70", 1);
    setenv("SLURM_ARRAY_TASK_ID", "3", 1);
    install_squeue(&tree, "70_3", "echo 1:00 2:00");
    tell(0, WALL_MS);
    expect(0, 60000, false);
    setenv("PATH", path, 1);
    free(path);
    temp_tree_close(&tree);
}

static void flux_says_how_much_time_is_left(void **state)
{
    static const struct {
        const char *answer;
        uint64_t left_ms;
    } cases[] = {{"echo 90", 90000}, {"echo 4294967295", HOUR_MS}, {"echo 16", HOUR_MS}, {"exit 1", HOUR_MS}};
    char *path = strdup(getenv("PATH")), script[128];
    temp_tree tree;
    temp_tree_init(&tree);
    setenv("PATH", tree.path, 1);
    setenv("FLUX_URI", "local:///none", 1);
    setenv("SLURM_JOB_END_TIME", "1700003600", 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_options rank = {0};
        snprintf(script, sizeof script, "#!/bin/sh\n[ \"$*\" = 'job timeleft' ] && %s\n", cases[i].answer);
        chmod(temp_tree_text(&tree, "flux", script), 0700);
        unsetenv(TRM_LAUNCH_VARIABLE);
        trm_deadline_take(&rank, WALL_MS, NOW_NS);
        assert_int_equal(rank.spec.deadline_ns, NOW_NS + cases[i].left_ms * TRM_NS_PER_MS);
        tell(0, WALL_MS);
        expect(0, cases[i].left_ms, false);
    }
    setenv("PATH", path, 1);
    free(path);
    temp_tree_close(&tree);
}

static void qstat_says_when_a_job_of_openpbs_ends(void **state)
{
    char *path = strdup(getenv("PATH")), with_ours[4096];
    temp_tree tree;
    temp_tree_init(&tree);
    snprintf(with_ours, sizeof with_ours, "%s:%s", tree.path, path);
    setenv("PATH", with_ours, 1);
    setenv("TZ", "CET-1", 1);
    setenv("PBS_JOBID", "7.server", 1);
    chmod(temp_tree_text(&tree, "qstat",
                         "#!/bin/sh\n[ \"$*\" = '-f 7.server' ] && echo 'Job Id: 7.server\n"
                         "    resources_used.walltime = 00:09:01\n    Resource_List.walltime = 01:00:00\n"
                         "    stime = Tue Nov 14 23:03:20 2023\n    Submit_arguments = job.pbs'\n"),
          0700);
    tell(0, WALL_MS);
    expect(0, HOUR_MS - 600000, false);
    setenv("TZ", "GMT0SUMMER,M10.1.0,M3.1.0", 1); /* the same offset, by daylight saving time */
    tell(0, WALL_MS);
    expect(0, HOUR_MS - 600000, false);
    tell(0, WALL_MS + HOUR_MS); /* the job has outlived it, so it is wrong */
    expect(HOUR_MS, 0, false);
    setenv("PBS_JOBID", "8.server", 1);
    tell(0, WALL_MS);
    expect(0, 0, false);
    unsetenv("TZ");
    setenv("PATH", path, 1);
    free(path);
    temp_tree_close(&tree);
}

/* There may be thousands of them. */
static void ranks_without_a_launcher_know_the_option_and_the_environment(void **state)
{
    trm_options options = {0};
    setenv(TRM_DEADLINE_VARIABLE, "1700000060000 60000", 1); /* of somebody else's launcher */
    trm_deadline_take(&options, WALL_MS, NOW_NS);
    assert_int_equal(options.spec.deadline_ns, 0);
    setenv("SLURM_JOB_END_TIME", "1700000100", 1);
    trm_deadline_take(&options, WALL_MS, NOW_NS);
    assert_int_equal(options.spec.deadline_ns, NOW_NS + 100 * TRM_NS_PER_S);
    options.time_left_ms = HOUR_MS;
    trm_deadline_take(&options, WALL_MS, NOW_NS);
    assert_int_equal(options.spec.deadline_ns, NOW_NS + HOUR_MS * TRM_NS_PER_MS);
    assert_true(options.spec.has_full_time);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(the_option_counts_over_all_launches, forget),
        cmocka_unit_test_setup(another_host_counts_from_its_own_start, forget),
        cmocka_unit_test_setup(slurm_says_when_its_job_ends, forget),
        cmocka_unit_test_setup(flux_says_how_much_time_is_left, forget),
        cmocka_unit_test_setup(squeue_is_asked_where_the_environment_does_not_say, forget),
        cmocka_unit_test_setup(qstat_says_when_a_job_of_openpbs_ends, forget),
        cmocka_unit_test_setup(ranks_without_a_launcher_know_the_option_and_the_environment, forget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
