#include "scheduler/state/part_files.h"

#include "jobs/model/warnings/warnings_json.h"
#include "jobs/model/names.h"
#include "runtime/base/json.h"
#include "scheduler/state/kept_moves.h"
#include "scheduler/state/state_replace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MANIFEST_VERSION 1u

/* ---- Renaming parts --------------------------------------------------------------------------------- */

/* A driver need not run every job that writes files. */
static bool is_run(const trm_stages *stages, uint32_t job)
{
    for (uint32_t i = trm_stages_parts(stages); i < stages->count; i++)
        if (stages->at[i].job == job)
            return true;
    return false;
}

static trm_output_names names_of(const trm_metadata *metadata, const trm_stages *stages)
{
    trm_output_names names = {.count = metadata->outputs_count};
    uint32_t parts = trm_stages_parts(stages), begin = parts < stages->count ? stages->at[parts].begin : 0;
    if (parts < stages->count && trm_stage_prints(&stages->at[parts])) {
        names.tasks[0].count = 1; /* in the output directory itself */
        return names;
    }
    memcpy(names.name, metadata->output, sizeof names.name);
    for (uint32_t job = 0; job < metadata->jobs_count; job++) {
        const trm_metadata_job *of = &metadata->job[job];
        uint32_t count, first = trm_stages_parts_of(stages, job, &count);
        for (uint32_t i = of->outputs; i < (uint32_t)of->outputs + of->outputs_count; i++) {
            names.tasks[i].first = first - begin;
            names.tasks[i].count = count;
            if (!is_run(stages, job))
                names.name[i][0] = 0; /* no directory and no _SUCCESS of its own */
        }
    }
    return names;
}

/* TRM_EOF: the task has no part in this output. */
static trm_status part_name(const trm_output_names *self, uint32_t output, const char *dir, uint32_t task,
                            trm_pack pack, char out[TRM_FS_PATH_BYTES_MAX])
{
    uint32_t number = task - self->tasks[output].first, count = self->tasks[output].count;
    return number < count ? trm_part_name(dir, number, count, pack, out, TRM_FS_PATH_BYTES_MAX) : TRM_EOF;
}

/* The directory of an output's parts. */
static trm_status output_path(const trm_output_names *self, uint32_t output, const char *output_dir,
                              char out[TRM_FS_PATH_BYTES_MAX], trm_err *err)
{
    const char *name = self->name[output];
    int len = snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s%s%s", output_dir, name[0] ? "/" : "", name);
    return len >= 0 && (size_t)len < TRM_FS_PATH_BYTES_MAX
               ? TRM_OK
               : trm_err_set(err, TRM_EOUTPUT, "the path of the output is too long: %s", output_dir);
}

/* Never writes through a link that has appeared under the output's name. */
static trm_status make_output_dir(trm_fs *fs, const char *path, trm_err *err)
{
    bool is_dir = true;
    trm_status status = fs->ops->make_dir(fs, path, TRM_FS_SHARED, err);
    if (status == TRM_AGAIN)
        status = trm_fs_is_dir(fs, path, &is_dir, err);
    return status == TRM_OK && !is_dir ? trm_replace_in_the_way(path, err) : status;
}

static trm_status make_output(trm_rename_parts *self, uint32_t output)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (!self->outputs.name[output][0])
        return TRM_OK;
    trm_status status = output_path(&self->outputs, output, self->output_dir, path, &self->err);
    if (status == TRM_OK)
        status = make_output_dir(self->fs, path, &self->err);
    if (status == TRM_OK) /* its creator may have died before syncing */
        status = self->fs->ops->sync_dir(self->fs, self->output_dir, &self->err);
    return status;
}

static int by_task(const void *a, const void *b)
{
    const trm_committed_part *x = a, *y = b;
    return (x->task > y->task) - (x->task < y->task);
}

typedef struct withdrawn_files {
    const trm_rename_parts *batch;
    trm_writer names; /* each with its NUL */
} withdrawn_files;

static trm_status note_if_withdrawn(const char *name, void *context)
{
    withdrawn_files *self = context;
    trm_committed_part file;
    if (!trm_part_attempt_parse(name, &file.task, &file.attempt))
        return TRM_OK;
    const trm_committed_part *part =
        bsearch(&file, self->batch->part, self->batch->count, sizeof file, by_task);
    if (part && file.attempt < part->attempt)
        trm_put_bytes(&self->names, name, strlen(name) + 1);
    return trm_writer_ok(&self->names) ? TRM_OK : TRM_ENOMEM;
}

