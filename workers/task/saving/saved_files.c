/* See saved_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/saving/saved_files.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "workers/sort/key.h"
#include "workers/task/files/kept_folders.h"
#include "workers/task/saving/saved_tree.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define BLOCK_BYTES 65536u /* part of the format */
#define PAGE_BYTES 4096u   /* a block begins a page, so that a torn write cannot damage the one before */
#define GARBAGE_BYTES_MIN (4u << 20) /* less is not worth a new store */
#define OTHERS_MAX 4096u             /* entries of the task's directory that a save looks at */
#define LAUNCH_BITS 16u              /* the low bits of a store's number are those of its launch's epoch */
#define LAUNCH_MASK ((1ull << LAUNCH_BITS) - 1)

typedef struct trm_saved_block {
    uint64_t offset;
    uint64_t hash; /* finds a change; a CRC has too few bits for that */
    uint32_t crc, len;
} block;

/* One save or restore. */
typedef struct transfer {
    trm_saved_files *self;
    const trm_task_state_file *state;
    trm_file *store;  /* NULL: not open yet */
    uint64_t synced;  /* of the store */
    trm_writer later; /* what the list's last part needs: a save's attributes, or a restore's paths */
    bool has_links;   /* a restore has made one */
    trm_err *err;
} transfer;

static uint8_t piece[BLOCK_BYTES];

static void name_store(char out[TRM_TASK_STATE_PATH_BYTES], const trm_task_state_file *state, uint64_t number)
{
    char suffix[32];
    snprintf(suffix, sizeof suffix, ".%016" PRIx64 ".files", number);
    trm_task_state_path(state, out, suffix);
}

static void remove_store(const trm_task_state_file *state, uint64_t number)
{
    char path[TRM_TASK_STATE_PATH_BYTES];
    name_store(path, state, number);
    state->fs->ops->remove(state->fs, path, NULL);
}

static trm_status open_store(transfer *it, uint64_t number, int flags)
{
    char path[TRM_TASK_STATE_PATH_BYTES];
    name_store(path, it->state, number);
    return it->state->fs->ops->open(it->state->fs, path, flags, &it->store, it->err);
}

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the list of the task's files");
}

static uint64_t key_of(const char *relative)
{
    return trm_crc32c(0, relative, strlen(relative)) + 1ull;
}

static void forget_blocks(trm_saved_files *self)
{
    TRM_FOR_EACH (of_file, &self->blocks)
        TRM_VEC_CLOSE(of_file);
    TRM_VEC_RESET(&self->blocks);
}

/* ---- Saving the kept files ---- */

static trm_status begin_store(transfer *it)
{
    trm_saved_files *self = it->self;
    char path[TRM_TASK_STATE_PATH_BYTES];
    forget_blocks(self);
    self->store = trm_clock_entropy() << LAUNCH_BITS | 1ull << LAUNCH_BITS | (it->state->epoch & LAUNCH_MASK);
    self->end = 0;
    name_store(path, it->state, self->store);
    trm_status status = trm_task_state_create(it->state, &it->store, path, it->err);
    return status == TRM_OK ? trm_fs_sync_name(it->state->fs, path, it->err) : status;
}

/* An attempt that has gone on from this one's state may have removed the store. */
static trm_status continue_store(transfer *it)
{
    const trm_saved_files *self = it->self;
    if (!self->store || self->end > 2 * self->live + GARBAGE_BYTES_MIN)
        return TRM_ELOST;
    return open_store(it, self->store, TRM_FS_WRITE);
}

