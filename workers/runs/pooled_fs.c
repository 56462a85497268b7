/* See pooled_fs.h. A handle is that of fs_posix.c, with a `pooled` as its layer if it needs one. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/runs/pooled_fs.h"

#include "jobs/model/names.h"
#include "runtime/base/array.h"
#include "runtime/base/min_max.h"
#include "runtime/os/file_calls.h"

#include <errno.h>
#include <fnmatch.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define PLAIN_MODE 0600u
#define CLOSED_MODE (S_ISVTX | 0600u)
#define WRITTEN_MODE (S_ISVTX | 0700u)        /* until its writer closes it, or is killed */
#define GROWTH_BYTES (16u << 20)              /* of the size on the disk, which bounds the chunks to drop */
#define FIRST_BYTES_MIN (TRM_CHUNK_BYTES / 2) /* a file that begins with less is probably small */

enum { UNWRITTEN = 0, ON_DISK, IN_POOL };

typedef struct pooled {
    trm_run_pool *pool;
    uint64_t inode;
    /* Of a writer. */
    bool writes, is_marked;
    uint64_t bytes, reserved_bytes;
    TRM_VEC(uint8_t) places; /* by chunk */
    char path[];
} pooled;

static const trm_fs_ops *posix;

/* ---- Marks ---- */

/* Returns the length of the scratch directory in whose run store the file lies, or 0. */
static size_t scratch_len_of(const char *path)
{
    if (fnmatch("*/" TRM_SCRATCH_PREFIX "*/runs/*.run", path, 0) != 0)
        return 0;
    size_t len = (size_t)(strrchr(path, '/') - path) - strlen("/runs");
    return strncmp(path + len, "/runs/", strlen("/runs/")) == 0 ? len : 0;
}

static struct stat about_of(trm_file *file)
{
    struct stat about = {0};
    fstat(trm_fs_posix_fd(file), &about);
    return about;
}

static bool has_writer(trm_file *file)
{
    bool is_locked = true;
    if ((about_of(file).st_mode & ALLPERMS) != WRITTEN_MODE)
        return false;
    posix->locked(file, &is_locked, NULL);
    return is_locked;
}

static bool add_layer(trm_file *file, trm_run_pool *pool, uint64_t inode, const char *path)
{
    pooled *self = calloc(1, sizeof *self + strlen(path) + 1);
    if (!self)
        return false;
    self->pool = pool;
    self->inode = inode;
    memcpy(self->path, path, strlen(path) + 1);
    file->layer = self;
    return true;
}

static trm_status lose(const char *path, trm_err *err)
{
    return trm_err_set(err, TRM_ELOST, "%s was in the memory of a rank that is gone, or out of reach", path);
}

static void drop_chunks(const pooled *self, uint64_t bytes)
{
    for (uint32_t index = 0; (uint64_t)index * TRM_CHUNK_BYTES < bytes; index++)
        trm_run_pool_drop(self->pool, (trm_chunk_id){self->inode, index});
}

static trm_status open_pooled(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_status status = posix->open(fs, path, flags, out, err);
    size_t len = status == TRM_OK ? scratch_len_of(path) : 0;
    if (!len)
        return status;
    struct stat about = about_of(*out);
    bool is_marked = about.st_mode & S_ISVTX;
    if (!is_marked && !(flags & TRM_FS_VOLATILE))
        return TRM_OK;
    trm_run_pool *pool = trm_run_pool_find(path, len);
    if (pool && trm_run_pool_is_reached(pool) && add_layer(*out, pool, about.st_ino, path)) {
        pooled *self = (*out)->layer;
        self->writes = flags & TRM_FS_TRUNCATE;
        return TRM_OK;
    }
    if (!is_marked)
        return TRM_OK;
    posix->close(*out);
    *out = NULL;
    return pool ? trm_err_set(err, TRM_ENOMEM, "no memory to open %s", path) : lose(path, err);
}

/* If the size cannot be set, readers find no index at the end, and take the run for lost. */
static void end_writing(trm_file *file, const pooled *self)
{
    TRM_FILE_CALL("close", self->path);
    bool is_cut = posix->truncate(file, self->bytes, NULL) == TRM_OK;
    bool has_chunks = self->places.count && memchr(self->places.at, IN_POOL, self->places.count);
    fchmod(trm_fs_posix_fd(file), has_chunks ? CLOSED_MODE : PLAIN_MODE);
    if (!is_cut || !about_of(file).st_nlink)
        drop_chunks(self, self->bytes);
}

