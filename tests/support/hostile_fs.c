/* Makes a file system slow and unreliable, as a shared one on a busy cluster is. Preloaded (LD_PRELOAD) into
 * everything that a test starts, it acts in Trireme's own processes. The environment says what it does:
 *
 *   TRM_HOSTILE_UNDER   the directories, with colons; without a trailing slash. Nothing else is touched: the
 *                       loader, MPI and /proc work as ever
 *   TRM_HOSTILE_SEED    all random numbers follow from it
 *   TRM_HOSTILE_MS      each call takes up to so many milliseconds longer, most are short; 0: none; 50
 *
 *   TRM_HOSTILE_ERRORS  so many calls of 10,000 fail; 0
 *
 *   TRM_HOSTILE_CALLS   which calls, with commas: open stat rename link unlink mkdir sync list read write;
 *                       without it, all but read and write
 *
 *   TRM_HOSTILE_MB_S    each process writes at most so many megabytes per second; 0: no limit; 0
 *
 *   TRM_HOSTILE_SYNC_MS each sync takes exactly so many milliseconds longer; 0
 *
 *   TRM_HOSTILE_HANG    a file. While it holds "RANK PATH", that rank's calls of any kind hang on paths that
 * begin with PATH, as on a hard NFS mount without its server. RANK `*`: all processes; `@NAME`: the ranks on
 * that host
 *
 *   TRM_HOSTILE_STALE   if set, those calls fail with ESTALE instead
 *
 *   TRM_HOSTILE_NOTE    a file that gets a line for each failure
 *
 * hostile_cache.h has the variables for stale names, stale attributes and whole seconds.
 *
 * A call that fails may have been done all the same, as on a network file system that loses the answer: half
 * of the failures of rename, link, unlink, mkdir and an open that creates are such. Reads and writes fail and
 * are delayed only by TRM_HOSTILE_MB_S.
 *
 * Each process draws from a stream of its own, which follows from the seed, the launch, the rank, and which
 * child of its parent it is; the number of the call is the place in the stream. The same seed therefore gives
 * nearly the same failures again: only threads, and whatever depends on time, make a difference. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/draw.h"
#include "tests/support/hostile_cache.h"

#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#define SHOWN __attribute__((visibility("default")))
#define LAUNCH_VARIABLE "TRM_HOSTILE_LAUNCH" /* which child of `trireme run` mpirun is; set here */
#define MS_DEFAULT 50u
#define HANG_LOOK_US 50000u
#define DELAY_STEPS 6u /* the longest delays, half as long ones, and so on, are all as frequent */

typedef enum call_kind { OPEN, STAT, RENAME, LINK, UNLINK, MKDIR, SYNC, LIST, READ, WRITE, KINDS } call_kind;
static const char *const kind_names[KINDS] = {"open",  "stat", "rename", "link", "unlink",
                                              "mkdir", "sync", "list",   "read", "write"};

/* What becomes of a call. */
typedef struct fate {
    int error; /* 0: it is done as ever */
    bool done; /* it is done, and the caller is told the error all the same */
} fate;

static const char *under; /* NULL: nothing is touched */
static const char *note, *hang;
static uint64_t rank; /* UINT32_MAX: this is no rank */
static unsigned longest_ms, errors, megabytes_s, sync_ms;
static bool has_cache;
static bool is_chosen[KINDS];
static uint64_t stream, calls, children;
static bool is_launcher;

/* The C library's function, looked up once. */
#define REAL(name)                                                                                           \
    __extension__({                                                                                          \
        static void *_Atomic found;                                                                          \
        (__typeof__(&name))real(#name, &found);                                                              \
    })

static void *real(const char *name, void *_Atomic *found)
{
    if (!*found)
        *found = dlsym(RTLD_NEXT, name);
    if (!*found)
        abort();
    return *found;
}

/* ---- The streams --------------------------------------------------------------------------- */

static uint64_t substream(uint64_t of, uint64_t number)
{
    trm_draw draw = trm_draw_from(of ^ (number + 1) * 0x9e3779b97f4a7c15ull);
    return trm_draw_next(&draw);
}

static void count_child(void)
{
    children++;
}

static void be_child(void)
{
    char launch[24];
    snprintf(launch, sizeof launch, "%llu", (unsigned long long)children);
    if (is_launcher)
        setenv(LAUNCH_VARIABLE, launch, 1);
    is_launcher = false;
    stream = substream(stream, children);
    calls = children = 0;
}

static uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);
    return text && *text ? strtoull(text, NULL, 10) : otherwise;
}

