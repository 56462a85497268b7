/* See write_marks.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/watch/write_marks.h"

#include "jobs/model/identity/version_files.h"
#include "jobs/reuse/created_names.h"
#include "jobs/reuse/listings.h"
#include "runtime/base/clock.h"
#include "runtime/base/min_max.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define TOUCH_MS 2000u   /* between two renewals of the time of `created` */
#define LINGER_MS 15000u /* for which a stopped job's tasks may have gone on writing */
#define NOTED_MAX 4096u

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

static int open_notes(trm_name_notes *self)
{
    const trm_watched_attempt *attempt = &trm_watcher.shared->attempt;
    const trm_spec *spec = trm_watcher.of.spec;
    char room[PATH_BYTES];
    const char *dir = attempt->has_store ? spec->reuse.dir : trm_version_file_path(room, spec->state_dir, "");
    trm_fs_path(self->path, "%s/" TRM_CREATED_PREFIX "%s%016" PRIx64, dir, self->kind,
                trm_watcher_key(attempt->host_store));
    TRM_FILE_CALL("write", self->path);
    if (!attempt->has_store)
        mkdir(dir, 0700);
    return open(self->path, O_WRONLY | O_CREAT | O_APPEND, 0666);
}

void trm_name_notes_append(trm_name_notes *self, const void *keys, size_t len)
{
    if (!trm_watcher.shared->attempt.host_store[0])
        return;
    if (self->fd <= 0)
        self->fd = open_notes(self);
    if (self->fd < 0)
        return;
    TRM_FILE_CALL("write", self->path);
    if (!len || write(self->fd, keys, len) != (ssize_t)len)
        futimens(self->fd, NULL);
    int copy = dup(self->fd);
    if (copy >= 0)
        close(copy); /* NFS then shows the keys to other hosts */
}

static void append_keys(const void *keys, size_t len)
{
    static trm_name_notes notes = {.kind = ""};
    static uint64_t touched_ns;
    uint64_t now_ns = trm_clock_now_ns();
    if (!len && now_ns < touched_ns + TOUCH_MS * TRM_NS_PER_MS)
        return;
    trm_name_notes_append(&notes, keys, len);
    touched_ns = notes.fd > 0 ? now_ns : 0;
}

static void append_key(uint64_t key)
{
    append_keys(&key, sizeof key);
}

void trm_leftovers_note_creation(const char *name)
{
    append_key(trm_key_of_creation(name));
}

void trm_leftovers_note_removal(const char *name)
{
    char room[PATH_BYTES];
    trm_created_names *created = trm_watcher.of.world->created;
    trm_writer keys = {0};
    snprintf(room, sizeof room, "%s", name);
    const char *dir = dirname(room);
    for (unsigned looks = 0; looks < 2; looks++) {
        if (looks)
            trm_created_names_update(created);
        if (trm_created_names_have(created, trm_key_of_creation(name)) ||
            trm_created_names_have(created, trm_key_of_removal(dir)))
            return;
    }
    trm_listing_note_removal(trm_watcher.of.world, dir, &keys);
    append_keys(keys.data, keys.len);
    trm_writer_close(&keys);
}

void trm_leftovers_note_writing(void)
{
    append_keys(NULL, 0);
}

void trm_leftovers_note_old_file(const char *name)
{
    static trm_int_map noted;
    uint64_t key = trm_key_of_writing(name);
    if (trm_int_map_get(&noted, key)) {
        trm_leftovers_note_writing();
        return;
    }
    append_key(key);
    if (noted.count < NOTED_MAX)
        trm_int_map_put(&noted, key, 1);
}

void trm_leftovers_note_change(const char *name, uint64_t old_value)
{
    append_key(trm_key_of_change(name, 0));
    if (old_value)
        append_key(trm_key_of_change(name, old_value));
}

static struct {
    trm_created_names names;
    uint64_t first_ns; /* keys with a later time have come since the first reading */
    uint64_t whole_ns; /* the creation of each file that is older has been read */
} known = {.names.with_replaced_jobs = true};

static void read_notes(uint64_t file_ns)
{
    bool is_first = !known.names.spec;
    /* The wall clock only saves readings. */
    known.whole_ns = trm_larger(file_ns, (trm_clock_wall_ms() - LINGER_MS) * TRM_NS_PER_MS);
    known.names.spec = trm_watcher.of.spec;
    trm_created_names_update(&known.names);
    if (is_first)
        known.first_ns = known.names.newest_ns;
}

static uint64_t time_of(uint64_t key)
{
    if (!known.names.spec)
        read_notes(0);
    return trm_created_names_time(&known.names, key);
}

/* Otherwise the user has changed it since. */
static bool is_of_tasks(const char *name, uint64_t file_ns)
{
    uint64_t noted_ns = trm_larger(time_of(trm_key_of_creation(name)), time_of(trm_key_of_writing(name)));
    return noted_ns > known.first_ns || file_ns <= noted_ns + LINGER_MS * TRM_NS_PER_MS;
}

void trm_leftovers_catch_up(const struct stat *about)
{
    if (trm_file_changed_ns(about) >= known.whole_ns)
        read_notes(trm_file_changed_ns(about));
}

bool trm_leftovers_may_have(const char *name)
{
    return time_of(trm_key_of_creation(name));
}

bool trm_leftovers_have(const char *name, const struct stat *about)
{
    if (!trm_leftovers_may_have(name))
        trm_leftovers_catch_up(about);
    return trm_leftovers_may_have(name) && is_of_tasks(name, trm_file_stamp_of(about).mtime_ns);
}

bool trm_leftovers_spoil(const char *name, const char *path, uint64_t value)
{
    struct stat about;
    name = trm_use_file_name(name);
    if (!time_of(trm_key_of_change(name, 0)) || time_of(trm_key_of_change(name, value)))
        return false;
    return trm_shared_stat(path, true, &about) == 0 && is_of_tasks(name, trm_file_changed_ns(&about));
}
