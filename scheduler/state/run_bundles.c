/* See run_bundles.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/run_bundles.h"

#include "jobs/model/names.h"
#include "runtime/base/frame.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES 12ul
#define ENTRY_BYTES 12ul
#define BATCH_RUNS_MAX 4096u

/* The runs of one stage, by task. */
typedef struct share {
    trm_bundle_work *of;
    trm_transfer *run;
    size_t count;
    char top[TRM_FS_PATH_BYTES_MAX + 32], dir[TRM_FS_PATH_BYTES_MAX + 48];
    trm_file *file;
    uint64_t bundle, offset;
} share;

static int compare_tasks(const void *one, const void *other)
{
    const trm_transfer *a = one, *b = other;
    return (a->task > b->task) - (a->task < b->task);
}

static trm_status no_memory(trm_bundle_work *self)
{
    return trm_err_set(&self->err, TRM_ENOMEM, "the leader is out of memory");
}

static void for_each_stage(trm_bundle_work *self, trm_status (*visit)(share *stage))
{
    size_t count;
    share stage = {.of = self, .run = trm_bundle_runs(self, &count)};
    self->status = trm_writer_ok(&self->runs) && trm_writer_ok(&self->bytes) ? TRM_OK : no_memory(self);
    if (count)
        qsort(stage.run, count, sizeof *stage.run, compare_tasks);
    trm_fs_path(stage.top, "%s/" TRM_CHECKPOINT_NAME, self->state_dir);
    for (; count && self->status == TRM_OK; count -= stage.count, stage.run += stage.count) {
        stage.count = 1;
        while (stage.count < count && stage.run[stage.count].stage == stage.run->stage)
            stage.count++;
        trm_fs_path(stage.dir, "%s/%u", stage.top, stage.run->stage);
        self->status = visit(&stage);
    }
}

static trm_status open_bundle(share *self, uint64_t bundle, int flags)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/" TRM_BUNDLE_NAME "%" PRIu64, self->dir, bundle);
    self->bundle = bundle;
    self->offset = 0;
    return self->of->fs->ops->open(self->of->fs, path, flags, &self->file, &self->of->err);
}

static void destroy(trm_work *work)
{
    trm_bundle_work *self = (trm_bundle_work *)work;
    trm_writer_close(&self->runs);
    trm_writer_close(&self->bytes);
    free(self);
}

static trm_bundle_work *create(void (*run)(trm_work *), trm_fs *fs, const char *state_dir)
{
    trm_bundle_work *self = malloc(sizeof *self);
    if (self)
        *self = (trm_bundle_work){.work = {.run = run, .destroy = destroy}, .fs = fs, .state_dir = state_dir};
    return self;
}

/* ---- Appending ---- */

static void encode_batch(const trm_transfer *run, size_t count, const uint8_t *bytes, trm_writer *out)
{
    size_t begin = trm_frame_begin(out, TRM_FRAME_BUNDLE);
    trm_put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        trm_put_u32(out, run[i].task);
        trm_put_u32(out, run[i].attempt);
        trm_put_u32(out, run[i].place.bytes);
    }
    trm_frame_end(out, begin);
    for (size_t i = 0; i < count; i++)
        trm_put_bytes(out, bytes + run[i].place.offset, run[i].place.bytes);
}

static trm_status write_batches(const share *self)
{
    const trm_fs_ops *ops = self->of->fs->ops;
    trm_writer out = {0};
    for (size_t i = 0; i < self->count; i += BATCH_RUNS_MAX) {
        size_t left = self->count - i;
        encode_batch(self->run + i, left < BATCH_RUNS_MAX ? left : BATCH_RUNS_MAX, self->of->bytes.data,
                     &out);
    }
    trm_status status = trm_writer_ok(&out) ? TRM_OK : no_memory(self->of);
    if (status == TRM_OK)
        status = ops->write_at(self->file, self->offset, out.data, out.len, &self->of->err);
    if (status == TRM_OK)
        status = ops->sync(self->file, &self->of->err);
    if (status != TRM_OK) /* the job may need the space */
        ops->truncate(self->file, self->offset, NULL);
    trm_writer_close(&out);
    return status;
}

