/* See host_file.h. The maker locks a draft, fills it and renames it, so a file with the final name is whole.
 * Only the holder of a draft's lock renames or removes that draft. */
#include "config.h"

#include "workers/task/shared/host_file.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "workers/runs/scratch.h"
#include "workers/task/attempt.h"
#include "workers/task/shared/memory_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAUSE_US_MIN 50u
#define PAUSE_US_MAX 20000u

typedef struct file_names {
    char whole[PATH_MAX], draft[PATH_MAX + sizeof ".new"];
} file_names;

static bool find_names(file_names *out, const char *store, uint64_t epoch, const char *name)
{
    assert(!strchr(name, '/'));
    if (!store || !store[0])
        return false;
    if (snprintf(out->whole, PATH_MAX, "%s/host.e%" PRIu64 ".%s", store, epoch, name) >= PATH_MAX)
        return false;
    trm_fs_path(out->draft, "%s.new", out->whole);
    return true;
}

static bool map_descriptor(trm_host_file *self, int fd)
{
    struct stat about;
    if (fstat(fd, &about) != 0 || !S_ISREG(about.st_mode))
        return false;
    if (about.st_size == 0)
        return true;
    int access = self->is_writable ? PROT_READ | PROT_WRITE : PROT_READ;
    void *bytes = mmap(NULL, (size_t)about.st_size, access, MAP_PRIVATE | MAP_NORESERVE, fd, 0);
    if (bytes == MAP_FAILED)
        return false;
    self->bytes = bytes;
    self->len = (size_t)about.st_size;
    return true;
}

static bool map_path(trm_host_file *self, const char *path)
{
    TRM_FILE_CALL("read", path);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return false;
    bool is_mapped = map_descriptor(self, fd);
    close(fd);
    return is_mapped;
}

static int open_draft(const char *path)
{
    TRM_FILE_CALL("open", path);
    return open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
}

/* Returns TRM_AGAIN while another process makes the file, and TRM_ELOST if `fd` is no longer the draft. */
static trm_status try_lock(int fd, const char *draft, struct stat *about)
{
    struct stat named;
    TRM_FILE_CALL("lock", draft);
    bool is_locked = flock(fd, LOCK_EX | LOCK_NB) == 0;
    if (!is_locked && errno != EWOULDBLOCK)
        return TRM_EIO;
    if (fstat(fd, about) != 0 || trm_shared_stat(draft, true, &named) != 0 || named.st_ino != about->st_ino)
        return TRM_ELOST;
    return is_locked ? TRM_OK : TRM_AGAIN;
}

/* Polls, because a maker of a stopped rank never releases its lock. Returns whether this process is the
 * maker. */
static bool lock_draft(int fd, const char *draft)
{
    uint64_t changed = 0;
    unsigned pause_us = PAUSE_US_MIN;
    for (uint64_t idle_us = 0; idle_us < TRM_HOST_FILE_WAIT_MS * 1000ull; idle_us += pause_us) {
        struct stat about;
        trm_status status = try_lock(fd, draft, &about);
        if (status != TRM_AGAIN)
            return status == TRM_OK;
        if (trm_file_stamp_of(&about).mtime_ns != changed)
            idle_us = 0;
        changed = trm_file_stamp_of(&about).mtime_ns;
        usleep(pause_us);
        if (pause_us < PAUSE_US_MAX)
            pause_us += pause_us / 4;
    }
    return false;
}

static trm_status write_draft(const char *draft, trm_host_file_make make, void *context, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *file;
    uint64_t left_bytes;
    if (trm_scratch_is_tight(draft))
        return TRM_ENOSPACE;
    trm_status status = fs->ops->open(fs, draft, TRM_FS_READ | TRM_FS_WRITE, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->size(file, &left_bytes, err);
    if (status == TRM_OK && left_bytes) /* only then, because ext4 writes a truncated file out at its close */
        status = fs->ops->truncate(file, 0, err);
    if (status == TRM_OK)
        status = make(file, context, err);
    if (status == TRM_OK)
        status = fs->ops->flush(file, err);
    fs->ops->close(file);
    return status;
}

/* The caller holds the draft's lock. */
static trm_status make_shared(trm_host_file *self, const file_names *names, trm_host_file_make make,
                              void *context, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_status status = TRM_OK;
    if (!map_path(self, names->whole)) { /* another maker may have finished before this draft was created */
        status = write_draft(names->draft, make, context, err);
        if (status == TRM_OK && !map_path(self, names->draft))
            status = TRM_ELOST;
        if (status == TRM_OK && fs->ops->rename(fs, names->draft, names->whole, NULL) == TRM_OK)
            return TRM_OK;
    }
    fs->ops->remove(fs, names->draft, NULL);
    return status;
}

/* Returns TRM_ELOST if another store may do better. */
static trm_status map_in_store(trm_host_file *self, const file_names *names, trm_host_file_make make,
                               void *context, trm_err *err)
{
    if (map_path(self, names->whole))
        return TRM_OK;
    int fd = open_draft(names->draft);
    if (fd < 0)
        return TRM_ELOST;
    trm_status status = TRM_ELOST;
    if (lock_draft(fd, names->draft))
        status = make_shared(self, names, make, context, err);
    else if (map_path(self, names->whole))
        status = TRM_OK;
    close(fd);
    return status;
}

trm_status trm_host_file_map_copy(trm_host_file *self, trm_host_file_make make, void *context, trm_err *err)
{
    trm_memory_file file;
    trm_memory_file_init(&file);
    trm_status status = make(&file.base, context, err);
    self->bytes = file.bytes;
    self->len = file.len;
    self->is_copy = true;
    if (status != TRM_OK)
        trm_host_file_unmap(self);
    else if (self->len && !self->is_writable)
        mprotect(self->bytes, self->len, PROT_READ);
    return status;
}

trm_status trm_host_file_map_shared(trm_host_file *self, const trm_executor_env *env, const char *name,
                                    trm_host_file_make make, void *context, trm_err *err)
{
    file_names names;
    trm_status status = TRM_ELOST;
    *self = (trm_host_file){.is_writable = self->is_writable};
    if (find_names(&names, env->host_store, env->epoch, name))
        status = map_in_store(self, &names, make, context, err);
    if (status == TRM_ELOST && find_names(&names, env->run_store, env->epoch, name))
        status = map_in_store(self, &names, make, context, err);
    return status;
}

trm_status trm_host_file_map(trm_host_file *self, const trm_executor_env *env, const char *name,
                             trm_host_file_make make, void *context, trm_err *err)
{
    trm_status status = trm_host_file_map_shared(self, env, name, make, context, err);
    if (status == TRM_ELOST || status == TRM_ENOSPACE || status == TRM_EIO)
        status = trm_host_file_map_copy(self, make, context, err);
    return status;
}

void trm_host_file_unmap(trm_host_file *self)
{
    if (self->len)
        munmap(self->bytes, self->len);
    *self = (trm_host_file){.is_writable = self->is_writable};
}

void trm_host_file_remove(const trm_executor_env *env, const char *name)
{
    trm_fs *fs = trm_fs_posix();
    file_names names;
    if (find_names(&names, env->host_store, env->epoch, name))
        fs->ops->remove(fs, names.whole, NULL);
    if (find_names(&names, env->run_store, env->epoch, name))
        fs->ops->remove(fs, names.whole, NULL);
}
