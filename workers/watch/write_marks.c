/* See write_marks.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/write_marks.h"

#include "jobs/reuse/reuse_dir.h"
#include "runtime/base/clock.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define CREATED_PREFIX "created."
#define CREATED_BYTES_MAX (256u << 20)
#define TOUCH_MS 2000u   /* between two renewals of the time of `created` */
#define LINGER_MS 15000u /* for which a stopped job's tasks may have gone on writing */

typedef struct mark {
    uint64_t task, stage;
} mark;

static unsigned open_marks;

/* ---- Marks ---- */

static const char *path_of(char out[PATH_BYTES], const char *real)
{
    return trm_fs_path(out, "%s/written/%016" PRIx64, trm_watcher.shared->attempt.host_store,
                       trm_watcher_key(real));
}

static bool is_foreign_at(int fd, off_t offset)
{
    const trm_watched_attempt *own = &trm_watcher.shared->attempt;
    mark found;
    if (offset < 0 || pread(fd, &found, sizeof found, offset) != sizeof found)
        return false;
    return found.task != own->task && found.stage == own->stage;
}

static int open_marks_of(const char *real)
{
    const int flags = O_RDWR | O_CREAT | O_APPEND;
    char path[PATH_BYTES];
    int fd = open(path_of(path, real), flags, 0600);
    if (fd >= 0 || errno != ENOENT)
        return fd;
    mkdir(trm_fs_path(path, "%s/written", trm_watcher.shared->attempt.host_store), 0700);
    return open(path_of(path, real), flags, 0600);
}

/* Of two attempts that arrive together, the one that appends later finds the other's lock. */
void trm_write_mark_set(trm_write_mark *self, const char *real)
{
    const trm_watched_attempt *attempt = &trm_watcher.shared->attempt;
    const mark own = {attempt->task, attempt->stage};
    struct flock lock = {.l_type = F_RDLCK}, other = {.l_type = F_WRLCK};
    if (self->fd || !attempt->host_store[0] || open_marks == TRM_WRITE_MARKS_OPEN_MAX)
        return;
    int fd = open_marks_of(real);
    if (fd < 0)
        return;
    if (fcntl(fd, F_OFD_SETLK, &lock) != 0 || write(fd, &own, sizeof own) != sizeof own) {
        close(fd);
        return;
    }
    off_t end = lseek(fd, 0, SEEK_CUR);
    bool is_shared = fcntl(fd, F_OFD_GETLK, &other) == 0 && other.l_type != F_UNLCK;
    *self = (trm_write_mark){fd, (uint64_t)end, is_shared && is_foreign_at(fd, end - 2 * (off_t)sizeof own)};
    open_marks++;
}

bool trm_write_mark_has_company(trm_write_mark *self)
{
    off_t end = self->fd ? lseek(self->fd, 0, SEEK_END) : 0;
    for (; !self->has_company && (off_t)self->seen_bytes < end; self->seen_bytes += sizeof(mark))
        self->has_company = is_foreign_at(self->fd, (off_t)self->seen_bytes);
    return self->has_company;
}

void trm_write_mark_close(trm_write_mark *self, const char *real, bool removes)
{
    char path[PATH_BYTES];
    if (!self->fd)
        return;
    if (removes)
        unlink(path_of(path, real));
    close(self->fd);
    self->fd = 0;
    open_marks--;
}

bool trm_write_mark_is_foreign(const char *real)
{
    char path[PATH_BYTES];
    int fd = trm_watcher.shared->attempt.host_store[0] ? open(path_of(path, real), O_RDONLY) : -1;
    if (fd < 0)
        return false;
    bool is_foreign = is_foreign_at(fd, lseek(fd, 0, SEEK_END) - (off_t)sizeof(mark));
    close(fd);
    return is_foreign;
}

/* ---- Leftovers ---- */

/* With the key 0, it only renews the file's time. */
static void append_key(uint64_t key)
{
    static int fd = -1;
    static uint64_t touched_ns;
    const trm_watched_attempt *attempt = &trm_watcher.shared->attempt;
    char path[PATH_BYTES];
    uint64_t now_ns = trm_clock_now_ns();
    if (!attempt->store[0] || (!key && now_ns < touched_ns + TOUCH_MS * TRM_NS_PER_MS))
        return;
    trm_fs_path(path, "%s/" CREATED_PREFIX "%016" PRIx64, attempt->store,
                trm_watcher_key(attempt->host_store));
    TRM_FILE_CALL("write", path);
    if (fd < 0)
        fd = open(path, O_WRONLY | O_CREAT | O_APPEND, 0666);
    if (!key || write(fd, &key, sizeof key) != sizeof key)
        futimens(fd, NULL);
    touched_ns = now_ns;
}

void trm_leftovers_note(const char *name, bool is_created)
{
    append_key(is_created ? trm_watcher_key(name) : 0);
}

static uint64_t key_of_change(const char *name, uint64_t value)
{
    return trm_hash_text((trm_hash){value, 1}, name).low | 1;
}

void trm_leftovers_note_change(const char *name, uint64_t old_value)
{
    append_key(key_of_change(name, 0));
    if (old_value)
        append_key(key_of_change(name, old_value));
}

typedef struct leftovers {
    bool is_loaded;
    trm_int_map names;
    uint64_t until_ns; /* by the file system's clock */
} leftovers;

static trm_status load_names(const char *name, void *context)
{
    leftovers *self = context;
    char path[PATH_BYTES];
    struct stat about;
    uint8_t *bytes;
    size_t len;
    trm_fs_path(path, "%s/%s", trm_watcher.shared->attempt.store, name);
    if (strncmp(name, CREATED_PREFIX, strlen(CREATED_PREFIX)) != 0 ||
        trm_shared_stat(path, true, &about) != 0)
        return TRM_OK;
    if (trm_fs_read_whole(trm_fs_posix(), path, CREATED_BYTES_MAX, &bytes, &len, NULL) != TRM_OK)
        return TRM_OK;
    for (size_t at = 0; at + sizeof(uint64_t) <= len; at += sizeof(uint64_t))
        trm_watcher_needs(trm_int_map_put(&self->names, trm_load_u64(bytes + at) | 1, 1));
    free(bytes);
    uint64_t until_ns = trm_file_stamp_of(&about).mtime_ns + LINGER_MS * TRM_NS_PER_MS;
    self->until_ns = until_ns > self->until_ns ? until_ns : self->until_ns;
    return TRM_OK;
}

static leftovers known;

static bool has_key(uint64_t key)
{
    const trm_reuse_dir store = {.fs = trm_fs_posix(), .path = trm_watcher.shared->attempt.store};
    if (!store.path[0])
        return false;
    if (!known.is_loaded)
        trm_reuse_list(&store, store.path, load_names, &known, NULL);
    known.is_loaded = true;
    return trm_int_map_get(&known.names, key);
}

bool trm_leftovers_have(const char *name, const struct stat *about)
{
    return has_key(trm_watcher_key(name)) && trm_file_stamp_of(about).mtime_ns <= known.until_ns;
}

bool trm_leftovers_spoil(const char *name, const char *path, uint64_t value)
{
    struct stat about;
    name = trm_use_file_name(name);
    if (!has_key(key_of_change(name, 0)) || has_key(key_of_change(name, value)))
        return false;
    return trm_shared_stat(path, true, &about) == 0 && trm_file_changed_ns(&about) <= known.until_ns;
}
