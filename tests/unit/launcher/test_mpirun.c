/* launcher/mpirun, launcher/find_mpirun: which mpirun is chosen and how it is started, for each family of
 * MPI. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport.h"
#include "tests/support/command_case.h"
#include "tests/support/fake_dlsym.h"
#include "runtime/host/ask.h"
#include "launcher/find_mpirun.h"
#include "launcher/mpirun.h"
#include "cli/args/options.h"

#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define OPEN4 "Open MPI v4.1.4"
#define OPEN5 "Open MPI v5.0.7"
#define MPICH "MPICH 4.0"
#define CRAY "MPI VERSION    : CRAY MPICH version 8.1.27.26 (ANL base 3.4a2)"
#define PALS "mpiexec version 1.8.0 revision 1"
#define PACKED "-x TRIREME_WRAPPED -x TRIREME_PACKED -x TRIREME_PACKED_0"
#define HANG_S 120u

static const char *library;
static trm_options options;
static trm_mpirun mpirun;
static trm_err err;

__typeof__(trm_transport_mpi_version) __wrap_trm_transport_mpi_version;
__typeof__(trm_transport_mpi_has_ulfm) __wrap_trm_transport_mpi_has_ulfm;
__typeof__(trm_ask) __wrap_trm_ask;
__typeof__(dladdr) __wrap_dladdr;

void __wrap_trm_transport_mpi_version(char *out, size_t out_bytes)
{
    snprintf(out, out_bytes, "%s", library);
}

bool __wrap_trm_transport_mpi_has_ulfm(void)
{
    return !getenv("NO_ULFM");
}

/* A program's version is its text. */
bool __wrap_trm_ask(char *const argv[], uint64_t wait_ms, char *out, size_t out_bytes)
{
    return snprintf(out, out_bytes, "%s", text_of(argv[0])) > 0;
}

static void *fake_dlsym(const char *name)
{
    return &library;
}

int __wrap_dladdr(const void *symbol, Dl_info *info)
{
    info->dli_fname = "lib/libmpi.so";
    return 1;
}

static void install(const char *path, const char *text)
{
    put_file(path, text);
    assert_int_equal(chmod(path, 0700), 0);
}