static uint64_t padded(size_t len)
{
    return (len + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
}

/* Makes `known` the block in `piece`. A new one has no length. */
static trm_status store_block(transfer *it, block *known, size_t len)
{
    trm_saved_files *self = it->self;
    const trm_fs_ops *ops = it->store->fs->ops;
    uint64_t hash = trm_key_hash_seeded(piece, len, self->store);
    self->live += padded(len);
    if (known->len == len && known->hash == hash)
        return TRM_OK;
    *known =
        (block){.offset = self->end, .hash = hash, .crc = trm_crc32c(0, piece, len), .len = (uint32_t)len};
    self->end += padded(len);
    trm_status status = ops->write_at(it->store, known->offset, piece, len, it->err);
    if (status != TRM_OK || self->end - it->synced < TRM_FS_UNSYNCED_BYTES_MAX)
        return status;
    it->synced = self->end;
    return ops->sync(it->store, it->err);
}

static trm_status store_blocks(transfer *it, trm_saved_blocks *blocks, int fd, const char *path)
{
    trm_status status = TRM_OK;
    uint64_t bytes = 0;
    size_t count = 0;
    while (status == TRM_OK && bytes % BLOCK_BYTES == 0) {
        ssize_t got = trm_shared_read(fd, piece, sizeof piece, bytes);
        if (got < 0)
            return trm_err_errno(it->err, TRM_EIO, errno, "cannot read the kept file %s", path);
        if (got == 0)
            break;
        if (count == blocks->count)
            TRM_PUSH(blocks, (block){0});
        if (blocks->failed)
            return no_memory(it->err);
        status = store_block(it, &blocks->at[count++], (size_t)got);
        bytes += (uint64_t)got;
    }
    trm_put_varint(&it->self->list, 1 + bytes);
    for (size_t i = 0; i < count; i++) {
        trm_put_varint(&it->self->list, blocks->at[i].offset);
        trm_put_u32(&it->self->list, blocks->at[i].crc);
    }
    return status;
}

static trm_status put_attributes(transfer *it, int fd, const char *path)
{
    struct stat about;
    if (fstat(fd, &about) != 0)
        return trm_err_errno(it->err, TRM_EIO, errno, "cannot read the kept file %s", path);
    trm_file_attributes_put(&about, &it->later);
    return TRM_OK;
}

static trm_status store_file(transfer *it, size_t number, const trm_task_file *file, const char *relative)
{
    trm_saved_files *self = it->self;
    int fd = -1;
    if (number == self->blocks.count)
        TRM_PUSH(&self->blocks, (trm_saved_blocks){0});
    if (self->blocks.failed)
        return no_memory(it->err);
    trm_put_string(&self->list, file->name);
    trm_put_string(&self->list, relative);
    trm_status status = trm_task_file_open(file, &fd, it->err);
    if (status == TRM_ELOST) {
        trm_put_varint(&self->list, 0);
        return TRM_OK;
    }
    if (status != TRM_OK)
        return status;
    status = put_attributes(it, fd, file->path);
    if (status == TRM_OK)
        status = store_blocks(it, &self->blocks.at[number], fd, file->path);
    close(fd);
    return status;
}

static trm_status store_files(transfer *it, const trm_task_files *files, size_t count)
{
    trm_saved_files *self = it->self;
    trm_status status = TRM_OK;
    trm_task_file file;
    it->synced = self->end;
    self->live = 0;
    trm_put_u64(&self->list, self->store);
    trm_put_varint(&self->list, count);
    for (size_t at = 0, number = 0; status == TRM_OK && trm_task_files_next(files, &at, &file); number++)
        status = store_file(it, number, &file, trm_task_dirs_relative(&files->dirs, file.path));
    return status == TRM_OK ? it->store->fs->ops->sync(it->store, it->err) : status;
}

static trm_status store_kept(transfer *it, const trm_task_files *files, size_t count)
{
    trm_saved_files *self = it->self;
    trm_status status = continue_store(it);
    bool is_new = status == TRM_ELOST;
    if (is_new)
        status = begin_store(it);
    if (status == TRM_OK)
        status = store_files(it, files, count);
    if (it->store)
        it->store->fs->ops->close(it->store);
    if (status != TRM_OK && is_new)
        remove_store(it->state, self->store);
    if (status != TRM_OK) /* after a failed sync, the next one would prove nothing */
        self->store = 0;
    return status;
}

/* ---- Noting the other files ---- */

typedef struct survey {
    trm_fs *fs;
    trm_int_map *others, kept;
    unsigned seen;
    size_t top_len;
    char path[PATH_BYTES];
} survey;

static trm_status note_other(const char *name, void *context)
{
    survey *self = context;
    size_t len = strlen(self->path);
    if (++self->seen > OTHERS_MAX)
        return TRM_EOF;
    if (len + 1 + strlen(name) >= sizeof self->path)
        return TRM_OK;
    snprintf(self->path + len, sizeof self->path - len, "/%s", name);
    size_t others = self->others->count;
    uint64_t key = key_of(self->path + self->top_len + 1);
    trm_status status = self->fs->ops->list(self->fs, self->path, note_other, self, NULL);
    bool is_file = status != TRM_OK && status != TRM_EOF && status != TRM_ENOMEM;
    bool is_lost = is_file ? !trm_int_map_get(&self->kept, key) : self->others->count > others;
    if (is_file)
        status = TRM_OK;
    if (is_lost && !trm_int_map_put(self->others, key, 1))
        status = TRM_ENOMEM;
    self->path[len] = 0;
    return status;
}

static bool find_others(trm_int_map *out, const trm_saved_files *self, const trm_task_files *files)
{
    survey all = {.fs = trm_fs_posix(), .others = out, .top_len = strlen(files->dirs.first)};
    snprintf(all.path, sizeof all.path, "%s", files->dirs.first);
    bool is_whole = true;
    trm_task_file file;
    for (size_t at = 0; trm_task_files_next(files, &at, &file);)
        is_whole &= trm_int_map_put(&all.kept, key_of(file.path + all.top_len + 1), 1);
    is_whole &= all.fs->ops->list(all.fs, files->dirs.first, note_other, &all, NULL) != TRM_ENOMEM;
    trm_int_map_close(&all.kept);
    trm_int_pair pair;
    for (size_t at = 0; out->count < OTHERS_MAX && trm_int_map_next(&self->lost, &at, &pair);)
        is_whole &= trm_int_map_put(out, pair.key, 1);
    return is_whole;
}

/* `files` is unfolded. A directory counts if it has such a file. */
static bool put_others(trm_saved_files *self, const trm_task_files *files)
{
    trm_int_map others = {0};
    trm_int_pair pair;
    trm_own_calls_pause(true); /* or the listing would fetch the launch directory */
    bool is_whole = files->is_automatic || find_others(&others, self, files);
    trm_own_calls_pause(false);
    trm_put_varint(&self->list, others.count);
    for (size_t at = 0; trm_int_map_next(&others, &at, &pair);)
        trm_put_u32(&self->list, (uint32_t)(pair.key - 1));
    trm_int_map_close(&others);
    return is_whole && trm_writer_ok(&self->list);
}

/* ---- A save ---- */

static bool is_own_dir(const trm_task_files *files, const char *path)
{
    return files->dirs.first && strcmp(path, files->dirs.first) == 0;
}

static trm_status count_files(const trm_task_files *files, size_t *count, trm_err *err)
{
    trm_task_file file;
    for (size_t at = 0; trm_task_files_next(files, &at, &file); ++*count) {
        const char *relative = trm_task_dirs_relative(&files->dirs, file.path);
        bool is_inside = relative ? !trm_kept_name_fault(relative) : is_own_dir(files, file.path);
        if (!is_inside || files->dirs.entered > 1)
            return trm_err_set(
                err, TRM_EREFUSED,
                "trm_save cannot store the kept file %.600s: call trm_enter_dir once, and keep "
                "only files in that directory",
                file.path);
    }
    return TRM_OK;
}

static bool put_last_part(transfer *it, const trm_task_files *files)
{
    trm_saved_files *self = it->self;
    trm_task_file file;
    trm_put_u64(&self->list, self->has_confirmed ? self->spared : self->listed);
    if (it->later.len)
        trm_put_bytes(&self->list, it->later.data, it->later.len);
    bool is_whole = trm_saved_tree_put_removals(files, &self->list);
    for (size_t at = 0; !files->is_automatic && trm_task_files_next(files, &at, &file);) {
        if (!trm_kept_is_folder(&file))
            continue;
        trm_put_string(&self->list, file.name);
        trm_put_string(&self->list, file.path + strlen(files->dirs.first));
        trm_saved_tree_put(files, file.path, &self->list);
    }
    if (files->is_automatic)
        trm_saved_tree_put(files, files->dirs.first, &self->list);
    return is_whole && trm_writer_ok(&it->later) && trm_writer_ok(&self->list);
}

static trm_status store_unfolded(transfer *it, const trm_task_files *all)
{
    size_t count = 0;
    trm_status status = count_files(all, &count, it->err);
    if (status != TRM_OK || count)
        return status == TRM_OK ? store_kept(it, all, count) : status;
    trm_put_u64(&it->self->list, 0);
    trm_put_varint(&it->self->list, 0);
    return TRM_OK;
}

trm_status trm_saved_files_store(trm_saved_files *self, const trm_task_files *files,
                                 const trm_task_state_file *state, trm_err *err)
{
    transfer it = {.self = self, .state = state, .err = err};
    trm_task_files all;
    trm_writer_reset(&self->list);
    trm_status status = count_files(files, &(size_t){0}, err);
    if (status != TRM_OK || !files->dirs.first)
        return status;
    status = trm_kept_folders_unfold(&all, files, err);
    if (status == TRM_OK)
        status = store_unfolded(&it, &all);
    if (status == TRM_OK && !(put_others(self, &all) && put_last_part(&it, files)))
        status = no_memory(err);
    trm_writer_close(&all.text);
    trm_writer_close(&it.later);
    return status;
}

void trm_saved_files_confirm(trm_saved_files *self, const trm_task_state_file *state)
{
    /* Another attempt of this launch may be about to save a state that lists its store. */
    bool may_be_in_use = !self->has_confirmed && ((self->listed ^ state->epoch) & LAUNCH_MASK) == 0;
    if (self->listed && self->listed != self->store && !may_be_in_use)
        remove_store(state, self->listed);
    if (!self->has_confirmed) {
        if (self->spared) /* two attempts have gone on since */
            remove_store(state, self->spared);
        self->spared = self->listed;
    }
    self->listed = self->store;
    self->has_confirmed = true;
}

/* ---- A restore ---- */

static trm_status damaged(const transfer *it)
{
    char path[TRM_TASK_STATE_PATH_BYTES];
    name_store(path, it->state, it->self->listed);
    return trm_err_set(it->err, TRM_ECORRUPT, "%.300s is damaged or missing", path);
}

static trm_status restore_blocks(transfer *it, trm_file *to, uint64_t bytes, trm_reader *in)
{
    const trm_fs_ops *ops = to->fs->ops;
    trm_status status = TRM_OK;
    for (uint64_t at = 0; at < bytes && status == TRM_OK; at += BLOCK_BYTES) {
        size_t len = bytes - at < BLOCK_BYTES ? (size_t)(bytes - at) : BLOCK_BYTES, got = 0;
        uint64_t offset = trm_get_varint_max(in, INT64_MAX - BLOCK_BYTES);
        uint32_t crc = trm_get_u32(in);
        status = ops->read_at(it->store, offset, piece, len, &got, it->err);
        if (status == TRM_OK && (!trm_reader_ok(in) || got != len || trm_crc32c(0, piece, len) != crc))
            return damaged(it);
        if (status == TRM_OK)
            status = ops->write_at(to, at, piece, len, it->err);
    }
    return status;
}

static trm_status write_file(transfer *it, char *path, uint64_t bytes, trm_reader *in)
{
    trm_fs *fs = it->state->fs;
    trm_file *to;
    char *slash = strrchr(path, '/');
    *slash = 0;
    trm_status status = trm_fs_make_dirs(fs, path, TRM_FS_SHARED, it->err);
    *slash = '/';
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_SHARED, &to, it->err);
    if (status != TRM_OK)
        return status;
    status = restore_blocks(it, to, bytes, in);
    fs->ops->close(to);
    /* The watcher sees this call, and then notices if a cleaner takes the file. */
    if (status == TRM_OK && truncate(path, (off_t)bytes) != 0)
        return trm_err_errno(it->err, TRM_EIO, errno, "cannot restore %s", path);
    return status;
}

