/* Holds any job at a chosen point of its progress, so that a fault cannot come too late. Preloaded
 * (LD_PRELOAD), it acts when an executor receives tasks from its rank: one step. TRM_TASK_GATE names a
 * directory with two files:
 *
 *   steps     gets a line for each step of any executor, with its process id
 *   allowed   step N, counted from 1, waits while this file exists and has fewer than N bytes
 *
 * The watcher sees neither. Ranks are never held, so heartbeats, elections and copies go on. */
#include "config.h" /* system extensions, before any header of the system */

#undef _FORTIFY_SOURCE /* it would define recv */

#include "runtime/base/own_calls.h"
#include "workers/executor/pool_wire.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define EXECUTOR_PREFIX "trireme-x"
#define LINE_BYTES 11
#define POLL_US 20000
#define POLLS_MAX 90000 /* half an hour: the test is gone */

static bool is_executor(void)
{
    char name[16] = "";
    prctl(PR_GET_NAME, name);
    return strncmp(name, EXECUTOR_PREFIX, strlen(EXECUTOR_PREFIX)) == 0;
}

/* Returns the step's number. Appends are atomic, so no two steps get the same. */
static off_t record_step(const char *gate)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/steps", gate);
    int steps = openat(trm_own_at(path), path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (steps < 0 || dprintf(steps, "%*d\n", LINE_BYTES - 1, (int)getpid()) != LINE_BYTES)
        abort();
    off_t step = lseek(steps, 0, SEEK_CUR) / LINE_BYTES;
    close(steps);
    return step;
}

static void await_turn(const char *gate, off_t step)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/allowed", gate);
    for (unsigned i = 0; i < POLLS_MAX; i++) {
        struct stat allowed;
        if (fstatat(trm_own_at(path), path, &allowed, 0) != 0 || allowed.st_size >= step)
            return;
        usleep(POLL_US);
    }
    abort();
}

static void pass_gate(void)
{
    const char *path = getenv("TRM_TASK_GATE");
    if (path)
        await_turn(path, record_step(path));
}

__attribute__((visibility("default"))) ssize_t recv(int fd, void *bytes, size_t room, int flags)
{
    ssize_t len = recvfrom(fd, bytes, room, flags, NULL, NULL);
    if (len > 0 && *(const uint8_t *)bytes == TRM_POOL_KIND_ORDERS && is_executor())
        pass_gate();
    return len;
}