static void close_pooled(trm_file *file)
{
    pooled *self = file->layer;
    if (self && self->is_marked)
        end_writing(file, self);
    if (self)
        TRM_VEC_CLOSE(&self->places);
    free(self);
    posix->close(file);
}

/* ---- Reading and writing ---- */

static size_t len_within_chunk(uint64_t offset, size_t len)
{
    return (size_t)trm_smaller(len, TRM_CHUNK_BYTES - offset % TRM_CHUNK_BYTES);
}

static trm_chunk_id chunk_at(const pooled *self, uint64_t offset)
{
    return (trm_chunk_id){self->inode, (uint32_t)(offset / TRM_CHUNK_BYTES)};
}

static trm_status size_pooled(trm_file *file, uint64_t *out, trm_err *err)
{
    pooled *self = file->layer;
    if (!self)
        return posix->size(file, out, err);
    trm_status status = self->writes || self->bytes ? TRM_OK : posix->size(file, &self->bytes, err);
    *out = self->bytes;
    return status;
}

static trm_status read_pooled(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                              trm_err *err)
{
    const pooled *self = file->layer;
    uint64_t bytes = 0;
    if (!self)
        return posix->read_at(file, offset, out, len, got, err);
    trm_status status = size_pooled(file, &bytes, err);
    len = offset < bytes ? (size_t)trm_smaller(len, bytes - offset) : 0;
    *got = 0;
    for (size_t now = 1; status == TRM_OK && now && *got < len; *got += now, offset += now) {
        uint8_t *to = (uint8_t *)out + *got;
        now = len_within_chunk(offset, len - *got);
        trm_chunk_copy copy =
            trm_run_pool_read(self->pool, chunk_at(self, offset), offset % TRM_CHUNK_BYTES, to, now);
        if (copy == TRM_CHUNK_UNREACHABLE)
            return lose(self->path, err);
        if (copy == TRM_CHUNK_ABSENT)
            status = posix->read_at(file, offset, to, now, &now, err);
    }
    return status;
}

/* Whoever removes the file must find its mark and its chunks, also after a kill. */
static bool prepare(trm_file *file, pooled *self, uint64_t end)
{
    if (!self->is_marked)
        self->is_marked =
            posix->lock(file, NULL) == TRM_OK && fchmod(trm_fs_posix_fd(file), WRITTEN_MODE) == 0;
    if (!self->is_marked || end <= self->reserved_bytes)
        return self->is_marked;
    uint64_t wanted = trm_larger(end, self->bytes) + GROWTH_BYTES;
    if (posix->truncate(file, wanted, NULL) != TRM_OK)
        return false;
    self->reserved_bytes = wanted;
    return true;
}

static bool copy_in(const pooled *self, uint64_t offset, const void *bytes, size_t len)
{
    trm_chunk_id id = chunk_at(self, offset);
    return trm_run_pool_write(self->pool, id, offset % TRM_CHUNK_BYTES, bytes, len) == TRM_CHUNK_COPIED;
}

static uint8_t *place_of(pooled *self, trm_chunk_id id)
{
    while (self->places.count <= id.index)
        if (!TRM_PUSH(&self->places, UNWRITTEN))
            return NULL;
    return &self->places.at[id.index];
}

/* The first write of a chunk decides its place. A removed file with this inode may have left a chunk. */
static trm_status write_piece(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    pooled *self = file->layer;
    trm_chunk_id id = chunk_at(self, offset);
    uint8_t *place = place_of(self, id);
    if (!place)
        return trm_err_set(err, TRM_ENOMEM, "no memory to write %s", self->path);
    if (*place == IN_POOL)
        return copy_in(self, offset, bytes, len) ? TRM_OK : lose(self->path, err);
    if (*place == UNWRITTEN) {
        bool is_wanted = (id.index || len >= FIRST_BYTES_MIN) && prepare(file, self, offset + len);
        *place = IN_POOL;
        if (is_wanted && trm_run_pool_add(self->pool, id) && copy_in(self, offset, bytes, len))
            return TRM_OK;
        trm_run_pool_drop(self->pool, id);
        *place = ON_DISK;
    }
    return posix->write_at(file, offset, bytes, len, err);
}

