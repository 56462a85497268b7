/* For LD_PRELOAD: counts the file calls of all processes of a job. It misses those inside the C library, as
 * of fopen.
 *
 * $COUNT_FILE has a 64-bit counter for each place and call, zero at first. A file's place is the first of
 * $COUNT_SHARED, $COUNT_SCRATCH and $COUNT_INPUT with which its path begins. Failed opens count too. */
#include "config.h"

#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define PLACES 3
enum { OPENS, CREATES, SYNCS, BYTES_READ, CALLS };

static uint64_t (*counters)[CALLS];
static const char *prefixes[PLACES];

__attribute__((constructor)) static void map_counters(void)
{
    prefixes[0] = getenv("COUNT_SHARED");
    prefixes[1] = getenv("COUNT_SCRATCH");
    prefixes[2] = getenv("COUNT_INPUT");
    int fd = (int)syscall(SYS_openat, AT_FDCWD, getenv("COUNT_FILE"), O_RDWR);
    counters = mmap(NULL, PLACES * sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (counters == MAP_FAILED)
        abort();
    close(fd);
}

static void count_path(const char *path, int call, uint64_t amount)
{
    for (int place = 0; place < PLACES; place++)
        if (prefixes[place] && strncmp(path, prefixes[place], strlen(prefixes[place])) == 0) {
            __atomic_fetch_add(&counters[place][call], amount, __ATOMIC_RELAXED);
            return;
        }
}

/* Returns `amount`. */
static ssize_t count_descriptor(int fd, int call, ssize_t amount)
{
    char link[32], path[PATH_MAX] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (amount > 0 && readlink(link, path, sizeof path - 1) > 0)
        count_path(path, call, (uint64_t)amount);
    return amount;
}

static int open_counted(const char *path, int flags, mode_t mode)
{
    int fd = (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
    if (fd < 0) {
        count_path(path, OPENS, 1);
        return fd;
    }
    count_descriptor(fd, OPENS, 1);
    count_descriptor(fd, CREATES, (flags & O_CREAT) != 0);
    return fd;
}

EXPORTED int open(const char *path, int flags, ...)
{
    mode_t mode = 0;
    va_list args;
    va_start(args, flags);
    if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(args, mode_t);
    va_end(args);
    return open_counted(path, flags, mode);
}

/* _FORTIFY_SOURCE calls this if the flags are not constant. */
EXPORTED int open_fortified(const char *path, int flags) __asm__("__open_2");
int open_fortified(const char *path, int flags)
{
    return open_counted(path, flags, 0);
}

EXPORTED ssize_t read(int fd, void *out, size_t len)
{
    return count_descriptor(fd, BYTES_READ, syscall(SYS_read, fd, out, len));
}

EXPORTED ssize_t pread(int fd, void *out, size_t len, off_t offset)
{
    return count_descriptor(fd, BYTES_READ, syscall(SYS_pread64, fd, out, len, offset));
}

EXPORTED int fsync(int fd)
{
    count_descriptor(fd, SYNCS, 1);
    return (int)syscall(SYS_fsync, fd);
}

EXPORTED int fdatasync(int fd)
{
    count_descriptor(fd, SYNCS, 1);
    return (int)syscall(SYS_fdatasync, fd);
}