static trm_status remove_if_there(trm_fs *fs, const char *path, trm_err *err)
{
    trm_status status = fs->ops->remove(fs, path, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* A suspended leader could otherwise still rename such a file over its successor. */
static trm_status remove_withdrawn(trm_rename_parts *self)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    withdrawn_files found = {.batch = self};
    qsort(self->part, self->count, sizeof *self->part, by_task);
    trm_fs_path(dir, "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME, self->output_dir);
    trm_status status = self->fs->ops->list(self->fs, dir, note_if_withdrawn, &found, &self->err);
    for (size_t at = 0; status == TRM_OK && at < found.names.len;) {
        const char *name = (const char *)found.names.data + at;
        status = remove_if_there(self->fs, trm_fs_path(path, "%s/%s", dir, name), &self->err);
        at += strlen(name) + 1;
        __atomic_fetch_add(&self->moved, 1, __ATOMIC_RELAXED);
    }
    trm_writer_close(&found.names);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* For an empty part, whose earlier version may have had a file. */
static trm_status remove_part(trm_rename_parts *self, const trm_committed_part *part, uint32_t output)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = output_path(&self->outputs, output, self->output_dir, dir, &self->err);
    if (status != TRM_OK || part_name(&self->outputs, output, dir, part->task, self->pack, path) != TRM_OK)
        return status;
    return remove_if_there(self->fs, path, &self->err);
}

static trm_status rename_part(trm_rename_parts *self, const trm_committed_part *part, uint32_t output)
{
    char dir[TRM_FS_PATH_BYTES_MAX], from[TRM_FS_PATH_BYTES_MAX], to[TRM_FS_PATH_BYTES_MAX];
    if (!part->bytes[output])
        return self->replaces ? remove_part(self, part, output) : TRM_OK;
    trm_status status = output_path(&self->outputs, output, self->output_dir, dir, &self->err);
    if (status != TRM_OK)
        return status;
    if (trm_part_attempt_name(self->output_dir, output, part->task, part->epoch, part->attempt, from,
                              sizeof from) != TRM_OK ||
        part_name(&self->outputs, output, dir, part->task, self->pack, to) != TRM_OK)
        return trm_err_set(&self->err, TRM_EOUTPUT, "the path of the output is too long: %s",
                           self->output_dir);
    status = self->fs->ops->rename(self->fs, from, to, &self->err);
    return status == TRM_ELOST ? trm_fs_check_size(self->fs, to, part->bytes[output], &self->err) : status;
}

static trm_status rename_task(trm_rename_parts *self, const trm_committed_part *part)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->outputs.count && status == TRM_OK; i++)
        status = rename_part(self, part, i);
    return status;
}

static trm_status sync_outputs(trm_rename_parts *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->outputs.count && status == TRM_OK; i++) {
        status = output_path(&self->outputs, i, self->output_dir, path, err);
        if (status == TRM_OK)
            status = self->fs->ops->sync_dir(self->fs, path, err);
    }
    return status;
}

static void rename_all(trm_work *work)
{
    trm_rename_parts *self = (trm_rename_parts *)work;
    uint32_t files = 0, at = 0;
    trm_err err = {0};
    for (uint32_t i = 0; i < self->outputs.count && self->status == TRM_OK; i++)
        self->status = make_output(self, i);
    if (self->replaces && self->status == TRM_OK)
        self->status = remove_withdrawn(self);
    while (at < self->count && self->status == TRM_OK) {
        files += self->replaces || !self->part[at].empty;
        self->status = rename_task(self, &self->part[at]);
        at += self->status == TRM_OK;
        __atomic_fetch_add(&self->moved, 1, __ATOMIC_RELAXED);
    }
    /* Sync even for parts that were already in place: the process that renamed them may have died before
     * syncing. */
    trm_status synced = files ? sync_outputs(self, &err) : TRM_OK;
    if (synced == TRM_OK) {
        self->done = at;
    } else if (self->status == TRM_OK) {
        self->status = synced;
        self->err = err;
    }
}

static void destroy_rename(trm_work *work)
{
    free(work);
}

