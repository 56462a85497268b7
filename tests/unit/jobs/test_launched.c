/* jobs/protocol/launched: whether a process is a rank, a launcher or one of many copies, by the environments
 * that mpirun, hydra and the steps, shells and scripts of Slurm give it. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/protocol/launched.h"

#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

/* "NAME=VALUE NAME=VALUE …", and nothing else. */
static void set_environment(const char *text)
{
    char copy[1024];
    clearenv();
    snprintf(copy, sizeof copy, "%s", text);
    for (char *save = NULL, *word = strtok_r(copy, " ", &save); word; word = strtok_r(NULL, " ", &save)) {
        char *value = strchr(word, '=');
        *value = 0;
        setenv(word, value + 1, 1);
    }
}

static void set_task(pid_t pid)
{
    char text[16];
    snprintf(text, sizeof text, "%d", (int)pid);
    setenv("SLURM_TASK_PID", text, 1);
}

/* A process called `name` that waits until it is killed. */
static pid_t start(const char *name)
{
    pid_t pid = fork();
    if (pid == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        execl("/bin/sh", name, "-c", "kill -STOP $$", (char *)NULL);
        _exit(127);
    }
    assert_int_equal(waitpid(pid, NULL, WUNTRACED), pid); /* /proc shows its name only after the exec */
    return pid;
}

static void stop(pid_t pid)
{
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
}

#define STEP "SLURM_JOB_ID=12 SLURM_STEP_ID=3 SLURM_PROCID=1 "
#define PMIX "PMIX_RANK=1 PMIX_NAMESPACE=slurm.pmix.12.3 "

