/* See store_clean.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/store_clean.h"

#include "jobs/model/names.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/reuse/known_versions.h"

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define FLUSH_BYTES (1u << 20)

typedef struct cleaning cleaning;
typedef bool is_unused(const cleaning *self, const char *name);

struct cleaning {
    const trm_reuse_tasks *stored;
    const trm_reuse_dir *dir;
    trm_store_cleaned *counts;
    uint64_t output;
    uint32_t last_launch;
    bool has_live_launch, has_other_output;
    bool lacks_check; /* later results may stand in for it (reuse_tasks.h) */
    trm_err *err;
    /* Of the folder that is being listed. */
    const char *folder;
    is_unused *is_unused;
};

/* ---- Whole files and folders ---- */

/* A file that an output has too stays on the disk. */
static trm_status remove_entry(const char *name, void *context)
{
    const cleaning *self = context;
    trm_fs *fs = self->dir->fs;
    char path[PATH_BYTES];
    struct stat about;
    if (self->is_unused && !self->is_unused(self, name))
        return TRM_OK;
    if (trm_shared_stat(trm_fs_path(path, "%s/%s", self->folder, name), false, &about) != 0)
        return TRM_OK;
    cleaning inner = *self;
    inner.folder = path;
    inner.is_unused = nullptr;
    trm_status status =
        S_ISDIR(about.st_mode) ? fs->ops->list(fs, path, remove_entry, &inner, self->err) : TRM_OK;
    if (status == TRM_OK)
        status = fs->ops->remove(fs, path, self->err);
    if (status == TRM_OK && S_ISREG(about.st_mode) && about.st_nlink == 1)
        self->counts->bytes += (uint64_t)about.st_size;
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status sweep(cleaning self, const char *folder, is_unused *test)
{
    self.folder = folder;
    self.is_unused = test;
    return trm_reuse_list(self.dir, folder, remove_entry, &self, self.err);
}

static bool is_old_version(const cleaning *self, const char *name)
{
    uint64_t id;
    if (!trm_reuse_read_id(name, &id) || name[16] || id == self->stored->version)
        return false;
    bool is_old = trm_known_versions_used_ms(self->dir, id) <
                  trm_known_versions_used_ms(self->dir, self->stored->version);
    self->counts->versions += is_old;
    return is_old;
}

/* The names of kept files and of saved states begin with their key. */
static bool is_of_no_task(const cleaning *self, const char *name)
{
    trm_hash key;
    return trm_reuse_read_id(name, &key.high) && trm_reuse_read_id(name + 16, &key.low) &&
           trm_reuse_tasks_find(self->stored, key) == TRM_NO_SUCH_KEY;
}

static bool has_not_failed(const cleaning *self, const char *name)
{
    uint64_t id;
    uint32_t task =
        trm_reuse_read_id(name, &id) ? trm_reuse_tasks_find_id(self->stored, id) : TRM_NO_SUCH_KEY;
    return task == TRM_NO_SUCH_KEY || self->stored->at[task].file;
}

/* The next launch counts on from the last. */
static bool is_earlier_launch(const cleaning *self, const char *name)
{
    return strtoul(name, nullptr, 10) < self->last_launch;
}

static trm_status sweep_kept_files(const char *name, void *context)
{
    const cleaning *self = context;
    char folder[PATH_BYTES];
    return sweep(*self,
                 trm_reuse_path(folder, self->dir, TRM_VERSION_DIR "/files/%s", self->stored->version, name),
                 is_of_no_task);
}

/* ---- Files of results ---- */

typedef struct rewriting {
    const cleaning *of;
    trm_file *in, *out; /* `out` is NULL while it only counts */
    trm_entry entry;
    trm_writer pending;
    uint64_t written, dropped;
    trm_status status;
} rewriting;

static void flush(rewriting *self)
{
    if (self->status == TRM_OK && !trm_writer_ok(&self->pending))
        self->status = trm_err_set(self->of->err, TRM_ENOMEM, "no memory to copy a result");
    if (self->status == TRM_OK && self->pending.len)
        self->status = self->out->fs->ops->write_at(self->out, self->written, self->pending.data,
                                                    self->pending.len, self->of->err);
    self->written += self->pending.len;
    trm_writer_reset(&self->pending);
}

static void take_entry(void *context, const trm_entry_head *head, uint64_t offset, const uint8_t *body)
{
    rewriting *self = context;
    const trm_reuse_tasks *stored = self->of->stored;
    uint32_t task = trm_reuse_tasks_find(stored, head->key);
    bool is_result = head->len && !body;
    bool is_over = task == TRM_NO_SUCH_KEY || trm_reuse_task_is_void(stored, task, head->wall_ms);
    /* Its list tells which inputs of the check are new to all adopted results. */
    bool is_checked =
        head->flags & TRM_ENTRY_ADOPTED && trm_int_map_get(&stored->checked_keys, head->key.low | 1);
    bool is_witness = self->of->lacks_check && !(head->flags & TRM_ENTRY_ADOPTED);
    if (is_result && is_over && !is_checked && !is_witness) {
        self->dropped += !self->out;
        return;
    }
    if (!self->out || self->status != TRM_OK)
        return;
    trm_status status =
        is_result ? trm_entry_read_bytes(&self->entry, self->in, offset, self->of->err) : TRM_OK;
    if (status != TRM_OK) {
        self->status = status == TRM_ECORRUPT ? TRM_OK : status;
        return;
    }
    uint8_t bytes[TRM_ENTRY_HEAD_BYTES];
    trm_entry_head_encode(head, bytes);
    trm_put_bytes(&self->pending, bytes, sizeof bytes);
    trm_put_bytes(&self->pending, is_result ? self->entry.bytes.data : body, head->len);
    if (self->pending.len >= FLUSH_BYTES)
        flush(self);
}

static trm_status rewrite(rewriting *self, const char *path)
{
    char aside[PATH_BYTES];
    trm_fs *fs = self->of->dir->fs;
    trm_err *err = self->of->err;
    uint64_t bytes = 0;
    trm_fs_path(aside, "%s.new", path);
    trm_status status = fs->ops->open(
        fs, aside, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | TRM_FS_SHARED, &self->out, err);
    if (status != TRM_OK)
        return status;
    status = trm_entries_scan(&(trm_entry_cursor){}, self->in, take_entry, self, err);
    flush(self);
    if (status == TRM_OK)
        status = self->status == TRM_OK ? fs->ops->sync(self->out, err) : self->status;
    fs->ops->close(self->out);
    if (status == TRM_OK)
        status = fs->ops->size(self->in, &bytes, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, path, err);
    if (status != TRM_OK) {
        fs->ops->remove(fs, aside, nullptr);
        return status;
    }
    self->of->counts->results += self->dropped;
    self->of->counts->bytes += bytes > self->written ? bytes - self->written : 0;
    return TRM_OK;
}

static trm_status clean_results(const cleaning *of, uint64_t id)
{
    char path[PATH_BYTES];
    trm_fs *fs = of->dir->fs;
    rewriting self = {.of = of};
    trm_reuse_path(path, of->dir, TRM_RESULTS_PATH, of->stored->version, id);
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &self.in, of->err);
    if (status != TRM_OK)
        return status;
    status = trm_entries_scan(&(trm_entry_cursor){}, self.in, take_entry, &self, of->err);
    if (status == TRM_OK && self.dropped)
        status = rewrite(&self, path);
    fs->ops->close(self.in);
    trm_writer_close(&self.pending);
    trm_writer_close(&self.entry.bytes);
    return status;
}