trm_rename_parts *trm_rename_parts_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                          const trm_stages *stages, trm_pack pack, uint32_t room)
{
    trm_rename_parts *self = calloc(1, sizeof *self + room * sizeof self->part[0]);
    if (!self)
        return NULL;
    self->work = (trm_work){.run = rename_all, .destroy = destroy_rename};
    self->fs = fs;
    self->output_dir = output_dir;
    self->outputs = names_of(metadata, stages);
    self->pack = pack;
    return self;
}

/* ---- Moving an old result away --------------------------------------------------------------------- */

static void run_room(trm_work *work)
{
    trm_make_room *self = (trm_make_room *)work;
    self->status =
        trm_replace_make_room(self->fs, self->output_dir, &self->metadata, &self->moved, &self->err);
}

static void destroy_room(trm_work *work)
{
    free(work);
}

trm_make_room *trm_make_room_create(trm_fs *fs, const char *output_dir, const trm_metadata *metadata)
{
    trm_make_room *self = calloc(1, sizeof *self);
    if (self)
        *self = (trm_make_room){.work = {.run = run_room, .destroy = destroy_room},
                                .fs = fs,
                                .output_dir = output_dir,
                                .metadata = *metadata};
    return self;
}

/* ---- The manifest --------------------------------------------------------------------------------- */

#define ALL_OUTPUTS UINT32_MAX

static bool is_meant(uint32_t of, uint32_t output, const trm_output_file *file)
{
    return (of == ALL_OUTPUTS || of == output) && file->bytes;
}

/* Lists the files of output `of`. With ALL_OUTPUTS, lists all files and includes their directories in the
 * names. */
static void put_files(const trm_write_manifest *self, uint32_t of, trm_json *json)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_json_list(json, "files");
    for (uint32_t output = 0; output < self->outputs.count; output++) {
        if (output_path(&self->outputs, output, "", dir, NULL) != TRM_OK)
            continue;
        for (uint32_t i = 0; i < self->tasks; i++) {
            const trm_output_file *file = &self->part[(size_t)i * self->outputs.count + output];
            if (!is_meant(of, output, file) || part_name(&self->outputs, output, of == ALL_OUTPUTS ? dir : "",
                                                         i, self->identity.pack, path) != TRM_OK)
                continue;
            trm_json_object(json, NULL);
            trm_json_string(json, "name", path + 1); /* skip the '/' */
            trm_json_u64(json, "records", file->records);
            trm_json_u64(json, "bytes", file->bytes);
            trm_json_crc(json, "crc32c", file->crc);
            trm_json_close(json);
        }
    }
    trm_json_close(json);
}

static void put_totals(const trm_write_manifest *self, uint32_t of, trm_json *json)
{
    uint64_t files = 0, records = 0, bytes = 0;
    for (size_t i = 0; i < (size_t)self->tasks * self->outputs.count; i++) {
        if (!is_meant(of, (uint32_t)(i % self->outputs.count), &self->part[i]))
            continue;
        files++;
        records += self->part[i].records;
        bytes += self->part[i].bytes;
    }
    trm_json_object(json, "totals");
    trm_json_u64(json, "files", files);
    trm_json_u64(json, "records", records);
    trm_json_u64(json, "bytes", bytes);
    trm_json_close(json);
}

void trm_counters_put_json(const trm_counters *self, const trm_exact_total *totals,
                           const trm_metadata *metadata, trm_json *json)
{
    char text[TRM_TOTAL_TEXT_BYTES];
    trm_json_object(json, "counters");
    for (unsigned i = 0; i < TRM_COUNTER_COUNT; i++)
        if (i < TRM_COUNTERS_OF_ALL_JOBS || self->value[i])
            trm_json_u64(json, trm_counter_name(i), self->value[i]);
    for (uint32_t i = 0; totals && i < metadata->totals_count; i++) {
        trm_total_text(&totals[i], text);
        trm_json_number(json, metadata->totals[i], text);
    }
    trm_json_close(json);
}

static trm_status write_manifest(trm_write_manifest *self, uint32_t of, const char *path)
{
    trm_writer out;
    trm_json json = {.out = &out};
    trm_writer_init(&out);
    trm_json_object(&json, NULL);
    trm_json_u64(&json, "version", MANIFEST_VERSION);
    trm_json_string(&json, "job", self->identity.name);
    trm_json_u64(&json, "partitions", of == ALL_OUTPUTS ? self->tasks : self->outputs.tasks[of].count);
    put_totals(self, of, &json);
    put_files(self, of, &json);
    if (of == ALL_OUTPUTS)
        trm_kept_put_json(&self->kept, &json);
    trm_counters_put_json(&self->counters, self->totals, &self->metadata, &json);
    trm_warnings_put_json(&self->warnings, &self->policy, &json);
    trm_json_close(&json);
    trm_json_line(&json);
    trm_status status = trm_fs_save(self->fs, path, &out, TRM_FS_SHARED, &self->err);
    trm_writer_close(&out);
    return status;
}

