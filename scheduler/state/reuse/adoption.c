/* See adoption.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/adoption.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"

#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define FLUSH_BYTES (1u << 20)

typedef struct adoption {
    const trm_reuse_dir *dir;
    const trm_reuse_tasks *present;
    trm_reuse_tasks source; /* a task whose result cannot be adopted loses its file */
    trm_adopted *counts;
    trm_entry entry;
    trm_file *in, *out;
    uint32_t in_number; /* as in trm_reuse_task */
    trm_writer pending;
    uint64_t written, synced;
    trm_err *err;
} adoption;

/* The user's word on another version says nothing about places, unless the job has .by_content. Work that has
 * moved then keeps its old place, so that the next launch asks. */
static trm_task_key adopted_key(const adoption *self, uint32_t task, uint64_t old_place)
{
    trm_task_key key = self->present->keys[task];
    if (key.place && self->source.version != self->present->version)
        key.place = old_place;
    return key;
}

/* ---- Results ---- */

static bool read_result(adoption *self, uint32_t task)
{
    char path[PATH_BYTES];
    trm_fs *fs = self->dir->fs;
    const trm_reuse_task *at = &self->source.at[task];
    if (at->file != self->in_number) {
        if (self->in)
            fs->ops->close(self->in);
        self->in = NULL;
        self->in_number = at->file;
        trm_reuse_path(path, self->dir, TRM_RESULTS_PATH, self->source.version,
                       trm_reuse_tasks_file(&self->source, task));
        fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &self->in, NULL);
    }
    return self->in && trm_entry_read(&self->entry, self->in, at->offset, NULL) == TRM_OK;
}

static trm_status share_kept_files(const adoption *self)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    if (self->source.version == self->present->version)
        return TRM_OK;
    trm_reader_init(&in, self->entry.body.kept.data, self->entry.body.kept.len);
    while (status == TRM_OK && trm_kept_file_next(&file, &in)) {
        trm_reuse_kept_path(from, self->dir, self->source.version, self->entry.head.key, &file);
        trm_reuse_kept_path(to, self->dir, self->present->version, self->entry.head.key, &file);
        status = trm_reuse_share_file(self->dir->fs, from, to, self->err);
    }
    return status;
}

static trm_status flush(adoption *self, bool is_last)
{
    const trm_fs_ops *ops = self->dir->fs->ops;
    if (!trm_writer_ok(&self->pending))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to adopt a result");
    trm_status status =
        ops->write_at(self->out, self->written, self->pending.data, self->pending.len, self->err);
    self->written += self->pending.len;
    trm_writer_reset(&self->pending);
    if (status != TRM_OK || (!is_last && self->written - self->synced < TRM_FS_UNSYNCED_BYTES_MAX))
        return status;
    self->synced = self->written;
    return ops->sync(self->out, self->err);
}

static trm_status adopt_result(adoption *self, uint32_t task)
{
    uint8_t bytes[TRM_ENTRY_HEAD_BYTES];
    trm_status status = read_result(self, task) ? share_kept_files(self) : TRM_ELOST;
    if (status == TRM_ELOST)
        self->source.at[task].file = 0;
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;

    trm_entry_head head = self->entry.head;
    self->counts->results++;
    head.place = adopted_key(self, task, head.place).place;
    head.job = 0;
    head.flags |= TRM_ENTRY_ADOPTED;
    trm_entry_head_encode(&head, bytes);
    trm_put_bytes(&self->pending, bytes, sizeof bytes);
    trm_put_bytes(&self->pending, self->entry.bytes.data, head.len);
    return self->pending.len < FLUSH_BYTES ? TRM_OK : flush(self, false);
}

static int compare_places(const void *one, const void *other, void *context)
{
    const trm_reuse_task *all = context, *a = &all[*(const uint32_t *)one],
                         *b = &all[*(const uint32_t *)other];
    if (a->file != b->file)
        return a->file < b->file ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* Reads each file from its start to its end. */
static trm_status write_results(adoption *self)
{
    uint32_t *tasks = malloc((self->source.found + 1ul) * sizeof *tasks), count = 0;
    if (!tasks)
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to adopt %u results", self->source.found);
    for (uint32_t task = 0; task < self->source.count; task++)
        if (self->source.at[task].file && !self->present->at[task].file)
            tasks[count++] = task;
    qsort_r(tasks, count, sizeof *tasks, compare_places, self->source.at);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < count && status == TRM_OK; i++)
        status = adopt_result(self, tasks[i]);
    free(tasks);
    return status == TRM_OK ? flush(self, true) : status;
}

static trm_status adopt_results(adoption *self)
{
    char path[PATH_BYTES], aside[PATH_BYTES];
    trm_fs *fs = self->dir->fs;
    uint64_t id = (uint32_t)trm_clock_entropy() | 1;
    trm_reuse_path(path, self->dir, TRM_RESULTS_PATH, self->present->version, id);
    trm_reuse_path(aside, self->dir, TRM_VERSION_DIR "/adopted.%" PRIx64 ".new", self->present->version, id);
    trm_status status = fs->ops->open(
        fs, aside, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE | TRM_FS_SHARED, &self->out, self->err);
    if (status != TRM_OK)
        return status == TRM_AGAIN ? TRM_EIO : status;
    status = write_results(self);
    fs->ops->close(self->out);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, path, self->err);
    if (status == TRM_OK)
        return trm_fs_sync_name(fs, path, self->err);
    fs->ops->remove(fs, aside, NULL);
    return status;
}

/* ---- States ---- */

static trm_status adopt_state_file(void *context, uint32_t task, const char *name, uint64_t place,
                                   const char *suffix)
{
    adoption *self = context;
    const trm_reuse_task *has = &self->present->at[task];
    char from[PATH_BYTES], to[PATH_BYTES], own[TRM_STATE_KEY_BYTES];
    if (has->file || has->has_state || self->source.at[task].file || strstr(suffix, ".new"))
        return TRM_OK;
    trm_task_key key = adopted_key(self, task, place);
    trm_reuse_state_name(own, &key);
    trm_reuse_path(from, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME "/%s", self->source.version,
                   name);
    trm_reuse_path(to, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME "/%s%s", self->present->version,
                   own, suffix);
    if (strcmp(from, to) == 0) /* the listing has met what this has just made */
        return TRM_OK;
    trm_status status = trm_reuse_share_file(self->dir->fs, from, to, self->err);
    if (status == TRM_OK && !*suffix)
        self->counts->states++;
    return status == TRM_ELOST ? TRM_OK : status;
}

trm_status trm_adopt(trm_adopted *out, const trm_reuse_tasks *present, uint64_t from_version, trm_err *err)
{
    adoption self = {.dir = present->dir, .present = present, .counts = out, .err = err};
    self.source = (trm_reuse_tasks){.dir = present->dir,
                                    .version = from_version,
                                    .keys = present->keys,
                                    .count = present->count,
                                    .ignores_places = true};
    *out = (trm_adopted){0};
    trm_status status = trm_reuse_tasks_scan(&self.source, NULL, err);
    if (status == TRM_OK)
        status = adopt_results(&self);
    if (status == TRM_OK)
        status = trm_reuse_tasks_visit_states(&self.source, adopt_state_file, &self, err);
    if (self.in)
        self.dir->fs->ops->close(self.in);
    trm_writer_close(&self.pending);
    trm_writer_close(&self.entry.bytes);
    trm_reuse_tasks_close(&self.source);
    return status;
}
