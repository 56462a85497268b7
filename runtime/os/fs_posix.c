/* The POSIX backend of the file system. See fs.h for the contract.
 *
 * No call follows a link in a path's last component. Files are opened close-on-exec and non-blocking, so a
 * pipe in place of a log file cannot hang the process. */
#include "config.h"

#include "runtime/os/fs.h"

#include "runtime/os/file_calls.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/process_memory.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

/* Zeros are written in pieces of this size by `allocate`. */
#define ZERO_BYTES (256u * 1024u)
#define BUSY_LOOK_MS 100u

typedef struct posix_file {
    trm_file base;
    int fd;
    char path[];
} posix_file;

static int fd_of(trm_file *file)
{
    return ((posix_file *)file)->fd;
}
int trm_fs_posix_fd(trm_file *file)
{
    return fd_of(file);
}
static const char *path_of(trm_file *file)
{
    return ((posix_file *)file)->path;
}

static trm_status failed(trm_err *err, const char *verb, const char *path)
{
    int number = errno;
    trm_status status = number == ENOENT || number == ENOTDIR ? TRM_ELOST : TRM_EIO;
    return trm_err_errno(err, status, number, "cannot %s %s", verb, path);
}

static trm_status failed_to(trm_err *err, const char *verb, const char *from, const char *to)
{
    int number = errno;
    trm_status status = number == ENOENT || number == ENOTDIR ? TRM_ELOST : TRM_EIO;
    return trm_err_errno(err, status, number, "cannot %s %s to %s", verb, from, to);
}

/* ---- Kinds of file systems, and the bound on scratch in memory ---- */

#define TMPFS 0x01021994u
#define RAMFS 0x858458f6u

bool trm_fs_posix_is_memory(const char *path, uint64_t *free_bytes)
{
    struct statfs about;
    TRM_FILE_CALL("look at", path);
    if (statfs(path, &about) != 0 || ((uint32_t)about.f_type != TMPFS && (uint32_t)about.f_type != RAMFS))
        return false;
    *free_bytes = about.f_blocks ? (uint64_t)about.f_bavail * (uint64_t)about.f_bsize : UINT64_MAX;
    return true;
}

bool trm_fs_posix_is_local(const char *path)
{
    static const uint32_t types[] = {TMPFS,
                                     RAMFS,
                                     0xef53 /* ext2 to ext4 */,
                                     0x58465342 /* XFS */,
                                     0x9123683e /* Btrfs */,
                                     0xf2f52010 /* F2FS */,
                                     0x2fc12fc1 /* ZFS */};
    struct statfs about;
    TRM_FILE_CALL("look at", path);
    if (statfs(path, &about) != 0)
        return false;
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if ((uint32_t)about.f_type == types[i])
            return true;
    return false;
}

static trm_fs_bound bound;

trm_fs_bound *trm_fs_posix_bound_state(void)
{
    return &bound;
}

static uint64_t used_bytes(void)
{
    struct statfs about;
    return statfs(bound.dir, &about) == 0
               ? (uint64_t)(about.f_blocks - about.f_bfree) * (uint64_t)about.f_bsize
               : 0;
}

void trm_fs_posix_bound(const char *dir, uint64_t bytes)
{
    snprintf(bound.dir, sizeof bound.dir, "%s", dir ? dir : "");
    bound.dir_len = strlen(bound.dir);
    bound.bytes = bytes;
    bound.used_max_bytes = used_bytes() + bytes;
}

uint64_t trm_fs_posix_free_bytes(const char *path)
{
    struct statfs about;
    TRM_FILE_CALL("measure", path);
    if (statfs(path, &about) != 0 || !about.f_blocks)
        return UINT64_MAX;
    uint64_t room = (uint64_t)about.f_bavail * (uint64_t)about.f_bsize,
             used = bound.dir_len ? used_bytes() : 0;
    if (!bound.dir_len || used + room <= bound.used_max_bytes)
        return room;
    return used < bound.used_max_bytes ? bound.used_max_bytes - used : 0;
}

bool trm_fs_posix_is_near_bound(void)
{
    return bound.dir_len && used_bytes() + bound.bytes / 16 > bound.used_max_bytes;
}

