/* See kept_moves.h. */
#include "scheduler/state/kept_moves.h"

#include "jobs/model/results/kept_files.h"
#include "jobs/model/names.h"
#include "jobs/queue/queue_result.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"
#include "runtime/os/parallel.h"
#include "scheduler/state/state_replace.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

typedef struct moves {
    trm_fs *fs;
    const char *output_dir;
    uint64_t *moved;
    uint32_t count;
    trm_kept_list *list;
    char attempts[PATH_BYTES], gathered[PATH_BYTES], published[PATH_BYTES];
    trm_writer folders;         /* paths, each with its zero byte */
    TRM_VEC(size_t) folders_at; /* where each begins */
} moves;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory to publish the kept files");
}

static trm_status find(const moves *self, const char *path, bool *is_there, trm_err *err)
{
    trm_status status = trm_fs_find(self->fs, path, err);
    *is_there = status == TRM_OK;
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status check_file(const moves *self, const char *dir, const trm_kept_file *file, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs_path(path, "%s/%s", dir, file->name);
    trm_status status = trm_fs_check_size(self->fs, path, file->bytes, err);
    if (status != TRM_ELOST)
        return status;
    return trm_err_set(err, TRM_EOUTPUT,
                       "the kept file '%.400s' was complete and has been removed since: remove '%.400s' to "
                       "start again",
                       file->name, self->output_dir);
}

/* ---- Gathering ---- */

/* sync_folders makes them durable. */
static trm_status make_folders(const moves *self, char *path, trm_err *err)
{
    trm_status status = TRM_OK;
    for (char *end = path + strlen(self->gathered); end && status == TRM_OK; end = strchr(end + 1, '/')) {
        *end = 0;
        status = self->fs->ops->make_dir(self->fs, path, TRM_FS_SHARED, err);
        *end = '/';
        if (status == TRM_AGAIN)
            status = TRM_OK;
    }
    return status;
}

static trm_status gather_file(const moves *self, const char *from, const trm_kept_file *file, trm_err *err)
{
    char to[PATH_BYTES];
    trm_fs_path(to, "%s/%s", self->gathered, file->name);
    trm_status status = self->fs->ops->rename(self->fs, from, to, err);
    if (status != TRM_ELOST)
        return status;
    status = make_folders(self, to, err);
    if (status == TRM_OK)
        status = self->fs->ops->rename(self->fs, from, to, err);
    return status == TRM_ELOST ? check_file(self, self->gathered, file, err) : status;
}

static trm_status gather_list(void *context, uint32_t index, trm_err *err)
{
    const moves *self = context;
    char from[PATH_BYTES];
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, self->list[index].bytes, self->list[index].len);
    for (uint32_t number = 0; status == TRM_OK && trm_kept_file_next(&file, &in); number++) {
        status = trm_kept_attempt_name(&self->list[index], from, sizeof from, self->output_dir, number, err);
        if (status == TRM_OK)
            status = gather_file(self, from, &file, err);
        __atomic_fetch_add(self->moved, 1, __ATOMIC_RELAXED);
    }
    return status;
}

/* ---- Syncing ---- */

static bool note_folders(moves *self, trm_int_map *seen, const char *name)
{
    for (const char *end = strchr(name, '/'); end; end = strchr(end + 1, '/')) {
        trm_queue_key hash = {{0}};
        trm_queue_key_add(&hash, name, (size_t)(end - name));
        if (trm_int_map_get(seen, hash.half[0] | 1))
            continue;
        if (!trm_int_map_put(seen, hash.half[0] | 1, 1))
            return false;
        TRM_PUSH(&self->folders_at, self->folders.len);
        trm_put_bytes(&self->folders, name, (size_t)(end - name));
        trm_put_u8(&self->folders, 0);
    }
    return trm_writer_ok(&self->folders) && !self->folders_at.failed;
}

static bool list_folders(moves *self)
{
    trm_int_map seen = {0};
    bool is_whole = true;
    for (uint32_t i = 0; i < self->count && is_whole; i++) {
        trm_kept_file file;
        trm_reader in;
        trm_reader_init(&in, self->list[i].bytes, self->list[i].len);
        while (is_whole && trm_kept_file_next(&file, &in))
            is_whole = note_folders(self, &seen, file.name);
    }
    trm_int_map_close(&seen);
    return is_whole;
}

static trm_status sync_folder(void *context, uint32_t index, trm_err *err)
{
    const moves *self = context;
    const char *name = (const char *)self->folders.data + self->folders_at.at[index];
    char path[PATH_BYTES];
    __atomic_fetch_add(self->moved, 1, __ATOMIC_RELAXED);
    return self->fs->ops->sync_dir(self->fs, trm_fs_path(path, "%s/%s", self->gathered, name), err);
}