static trm_status write_pooled(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    pooled *self = file->layer;
    trm_status status = TRM_OK;
    if (!self)
        return posix->write_at(file, offset, bytes, len, err);
    assert(self->writes);
    for (size_t done = 0, now; status == TRM_OK && done < len; done += now) {
        now = len_within_chunk(offset + done, len - done);
        status = write_piece(file, offset + done, (const uint8_t *)bytes + done, now, err);
        self->bytes = trm_larger(self->bytes, offset + done + now);
    }
    return status;
}

/* A hole would be read into the cache as zeros. */
static void read_ahead_pooled(trm_file *file, uint64_t offset, uint64_t len)
{
    const pooled *self = file->layer;
    for (size_t now; self && len; offset += now, len -= now) {
        now = len_within_chunk(offset, (size_t)len);
        if (!trm_run_pool_has(self->pool, chunk_at(self, offset)))
            posix->read_ahead(file, offset, now);
    }
    if (!self)
        posix->read_ahead(file, offset, len);
}

/* ---- Without a copy ---- */

static pooled *layer_of(trm_file *file)
{
    return file->fs == trm_pooled_fs() ? file->layer : NULL;
}

struct iovec trm_pooled_fs_pin(trm_file *file, uint64_t offset, size_t len)
{
    const pooled *self = layer_of(file);
    uint8_t *chunk = self && len ? trm_run_pool_pin(self->pool, chunk_at(self, offset)) : NULL;
    if (!chunk)
        return (struct iovec){NULL, 0};
    return (struct iovec){chunk + offset % TRM_CHUNK_BYTES, len_within_chunk(offset, len)};
}

static bool adopt_chunk(trm_file *file, uint64_t offset, const trm_run_pool *pool, const uint8_t *room)
{
    pooled *self = layer_of(file);
    if (!self || self->pool != pool || offset % TRM_CHUNK_BYTES)
        return false;
    assert(self->writes);
    uint8_t *place = place_of(self, chunk_at(self, offset));
    if (!place || *place != UNWRITTEN || !prepare(file, self, offset + TRM_CHUNK_BYTES))
        return false;
    if (!trm_run_pool_adopt(self->pool, chunk_at(self, offset), room))
        return false;
    *place = IN_POOL;
    self->bytes = trm_larger(self->bytes, offset + TRM_CHUNK_BYTES);
    return true;
}

trm_status trm_pooled_fs_adopt(trm_file *file, uint64_t offset, trm_run_pool *pool, const uint8_t *page,
                               size_t len, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t at = 0; at < TRM_POOL_PAGE_BYTES; at += TRM_CHUNK_BYTES) {
        size_t now = status == TRM_OK && at < len ? trm_smaller(len - at, TRM_CHUNK_BYTES) : 0;
        if (now == TRM_CHUNK_BYTES && adopt_chunk(file, offset + at, pool, page + at))
            continue;
        if (now)
            status = file->fs->ops->write_at(file, offset + at, page + at, now, err);
        trm_run_pool_give(pool, page + at, TRM_CHUNK_BYTES);
    }
    return status;
}

/* ---- Spilling ---- */

/* A reader that misses the chunk finds its bytes on the disk. */
static trm_status spill_chunk(trm_file *file, uint64_t offset, size_t len, void *room, trm_err *err)
{
    const pooled *self = file->layer;
    trm_chunk_copy copy = trm_run_pool_read(self->pool, chunk_at(self, offset), 0, room, len);
    if (copy != TRM_CHUNK_COPIED)
        return copy == TRM_CHUNK_ABSENT ? TRM_OK : lose(self->path, err);
    trm_status status = posix->write_at(file, offset, room, len, err);
    if (status == TRM_OK)
        trm_run_pool_drop(self->pool, chunk_at(self, offset));
    return status;
}