static void the_mpirun_of_the_library_is_found(void **state)
{
    static const struct {
        const char *library, *given, *programs[6]; /* path and version of each */
        int kind;                                  /* -1: it fails */
        const char *result;                        /* the path, or a part of the message */
    } cases[] = {
        {OPEN4,
         NULL,
         {"a/mpirun", OPEN4, "b/mpirun", OPEN4, "bin/mpirun", OPEN4},
         TRM_LAUNCHER_OPEN,
         "a/mpirun"},
        {OPEN4, NULL, {"a/mpirun/x", OPEN4, "mpirun", OPEN4, "b/mpirun", ""}, TRM_LAUNCHER_OPEN, "b/mpirun"},
        {OPEN4,
         NULL,
         {"a/mpirun", MPICH, "a/mpiexec", "?", "b/mpirun.openmpi", OPEN4},
         TRM_LAUNCHER_OPEN,
         "b/mpirun.openmpi"},
        {OPEN5, NULL, {"a/mpirun", OPEN4, "bin/mpiexec", OPEN5}, TRM_LAUNCHER_OPEN, "lib/../bin/mpiexec"},
        {MPICH, NULL, {"a/mpirun", MPICH, "b/mpiexec.hydra", MPICH}, TRM_LAUNCHER_HYDRA, "b/mpiexec.hydra"},
        {MPICH,
         NULL,
         {"a/mpirun", "?", "a/mpiexec", "?", "bin/mpirun", OPEN4},
         TRM_LAUNCHER_UNKNOWN,
         "a/mpirun"},
        {"?", NULL, {"b/mpiexec", MPICH}, TRM_LAUNCHER_HYDRA, "b/mpiexec"},
        {OPEN4, NULL, {"a/mpirun", OPEN5, "a/mpiexec", MPICH}, -1, "a/mpirun belongs to Open MPI 5.0.7, but"},
        {MPICH, NULL, {NULL}, -1, "install mpich"},
        {OPEN4, "mine", {"a/mpirun", OPEN4}, -1, "no such program"},
        {OPEN4, "lib/libmpi.so", {NULL}, -1, "no such program"},
        {OPEN4, "mine", {"b/mine", MPICH}, -1, "belongs to MPICH 4.0"},
        {OPEN4, "c/mine", {"c/mine", "#! " MPICH}, TRM_LAUNCHER_OPEN, "c/mine"},
        {OPEN4, "mine", {"b/mine", "?"}, TRM_LAUNCHER_UNKNOWN, "b/mine"},
        {OPEN4, NULL, {"a/srun", "", "b/mpirun", OPEN4}, TRM_LAUNCHER_OPEN, "b/mpirun"},
        {OPEN4, NULL, {"a/mpirun", MPICH, "b/srun", ""}, TRM_LAUNCHER_SRUN, "b/srun"},
        {OPEN4, NULL, {"b/srun", ""}, -1, "srun needs an allocation"},
        {OPEN4, "srun", {"a/mpirun", OPEN4, "b/srun", "#!"}, TRM_LAUNCHER_SRUN, "b/srun"},
        {CRAY, NULL, {"a/mpiexec", MPICH, "b/srun", ""}, TRM_LAUNCHER_SRUN, "b/srun"},
        {CRAY, NULL, {"a/mpiexec.hydra", MPICH, "b/mpiexec", PALS}, TRM_LAUNCHER_PALS, "b/mpiexec"},
        {MPICH, NULL, {"a/mpirun", "?", "b/mpiexec", PALS}, TRM_LAUNCHER_PALS, "b/mpiexec"},
        {OPEN4, NULL, {"a/mpiexec", PALS, "bin/mpirun", OPEN4}, TRM_LAUNCHER_OPEN, "bin/mpirun"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        start_afresh();
        setenv("PATH", "a::b", 1);
        put_file("lib/libmpi.so", "");
        library = cases[i].library;
        for (size_t at = 0; at < 6 && cases[i].programs[at]; at += 2)
            install(cases[i].programs[at], cases[i].programs[at + 1]);
        trm_launcher_kind kind = TRM_LAUNCHER_LOCAL;
        if (cases[i].kind != -1 && !cases[i].given)
            setenv("SLURM_JOB_ID", "1", 1);
        trm_status status = trm_find_mpirun(cases[i].given, mpirun.path, &kind, &err);
        assert_has(status == TRM_OK ? mpirun.path : err.text, cases[i].result);
        assert_int_equal(status == TRM_ELAUNCH ? -1 : (int)kind, cases[i].kind);
    }
}

static trm_status prepare(const char *mpi, const char *line)
{
    char whole[512];
    start_afresh();
    library = mpi;
    install("mpirun", "#!/bin/sh\necho \"$*\"\n");
    snprintf(whole, sizeof whole,
             "OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 %s -o o --mpirun ./mpirun", line);
    trm_options_close(&options);
    read_options(&options, whole);
    return trm_mpirun_init(&mpirun, &options, here.argc, here.argv, &err);
}

/* Returns what it prints. */
static const char *start(trm_mpirun_where where, int exit_status)
{
    static char text[2048];
    trm_mpirun_process process;
    int status;
    strcpy(mpirun.program, "trireme");
    assert_int_equal(trm_mpirun_start(&mpirun, &where, &process, &err), TRM_OK);
    assert_int_equal(waitpid(process.pid, &status, 0), process.pid);
    memset(text, 0, sizeof text);
    assert_true(read(process.out_fd, text, sizeof text - 1) >= 0);
    close(process.out_fd);
    close(process.err_fd);
    trm_mpirun_end_guard(&process);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
    assert_int_equal(status, W_EXITCODE(exit_status, 0));
    return text;
}

static void each_mpirun_gets_its_own_options(void **state)
{
    static const struct {
        const char *library, *line;
        trm_mpirun_where where;
        const char *arguments;
    } cases[] = {
        {OPEN4,
         "j -n 5",
         {.ranks = 3, .hosts = "a", .hostfile = "f"},
         "--enable-recovery --oversubscribe --bind-to none --host a "
         "--hostfile f " PACKED " -np 3 trireme run j -n 5 -o o --mpirun ./mpirun\n"},
        {OPEN5, "j", {0}, "--with-ft ulfm --oversubscribe"},
        {OPEN5, "NO_ULFM=1 j", {0}, "--enable-recovery --oversubscribe"},
        {OPEN4, "TRIREME_NETWORK=tcp j", {0}, "none -x TRIREME_NETWORK " PACKED " trireme"},
        {OPEN4,
         "TRIREME_LAUNCH=1 TRIREME_TERMINAL=1 TRIREME_KEEP=1 TRIREME_KERNEL_DIR=1 TRIREME_DEADLINE=1 "
         "TRIREME_OUTPUT=1 j",
         {0},
         "-x TRIREME_LAUNCH -x TRIREME_TERMINAL -x TRIREME_KEEP -x TRIREME_KERNEL_DIR -x TRIREME_DEADLINE -x "
         "TRIREME_OUTPUT " PACKED " trireme"},
        {OPEN4,
         "LD_LIBRARY_PATH=a LD_PRELOAD= OTHER=1 j",
         {0},
         "none -x LD_LIBRARY_PATH -x LD_PRELOAD " PACKED},
        {OPEN4, "j", {.per_host = 4}, "none " PACKED " --map-by ppr:4:node trireme"},
        {MPICH, "j", {.per_host = 4}, "cleanup -ppn 4 trireme"},
        {MPICH,
         "j --cores 2",
         {.ranks = 3, .hosts = "a", .hostfile = "f"},
         "-disable-auto-cleanup -hosts a -f f -np 3 trireme run j"},
    };
    for (size_t i = 0; i < COUNT(cases); i++) {
        assert_int_equal(prepare(cases[i].library, cases[i].line), TRM_OK);
        assert_int_equal(mpirun.launcher->stop_signal, mpirun.family == TRM_MPI_OPEN ? SIGUSR1 : SIGTERM);
        assert_int_equal(mpirun.launcher->end_signal, mpirun.family == TRM_MPI_OPEN ? SIGTERM : SIGKILL);
        assert_has(start(cases[i].where, 0), cases[i].arguments);
    }
    assert_int_equal(prepare(OPEN4, "A=1 B%=1 TMPDIR=. SLURM_NODEID=0 C=1 in"), TRM_OK);
    options.spec.own_program = true;
    assert_has(start((trm_mpirun_where){0}, 0), "none -x A -x C " PACKED " trireme in");
    assert_int_equal(prepare("?", "in"), TRM_OK);
    options.spec.own_program = true;
    assert_string_equal(start((trm_mpirun_where){.ranks = 2}, 0),
                        "-np 2 trireme in -o o --mpirun ./mpirun\n");
    unlink("mpirun");
    start((trm_mpirun_where){0}, TRM_MPIRUN_UNSTARTED);
}

/* Returns the arguments, and then the variables that tell something. */
static const char *start_as(trm_launcher_kind kind, const char *mpi, const char *line, trm_mpirun_where where)
{
    assert_int_equal(prepare(mpi, line), TRM_OK);
    install("mpirun", "#!/bin/sh\necho \"$* ($TRIREME_UNBOUND "
                      "$SLURM_CPUS_PER_TASK$SLURM_LABELIO$SRUN_ERROR$PALS_LABEL)\"\n");
    mpirun.launcher = &trm_launchers[kind];
    return start(where, 0);
}

static void srun_and_pals_are_told_everything(void **state)
{
    static const trm_mpirun_where even = {.ranks = 8, .per_host = 4, .hosts_count = 2};
    assert_string_equal(
        start_as(TRM_LAUNCHER_SRUN, CRAY, "SLURM_JOB_ID=1 SLURM_CPUS_PER_TASK=8 SLURM_LABELIO=1 j", even),
        "--mpi=cray_shasta --kill-on-bad-exit=0 --no-kill --wait=0 --cpu-bind=none --export=ALL --overcommit "
        "--nodes 2 --ntasks 8 --ntasks-per-node 4 trireme run j -o o --mpirun ./mpirun (1 )\n");
    assert_has(start_as(TRM_LAUNCHER_SRUN, MPICH, "j", (trm_mpirun_where){.ranks = 1, .hosts_count = 2}),
               "ALL --nodes 1 --ntasks 1 trireme");
    assert_has(start_as(TRM_LAUNCHER_SRUN, MPICH, "SLURM_MPI_TYPE=none SLURM_STEP_ID=0 j", even),
               "--mpi=pmi2 ");
    assert_null(strstr(start_as(TRM_LAUNCHER_SRUN, MPICH, "SLURM_MPI_TYPE=pmix j", even), "--mpi="));
    assert_has(start_as(TRM_LAUNCHER_SRUN, OPEN4, "SRUN_ERROR=f j", even), "(1 )");
    assert_has(start_as(TRM_LAUNCHER_SRUN, OPEN4, "j --mpirun-option=--cpu-bind=cores", even), "( )");
    assert_string_equal(start_as(TRM_LAUNCHER_PALS, CRAY, "PALS_LABEL=1 j",
                                 (trm_mpirun_where){.ranks = 5, .hosts_count = 2, .hostfile = "f"}),
                        "--no-transfer --no-abort-on-failure --cpu-bind none --envall --hostfile f -n 5 "
                        "--ppn 3 trireme run j -o o --mpirun ./mpirun ( )\n");
}

static void what_mpirun_would_get_wrong_is_refused(void **state)
{
    assert_int_equal(prepare(OPEN4, ": in"), TRM_EUSAGE);
    assert_int_equal(prepare(MPICH, "j --host a"), TRM_OK);
    assert_null(getenv("I_MPI_PIN")); /* it is for mpirun alone */
    assert_int_equal(mpirun.program[0], '/');
    assert_int_equal(prepare("?", "j --host a"), TRM_ELAUNCH);
    assert_int_equal(prepare("?", "j --hostfile a"), TRM_ELAUNCH);
    for (unsigned i = 0; i < 3; i++) {
        prepare(i < 2 ? OPEN4 : MPICH, "j");
        unsetenv(i ? "OMPI_ALLOW_RUN_AS_ROOT" : "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM");
        assert_int_equal(trm_mpirun_init(&mpirun, &options, 1, here.argv, &err),
                         i < 2 && !geteuid() ? TRM_ELAUNCH : TRM_OK);
    }
}

__typeof__(execv) __real_execv, __wrap_execv;

/* A shell would reset some of this. */
int __wrap_execv(const char *path, char *const argv[])
{
    sigset_t blocked;
    struct rlimit files;
    char byte;
    if (!getenv("DESCRIBE"))
        return __real_execv(path, argv);
    sigprocmask(SIG_BLOCK, NULL, &blocked);
    getrlimit(RLIMIT_NOFILE, &files);
    dprintf(STDOUT_FILENO, "signals %d%d, group %d, files %d, no input %d, no rank %d, pins %s%s",
            !sigismember(&blocked, SIGTERM), signal(SIGPIPE, SIG_DFL) == SIG_DFL, getpgrp() == getpid(),
            files.rlim_cur > 200, read(STDIN_FILENO, &byte, 1) == 0, !getenv("PMIX_RANK"),
            getenv("I_MPI_PIN"), getenv("MV2_ENABLE_AFFINITY"));
    _exit(0);
}

static void mpirun_does_not_inherit_the_launchers_state(void **state)
{
    sigset_t all, before;
    struct rlimit files;
    assert_int_equal(prepare(OPEN4, "DESCRIBE=1 PMIX_RANK=0 I_MPI_PIN=1 j"), TRM_OK);
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = 200;
    setrlimit(RLIMIT_NOFILE, &files);
    signal(SIGPIPE, SIG_IGN);
    replace_fd(STDIN_FILENO, fd_with("typed", 5));
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    const char *text = start((trm_mpirun_where){0}, 0);
    sigprocmask(SIG_SETMASK, &before, NULL);
    assert_string_equal(text, "signals 11, group 1, files 1, no input 1, no rank 1, pins 10");
}

/* Starts `script` as mpirun, closes what a dying launcher closes, and waits for all processes. Returns how
 * the script ended. It must print a line when it is ready. */
static int orphan(const char *mpi, const char *script)
{
    trm_mpirun_process process;
    int status;
    char byte;
    assert_int_equal(prepare(mpi, "TMPDIR=tmp j"), TRM_OK);
    install("mpirun", script);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    assert_int_equal(trm_mpirun_start(&mpirun, &(trm_mpirun_where){0}, &process, &err), TRM_OK);
    assert_int_equal(read(process.out_fd, &byte, 1), 1);
    close(process.out_fd);
    close(process.err_fd);
    close(process.lifeline_fd);
    alarm(HANG_S);
    assert_int_equal(waitpid(process.pid, &status, 0), process.pid);
    while (wait(NULL) > 0)
        continue;
    alarm(0);
    return status;
}

#define SCRIPT "#!/bin/sh\nPATH=/usr/bin:/bin\n"
#define WAITS "echo; while :; do sleep 1; done"

static void an_orphaned_mpirun_can_print_and_clean_up(void **state)
{
    assert_int_equal(orphan(OPEN4, SCRIPT "trap 'seq 50000 >&2 && seq 50000 && exit 7' TERM; " WAITS),
                     W_EXITCODE(7, 0));
    assert_int_equal(orphan(OPEN4, SCRIPT "(trap 'echo clean >state; exit' TERM; " WAITS "); :"), SIGTERM);
    assert_string_equal(text_of("state"), "clean\n");
    assert_int_equal(orphan(OPEN4, SCRIPT "trap 'exec >log 2>&1; sleep 0.2; exit 7' TERM; " WAITS),
                     W_EXITCODE(7, 0));
    assert_int_equal(orphan(MPICH, SCRIPT "(" WAITS "); :"), SIGKILL);
}

static void an_orphaned_mpirun_that_stays_is_killed(void **state)
{
    assert_int_equal(orphan(OPEN4, SCRIPT "trap '' TERM; mkdir -p tmp/prterun.a.$$.$(id -u); (" WAITS "); :"),
                     SIGKILL);
    assert_string_equal(names_in("tmp"), "");
}

static int forks_left = -1; /* negative: no limit */
__typeof__(fork) __real_fork, __wrap_fork;

pid_t __wrap_fork(void)
{
    if (forks_left < 0 || forks_left--)
        return __real_fork();
    errno = EAGAIN;
    return -1;
}

static void mpirun_does_not_run_without_a_guard(void **state)
{
    for (int forks = 0; forks < 2; forks++) {
        trm_mpirun_process process = {0};
        assert_int_equal(prepare(OPEN4, "j"), TRM_OK);
        install("mpirun", SCRIPT ": >ran");
        forks_left = forks;
        assert_int_equal(trm_mpirun_start(&mpirun, &(trm_mpirun_where){0}, &process, &err), TRM_ELAUNCH);
        assert_has(err.text, strerror(EAGAIN));
        assert_true(!process.pid && waitpid(-1, NULL, WNOHANG) == -1);
        assert_string_equal(text_of("ran"), "(missing)");
    }
}

static void only_the_killed_mpiruns_files_are_removed(void **state)
{
    char names[4][64];
    snprintf(names[0], 64, "t[m]p/ompi.a.%u/pid.7/x", geteuid());
    snprintf(names[1], 64, "t[m]p/prterun.a.7.%u/x", geteuid());
    snprintf(names[2], 64, "t[m]p/ompi.a.%u/pid.77/x", geteuid());
    snprintf(names[3], 64, "t[m]p/prterun.a.77.%u/x", geteuid());
    for (unsigned i = 0; i < 4; i++)
        put_file(names[i], "kept");
    setenv("TMPDIR", "t[m]p", 1);
    setenv("TMP", "elsewhere", 1);
    mpirun.launcher = &trm_launchers[TRM_LAUNCHER_OPEN];
    trm_mpirun_remove_files(&mpirun, 7);
    mpirun.launcher = &trm_launchers[TRM_LAUNCHER_HYDRA];
    trm_mpirun_remove_files(&mpirun, 77);
    for (unsigned i = 0; i < 4; i++)
        assert_string_equal(text_of(names[i]), i < 2 ? "(missing)" : "kept");
    mpirun.launcher = &trm_launchers[TRM_LAUNCHER_OPEN];
    trm_mpirun_remove_files(&mpirun, 77);
    assert_string_equal(names_in("t[m]p"), "");
    put_file(names[1], "kept");
    if (chown("t[m]p/prterun.a.7.0", 1, 1) == 0) { /* as root */
        trm_mpirun_remove_files(&mpirun, 7);
        assert_string_equal(text_of(names[1]), "kept");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        command_test(the_mpirun_of_the_library_is_found),
        command_test(each_mpirun_gets_its_own_options),
        command_test(srun_and_pals_are_told_everything),
        command_test(what_mpirun_would_get_wrong_is_refused),
        command_test(mpirun_does_not_inherit_the_launchers_state),
        command_test(an_orphaned_mpirun_can_print_and_clean_up),
        command_test(an_orphaned_mpirun_that_stays_is_killed),
        command_test(mpirun_does_not_run_without_a_guard),
        command_test(only_the_killed_mpiruns_files_are_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