static void launchers(void **state)
{
    enum { SELF, SCRIPT, BATCH }; /* what the task of the step is */
    static const struct {
        const char *environment;
        int task;
        unsigned wanted;
        trm_launched launched;
        unsigned number, count;
    } cases[] = {
        {"", SELF, 4, TRM_LAUNCHED_ALONE, 0, 0},
        {"OMPI_COMM_WORLD_RANK=2 OMPI_COMM_WORLD_SIZE=4 PMIX_RANK=2", SELF, 0, TRM_LAUNCHED_RANK, 2, 4},
        {"PMI_RANK=2 PMI_SIZE=4 MPI_LOCALRANKID=0", SELF, 0, TRM_LAUNCHED_RANK, 2, 4},
        {"PMI_RANK=0 PMI_SIZE=1", SELF, 0, TRM_LAUNCHED_RANK, 0, 1},
        {"PMI_RANK=-1 PMI_SIZE=65537", SELF, 0, TRM_LAUNCHED_RANK, 0, 0},
        {"PMIX_RANK=0", SELF, 0, TRM_LAUNCHED_RANK, 0, 0},
        /* `trireme run --mpirun` with a script that starts ranks in a way of its own. */
        {"TRIREME_LAUNCH=0123456789abcdef", SELF, 4, TRM_LAUNCHED_RANK, 0, 0},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1 TRIREME_LAUNCH=0123456789abcdef", SELF, 4, TRM_LAUNCHED_RANK, 1,
         1},
        /* sbatch and salloc have no step. */
        {"SLURM_JOB_ID=12 SLURM_PROCID=0 SLURM_NTASKS=4", BATCH, 0, TRM_LAUNCHED_ALONE, 0, 0},
        /* srun trireme run, or a script that does. */
        {STEP PMIX "SLURM_STEP_NUM_TASKS=4", SELF, 0, TRM_LAUNCHED_RANK, 1, 4},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=4", SCRIPT, 0, TRM_LAUNCHED_RANK, 1, 4},
        {STEP "PMI_RANK=1 PMI_JOBID=12.3 SLURM_STEP_NUM_TASKS=4", SCRIPT, 0, TRM_LAUNCHED_RANK, 1, 4},
        {STEP "PMI_RANK=1 PMI_JOBID=12 SLURM_STEP_NUM_TASKS=4", SCRIPT, 0, TRM_LAUNCHED_RANK, 1, 4},
        {STEP "SLURM_STEP_NUM_TASKS=4", SELF, 0, TRM_LAUNCHED_COPY, 1, 4},
        {STEP "SLURM_STEP_NUM_TASKS=4", SCRIPT, 0, TRM_LAUNCHED_COPY, 1, 4},
        /* One task is a rank only if nobody wants more, and no shell or script is in between. */
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1", SELF, 0, TRM_LAUNCHED_RANK, 1, 1},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1", SELF, 1, TRM_LAUNCHED_RANK, 1, 1},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1", SELF, 2, TRM_LAUNCHED_ALONE, 1, 1},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1", SCRIPT, 0, TRM_LAUNCHED_ALONE, 1, 1},
        {STEP "SLURM_STEP_NUM_TASKS=1", SELF, 0, TRM_LAUNCHED_ALONE, 1, 1},
        /* mpirun in a step: its ranks inherit that one's variables. */
        {STEP PMIX "SLURM_STEP_NUM_TASKS=2 OMPI_COMM_WORLD_RANK=5 OMPI_COMM_WORLD_SIZE=6", SCRIPT, 0,
         TRM_LAUNCHED_RANK, 5, 6},
        {STEP PMIX "SLURM_STEP_NUM_TASKS=1 PMI_RANK=5 PMI_SIZE=6 MPI_LOCALRANKID=5", SCRIPT, 0,
         TRM_LAUNCHED_RANK, 5, 6},
        /* srun --mpi=none in a shell of srun --mpi=pmix, and sbatch there: PMIX_RANK is that one's. */
        {STEP "PMIX_RANK=0 PMIX_NAMESPACE=slurm.pmix.12.0 SLURM_STEP_NUM_TASKS=4", SELF, 0, TRM_LAUNCHED_COPY,
         1, 4},
        {STEP "PMI_RANK=0 PMI_JOBID=112.3 SLURM_STEP_NUM_TASKS=4", SELF, 0, TRM_LAUNCHED_COPY, 1, 4},
        {STEP "PMI_RANK=0 PMI_JOBID=2.3 SLURM_STEP_NUM_TASKS=4", SELF, 0, TRM_LAUNCHED_COPY, 1, 4},
        {"SLURM_JOB_ID=13 SLURM_STEP_ID=3 SLURM_STEP_NUM_TASKS=4 " PMIX, BATCH, 0, TRM_LAUNCHED_ALONE, 0, 4},
    };
    pid_t script = start("sh"), batch = start("/spool/job00012/slurm_script");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        set_environment(cases[i].environment);
        if (getenv("SLURM_JOB_ID"))
            set_task(cases[i].task == SELF ? getpid() : cases[i].task == SCRIPT ? script : batch);
        if (trm_launched_as(cases[i].wanted) != cases[i].launched ||
            trm_launched_number() != cases[i].number || trm_launched_count() != cases[i].count)
            fail_msg("%s, task %d, -n %u: %d, %u of %u", cases[i].environment, cases[i].task, cases[i].wanted,
                     (int)trm_launched_as(cases[i].wanted), trm_launched_number(), trm_launched_count());
    }
    stop(script);
    stop(batch);
}

/* In a session with a terminal of its own, whose leader is the task of the step: exit status 0 if what a
 * script starts is a rank, and what is typed in is none. */
static _Noreturn void try_terminal(const char *terminal)
{
    setsid();
    if (open(terminal, O_RDWR) < 0) /* becomes that of the session */
        _exit(1);
    set_task(getpid());
    if (trm_launched_as(0) != TRM_LAUNCHED_RANK) /* srun --pty trireme run */
        _exit(2);
    pid_t child = fork();
    if (child == 0) {
        if (trm_launched_as(0) != TRM_LAUNCHED_RANK) /* srun --pty sh script */
            _exit(3);
        setpgid(0, 0); /* as a shell does for each command */
        _exit(trm_launched_as(0) == TRM_LAUNCHED_ALONE ? 0 : 4);
    }
    int status = -1;
    waitpid(child, &status, 0);
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 5);
}

static void shells(void **state)
{
    int terminal = posix_openpt(O_RDWR | O_NOCTTY);
    if (terminal < 0 || grantpt(terminal) || unlockpt(terminal))
        skip();
    set_environment(STEP PMIX "SLURM_STEP_NUM_TASKS=4");
    pid_t child = fork();
    if (child == 0)
        try_terminal(ptsname(terminal));
    int status = -1;
    waitpid(child, &status, 0);
    close(terminal);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), 0);
}