static trm_status spill_open(trm_file *file, bool is_whole, trm_err *err)
{
    const pooled *self = file->layer;
    if (has_writer(file))
        return trm_err_set(err, TRM_ELOST, "%s is not complete", self->path);
    uint64_t bytes = (uint64_t)about_of(file).st_size;
    void *room = malloc(TRM_CHUNK_BYTES);
    trm_status status = room ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory to write %s", self->path);
    for (uint64_t offset = 0; status == TRM_OK && offset < bytes; offset += TRM_CHUNK_BYTES)
        if (is_whole || trm_run_pool_is_in_the_way(self->pool, chunk_at(self, offset)))
            status = spill_chunk(file, offset, len_within_chunk(offset, (size_t)(bytes - offset)), room, err);
    free(room);
    if (status == TRM_OK && is_whole && fchmod(trm_fs_posix_fd(file), PLAIN_MODE) != 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot write %s", self->path);
    return status;
}

static trm_status spill(const char *path, bool is_whole, trm_err *err)
{
    trm_file *file;
    if (!scratch_len_of(path))
        return TRM_OK;
    trm_status status = open_pooled(trm_pooled_fs(), path, TRM_FS_READ | TRM_FS_WRITE, &file, err);
    if (status != TRM_OK)
        return status;
    if (file->layer)
        status = spill_open(file, is_whole, err);
    close_pooled(file);
    return status;
}

trm_status trm_pooled_fs_write_out(const char *path, trm_err *err)
{
    trm_pooled_fs();
    return spill(path, true, err);
}

typedef struct spilling {
    const char *run_store;
    bool is_whole;
} spilling;

/* The memory is promised to a kernel. The repeat of a run that is lost for this will report the full disk. */
static trm_status spill_named(const char *name, void *context)
{
    const spilling *it = context;
    char path[PATH_BYTES];
    if (spill(trm_fs_path(path, "%s/%s", it->run_store, name), it->is_whole, NULL) == TRM_ENOSPACE)
        trm_pooled_fs()->ops->remove(trm_pooled_fs(), path, NULL);
    return TRM_OK;
}

static void spill_all(const char *run_store, bool is_whole)
{
    trm_fs *fs = trm_pooled_fs();
    fs->ops->list(fs, run_store, spill_named, &(spilling){run_store, is_whole}, NULL);
}

void trm_pooled_fs_write_out_all(const char *run_store)
{
    spill_all(run_store, true);
}

static trm_run_pool *pool_of(const char *run_store)
{
    const char *slash = strrchr(run_store, '/');
    return slash ? trm_run_pool_find(run_store, (size_t)(slash - run_store)) : NULL;
}

void trm_pooled_fs_probe(const char *run_store)
{
    trm_run_pool *pool = pool_of(run_store);
    if (pool)
        trm_run_pool_probe(pool);
}

void trm_pooled_fs_give_way(const char *run_store)
{
    trm_run_pool *pool = pool_of(run_store);
    assert(pool);
    trm_run_pool_shrink(pool);
    if (trm_run_pool_exceeds_limit(pool))
        spill_all(run_store, false);
    trm_run_pool_shrink(pool);
}

/* ---- Names ---- */

/* The open handle keeps another file from getting the inode while the chunks are dropped. */
static trm_status remove_pooled(trm_fs *fs, const char *path, trm_err *err)
{
    trm_file *file = NULL;
    if (!scratch_len_of(path) || open_pooled(fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return posix->remove(fs, path, err);
    trm_status status = posix->remove(fs, path, err);
    if (status == TRM_OK && file->layer && !has_writer(file)) /* a writer drops them itself */
        drop_chunks(file->layer, (uint64_t)about_of(file).st_size);
    close_pooled(file);
    return status;
}

static trm_status rename_pooled(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_status status = spill(from, true, err);
    return status == TRM_OK ? posix->rename(fs, from, to, err) : status;
}

static trm_status link_pooled(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    trm_status status = spill(from, true, err);
    return status == TRM_OK ? posix->link(fs, from, to, err) : status;
}

static trm_fs_ops ops;

static void fill_ops(void)
{
    posix = trm_fs_posix()->ops;
    ops = *posix;
    ops.open = open_pooled;
    ops.close = close_pooled;
    ops.read_at = read_pooled;
    ops.write_at = write_pooled;
    ops.size = size_pooled;
    ops.read_ahead = read_ahead_pooled;
    ops.remove = remove_pooled;
    ops.rename = rename_pooled;
    ops.link = link_pooled;
}

trm_fs *trm_pooled_fs(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    static trm_fs fs = {&ops};
    pthread_once(&once, fill_ops);
    return &fs;
}
