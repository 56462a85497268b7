/* Preloaded by bench_costs.sh into all processes of a job.
 *
 * The file $PROBE_DIR/counts holds two u64, which all processes add to: files opened, and bytes read from
 * files in scratch. Each MPI process appends a line to $PROBE_DIR/ranks: its host, the CPU nanoseconds of the
 * thread that calls MPI, the bytes that its threads read from and wrote to runs, and the CPU nanoseconds of
 * all its threads. */
#include "config.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EXPORTED __attribute__((visibility("default")))
#define FDS_MAX 65536

enum { OPENS, BYTES_READ, COUNTS };

EXPORTED int MPI_Init_thread(int *argc, char ***argv, int required, int *provided);
EXPORTED int MPI_Finalize(void);

static _Atomic uint64_t unshared[COUNTS], *counts = unshared, own_bytes;
static _Atomic bool in_scratch[FDS_MAX];
static uint64_t began_ns, all_began_ns;

static int open_in_dir(const char *name, int flags)
{
    char path[4096];
    const char *dir = getenv("PROBE_DIR");
    snprintf(path, sizeof path, "%s/%s", dir ? dir : "/nonexistent", name);
    return (int)syscall(SYS_openat, AT_FDCWD, path, flags, 0600);
}

__attribute__((constructor)) static void map_counts(void)
{
    int fd = open_in_dir("counts", O_RDWR);
    void *mapped = mmap(NULL, sizeof unshared, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    counts = mapped == MAP_FAILED ? unshared : mapped;
    if (fd >= 0)
        close(fd);
}

static bool ends_with(const char *path, const char *suffix)
{
    size_t len = strlen(path), suffix_len = strlen(suffix);
    return len >= suffix_len && strcmp(path + len - suffix_len, suffix) == 0;
}

EXPORTED int open(const char *path, int flags, ...)
{
    va_list rest;
    va_start(rest, flags);
    int fd = (int)syscall(SYS_openat, AT_FDCWD, path, flags, flags & O_CREAT ? va_arg(rest, int) : 0);
    va_end(rest);
    counts[OPENS]++;
    if (fd >= 0 && fd < FDS_MAX)
        in_scratch[fd] = ends_with(path, ".run") || ends_with(path, ".in") || ends_with(path, ".merge");
    return fd;
}

static uint64_t counted(int fd, ssize_t len)
{
    uint64_t bytes = len > 0 && fd < FDS_MAX && in_scratch[fd] ? (uint64_t)len : 0;
    own_bytes += bytes;
    return bytes;
}

EXPORTED ssize_t pread(int fd, void *out, size_t len, off_t offset)
{
    ssize_t got = syscall(SYS_pread64, fd, out, len, offset);
    counts[BYTES_READ] += counted(fd, got);
    return got;
}

EXPORTED ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    ssize_t put = syscall(SYS_pwrite64, fd, bytes, len, offset);
    counted(fd, put);
    return put;
}

static uint64_t cpu_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

int MPI_Init_thread(int *argc, char ***argv, int required, int *provided)
{
    int (*next)(int *, char ***, int, int *);
    *(void **)&next = dlsym(RTLD_NEXT, "MPI_Init_thread");
    int result = next(argc, argv, required, provided);
    began_ns = cpu_ns(CLOCK_THREAD_CPUTIME_ID);
    all_began_ns = cpu_ns(CLOCK_PROCESS_CPUTIME_ID);
    return result;
}

int MPI_Finalize(void)
{
    int (*next)(void);
    char host[256] = "";
    int fd = open_in_dir("ranks", O_WRONLY | O_CREAT | O_APPEND);
    gethostname(host, sizeof host - 1);
    dprintf(fd, "%s %llu %llu %llu\n", host, (unsigned long long)(cpu_ns(CLOCK_THREAD_CPUTIME_ID) - began_ns),
            (unsigned long long)own_bytes,
            (unsigned long long)(cpu_ns(CLOCK_PROCESS_CPUTIME_ID) - all_began_ns));
    close(fd);
    *(void **)&next = dlsym(RTLD_NEXT, "MPI_Finalize");
    return next();
}
