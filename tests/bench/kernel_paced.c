/* Tasks that take `ms` milliseconds each, of sleep or, with `busy`, of work; from task `after` on they
 * first wait until the file `gate` is there. Each emits its own number under one of 64 keys, so that
 * there are runs to lose and parts to commit. */
#include <trireme.h>

#include <stdio.h>
#include <time.h>
#include <unistd.h>

TRM_PARAM(uint64_t, ms, 0, "that a task takes");
TRM_PARAM(bool, busy, false, "of work, not of sleep");
TRM_PARAM(const char *, gate, "/", "a file that tasks wait for …");
TRM_PARAM(uint64_t, after, 0, "… from this number on");

static uint64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static void take(void)
{
    struct timespec pace = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    if (!busy) {
        nanosleep(&pace, NULL);
        return;
    }
    uint64_t until = now_ns() + ms * 1000000u;
    while (now_ns() < until)
        ;
}

static int map(trm_task *task, const trm_record *record)
{
    while (task->index >= after && access(gate, F_OK) != 0)
        usleep(5000);
    if (ms)
        take();
    char key[8];
    int len = snprintf(key, sizeof key, "k%u", (unsigned)(task->index % 64));
    trm_emit_u64(task, key, (size_t)len, task->index);
    return 0;
}

TRM_JOB(paced, .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}}, .same_process = true);
