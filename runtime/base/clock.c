#include "runtime/base/clock.h"

#include "runtime/base/own_calls.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static struct timespec read_clock(clockid_t id)
{
    struct timespec at;
    int failed = clock_gettime(id, &at);
    assert(!failed);
    (void)failed;
    return at;
}

uint64_t trm_clock_now_ns(void)
{
    struct timespec at = read_clock(CLOCK_MONOTONIC);
    return (uint64_t)at.tv_sec * TRM_NS_PER_S + (uint64_t)at.tv_nsec;
}

static uint64_t used_ns(int whose)
{
    struct rusage used;
    int failed = getrusage(whose, &used);
    assert(!failed);
    (void)failed;
    return (uint64_t)(used.ru_utime.tv_sec + used.ru_stime.tv_sec) * TRM_NS_PER_S +
           (uint64_t)(used.ru_utime.tv_usec + used.ru_stime.tv_usec) * 1000;
}

uint64_t trm_clock_boot_ns(void)
{
    struct timespec at = read_clock(CLOCK_BOOTTIME);
    return (uint64_t)at.tv_sec * TRM_NS_PER_S + (uint64_t)at.tv_nsec;
}

uint64_t trm_clock_cpu_ns(void)
{
    return used_ns(RUSAGE_SELF) + used_ns(RUSAGE_CHILDREN);
}

uint64_t trm_clock_queued_ns(void)
{
    char text[128] = "", *queued; /* "used queued slices" */
    int fd = openat(TRM_OWN_AT, "/proc/self/schedstat", O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? 0 : read(fd, text, sizeof text - 1);
    if (fd >= 0)
        close(fd);
    if (len <= 0)
        return 0;
    strtoull(text, &queued, 10);
    return strtoull(queued, NULL, 10);
}

uint64_t trm_clock_wall_us(void)
{
    struct timespec at = read_clock(CLOCK_REALTIME);
    return (uint64_t)at.tv_sec * 1000000 + (uint64_t)at.tv_nsec / 1000;
}

uint64_t trm_clock_wall_ms(void)
{
    struct timespec at = read_clock(CLOCK_REALTIME);
    return (uint64_t)at.tv_sec * 1000 + (uint64_t)at.tv_nsec / TRM_NS_PER_MS;
}

uint64_t trm_clock_entropy(void)
{
    uint64_t value = 0;
    while (getrandom(&value, sizeof value, 0) != (ssize_t)sizeof value)
        assert(errno == EINTR);
    return value;
}

uint64_t trm_clock_process_cpu_ns(int pid)
{
    clockid_t clock;
    struct timespec used;
    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0)
        return 0;
    return (uint64_t)used.tv_sec * TRM_NS_PER_S + (uint64_t)used.tv_nsec;
}