static trm_status sync_folders(moves *self, trm_err *err)
{
    if (!list_folders(self))
        return no_memory(err);
    trm_status status = trm_parallel((uint32_t)self->folders_at.count, sync_folder, self, err);
    return status == TRM_OK ? self->fs->ops->sync_dir(self->fs, self->gathered, err) : status;
}

static trm_status move_all(moves *self, trm_err *err)
{
    trm_status status = trm_parallel(self->count, gather_list, self, err);
    if (status == TRM_OK)
        status = sync_folders(self, err);
    return status == TRM_OK ? self->fs->ops->rename(self->fs, self->gathered, self->published, err) : status;
}

/* ---- If OUT/_files exists ---- */

static trm_status check_list(void *context, uint32_t index, trm_err *err)
{
    const moves *self = context;
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, self->list[index].bytes, self->list[index].len);
    while (status == TRM_OK && trm_kept_file_next(&file, &in)) {
        status = check_file(self, self->published, &file, err);
        __atomic_fetch_add(self->moved, 1, __ATOMIC_RELAXED);
    }
    return status;
}

/* It is this job's only if the first file is no longer in either of its earlier places. */
static trm_status check_published(moves *self, trm_err *err)
{
    char path[PATH_BYTES];
    bool is_waiting = false, is_gathered = false;
    trm_kept_file first;
    trm_reader in;
    trm_reader_init(&in, self->list->bytes, self->list->len);
    trm_kept_file_next(&first, &in);
    trm_status status = trm_kept_attempt_name(self->list, path, sizeof path, self->output_dir, 0, err);
    if (status == TRM_OK)
        status = find(self, path, &is_waiting, err);
    if (status == TRM_OK)
        status = find(self, trm_fs_path(path, "%s/%s", self->gathered, first.name), &is_gathered, err);
    if (status != TRM_OK)
        return status;
    if (is_waiting || is_gathered)
        return trm_replace_in_the_way(self->published, err);
    return trm_parallel(self->count, check_list, self, err);
}

/* ---- All of it ---- */

static trm_status publish(moves *self, trm_err *err)
{
    bool is_there = false;
    trm_fs_path(self->published, "%s/" TRM_KEPT_NAME, self->output_dir);
    trm_fs_path(self->attempts, "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME, self->output_dir);
    trm_status status =
        trm_fs_check_path(trm_fs_path(self->gathered, "%s/" TRM_KEPT_NAME, self->attempts), TRM_EOUTPUT, err);
    if (status != TRM_OK)
        return status;
    trm_fs_refresh(self->fs, self->output_dir, NULL);
    trm_fs_refresh(self->fs, self->attempts, NULL);
    status = find(self, self->published, &is_there, err);
    if (status == TRM_OK)
        status = is_there ? check_published(self, err) : move_all(self, err);
    return status == TRM_OK ? self->fs->ops->sync_dir(self->fs, self->output_dir, err) : status;
}

trm_status trm_kept_publish(const trm_writer *lists, trm_fs *fs, const char *output_dir, uint64_t *moved,
                            trm_err *err)
{
    trm_reader in;
    trm_reader_init(&in, lists->data, lists->len);
    moves self = {.fs = fs, .output_dir = output_dir, .moved = moved, .count = (uint32_t)trm_get_varint(&in)};
    if (!self.count)
        return TRM_OK;
    self.list = malloc(self.count * sizeof *self.list);
    if (!self.list)
        return no_memory(err);
    for (uint32_t i = 0; i < self.count; i++)
        trm_kept_list_decode(&self.list[i], &in);
    assert(trm_reader_done(&in));
    trm_status status = publish(&self, err);
    trm_writer_close(&self.folders);
    TRM_VEC_CLOSE(&self.folders_at);
    free(self.list);
    return status;
}

static void put_list(const trm_kept_list *list, trm_json *json)
{
    char name[sizeof TRM_KEPT_NAME + TRM_KEPT_NAME_BYTES];
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, list->bytes, list->len);
    while (trm_kept_file_next(&file, &in)) {
        snprintf(name, sizeof name, TRM_KEPT_NAME "/%s", file.name);
        trm_json_object(json, NULL);
        trm_json_string(json, "name", name);
        trm_json_u64(json, "bytes", file.bytes);
        trm_json_crc(json, "crc32c", file.crc);
        trm_json_close(json);
    }
}

void trm_kept_put_json(const trm_writer *lists, trm_json *json)
{
    trm_reader in;
    trm_reader_init(&in, lists->data, lists->len);
    uint64_t count = trm_get_varint(&in);
    if (!count)
        return;
    trm_json_list(json, "kept_files");
    for (trm_kept_list list; count > 0; count--) {
        trm_kept_list_decode(&list, &in);
        put_list(&list, json);
    }
    trm_json_close(json);
}