/* ---- All ---- */

static void note_launch(void *context, const trm_listed_launch *launch)
{
    cleaning *self = context;
    self->has_live_launch |= launch->is_live;
    self->has_other_output |= launch->about.output && launch->about.output != self->output;
    if (launch->about.number > self->last_launch)
        self->last_launch = launch->about.number;
}

static bool lacks_check(const trm_reuse_tasks *stored)
{
    uint64_t checked_ms = trm_reuse_tasks_checked_ms(stored, 0, stored->count);
    for (const trm_reuse_task *at = stored->at; at < stored->at + stored->count; at++)
        if (trm_reuse_task_needs_check(at, at->took_ms == TRM_TOOK_UNKNOWN ? 0 : checked_ms))
            return true;
    return false;
}

trm_status trm_store_clean(trm_store_cleaned *out, const trm_reuse_tasks *stored, uint64_t output,
                           trm_err *err)
{
    char path[PATH_BYTES];
    const trm_reuse_dir *dir = stored->dir;
    cleaning self = {.stored = stored, .dir = dir, .counts = out, .output = output, .err = err};
    *out = (trm_store_cleaned){};
    self.lacks_check = lacks_check(stored);
    trm_status status = trm_launch_list_visit(dir, nullptr, note_launch, &self, err);
    if (status == TRM_OK && self.has_live_launch)
        return trm_err_set(err, TRM_EOUTPUT,
                           "a launch is using '%.600s': clean it when `trireme status` shows none",
                           dir->path);
    if (status == TRM_OK && self.has_other_output)
        return trm_err_set(err, TRM_EOUTPUT,
                           "other outputs have used '%.400s' too, and would lose their results: if you need "
                           "them no more, or have only moved this one, "
                           "remove its folder 'launches' first",
                           dir->path);
    if (status == TRM_OK)
        status = sweep(self, dir->path, is_old_version);
    if (status == TRM_OK)
        status = sweep(self, trm_reuse_path(path, dir, "launches"), is_earlier_launch);
    if (status == TRM_OK)
        status = sweep(self, trm_reuse_path(path, dir, TRM_FAILED_NAME), has_not_failed);
    for (size_t i = 0; i < stored->files.count && status == TRM_OK; i++)
        status = clean_results(&self, stored->files.at[i].id);
    if (status == TRM_OK)
        status =
            sweep(self, trm_reuse_path(path, dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, stored->version),
                  is_of_no_task);
    trm_reuse_path(path, dir, TRM_VERSION_DIR "/files", stored->version);
    return status == TRM_OK ? trm_reuse_list(dir, path, sweep_kept_files, &self, err) : status;
}