static trm_status check_bound(const char *path, size_t len, trm_err *err)
{
    if (!bound.dir_len || strncmp(path, bound.dir, bound.dir_len) != 0 || path[bound.dir_len] != '/' ||
        used_bytes() + len <= bound.used_max_bytes)
        return TRM_OK;
    return trm_err_set(err, TRM_ENOSPACE,
                       "cannot write %s: scratch is in memory, and has used the %llu MiB that this host can "
                       "spare; give --scratch a directory on a disk",
                       path, (unsigned long long)(bound.bytes >> 20));
}

/* ---- The operations ---- */

static trm_fs_guard *_Atomic guard;

void trm_fs_posix_guard(trm_fs_guard *given)
{
    guard = given;
}

#define RETURN_IF_GUARDED(path, is_open)                                                                     \
    do {                                                                                                     \
        trm_status verdict = guard ? guard(path, is_open, err) : TRM_OK;                                     \
        if (verdict != TRM_OK)                                                                               \
            return verdict;                                                                                  \
    } while (0)

static int open_flags(int flags)
{
    int out = O_CLOEXEC | O_NOFOLLOW | O_NOCTTY | O_NONBLOCK;
    out |= flags & TRM_FS_WRITE ? O_RDWR : O_RDONLY;
    out |= flags & TRM_FS_CREATE ? O_CREAT : 0;
    out |= flags & TRM_FS_EXCLUSIVE ? O_EXCL : 0;
    out |= flags & TRM_FS_TRUNCATE ? O_TRUNC : 0;
    out |= flags & TRM_FS_APPEND ? O_APPEND : 0;
    return out;
}

/* Network and parallel file systems may keep a file out of the page cache for reasons of their own. */
static bool is_on_local_disk(int fd)
{
    static const uint32_t ext = 0xef53, xfs = 0x58465342, btrfs = 0x9123683e;
    struct statfs about;
    if (fstatfs(fd, &about) != 0)
        return false;
    uint32_t type = (uint32_t)about.f_type;
    return type == ext || type == xfs || type == btrfs;
}

static trm_status open_file(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    size_t path_bytes = strlen(path) + 1;
    posix_file *file = malloc(sizeof *file + path_bytes);
    if (!file)
        return trm_err_set(err, TRM_ENOMEM, "no memory to open %s", path);
    file->base = (trm_file){.fs = fs};
    memcpy(file->path, path, path_bytes);
    trm_status status = TRM_OK;
    file->fd = openat(trm_own_at(path), path, open_flags(flags), flags & TRM_FS_SHARED ? 0666 : 0600);
    if (file->fd < 0) {
        status = errno == EEXIST ? trm_err_set(err, TRM_AGAIN, "%s already exists", path)
                                 : failed(err, "open", path);
        goto free_file;
    }
    struct stat about;
    if (fstat(file->fd, &about) != 0) {
        status = failed(err, "open", path);
        goto close_fd;
    }
    if (!S_ISREG(about.st_mode)) {
        status = trm_err_set(err, TRM_EIO, "%s is not a regular file", path);
        goto close_fd;
    }
    if (flags & TRM_FS_DIRECT && !(is_on_local_disk(file->fd) && fcntl(file->fd, F_SETFL, O_DIRECT) == 0)) {
        status = trm_err_set(err, TRM_EREFUSED, "%s cannot bypass the cache", path);
        goto close_fd;
    }
    *out = &file->base;
    return TRM_OK;
close_fd:
    close(file->fd);
free_file:
    free(file);
    return status;
}

static bool is_there(const char *path)
{
    struct stat about;
    TRM_FILE_CALL("open", path);
    return lstat(path, &about) == 0;
}

static trm_status posix_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    if (flags & TRM_FS_WRITE)
        RETURN_IF_GUARDED(path, false);
    /* Linux locks the directory during an open, unless the name is cached and nothing may be created. */
    if (flags & TRM_FS_CONTESTED && is_there(path))
        return open_file(fs, path, flags & ~TRM_FS_CREATE, out, err);
    TRM_FILE_CALL("open", path);
    return open_file(fs, path, flags, out, err);
}

static void posix_close(trm_file *file)
{
    TRM_FILE_CALL("close", path_of(file));
    close(fd_of(file));
    free(file);
}

static trm_status posix_read_at(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                                trm_err *err)
{
    TRM_FILE_CALL("read", path_of(file));
    size_t done = 0;
    while (done < len) {
        ssize_t now = pread(fd_of(file), (uint8_t *)out + done, len - done, (off_t)(offset + done));
        if (now < 0 && errno == EINTR)
            continue;
        if (now < 0)
            return failed(err, "read", path_of(file));
        if (now == 0)
            break;
        done += (size_t)now;
    }
    *got = done;
    return TRM_OK;
}

