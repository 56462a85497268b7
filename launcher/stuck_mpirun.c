/* See stuck_mpirun.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "launcher/stuck_mpirun.h"

#include "jobs/protocol/launched.h"
#include "runtime/host/machine.h"
#include "runtime/os/child.h"
#include "runtime/os/descriptors.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#define TICK_MS 1000u       /* times count in ticks, so that a suspension costs only one */
#define SIGNAL_GAP_MS 2000u /* mpirun exits at a second signal within five seconds */
#define SIGNALS_MAX 3u

typedef struct watched {
    pid_t pid;
    int fd; /* readable once it has exited */
    int job_status;
} watched;

static bool is_mpirun(pid_t pid)
{
    char link[64], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/%d/exe", (int)pid);
    return readlink(link, path, sizeof path - 1) > 0 && strcmp(basename(path), "orterun") == 0;
}

static bool exits_within(const watched *mpirun, unsigned ms)
{
    for (unsigned waited_ms = 0; waited_ms < ms; waited_ms += TICK_MS)
        if (poll(&(struct pollfd){.fd = mpirun->fd, .events = POLLIN}, 1, TICK_MS) > 0)
            return true;
    return false;
}

static int open_stream(const watched *mpirun, int number)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)mpirun->pid, number);
    return open(path, O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
}

/* mpirun may still hold output for it. */
static bool has_slow_reader(const watched *mpirun)
{
    struct pollfd out = {.fd = open_stream(mpirun, STDOUT_FILENO), .events = POLLOUT};
    if (out.fd < 0)
        return false;
    bool is_full = poll(&out, 1, 0) == 0;
    close(out.fd);
    return is_full;
}

static int be_watcher(int keeper_fd, const void *context)
{
    const watched *mpirun = context;
    prctl(PR_SET_NAME, "trm-guard");
    trm_descriptors_keep_only((const int[]){keeper_fd, mpirun->fd}, 2);
    trm_child_await_parent(keeper_fd, POLLIN);
    for (unsigned idle_ms = 0; idle_ms < TRM_STUCK_MPIRUN_MS; idle_ms += TICK_MS) {
        if (exits_within(mpirun, TICK_MS))
            return EXIT_SUCCESS;
        if (has_slow_reader(mpirun))
            idle_ms = 0;
    }
    dprintf(open_stream(mpirun, STDERR_FILENO),
            "trireme: warning: the job has ended with status %d, but mpirun waits for a lost host: ending "
            "mpirun, which will report a failure\n",
            mpirun->job_status);
    for (unsigned i = 0; i < SIGNALS_MAX; i++)
        if (kill(mpirun->pid, SIGTERM) != 0 || exits_within(mpirun, SIGNAL_GAP_MS))
            break;
    return EXIT_SUCCESS;
}

void trm_stuck_mpirun_watch(int job_status)
{
    const char *programs = getenv("OMPI_NUM_APP_CTX");
    uint32_t local_rank, local_ranks;
    watched mpirun = {.pid = getppid(), .job_status = job_status};
    trm_child watcher;
    trm_machine_local_rank(&local_rank, &local_ranks);
    if (!programs || strcmp(programs, "1") != 0 || local_ranks == trm_launched_count() ||
        !is_mpirun(mpirun.pid))
        return;
    mpirun.fd = trm_machine_pidfd((uint64_t)mpirun.pid);
    if (mpirun.fd < 0)
        return;
    trm_child_start_follower(&watcher, be_watcher, &mpirun); /* this process's exit closes the pipe */
    close(mpirun.fd);
}