static bool is_listed(const char *names, const char *name)
{
    for (size_t len; *names; names += len + (names[len] == ',')) {
        len = strcspn(names, ",");
        if (len == strlen(name) && strncmp(names, name, len) == 0)
            return true;
    }
    return false;
}

static void choose_calls(const char *names)
{
    for (unsigned i = 0; i < KINDS; i++)
        is_chosen[i] = names ? is_listed(names, kind_names[i]) : i != READ && i != WRITE;
}

__attribute__((constructor)) static void begin(void)
{
    const char *own = program_invocation_short_name, *dirs = getenv("TRM_HOSTILE_UNDER");
    if (!dirs || !*dirs || !dlsym(RTLD_DEFAULT, "trm_emit"))
        return;
    note = getenv("TRM_HOSTILE_NOTE");
    longest_ms = (unsigned)number_of("TRM_HOSTILE_MS", MS_DEFAULT);
    errors = (unsigned)number_of("TRM_HOSTILE_ERRORS", 0);
    megabytes_s = (unsigned)number_of("TRM_HOSTILE_MB_S", 0);
    choose_calls(getenv("TRM_HOSTILE_CALLS"));
    hang = getenv("TRM_HOSTILE_HANG");
    rank = number_of("OMPI_COMM_WORLD_RANK", UINT32_MAX);
    sync_ms = (unsigned)number_of("TRM_HOSTILE_SYNC_MS", 0);
    has_cache = hostile_cache_begin(rank);
    is_launcher = rank == UINT32_MAX && (strcmp(own, "trireme") == 0 || strcmp(own, "lt-trireme") == 0);
    stream = substream(substream(number_of("TRM_HOSTILE_SEED", 1), number_of(LAUNCH_VARIABLE, 0)), rank);
    if (pthread_atfork(count_child, NULL, be_child) == 0)
        under = dirs;
}

/* ---- What a call meets ----------------------------------------------------------------------- */

static bool is_below(const char *path)
{
    for (const char *dir = under; *dir;) {
        size_t len = strcspn(dir, ":");
        if (len && strncmp(path, dir, len) == 0 && (path[len] == '/' || path[len] == '\0'))
            return true;
        dir += len + (dir[len] == ':');
    }
    return false;
}

/* `path` seen from `dir_fd`; without a path, what the descriptor leads to. */
static bool resolve(int dir_fd, const char *path, char out[PATH_MAX])
{
    char link[64];
    if (path && path[0] == '/') {
        snprintf(out, PATH_MAX, "%s", path);
        return true;
    }
    snprintf(link, sizeof link, dir_fd == AT_FDCWD ? "/proc/self/cwd" : "/proc/self/fd/%d", dir_fd);
    ssize_t len = readlink(link, out, PATH_MAX - 1);
    if (len < 0)
        return false;
    out[len] = '\0';
    if (path && path[0] && len < PATH_MAX - 1)
        snprintf(out + len, (size_t)(PATH_MAX - len), "/%s", path);
    return true;
}

static void sleep_us(uint64_t us)
{
    struct timespec left = {.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) /* a signal does not hurry a file server */
        continue;
}

static void delay(trm_draw *draw)
{
    uint64_t longest_us = (longest_ms * 1000ull) >> trm_draw_below(draw, DELAY_STEPS);
    sleep_us(longest_us / 2 + trm_draw_below(draw, longest_us / 2 + 1));
}

static void throttle(int fd, size_t len)
{
    char where[PATH_MAX];
    if (under && megabytes_s && resolve(fd, NULL, where) && is_below(where))
        sleep_us(len / megabytes_s);
}

static int draw_error(trm_draw *draw, bool changes)
{
    static const int numbers[] = {EINTR, ESTALE, EIO, ETIMEDOUT, ENOSPC};
    return numbers[trm_draw_below(draw, changes ? 5 : 4)];
}