static trm_status posix_write_at(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    TRM_FILE_CALL("write", path_of(file));
    RETURN_IF_GUARDED(path_of(file), true);
    trm_status status = check_bound(path_of(file), len, err);
    if (status != TRM_OK)
        return status;
    size_t done = 0;
    while (done < len) {
        ssize_t now = pwrite(fd_of(file), (const uint8_t *)bytes + done, len - done, (off_t)(offset + done));
        if (now < 0 && errno == EINTR)
            continue;
        if (now < 0)
            return failed(err, "write", path_of(file));
        done += (size_t)now;
    }
    return TRM_OK;
}

static trm_status posix_size(trm_file *file, uint64_t *out, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("stat", path_of(file));
    if (fstat(fd_of(file), &about) != 0)
        return failed(err, "get the size of", path_of(file));
    *out = (uint64_t)about.st_size;
    return TRM_OK;
}

static trm_status posix_truncate(trm_file *file, uint64_t len, trm_err *err)
{
    TRM_FILE_CALL("truncate", path_of(file));
    RETURN_IF_GUARDED(path_of(file), true);
    while (ftruncate(fd_of(file), (off_t)len) != 0)
        if (errno != EINTR)
            return failed(err, "set the length of", path_of(file));
    return TRM_OK;
}

static trm_status posix_punch(trm_file *file, uint64_t offset, uint64_t len, trm_err *err)
{
    TRM_FILE_CALL("punch", path_of(file));
    RETURN_IF_GUARDED(path_of(file), true);
    while (fallocate(fd_of(file), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, (off_t)len) !=
           0) {
        if (errno == EOPNOTSUPP || errno == ENOSYS)
            return trm_err_set(err, TRM_EREFUSED, "'%.700s' cannot have holes", path_of(file));
        if (errno != EINTR)
            return failed(err, "free a part of", path_of(file));
    }
    return TRM_OK;
}

#define RESERVERS_MAX 256u /* executors of a wide host, which may all reserve at once */

void trm_fs_posix_reserve(trm_file *file, uint64_t offset, uint64_t len)
{
    TRM_FILE_CALL("allocate", path_of(file));
    struct statfs about;
    if (fstatfs(fd_of(file), &about) != 0 || about.f_bavail * (uint64_t)about.f_bsize / RESERVERS_MAX < len)
        return;
    if (offset + len <= trm_process_limit(RLIMIT_FSIZE))
        (void)fallocate(fd_of(file), 0, (off_t)offset, (off_t)len);
}

static trm_status posix_allocate(trm_file *file, uint64_t len, trm_err *err)
{
    TRM_FILE_CALL("allocate", path_of(file));
    static const uint8_t zeros[ZERO_BYTES];
    trm_status status = TRM_OK;
    for (uint64_t at = 0; at < len && status == TRM_OK; at += ZERO_BYTES)
        status =
            posix_write_at(file, at, zeros, len - at < ZERO_BYTES ? (size_t)(len - at) : ZERO_BYTES, err);
    return status;
}

static trm_status posix_sync(trm_file *file, trm_err *err)
{
    TRM_FILE_CALL("sync", path_of(file));
    /* Never retry, even on EINTR: a failed sync may have dropped the data. */
    if (fdatasync(fd_of(file)) != 0)
        return failed(err, "sync", path_of(file));
    return TRM_OK;
}

/* Linux flushes at every close, not only at the last. */
static trm_status posix_flush(trm_file *file, trm_err *err)
{
    TRM_FILE_CALL("close", path_of(file));
    int copy = fcntl(fd_of(file), F_DUPFD_CLOEXEC, 0);
    if (copy < 0 || close(copy) != 0)
        return failed(err, "write", path_of(file));
    return TRM_OK;
}

/* Does not read: a hole, which is what a failed write leaves, would be back in the cache at once. */
static bool posix_is_evicted(trm_file *file)
{
    TRM_FILE_CALL("look at", path_of(file));
    unsigned char resident = 1;
    if (!is_on_local_disk(fd_of(file)))
        return false;
    void *page = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd_of(file), 0);
    if (page == MAP_FAILED)
        return false;
    bool is_known = mincore(page, 1, &resident) == 0;
    munmap(page, 1);
    return is_known && !(resident & 1);
}

