/* See scratch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/scratch.h"

#include "jobs/model/names.h"
#include "jobs/model/spec.h"
#include "runtime/base/clock.h"
#include "runtime/os/background.h"
#include "runtime/os/child.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/fs.h"
#include "runtime/host/machine.h"
#include "runtime/os/shared_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define NAME_PREFIX TRM_SCRATCH_PREFIX
#define NAME_BYTES 14u /* "trireme-XXXXXX" */
#define BOOT_ID_BYTES 64u
#define HOST_BYTES 128u
#define STAMP_BYTES 48u /* two numbers */

/* Removes `owner` last, so that a sweep can finish the removal if this process is killed. Reaches the other
 * entries through the open directory, because anyone who can rename it could substitute a symlink between two
 * calls. */
static trm_status remove_all(const char *path, trm_err *err)
{
    TRM_FILE_CALL("remove", path);
    static const char *const names[] = {"runs", "output", "keep"};
    trm_status status = TRM_OK;
    int dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    for (unsigned i = 0; dir >= 0 && i < sizeof names / sizeof names[0] && status == TRM_OK; i++) {
        char below[64];
        snprintf(below, sizeof below, "/proc/self/fd/%d/%s", dir, names[i]);
        status = trm_fs_remove_tree(trm_fs_posix(), below, err);
    }
    if (dir >= 0)
        close(dir);
    return status == TRM_OK ? trm_fs_remove_tree(trm_fs_posix(), path, err) : status;
}

/* ---- Abandoned directories --------------------------------------------------- */

static bool look_at(const char *dir, const char *name, struct stat *about)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    return trm_shared_stat(trm_fs_path(path, "%s/%s", dir, name), false, about) == 0;
}

static bool is_there(const char *dir, const char *name)
{
    struct stat about;
    return look_at(dir, name, &about) || errno != ENOENT; /* after other errors, assume that it exists */
}

/* Formats the mtime of the file that identifies the job in the output directory, or "" if there is none. Each
 * job writes that file once. */
static void stamp_of_job(const char *output_dir, char out[STAMP_BYTES])
{
    struct stat about;
    out[0] = 0;
    if (look_at(output_dir, TRM_STATE_DIR_NAME "/" TRM_IDENTITY_NAME, &about) ||
        look_at(output_dir, TRM_STATE_DIR_NAME "/" TRM_ELSEWHERE_NAME, &about))
        snprintf(out, STAMP_BYTES, "%llu.%llu", trm_file_stamp_of(&about).mtime_ns / TRM_NS_PER_S,
                 trm_file_stamp_of(&about).mtime_ns % TRM_NS_PER_S);
}

/* Whether the directory is kept for a job that is not finished, removed or replaced. The mark alone is not
 * enough: the launch that would take the directory over may have had nothing to do, or may never start. */