static void tell(uint64_t number, const char *what, const char *path, fate met)
{
    char line[PATH_MAX + 256], thread[17] = "";
    const char *who = getenv("OMPI_COMM_WORLD_RANK");
    int fd = note ? REAL(open)(note, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600) : -1;
    if (fd < 0)
        return;
    prctl(PR_GET_NAME, thread);
    int len = snprintf(line, sizeof line, "rank %s, pid %d, %s, call %llu: %s %s: %s%s\n", who ? who : "-",
                       (int)getpid(), thread, (unsigned long long)number, what, path, strerror(met.error),
                       met.done ? ", and done" : "");
    if (REAL(write)(fd, line, (size_t)len) != len)
        abort();
    close(fd);
}

static bool is_meant(const char *who)
{
    char host[256] = "";
    if (who[0] != '@')
        return who[0] == '*' || strtoull(who, NULL, 10) == rank;
    gethostname(host, sizeof host - 1);
    return rank != UINT32_MAX && strcmp(host, who + 1) == 0;
}

static bool hangs(const char *where)
{
    char line[PATH_MAX + 16], *path;
    int fd = REAL(open)(hang, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    ssize_t len = REAL(read)(fd, line, sizeof line - 1);
    close(fd);
    line[len > 0 ? len : 0] = '\0';
    if (!(path = strchr(line, ' ')))
        return false;
    *path = '\0';
    return is_meant(line) && strncmp(where, path + 1, strcspn(path + 1, "\n")) == 0;
}

/* `changes`: the call makes or removes something, so that the disk may be full, and that it may be done
 * although it fails. */
static fate meet(call_kind kind, bool changes, int dir_fd, const char *path)
{
    char where[PATH_MAX];
    fate out = {0, false};
    int before = errno;
    while (under && hang && resolve(dir_fd, path, where) && hangs(where)) {
        if (getenv("TRM_HOSTILE_STALE"))
            return (fate){ESTALE, false};
        sleep_us(HANG_LOOK_US);
    }
    if (under && is_chosen[kind] && resolve(dir_fd, path, where) && is_below(where)) {
        uint64_t number = __atomic_add_fetch(&calls, 1, __ATOMIC_RELAXED);
        trm_draw draw = trm_draw_from(substream(stream, number));
        if (longest_ms && kind != READ && kind != WRITE)
            delay(&draw);
        if (sync_ms && kind == SYNC)
            sleep_us(sync_ms * 1000ull);
        if (trm_draw_below(&draw, 10000) < errors) {
            out.error = draw_error(&draw, changes);
            out.done = changes && kind != SYNC && kind != WRITE && trm_draw_often(&draw, 500);
            tell(number, kind_names[kind], where, out);
        }
    }
    errno = before;
    return out;
}

static int refuse(int error)
{
    errno = error;
    return -1;
}

/* All of a function that returns 0 or -1: what it meets, and `call`, if that is to be done. */
#define DO(meeting, call)                                                                                    \
    do {                                                                                                     \
        fate met = meeting;                                                                                  \
        if (met.error && !met.done)                                                                          \
            return refuse(met.error);                                                                        \
        int result = call;                                                                                   \
        return met.error && result == 0 ? refuse(met.error) : result;                                        \
    } while (0)

/* ---- The client's caches ---------------------------------------------------------------------- */

static bool is_cached(int dir_fd, const char *path, char where[PATH_MAX])
{
    return has_cache && under && resolve(dir_fd, path, where) && is_below(where);
}

/* The server decides about a name that a call `changes`. */
static const char *see(int dir_fd, const char *path, bool changes, char where[PATH_MAX])
{
    if (!is_cached(dir_fd, path, where))
        return path;
    if (changes) {
        char *slash = strrchr(where, '/');
        *slash = '\0';
        hostile_cache_forget_in(where);
        *slash = '/';
    }
    return hostile_cache_follow(where) ? where : path;
}
#define SEEN(dir_fd, path, changes) see(dir_fd, path, changes, (char[PATH_MAX]){0})

/* Passes on the result of a lookup. `about` is NULL for an open. */
static int learn(int result, int dir_fd, const char *path, bool is_fresh, struct stat *about)
{
    char where[PATH_MAX];
    int error = errno;
    bool counts = is_cached(dir_fd, path, where);
    if (counts && result < 0 && error == ENOENT)
        hostile_cache_note_missing(where);
    else if (counts && result >= 0 && about)
        hostile_cache_adjust(where, is_fresh, about);
    else if (counts && result >= 0)
        hostile_cache_forget_in(where);
    errno = error;
    return result;
}

/* ---- Files ---------------------------------------------------------------------------------- */

static int open_met(int dir_fd, const char *path, int flags, mode_t mode)
{
    fate met = meet(OPEN, flags & O_CREAT, dir_fd, path);
    if (met.error && !met.done)
        return refuse(met.error);
    path = SEEN(dir_fd, path, flags & O_CREAT);
    int fd = learn(REAL(openat)(dir_fd, path, flags, mode), dir_fd, path, true, NULL);
    if (!met.error || fd < 0)
        return fd;
    close(fd);
    return refuse(met.error);
}

SHOWN int openat(int dir_fd, const char *path, int flags, ...)
{
    mode_t mode = 0;
    if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    return open_met(dir_fd, path, flags, mode);
}

SHOWN int open(const char *path, int flags, ...)
{
    mode_t mode = 0;
    if (flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE) {
        va_list arguments;
        va_start(arguments, flags);
        mode = va_arg(arguments, mode_t);
        va_end(arguments);
    }
    return open_met(AT_FDCWD, path, flags, mode);
}

SHOWN int fsync(int fd)
{
    DO(meet(SYNC, true, fd, NULL), REAL(fsync)(fd));
}

SHOWN int fdatasync(int fd)
{
    DO(meet(SYNC, true, fd, NULL), REAL(fdatasync)(fd));
}

SHOWN ssize_t read(int fd, void *out, size_t len)
{
    fate met = meet(READ, false, fd, NULL);
    return met.error ? refuse(met.error) : REAL(read)(fd, out, len);
}

SHOWN ssize_t pread(int fd, void *out, size_t len, off_t offset)
{
    fate met = meet(READ, false, fd, NULL);
    return met.error ? refuse(met.error) : REAL(pread)(fd, out, len, offset);
}

SHOWN ssize_t write(int fd, const void *bytes, size_t len)
{
    throttle(fd, len);
    fate met = meet(WRITE, true, fd, NULL);
    return met.error ? refuse(met.error) : REAL(write)(fd, bytes, len);
}

SHOWN ssize_t pwrite(int fd, const void *bytes, size_t len, off_t offset)
{
    throttle(fd, len);
    fate met = meet(WRITE, true, fd, NULL);
    return met.error ? refuse(met.error) : REAL(pwrite)(fd, bytes, len, offset);
}

SHOWN int ftruncate(int fd, off_t len)
{
    DO(meet(WRITE, true, fd, NULL), REAL(ftruncate)(fd, len));
}

SHOWN int fallocate(int fd, int mode, off_t offset, off_t len)
{
    DO(meet(WRITE, true, fd, NULL), REAL(fallocate)(fd, mode, offset, len));
}

/* ---- Names ---------------------------------------------------------------------------------- */

SHOWN int stat(const char *restrict path, struct stat *restrict out)
{
    return fstatat(AT_FDCWD, path, out, 0);
}

SHOWN int lstat(const char *restrict path, struct stat *restrict out)
{
    return fstatat(AT_FDCWD, path, out, AT_SYMLINK_NOFOLLOW);
}

SHOWN int fstat(int fd, struct stat *out)
{
    DO(meet(STAT, false, fd, NULL), learn(REAL(fstat)(fd, out), fd, NULL, true, out));
}

SHOWN int fstatat(int dir_fd, const char *restrict path, struct stat *restrict out, int flags)
{
    const char *seen = SEEN(dir_fd, path, false);
    DO(meet(STAT, false, dir_fd, path),
       learn(REAL(fstatat)(dir_fd, seen, out, flags), dir_fd, seen, false, out));
}

static int statx_seen(int dir_fd, const char *path, int flags, unsigned mask, struct statx *out)
{
    if (REAL(statx)(dir_fd, path, flags, mask, out) != 0)
        return learn(-1, dir_fd, path, false, NULL);
    struct stat about = {.st_size = (off_t)out->stx_size,
                         .st_mtim = {out->stx_mtime.tv_sec, out->stx_mtime.tv_nsec}};
    learn(0, dir_fd, path, flags & AT_STATX_FORCE_SYNC, &about);
    out->stx_size = (uint64_t)about.st_size;
    out->stx_mtime.tv_sec = about.st_mtim.tv_sec;
    out->stx_mtime.tv_nsec = (uint32_t)about.st_mtim.tv_nsec;
    return 0;
}

SHOWN int statx(int dir_fd, const char *restrict path, int flags, unsigned mask, struct statx *restrict out)
{
    DO(meet(STAT, false, dir_fd, path), statx_seen(dir_fd, SEEN(dir_fd, path, false), flags, mask, out));
}

SHOWN int statvfs(const char *restrict path, struct statvfs *restrict out)
{
    DO(meet(STAT, false, AT_FDCWD, path), REAL(statvfs)(path, out));
}

SHOWN int access(const char *path, int mode)
{
    DO(meet(STAT, false, AT_FDCWD, path), REAL(access)(path, mode));
}

SHOWN int rename(const char *from, const char *to)
{
    DO(meet(RENAME, true, AT_FDCWD, to), REAL(rename)(SEEN(AT_FDCWD, from, false), SEEN(AT_FDCWD, to, true)));
}

SHOWN int renameat(int from_fd, const char *from, int to_fd, const char *to)
{
    DO(meet(RENAME, true, to_fd, to),
       REAL(renameat)(from_fd, SEEN(from_fd, from, false), to_fd, SEEN(to_fd, to, true)));
}

SHOWN int link(const char *from, const char *to)
{
    DO(meet(LINK, true, AT_FDCWD, to), REAL(link)(SEEN(AT_FDCWD, from, false), SEEN(AT_FDCWD, to, true)));
}

SHOWN int unlink(const char *path)
{
    DO(meet(UNLINK, true, AT_FDCWD, path), REAL(unlink)(SEEN(AT_FDCWD, path, false)));
}

SHOWN int unlinkat(int dir_fd, const char *path, int flags)
{
    DO(meet(UNLINK, true, dir_fd, path), REAL(unlinkat)(dir_fd, SEEN(dir_fd, path, false), flags));
}

SHOWN int rmdir(const char *path)
{
    DO(meet(UNLINK, true, AT_FDCWD, path), REAL(rmdir)(path));
}

SHOWN int mkdir(const char *path, mode_t mode)
{
    DO(meet(MKDIR, true, AT_FDCWD, path), REAL(mkdir)(SEEN(AT_FDCWD, path, true), mode));
}

SHOWN int mkdirat(int dir_fd, const char *path, mode_t mode)
{
    DO(meet(MKDIR, true, dir_fd, path), REAL(mkdirat)(dir_fd, SEEN(dir_fd, path, true), mode));
}

/* ---- Directories ------------------------------------------------------------------------------ */

SHOWN DIR *opendir(const char *path)
{
    fate met = meet(OPEN, false, AT_FDCWD, path);
    if (!met.error)
        return REAL(opendir)(path);
    errno = met.error;
    return NULL;
}

/* The system reads many names at once: the first and the last call of a listing stand for that. */
SHOWN struct dirent *readdir(DIR *dir)
{
    bool asks = telldir(dir) == 0;
    struct dirent *entry = REAL(readdir)(dir);
    if (entry && !asks)
        return entry;
    fate met = meet(LIST, false, dirfd(dir), NULL);
    if (!met.error)
        return entry;
    errno = met.error;
    return NULL;
}

/* A program that is built for large files on a small machine has other names for these. */
#if defined(__USE_LARGEFILE64) && __WORDSIZE == 64
SHOWN int open64(const char *, int, ...) __attribute__((alias("open")));
SHOWN int openat64(int, const char *, int, ...) __attribute__((alias("openat")));
SHOWN ssize_t pread64(int, void *, size_t, off_t) __attribute__((alias("pread")));
SHOWN ssize_t pwrite64(int, const void *, size_t, off_t) __attribute__((alias("pwrite")));
#endif
