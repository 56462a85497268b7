#include "config.h" /* system extensions, before any header of the system */

#include "rank/rank_exec.h"

#include "jobs/model/exit_code.h"
#include "runtime/host/environment.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define CHILD_VARIABLE "TRIREME_CHILD"
#define OWN_LINK "/proc/self/exe"
#define LIBRARIES_VARIABLE "LD_LIBRARY_PATH"
#define ARGUMENTS_BYTES_MAX (4u << 20) /* twice what Linux allows by default */

/* ---- This process's own command ------------------------------------------------------------------ */

/* Returns the arguments, in one allocation with their text; NULL if they cannot be read. */
static char **read_arguments(void)
{
    char *words = malloc(ARGUMENTS_BYTES_MAX);
    FILE *file = words ? fopen("/proc/self/cmdline", "re") : NULL;
    size_t len = file ? fread(words, 1, ARGUMENTS_BYTES_MAX, file) : 0, count = 0;
    if (file)
        fclose(file);
    for (size_t i = 0; i < len; i++)
        count += !words[i];
    bool whole = len && len < ARGUMENTS_BYTES_MAX && !words[len - 1];
    char **argv = whole ? calloc(1, (count + 1) * sizeof *argv + len) : NULL;
    if (argv) {
        char *at = memcpy(argv + count + 1, words, len);
        for (size_t i = 0; i < count; i++, at += strlen(at) + 1)
            argv[i] = at;
    }
    free(words);
    return argv;
}

/* Prefers the path by which the program was invoked, which keeps the name of the process. */
static const char *own_program(void)
{
    const char *called = (const char *)(uintptr_t)getauxval(AT_EXECFN);
    return called && called[0] == '/' ? called : OWN_LINK;
}

static size_t count_words(char *const *words)
{
    size_t count = 0;
    while (words[count])
        count++;
    return count;
}

/* Returns `own` with `added` before any "--", or NULL. The words are not copied. */
static char **add_words(char *const *own, char *const *added)
{
    size_t count = count_words(own), more = count_words(added), at = 1;
    char **argv = calloc(count + more + 1, sizeof *argv);
    if (!argv)
        return NULL;
    while (at < count && strcmp(own[at], "--") != 0)
        at++;
    memcpy(argv, own, at * sizeof *argv);
    memcpy(argv + at, added, more * sizeof *argv);
    memcpy(argv + at + more, own + at, (count - at) * sizeof *argv);
    return argv;
}

void trm_rank_execute(char *const *arguments, bool are_added)
{
    char path[PATH_MAX], *name[] = {program_invocation_name, NULL};
    bool repeats = are_added || !*arguments;
    char **own = repeats ? read_arguments() : NULL;
    if (repeats && !own)
        return;
    char **argv = add_words(own ? own : name, arguments);
    if (!argv) {
        free(own);
        return;
    }
    if (strcmp(own_program(), OWN_LINK) == 0 && realpath(OWN_LINK, path)) /* or the rank is named "exe" */
        execv(path, argv);
    execv(own_program(), argv);
    free(argv);
    free(own);
}

/* ---- The user's environment ---------------------------------------------------------------------- */

/* Whether the next argument of mpirun is a variable that it sets for the ranks. */
static bool sets_variable(const char *option)
{
    const char *name = option + strspn(option, "-");
    return name != option && (!strcmp(name, "x") || !strcmp(name, "env") || !strcmp(name, "genv"));
}

/* Keeps the variables that the user has set with --mpirun-option. */
static trm_status unpack(const trm_options *options, trm_err *err)
{
    size_t count = 0;
    const char **kept = calloc(options->mpirun_options_count + 1, sizeof *kept);
    if (!kept)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the options of mpirun");
    for (unsigned i = 1; i < options->mpirun_options_count; i++)
        if (sets_variable(options->mpirun_options[i - 1]))
            kept[count++] = options->mpirun_options[i];
    trm_status status = trm_environment_unpack(kept, count, err);
    free(kept);
    return status;
}

static bool comes_first(const char *wanted, const char *found)
{
    size_t len = strlen(wanted);
    return !len || (found && strncmp(found, wanted, len) == 0 && (!found[len] || found[len] == ':'));
}

trm_status trm_rank_take_environment(const trm_options *options, trm_err *err)
{
    trm_status status = unpack(options, err);
    const char *wanted = trm_environment_get(LIBRARIES_VARIABLE), *found = getenv(LIBRARIES_VARIABLE);
    /* The loader removes the variable from a privileged program, which would start again for ever. */
    if (status != TRM_OK || !wanted || comes_first(wanted, found) || getauxval(AT_SECURE))
        return status;
    char *both, **argv = read_arguments();
    bool has_more = found && found[0]; /* MPI may need these; an empty entry is the current directory */
    if (argv && asprintf(&both, "%s%s%s", wanted, has_more ? ":" : "", has_more ? found : "") >= 0) {
        if (setenv(LIBRARIES_VARIABLE, both, 1) == 0)
            execv(own_program(), argv);
        free(both);
    }
    status = trm_err_errno(err, TRM_ELAUNCH, errno, "cannot start %s again with the user's %s", own_program(),
                           LIBRARIES_VARIABLE);
    free(argv);
    return status;
}

/* ---- MPICH's launcher ---------------------------------------------------------------------------- */

/* If hydra's local proxy dies, nothing else would stop the rank, so both processes die with their parent. The
 * child re-executes the program: a library below MPI (UCX) may already have a thread, whose locks would stay
 * held after a fork. Returns only if fork fails. */
static void run_as_child(char **argv)
{
    int status = 0;
    sigset_t all, before;
    signal(SIGCHLD, SIG_DFL); /* otherwise the child's exit status is lost */
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &before);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    pid_t parent = getpid(), child = fork();
    if (child <= 0)
        sigprocmask(SIG_SETMASK, &before, NULL);
    if (child < 0)
        return;
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (getppid() == parent)
            execv(own_program(), argv);
        _exit(TRM_EXIT_LAUNCH);
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        continue;
    _exit(WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

void trm_rank_become_child(void)
{
    char **argv = getenv(CHILD_VARIABLE) ? NULL : read_arguments();
    if (argv && setenv(CHILD_VARIABLE, "1", 1) == 0)
        run_as_child(argv);
    free(argv);
    unsetenv(CHILD_VARIABLE);
}