/* Unlike trm_fs_make_dirs, this cannot bring back a state directory that the user has removed. */
static trm_status create_bundle(share *self)
{
    trm_status status = trm_fs_make_dir(self->of->fs, self->top, 0, &self->of->err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = trm_fs_make_dir(self->of->fs, self->dir, 0, &self->of->err);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = open_bundle(self, self->of->bundle, TRM_FS_WRITE | TRM_FS_CREATE);
    return status;
}

static trm_status append_stage(share *self)
{
    trm_fs *fs = self->of->fs;
    trm_status status = open_bundle(self, self->of->bundle, TRM_FS_WRITE);
    if (status == TRM_ELOST)
        status = create_bundle(self);
    if (status != TRM_OK)
        return status;
    status = fs->ops->size(self->file, &self->offset, &self->of->err);
    if (status == TRM_OK)
        status = write_batches(self);
    fs->ops->close(self->file);
    return status == TRM_OK && !self->offset ? fs->ops->sync_dir(fs, self->dir, &self->of->err) : status;
}

static void append(trm_work *work)
{
    for_each_stage((trm_bundle_work *)work, append_stage);
}

trm_bundle_work *trm_bundle_append_create(trm_fs *fs, const char *state_dir)
{
    return create(append, fs, state_dir);
}

void trm_bundle_append_add(trm_bundle_work *self, const trm_transferred *answer)
{
    trm_transfer run = answer->of;
    run.place = (trm_bundle_place){.offset = self->bytes.len, .bytes = (uint32_t)answer->run_len};
    trm_put_bytes(&self->runs, &run, sizeof run);
    trm_put_bytes(&self->bytes, answer->run, answer->run_len);
}

/* ---- Searching ---- */

/* A run is saved again only while no copy has been recorded, so the last copy is the one that was synced. */
static void take_entry(share *self, const uint8_t *entry)
{
    trm_bundle_place place = {self->bundle, self->offset, trm_load_u32(entry + 8)};
    trm_transfer *run = bsearch(&(trm_transfer){.task = trm_load_u32(entry)}, self->run, self->count,
                                sizeof *run, compare_tasks);
    self->offset += place.bytes;
    bool is_wanted = run && run->attempt == trm_load_u32(entry + 4) && place.bytes <= TRM_BUNDLED_BYTES_MAX;
    if (is_wanted && place.bundle >= run->place.bundle)
        run->place = place;
}

static trm_status read_exactly(share *self, uint8_t *out, size_t len)
{
    size_t got = 0;
    trm_status status = self->of->fs->ops->read_at(self->file, self->offset, out, len, &got, &self->of->err);
    self->offset += len;
    return status == TRM_OK && got < len ? TRM_EOF : status;
}

/* TRM_EOF: there is no further sound batch. */
static trm_status read_batch(share *self)
{
    uint8_t head[HEAD_BYTES + BATCH_RUNS_MAX * ENTRY_BYTES + sizeof(uint32_t)];
    trm_status status = read_exactly(self, head, HEAD_BYTES);
    if (status != TRM_OK)
        return status;
    size_t count = trm_load_u32(head + 8), len = HEAD_BYTES + count * ENTRY_BYTES;
    if (!trm_frame_has_magic(TRM_FRAME_BUNDLE, head, HEAD_BYTES) || count > BATCH_RUNS_MAX)
        return TRM_EOF;
    status = read_exactly(self, head + HEAD_BYTES, len - HEAD_BYTES + sizeof(uint32_t));
    if (status != TRM_OK)
        return status;
    trm_reader body;
    if (trm_frame_open(&body, NULL, TRM_FRAME_BUNDLE, head, len + TRM_FRAME_END_BYTES, NULL) != TRM_OK)
        return TRM_EOF;
    for (size_t at = HEAD_BYTES; at < len; at += ENTRY_BYTES)
        take_entry(self, head + at);
    return TRM_OK;
}

static trm_status search_file(const char *name, void *context)
{
    share *self = context;
    if (strncmp(name, TRM_BUNDLE_NAME, strlen(TRM_BUNDLE_NAME)) != 0)
        return TRM_OK;
    trm_status status =
        open_bundle(self, strtoull(name + strlen(TRM_BUNDLE_NAME), NULL, 10), TRM_FS_READ | TRM_FS_CONTESTED);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    while (status == TRM_OK)
        status = read_batch(self);
    self->of->fs->ops->close(self->file);
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status search_stage(share *self)
{
    trm_fs *fs = self->of->fs;
    trm_fs_refresh(fs, self->of->state_dir, NULL);
    trm_fs_refresh(fs, self->top, NULL);
    trm_status status = fs->ops->list(fs, self->dir, search_file, self, &self->of->err);
    return status == TRM_ELOST ? TRM_OK : status;
}

static void search(trm_work *work)
{
    for_each_stage((trm_bundle_work *)work, search_stage);
}

trm_bundle_work *trm_bundle_search_create(trm_fs *fs, const char *state_dir)
{
    return create(search, fs, state_dir);
}