static trm_status restore_file(transfer *it, trm_task_files *files, trm_reader *in)
{
    char name[TRM_KEPT_NAME_BYTES], relative[TRM_KEPT_NAME_BYTES], path[PATH_BYTES];
    trm_task_file added;
    trm_get_string(in, name, sizeof name);
    trm_get_string(in, relative, sizeof relative);
    uint64_t size = trm_get_varint(in);
    if (!trm_reader_ok(in) || trm_kept_name_fault(name) || trm_kept_name_fault(relative))
        return damaged(it);
    trm_fs_path(path, "%s/%s", files->dirs.first, relative);
    trm_status status = trm_task_files_add(files, &added, path, name, it->err);
    if (size)
        trm_put_bytes(&it->later, path, strlen(path) + 1);
    return status == TRM_OK && size ? write_file(it, path, size - 1, in) : status;
}

static trm_status restore_kept(transfer *it, trm_task_files *files, trm_reader *in)
{
    uint64_t count = trm_get_varint_max(in, TRM_KEPT_FILES_MAX);
    if (!count)
        return TRM_OK;
    trm_status status = open_store(it, it->self->listed, TRM_FS_READ);
    if (status != TRM_OK)
        return status == TRM_ELOST ? damaged(it) : status;
    for (; count > 0 && status == TRM_OK; count--)
        status = restore_file(it, files, in);
    it->store->fs->ops->close(it->store);
    return status;
}