static void posix_read_ahead(trm_file *file, uint64_t offset, uint64_t len)
{
    TRM_FILE_CALL("read", path_of(file));
    (void)posix_fadvise(fd_of(file), (off_t)offset, (off_t)len, POSIX_FADV_WILLNEED);
}

static void posix_write_back(trm_file *file, uint64_t offset, uint64_t len)
{
    TRM_FILE_CALL("write", path_of(file));
    (void)sync_file_range(fd_of(file), (off_t)offset, (off_t)len, SYNC_FILE_RANGE_WRITE);
}

static trm_status posix_drop(trm_file *file, uint64_t offset, uint64_t len, trm_err *err)
{
    int fd = fd_of(file);
    TRM_FILE_CALL("write", path_of(file));
    /* Any errno may be a device error (ENODATA: bad medium; ENOLINK: path down), which sync would not report
     * again. So ignore only ENOSYS, which leaves everything to sync. */
    if (sync_file_range(fd, (off_t)offset, (off_t)len, SYNC_FILE_RANGE_WAIT_BEFORE) != 0)
        return errno == ENOSYS ? TRM_OK : failed(err, "write", path_of(file));
    (void)posix_fadvise(fd, (off_t)offset, (off_t)len, POSIX_FADV_DONTNEED);
    return TRM_OK;
}

