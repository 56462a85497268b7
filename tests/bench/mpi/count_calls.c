/* For LD_PRELOAD: counts the file calls of all processes of a job. It misses those inside the C library, as
 * of fopen.
 *
 * $COUNT_FILE has a 64-bit counter for each place and call, zero at first. A file's place is the first of
 * $COUNT_SHARED, $COUNT_SCRATCH and $COUNT_INPUT with which its path begins. Failed opens count too.
 *
 * In $COUNT_SHARED, a sync takes $COUNT_SYNC_US instead of its own time. Opening a file, and making, renaming
 * or removing a name, take $COUNT_NAME_US longer. */
#include "config.h"

#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define PLACES 3
enum { OPENS, CREATES, SYNCS, BYTES_READ, BYTES_WRITTEN, CALLS };

static uint64_t (*counters)[CALLS];
static const char *prefixes[PLACES];
static unsigned name_us, sync_us;

static unsigned number_in(const char *variable)
{
    const char *text = getenv(variable);
    return text ? (unsigned)strtoul(text, NULL, 10) : 0;
}

static bool is_in(const char *path, int place)
{
    return prefixes[place] && strncmp(path, prefixes[place], strlen(prefixes[place])) == 0;
}

static const char *delayed(const char *path)
{
    if (name_us && is_in(path, 0))
        usleep(name_us);
    return path;
}

static const char *path_of(char out[PATH_MAX], int fd)
{
    char link[32];
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, out, PATH_MAX - 1);
    out[len > 0 ? len : 0] = '\0';
    return out;
}

__attribute__((constructor)) static void map_counters(void)
{
    name_us = number_in("COUNT_NAME_US");
    sync_us = number_in("COUNT_SYNC_US");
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
        if (is_in(path, place)) {
            __atomic_fetch_add(&counters[place][call], amount, __ATOMIC_RELAXED);
            return;
        }
}

/* Returns `amount`. */
static ssize_t count_descriptor(int fd, int call, ssize_t amount)
{
    char path[PATH_MAX];
    if (amount > 0)
        count_path(path_of(path, fd), call, (uint64_t)amount);
    return amount;
}

static int open_counted(int dir, const char *path, int flags, mode_t mode)
{
    int fd = (int)syscall(SYS_openat, dir, flags & O_DIRECTORY ? path : delayed(path), flags, mode);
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
    return open_counted(AT_FDCWD, path, flags, mode);
}

EXPORTED int openat(int dir, const char *path, int flags, ...)
{
    mode_t mode = 0;
    va_list args;
    va_start(args, flags);
    if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE)
        mode = va_arg(args, mode_t);
    va_end(args);
    return open_counted(dir, path, flags, mode);
}

/* _FORTIFY_SOURCE calls this if the flags are not constant. */
EXPORTED int open_fortified(const char *path, int flags) __asm__("__open_2");
int open_fortified(const char *path, int flags)
{
    return open_counted(AT_FDCWD, path, flags, 0);
}

EXPORTED ssize_t read(int fd, void *out, size_t len)
{
    return count_descriptor(fd, BYTES_READ, syscall(SYS_read, fd, out, len));
}

EXPORTED ssize_t pread(int fd, void *out, size_t len, off_t offset)
{
    return count_descriptor(fd, BYTES_READ, syscall(SYS_pread64, fd, out, len, offset));
}

EXPORTED ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    return count_descriptor(fd, BYTES_WRITTEN, syscall(SYS_pwrite64, fd, bytes, len, offset));
}

EXPORTED int rename(const char *from, const char *to)
{
    return renameat(AT_FDCWD, from, AT_FDCWD, to);
}

EXPORTED int renameat(int from_dir, const char *from, int to_dir, const char *to)
{
    return (int)syscall(SYS_renameat2, from_dir, from, to_dir, delayed(to), 0);
}

EXPORTED int unlink(const char *path)
{
    return unlinkat(AT_FDCWD, path, 0);
}

EXPORTED int unlinkat(int dir, const char *path, int flags)
{
    return (int)syscall(SYS_unlinkat, dir, delayed(path), flags);
}

EXPORTED int mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}

EXPORTED int mkdirat(int dir, const char *path, mode_t mode)
{
    return (int)syscall(SYS_mkdirat, dir, delayed(path), mode);
}

static int sync_counted(long call, int fd)
{
    char path[PATH_MAX];
    count_path(path_of(path, fd), SYNCS, 1);
    return sync_us && is_in(path, 0) ? usleep(sync_us) : (int)syscall(call, fd);
}

EXPORTED int fsync(int fd)
{
    return sync_counted(SYS_fsync, fd);
}

EXPORTED int fdatasync(int fd)
{
    return sync_counted(SYS_fdatasync, fd);
}