static bool is_kept(int dir)
{
    char mark[TRM_FS_PATH_BYTES_MAX + STAMP_BYTES], stamp[STAMP_BYTES];
    int fd = openat(dir, "keep", O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno != ENOENT;
    ssize_t len = read(fd, mark, sizeof mark - 1);
    close(fd);
    mark[len > 0 ? len : 0] = 0;
    if (mark[0] != '/')
        return true;
    size_t path_len = strlen(mark);
    const char *kept_for = (ssize_t)path_len < len ? mark + path_len + 1 : "";
    stamp_of_job(mark, stamp);
    struct stat success; /* a failed lstat does not mean that the job is done */
    bool done =
        look_at(mark, TRM_SUCCESS_NAME, &success) && !is_there(mark, TRM_STATE_DIR_NAME "/" TRM_OLD_NAME);
    return is_there(mark, TRM_STATE_DIR_NAME) && !done &&
           (!kept_for[0] || !stamp[0] || strcmp(kept_for, stamp) == 0);
}

/* `owner` is a boot id, a NUL and a host name. Another boot may be another host of a shared file system,
 * whose locks are not seen here. On this host's own disk and under its name, it is an earlier boot. */
static bool is_of_this_host(const char *owner, const char *boot_id, const char *base)
{
    char host[HOST_BYTES] = "";
    gethostname(host, sizeof host - 1);
    return strcmp(owner, boot_id) == 0 ||
           (host[0] && strcmp(owner + strlen(owner) + 1, host) == 0 && trm_fs_posix_is_local(base));
}

/* Whether the open directory `dir` is abandoned. If so, *lock holds its lock, so that only one sweeper
 * removes it. An empty `boot_id` skips the boot check: the caller knows that nobody needs the directory. */
static bool take_abandoned(const char *base, int dir, const char *boot_id, int *lock)
{
    struct stat about;
    if (fstat(dir, &about) || about.st_uid != geteuid() || is_kept(dir))
        return false;
    int fd = openat(dir, "owner", O_RDWR | O_NOFOLLOW | O_CLOEXEC); /* NFS locks only what may be written */
    if (fd < 0)
        return false;
    char owner[BOOT_ID_BYTES + HOST_BYTES + 2] = "";
    ssize_t len = read(fd, owner, sizeof owner - 2);
    /* The owner locks before it writes: a file with a boot id and no lock has no owner. */
    if (len <= 0 || (boot_id[0] && !is_of_this_host(owner, boot_id, base)) || flock(fd, LOCK_EX | LOCK_NB)) {
        close(fd);
        return false;
    }
    *lock = fd;
    return true;
}

static bool remove_if_abandoned(const char *base, int base_fd, const char *name, const char *boot_id)
{
    int dir = openat(base_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0)
        return false;
    int lock = -1;
    bool taken = take_abandoned(base, dir, boot_id, &lock);
    close(dir);
    if (!taken)
        return false;
    char path[TRM_FS_PATH_BYTES_MAX];
    remove_all(trm_fs_path(path, "%s/%s", base, name), NULL);
    close(lock);
    return true;
}

static void sweep(const char *base)
{
    char boot_id[BOOT_ID_BYTES];
    trm_machine_boot_id(boot_id, sizeof boot_id);
    trm_blocking("sweep", base);
    DIR *entries = boot_id[0] ? opendir(base) : NULL;
    if (!entries)
        return;
    unsigned removed = 0;
    struct dirent *entry;
    while (removed < TRM_SCRATCH_SWEEP_MAX && (entry = readdir(entries)))
        if (!strncmp(entry->d_name, NAME_PREFIX, strlen(NAME_PREFIX)) && strlen(entry->d_name) == NAME_BYTES)
            removed += remove_if_abandoned(base, dirfd(entries), entry->d_name, boot_id);
    closedir(entries);
}

void trm_scratch_sweep(const trm_scratch *self)
{
    char base[TRM_SCRATCH_PATH_BYTES];
    snprintf(base, sizeof base, "%s", self->path);
    char *slash = strrchr(base, '/');
    if (!slash || slash == base)
        return;
    *slash = 0;
    sweep(base);
}

void trm_scratch_abandon(const char *runs)
{
    static const char runs_name[] = "/runs";
    char base[TRM_SCRATCH_PATH_BYTES];
    size_t len = strlen(runs), runs_len = sizeof runs_name - 1;
    if (runs[0] != '/' || len >= sizeof base || len < runs_len + NAME_BYTES + 2 ||
        strcmp(runs + len - runs_len, runs_name) != 0)
        return;
    memcpy(base, runs, len - runs_len);
    base[len - runs_len] = 0;
    char *name = strrchr(base, '/') + 1;
    if (strncmp(name, NAME_PREFIX, strlen(NAME_PREFIX)) != 0 || strlen(name) != NAME_BYTES ||
        name == base + 1)
        return;
    name[-1] = 0;
    trm_blocking("remove", runs);
    int base_fd = open(base, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int dir = base_fd < 0 ? -1 : openat(base_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat about;
    if (dir >= 0 && !fstat(dir, &about) && about.st_uid == geteuid()) {
        unlinkat(dir, "keep", 0);
        remove_if_abandoned(base, base_fd, name, "");
    }
    if (dir >= 0)
        close(dir);
    if (base_fd >= 0)
        close(base_fd);
}

/* ---- This rank's directory ----------------------------------------------------- */

static trm_status lock_it(trm_scratch *self, const char *boot_id, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/owner", self->path);
    self->lock_fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (self->lock_fd < 0)
        return trm_err_errno(err, TRM_EIO, errno, "%s", path);
    /* Without lock support, write no boot id, so that sweeps never remove the directory. */
    char owner[BOOT_ID_BYTES + HOST_BYTES], host[HOST_BYTES] = "";
    gethostname(host, sizeof host - 1);
    size_t len = boot_id[0] ? (size_t)snprintf(owner, sizeof owner, "%s%c%s", boot_id, 0, host) : 0;
    if (!flock(self->lock_fd, LOCK_EX | LOCK_NB) && write(self->lock_fd, owner, len) != (ssize_t)len)
        return trm_err_errno(err, TRM_EIO, errno, "%s", path);
    return TRM_OK;
}

static trm_status make_below(const trm_scratch *self, const char *name, char *out, trm_err *err)
{
    int len = snprintf(out, TRM_SCRATCH_PATH_BYTES, "%s/%s", self->path, name);
    if (len < 0 || (size_t)len >= TRM_SCRATCH_PATH_BYTES)
        return trm_err_set(err, TRM_ELIMIT, "the path is too long: %s/%s", self->path, name);
    if (mkdir(out, 0700))
        return trm_err_errno(err, TRM_EIO, errno, "%s", out);
    trm_fs_close_to_others(out);
    return TRM_OK;
}

/* Writes a byte to `fd` once the file system has answered. */
static int be_prober(int fd, const void *base)
{
    for (int standard = STDIN_FILENO; standard <= STDERR_FILENO; standard++) /* mpirun waits for their ends */
        close(standard);
    trm_scratch_is_tight(base);
    if (write(fd, "", 1) == 1)
        sweep(base);
    return 0;
}

trm_status trm_scratch_prepare(const char *base, uint64_t timeout_ms, trm_err *err)
{
    trm_child prober;
    uint64_t left_ms = timeout_ms;
    char byte;
    if (!trm_child_start(&prober, be_prober, base))
        return TRM_OK;
    bool answers = trm_child_read(&prober, &byte, 1, &left_ms) >= 0;
    trm_child_end(&prober, answers ? TRM_SCRATCH_SWEEP_MS : 0);
    if (answers)
        return TRM_OK;
    return trm_err_set(
        err, TRM_EIO,
        "the file system of the scratch directory %s has not answered for %g s" TRM_IO_TIMEOUT_HINT, base,
        (double)timeout_ms / 1e3);
}

trm_status trm_scratch_create(trm_scratch *out, const char *base, trm_err *err)
{
    trm_scratch self = {.lock_fd = -1};
    char boot_id[BOOT_ID_BYTES];
    trm_machine_boot_id(boot_id, sizeof boot_id);
    if (strlen(base) + NAME_BYTES + 16 > TRM_SCRATCH_PATH_BYTES)
        return trm_err_set(err, TRM_ELIMIT, "the scratch directory's name is longer than %u bytes: %.200s…",
                           TRM_SCRATCH_PATH_BYTES - NAME_BYTES - 16, base);
    snprintf(self.path, sizeof self.path, "%s/%sXXXXXX", base, NAME_PREFIX);
    if (access(base, F_OK) != 0) /* as with --scratch /local/$USER; a missing parent may be a missing mount */
        mkdir(base, 0700);
    if (!mkdtemp(self.path))
        return trm_err_errno(err, TRM_EIO, errno,
                             "cannot make a private directory in the scratch directory %s", base);
    trm_fs_close_to_others(self.path);
    trm_status status = lock_it(&self, boot_id, err);
    if (!status)
        status = make_below(&self, "runs", self.runs, err);
    if (!status)
        status = make_below(&self, "output", self.output, err);
    if (status) {
        trm_scratch_remove(&self, NULL);
        trm_scratch_close(&self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

trm_status trm_scratch_remove(const trm_scratch *self, trm_err *err)
{
    return remove_all(self->path, err);
}

/* If the mark's text cannot be written, the empty mark is valid forever, like one without a job. */
trm_status trm_scratch_keep(const trm_scratch *self, const char *output_dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX], mark[TRM_FS_PATH_BYTES_MAX + STAMP_BYTES], stamp[STAMP_BYTES];
    stamp_of_job(output_dir, stamp);
    int len = snprintf(mark, sizeof mark, "%s%c%s", output_dir, 0, stamp);
    trm_fs_path(path, "%s/keep", self->path);
    TRM_FILE_CALL("write", path);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return trm_err_errno(err, TRM_EIO, errno, "%s", path);
    if ((len < 0 || (size_t)len >= sizeof mark || write(fd, mark, (size_t)len) != len) && ftruncate(fd, 0))
        unlink(path);
    close(fd);
    return TRM_OK;
}

trm_status trm_scratch_keep_not(const trm_scratch *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/keep", self->path);
    TRM_FILE_CALL("remove", path);
    return unlink(path) && errno != ENOENT ? trm_err_errno(err, TRM_EIO, errno, "%s", path) : TRM_OK;
}

bool trm_scratch_is_kept(const trm_scratch *self)
{
    TRM_FILE_CALL("look at", self->path);
    int dir = open(self->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0)
        return false;
    bool kept = is_kept(dir);
    close(dir);
    return kept;
}

bool trm_scratch_is_tight(const char *path)
{
    struct statvfs about;
    TRM_FILE_CALL("look at", path);
    return (statvfs(path, &about) == 0 && about.f_bavail < about.f_blocks / 16) ||
           trm_fs_posix_is_near_bound();
}

void trm_scratch_close(trm_scratch *self)
{
    if (self->lock_fd >= 0)
        close(self->lock_fd);
    self->lock_fd = -1;
}