static trm_status posix_sync_dir(trm_fs *fs, const char *path, trm_err *err)
{
    TRM_FILE_CALL("sync", path);
    int fd = openat(trm_own_at(path), path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return failed(err, "open the directory", path);
    trm_status status = TRM_OK;
    /* Some file systems cannot sync a directory and need not: EINVAL. */
    if (fsync(fd) != 0 && errno != EINVAL)
        status = failed(err, "sync the directory", path);
    close(fd);
    return status;
}

static trm_status posix_rename(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    TRM_FILE_CALL("rename", from);
    RETURN_IF_GUARDED(to, false);
    for (unsigned waited_ms = 0; renameat(trm_own_at(from), from, AT_FDCWD, to) != 0;
         waited_ms += BUSY_LOOK_MS) {
        if (errno != EBUSY || waited_ms >= TRM_FS_BUSY_MS)
            return failed_to(err, "rename", from, to);
        poll(NULL, 0, BUSY_LOOK_MS);
        trm_file_call_progress();
    }
    return TRM_OK;
}

static trm_status posix_same(trm_fs *fs, const char *a, const char *b, bool *out, trm_err *err)
{
    struct stat one, other;
    TRM_FILE_CALL("lstat", a);
    if (lstat(a, &one) != 0)
        return failed(err, "look at", a);
    if (lstat(b, &other) != 0)
        return failed(err, "look at", b);
    *out = one.st_dev == other.st_dev && one.st_ino == other.st_ino;
    return TRM_OK;
}

/* With close-to-open consistency, opening fetches the directory's attributes, against which NFS checks its
 * cached names. */
static trm_status posix_refresh(trm_fs *fs, const char *path, trm_err *err)
{
    TRM_FILE_CALL("open", path);
    int fd = openat(trm_own_at(path), path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return failed(err, "open", path);
    close(fd);
    return TRM_OK;
}

static trm_status posix_link(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    TRM_FILE_CALL("link", from);
    RETURN_IF_GUARDED(to, false);
    if (link(from, to) == 0)
        return TRM_OK;
    if (errno == EEXIST) {
        bool same = false;
        if (posix_same(fs, from, to, &same, NULL) == TRM_OK && same)
            return TRM_OK;
        return trm_err_set(err, TRM_AGAIN, "cannot link %s to %s: a different file already exists", from, to);
    }
    return failed_to(err, "link", from, to);
}

/* unlink reports EPERM both for a directory and for a protected file. If the path then turns out not to be a
 * directory, it is the latter, and must not be reported as missing. */
static trm_status failed_as_dir(trm_err *err, const char *path)
{
    if (errno == ENOTDIR)
        errno = EPERM;
    return failed(err, "remove", path);
}

static trm_status posix_remove(trm_fs *fs, const char *path, trm_err *err)
{
    TRM_FILE_CALL("remove", path);
    RETURN_IF_GUARDED(path, false);
    if (unlinkat(trm_own_at(path), path, 0) == 0)
        return TRM_OK;
    if (errno != EISDIR && errno != EPERM)
        return failed(err, "remove", path);
    return rmdir(path) == 0 ? TRM_OK : failed_as_dir(err, path);
}

bool trm_fs_close_to_others(const char *path)
{
    struct stat about;
    if (lstat(path, &about) != 0)
        return errno == ENOENT; /* a clean-up has taken it already */
    if (S_ISDIR(about.st_mode) && about.st_mode & 077)
        chmod(path, about.st_mode & 07700);
    return true;
}

static trm_status posix_make_dir(trm_fs *fs, const char *path, int flags, trm_err *err)
{
    TRM_FILE_CALL("mkdir", path);
    RETURN_IF_GUARDED(path, false);
    if (mkdirat(trm_own_at(path), path, flags & TRM_FS_SHARED ? 0777 : 0700) == 0) {
        if (flags & TRM_FS_SHARED || trm_fs_close_to_others(path))
            return TRM_OK;
        trm_status status = failed(err, "look at", path);
        rmdir(path); /* the next call would take it for private and durable */
        return status;
    }
    if (errno != EEXIST)
        return failed(err, "make the directory", path);
    struct stat about;
    if (fstatat(trm_own_at(path), path, &about, 0) != 0)
        return failed(err, "look at", path);
    if (!S_ISDIR(about.st_mode))
        return trm_err_set(err, TRM_EIO, "%s exists and is not a directory", path);
    return trm_err_set(err, TRM_AGAIN, "%s already exists", path);
}

/* Whether files that this process creates get `owner`. Some file servers map root, or all users, to another
 * user; a temporary directory shows which. */
static bool is_owner_of_mine(const char *path, uid_t owner)
{
    char probe[TRM_FS_PATH_BYTES_MAX];
    struct stat about;
    if (snprintf(probe, sizeof probe, "%s.XXXXXX", path) >= (int)sizeof probe || !mkdtemp(probe))
        return false;
    bool mine = lstat(probe, &about) == 0 && about.st_uid == owner;
    rmdir(probe);
    return mine;
}

static trm_status check_owner(const char *path, struct stat *about, trm_err *err)
{
    TRM_FILE_CALL("lstat", path);
    if (lstat(path, about) != 0)
        return failed(err, "look at", path);
    if (about->st_uid != geteuid() && !is_owner_of_mine(path, about->st_uid))
        return trm_err_set(err, TRM_EIO, "%s belongs to another user (%u)", path, (unsigned)about->st_uid);
    return TRM_OK;
}

static trm_status posix_check_owner(trm_fs *fs, const char *path, trm_err *err)
{
    struct stat about;
    return check_owner(path, &about, err);
}

static trm_status posix_check_own(trm_fs *fs, const char *path, trm_err *err)
{
    struct stat about;
    trm_status status = check_owner(path, &about, err);
    if (status != TRM_OK)
        return status;
    if (!S_ISDIR(about.st_mode))
        return trm_err_set(err, TRM_EIO, "%s exists and is %s", path,
                           S_ISLNK(about.st_mode) ? "a symbolic link, which is not followed"
                                                  : "not a directory");
    if (about.st_mode & 022)
        return trm_err_set(err, TRM_EIO,
                           "other users may write to %s (its mode is %03o): run chmod go-rwx on it first",
                           path, (unsigned)about.st_mode & 0777);
    return TRM_OK;
}

static bool is_dot(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

static trm_status posix_list(trm_fs *fs, const char *path, trm_fs_list_cb each, void *context, trm_err *err)
{
    TRM_FILE_CALL("list", path);
    int fd = openat(trm_own_at(path), path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return failed(err, "open the directory", path);
    DIR *dir = fdopendir(fd);
    if (!dir) {
        close(fd);
        return failed(err, "list", path);
    }
    trm_status status = TRM_OK;
    while (status == TRM_OK) {
        trm_file_call_progress();
        errno = 0;
        struct dirent *entry = readdir(dir);
        if (!entry) {
            if (errno)
                status = failed(err, "list", path);
            break;
        }
        if (!is_dot(entry->d_name))
            status = each(entry->d_name, context);
    }
    closedir(dir);
    return status;
}

static trm_status remove_below(int parent, const char *name, unsigned depth, trm_err *err);

/* Empties the open directory `fd`, and closes `fd`. */
static trm_status empty_dir(int fd, const char *name, unsigned depth, trm_err *err)
{
    DIR *dir = fdopendir(fd);
    if (!dir) {
        close(fd);
        return failed(err, "list", name);
    }
    trm_status status = TRM_OK;
    struct dirent *entry;
    while (status == TRM_OK && (entry = readdir(dir)) != NULL)
        if (!is_dot(entry->d_name))
            status = remove_below(fd, entry->d_name, depth + 1, err);
    closedir(dir);
    return status;
}

/* Every step is relative to an open directory and no path is resolved twice, so nobody can swap in a symbolic
 * link between two lookups. Ignores ENOENT, because other processes may be removing the same tree. */
static trm_status remove_below(int parent, const char *name, unsigned depth, trm_err *err)
{
    trm_file_call_progress();
    if (unlinkat(parent, name, 0) == 0 || errno == ENOENT)
        return TRM_OK;
    if (errno != EISDIR && errno != EPERM)
        return failed(err, "remove", name);
    if (depth >= TRM_FS_DEPTH_MAX)
        return trm_err_set(err, TRM_ELIMIT, "cannot remove %s: more than %u directories deep", name,
                           TRM_FS_DEPTH_MAX);
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? TRM_OK : failed_as_dir(err, name);
    trm_status status = empty_dir(fd, name, depth, err);
    if (status == TRM_OK && unlinkat(parent, name, AT_REMOVEDIR) != 0 && errno != ENOENT)
        status = failed(err, "remove the directory", name);
    return status;
}

static trm_status posix_remove_tree(trm_fs *fs, const char *path, trm_err *err)
{
    TRM_FILE_CALL("remove", path);
    RETURN_IF_GUARDED(path, false);
    trm_status status = remove_below(AT_FDCWD, path, 0, err);
    if (status != TRM_OK)
        trm_err_wrap(err, "%s", path);
    return status;
}

static _Atomic bool lacks_locks;

bool trm_fs_posix_lacks_locks(void)
{
    return lacks_locks;
}

static trm_status posix_lock(trm_file *file, trm_err *err)
{
    TRM_FILE_CALL("lock", path_of(file));
    /* The lock belongs to the open file description, not the process: it also excludes other handles in this
     * process, and closing those does not release it. It works across hosts if the file system's locks do. */
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(fd_of(file), F_OFD_SETLK, &all) == 0)
        return TRM_OK;
    if (errno == EAGAIN || errno == EACCES)
        return trm_err_set(err, TRM_AGAIN, "%s is locked by another process", path_of(file));
    if (errno == ENOSYS || errno == EOPNOTSUPP || errno == ENOLCK) {
        lacks_locks = true;
        return TRM_OK;
    }
    return failed(err, "lock", path_of(file));
}

static trm_status posix_locked(trm_file *file, bool *out, trm_err *err)
{
    TRM_FILE_CALL("lock", path_of(file));
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    if (fcntl(fd_of(file), F_OFD_GETLK, &all) == 0)
        *out = all.l_type != F_UNLCK;
    else if (errno == ENOSYS || errno == EOPNOTSUPP || errno == ENOLCK)
        *out = false;
    else
        return failed(err, "query the lock of", path_of(file));
    return TRM_OK;
}

static const trm_fs_ops posix_ops = {
    .open = posix_open,
    .close = posix_close,
    .read_at = posix_read_at,
    .write_at = posix_write_at,
    .size = posix_size,
    .truncate = posix_truncate,
    .allocate = posix_allocate,
    .sync = posix_sync,
    .sync_dir = posix_sync_dir,
    .rename = posix_rename,
    .link = posix_link,
    .remove = posix_remove,
    .make_dir = posix_make_dir,
    .check_own = posix_check_own,
    .check_owner = posix_check_owner,
    .same = posix_same,
    .list = posix_list,
    .remove_tree = posix_remove_tree,
    .lock = posix_lock,
    .locked = posix_locked,
    .write_back = posix_write_back,
    .drop = posix_drop,
    .flush = posix_flush,
    .is_evicted = posix_is_evicted,
    .read_ahead = posix_read_ahead,
    .refresh = posix_refresh,
    .punch = posix_punch,
};

trm_fs *trm_fs_posix(void)
{
    static trm_fs posix = {&posix_ops};
    return &posix;
}