static trm_status restore_others(transfer *it, trm_reader *in)
{
    for (uint64_t left = trm_get_varint_max(in, OTHERS_MAX); left > 0; left--)
        if (!trm_int_map_put(&it->self->lost, trm_get_u32(in) + 1ull, 1))
            return no_memory(it->err);
    return TRM_OK;
}

static trm_status restore_attributes(transfer *it, trm_reader *in)
{
    if (!trm_writer_ok(&it->later))
        return no_memory(it->err);
    for (size_t at = 0; at < it->later.len; at += strlen((const char *)it->later.data + at) + 1) {
        const char *path = (const char *)it->later.data + at;
        struct stat about;
        trm_file_attributes_get(&about, in);
        if (!trm_reader_ok(in))
            return damaged(it);
        trm_file_give_attributes(path, &about); /* some file systems have none */
    }
    return TRM_OK;
}

/* Restores a kept directory, or an entry of saved_tree.h. */
static trm_status restore_folder(transfer *it, trm_task_files *files, trm_reader *in)
{
    char name[TRM_KEPT_NAME_BYTES], below[TRM_KEPT_NAME_BYTES + 1], path[PATH_BYTES], target[PATH_BYTES] = "";
    trm_task_file added;
    trm_get_string(in, name, sizeof name);
    trm_get_string(in, below, sizeof below);
    if (trm_reader_ok(in) && !name[0])
        trm_get_string(in, target, sizeof target);
    bool is_outside = trm_reader_ok(in) && strcmp(name, TRM_SAVED_REMOVAL_OUTSIDE) == 0;
    bool is_removal = is_outside || (trm_reader_ok(in) && strcmp(name, TRM_SAVED_REMOVAL) == 0);
    bool is_kept = trm_reader_ok(in) && name[0] && !is_removal;
    if (!trm_reader_ok(in) || (is_kept && trm_kept_name_fault(name)))
        return damaged(it);
    if ((below[0] || !is_kept) && (below[0] != '/' || trm_kept_name_fault(below + 1)))
        return damaged(it);
    const char *root = trm_kept_mirror_root(files);
    trm_fs_path(path, "%s%s", is_outside ? root : files->dirs.first, below);
    if (is_removal && it->has_links) /* it could lead out of the directory */
        return damaged(it);
    if (is_removal && root[0])
        trm_saved_tree_remove(path);
    if (is_removal)
        return TRM_OK;
    it->has_links |= target[0] != 0;
    if (target[0])
        return trm_saved_tree_link(path, target, it->err);
    trm_status status = trm_fs_make_dirs(it->state->fs, path, TRM_FS_SHARED, it->err);
    return status == TRM_OK && is_kept ? trm_task_files_add(files, &added, path, name, it->err) : status;
}