static void forgetting(void **state)
{
    set_environment("PMIX_RANK=0 PMIX_NAMESPACE=a PMIX_MCA_gds=hash A=b PMI_FD=3 PMI_RANK=0 SLURM_JOB_ID=12 "
                    "PMI2_SUN_PATH=c SLURM_CONF=d SLURMD_NODENAME=e");
    trm_launched_forget();
    assert_null(getenv("PMIX_RANK"));
    assert_null(getenv("PMIX_NAMESPACE"));
    assert_null(getenv("PMI_FD"));
    assert_null(getenv("PMI_RANK"));
    assert_null(getenv("PMI2_SUN_PATH"));
    assert_string_equal(getenv("PMIX_MCA_gds"), "hash");
    assert_string_equal(getenv("A"), "b");
    assert_string_equal(getenv("SLURM_JOB_ID"), "12");
    assert_string_equal(getenv("SLURM_OVERLAP"), "1");
    assert_string_equal(getenv("SLURM_NO_KILL"), "set");
    assert_string_equal(getenv("SLURM_CPU_BIND"), "none");
    setenv("SLURM_OVERLAP", "0", 1);
    trm_launched_forget();
    assert_string_equal(getenv("SLURM_OVERLAP"), "0"); /* a person has set it */
    setenv("PMIX_RANK", "0", 1);
    trm_launched_forget_job();
    assert_null(getenv("PMIX_RANK"));
    assert_null(getenv("SLURM_JOB_ID"));
    assert_null(getenv("SLURM_OVERLAP"));
    assert_null(getenv("SLURMD_NODENAME"));
    assert_string_equal(getenv("SLURM_CONF"), "d");
    setenv("SLURM_TIME_FORMAT", "relative", 1);
    trm_launched_forget_job();
    assert_string_equal(getenv("SLURM_TIME_FORMAT"), "relative"); /* there is no job to forget */
}

/* Returns what a rank and its watcher write, if it dies during MPI_Init or after it. */
static const char *told_by_rank(bool started)
{
    static char text[4096];
    int ends[2];
    int status;
    assert_int_equal(pipe(ends), 0);
    pid_t rank = fork();
    if (rank == 0) {
        if (setpgid(0, 0))
            _exit(1);
        alarm(60);
        dup2(ends[1], STDERR_FILENO);
        memset(text, 'x', sizeof text - 1);
        trm_launch_tell("progress", text); /* it is cut, and still a line */
        pid_t watcher = trm_launch_watch_begin();
        while (watcher && getsid(watcher) != watcher)
            sched_yield();
        if (started)
            trm_launch_watch_end(watcher);
        kill(0, SIGKILL); /* as a launcher does, with the rank's group */
    }
    close(ends[1]);
    FILE *in = fdopen(ends[0], "r");
    text[fread(text, 1, sizeof text - 1, in)] = 0;
    fclose(in);
    assert_true(waitpid(rank, &status, 0) == rank && WTERMSIG(status) == SIGKILL);
    return text;
}

static void a_death_during_start_up_is_told(void **state)
{
    set_environment("PMIX_RANK=3 TRIREME_LAUNCH=0123456789abcdef");
    assert_non_null(strstr(told_by_rank(false), "x\n\0360123456789abcdef died 3 on "));
    assert_null(strstr(told_by_rank(true), "died"));
    set_environment("PMIX_RANK=3 TRIREME_TERMINAL=1");
    assert_string_equal(told_by_rank(false), "");
    assert_false(trm_launch_has_terminal());
}

static void the_coordinator_is_one_of_the_ranks(void **state)
{
    set_environment("TRIREME_COORDINATOR=3 TRIREME_RELAUNCH=1");
    assert_true(trm_launch_coordinator(5) == 0 && !trm_launch_may_follow());
    setenv(TRM_LAUNCH_VARIABLE, "0123456789abcdef", 1);
    assert_int_equal(trm_launch_coordinator(4), 3);
    assert_int_equal(trm_launch_coordinator(3), 2);
    assert_true(trm_launch_may_follow());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(launchers),
        cmocka_unit_test(shells),
        cmocka_unit_test(forgetting),
        cmocka_unit_test(the_coordinator_is_one_of_the_ranks),
        cmocka_unit_test(a_death_during_start_up_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