static trm_status find_file(trm_fs *fs, const char *path, trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ, &file, err);
    if (status == TRM_OK)
        fs->ops->close(file);
    return status;
}

static trm_status check_parts(trm_write_manifest *self)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    for (size_t i = 0; i < (size_t)self->tasks * self->outputs.count && status == TRM_OK; i++) {
        uint32_t output = (uint32_t)(i % self->outputs.count), task = (uint32_t)(i / self->outputs.count);
        __atomic_fetch_add(&self->moved, 1, __ATOMIC_RELAXED);
        if (!self->part[i].bytes)
            continue;
        status = output_path(&self->outputs, output, self->output_dir, dir, &self->err);
        if (status == TRM_OK)
            status = part_name(&self->outputs, output, dir, task, self->identity.pack, path);
        if (status == TRM_OK)
            status = trm_fs_check_size(self->fs, path, self->part[i].bytes, &self->err);
        if (status == TRM_ELOST)
            status = trm_err_set(&self->err, TRM_EOUTPUT,
                                 "%s was complete and has been removed since: remove '%s' to start again",
                                 path, self->output_dir);
    }
    return status;
}

/* Writes a manifest for each named output, so that its readers can tell it is complete. An output without
 * parts may have no directory yet. */
static trm_status write_output_manifests(trm_write_manifest *self)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->outputs.count && status == TRM_OK; i++) {
        if (!self->outputs.name[i][0])
            continue;
        status = output_path(&self->outputs, i, self->output_dir, dir, &self->err);
        if (status == TRM_OK)
            status = make_output_dir(self->fs, dir, &self->err);
        if (status == TRM_OK)
            status = write_manifest(self, i, trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, dir));
    }
    return status;
}

static void run_manifest(trm_work *work)
{
    trm_write_manifest *self = (trm_write_manifest *)work;
    char path[TRM_FS_PATH_BYTES_MAX];
    self->status = trm_fs_check_path(trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, self->output_dir), TRM_EOUTPUT,
                                     &self->err);
    if (self->status != TRM_OK)
        return;
    if (self->restore && (self->status = find_file(self->fs, path, &self->err)) != TRM_ELOST)
        return;
    self->status = self->check ? check_parts(self) : TRM_OK;
    if (self->status == TRM_OK)
        self->status = trm_kept_publish(&self->kept, self->fs, self->output_dir, &self->moved, &self->err);
    if (self->status == TRM_OK)
        self->status = write_output_manifests(self);
    if (self->status == TRM_OK)
        self->status = write_manifest(self, ALL_OUTPUTS, path);
}

static void destroy_manifest(trm_work *work)
{
    trm_write_manifest *self = (trm_write_manifest *)work;
    trm_writer_close(&self->kept);
    free(self->part);
    free(self);
}

trm_write_manifest *trm_write_manifest_create(trm_fs *fs, const char *output_dir, const trm_table_job *job,
                                              const trm_metadata *metadata)
{
    uint32_t tasks = trm_table_output(job).tasks;
    trm_write_manifest *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    size_t parts = (size_t)tasks * metadata->outputs_count;
    *self = (trm_write_manifest){.work = {.run = run_manifest, .destroy = destroy_manifest},
                                 .fs = fs,
                                 .output_dir = output_dir,
                                 .identity = job->identity,
                                 .metadata = *metadata,
                                 .outputs = names_of(metadata, &job->stages),
                                 .counters = job->counters,
                                 .tasks = tasks,
                                 .part = malloc((parts + 1) * sizeof *self->part)};
    trm_table_kept_encode(job, &self->kept);
    if (!self->part || !trm_writer_ok(&self->kept)) {
        destroy_manifest(&self->work);
        return NULL;
    }
    memcpy(self->totals, job->totals, job->identity.totals * sizeof self->totals[0]);
    if (parts)
        memcpy(self->part, job->part, parts * sizeof *self->part);
    return self;
}