static trm_status restore_last_part(transfer *it, trm_task_files *files, trm_reader *in)
{
    it->self->spared = trm_get_u64(in);
    trm_status status = restore_attributes(it, in);
    while (status == TRM_OK && trm_reader_ok(in) && trm_reader_left(in))
        status = restore_folder(it, files, in);
    return status;
}

trm_status trm_saved_files_restore(trm_saved_files *self, trm_task_files *files,
                                   const trm_task_state_file *state, trm_err *err)
{
    transfer it = {.self = self, .state = state, .err = err};
    trm_reader in;
    assert(files->dirs.first && !self->store);
    trm_reader_init(&in, self->list.data, self->list.len);
    self->listed = trm_get_u64(&in);
    trm_status status = restore_kept(&it, files, &in);
    if (status == TRM_OK)
        status = restore_others(&it, &in);
    if (status == TRM_OK && trm_reader_ok(&in) && trm_reader_left(&in))
        status = restore_last_part(&it, files, &in);
    trm_writer_close(&it.later);
    return status != TRM_OK || trm_reader_done(&in) ? status : damaged(&it);
}

bool trm_saved_files_lack(const trm_saved_files *self, const trm_task_files *files, const char *path)
{
    const char *relative = trm_task_dirs_relative(&files->dirs, path);
    return relative ? trm_int_map_get(&self->lost, key_of(relative))
                    : is_own_dir(files, path) && self->lost.count;
}

uint32_t trm_saved_files_digest(const trm_saved_files *self)
{
    char name[TRM_KEPT_NAME_BYTES];
    uint32_t digest = 0;
    trm_reader in;
    trm_reader_init(&in, self->list.data, self->list.len);
    trm_get_u64(&in);
    for (uint64_t left = trm_get_varint_max(&in, TRM_KEPT_FILES_MAX); left > 0; left--) {
        trm_get_string(&in, name, sizeof name);
        trm_get_string(&in, name, sizeof name);
        uint64_t size = trm_get_varint(&in);
        for (uint64_t at = 1; at < size && trm_reader_ok(&in); at += BLOCK_BYTES) {
            trm_get_varint(&in);
            digest = trm_crc32c(digest, &(uint32_t){trm_get_u32(&in)}, sizeof(uint32_t));
        }
    }
    return digest;
}

void trm_saved_files_close(trm_saved_files *self)
{
    if (!self->list.capacity) /* most attempts have neither saved nor restored files */
        return;
    forget_blocks(self);
    TRM_VEC_CLOSE(&self->blocks);
    trm_writer_close(&self->list);
    trm_int_map_close(&self->lost);
    *self = (trm_saved_files){0};
}
