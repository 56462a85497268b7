#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_sweep.h"

#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_purge.h"
#include "jobs/queue/upkeep/queue_floor.h"
#include "jobs/queue/upkeep/queue_names.h"
#include "jobs/queue/upkeep/queue_space.h"
#include "jobs/queue/upkeep/queue_variables_sweep.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct sweeping {
    const trm_queue_dir *dir;
    const trm_queue_past *past;
    uint64_t first_needed;
    trm_int_map kept_files; /* trm_queue_file_hash */
    trm_int_map spent_keys; /* their first halves */
    uint64_t allocation;    /* whose output is at hand */
    trm_queue_space space;
} sweeping;

static bool is_retired(const sweeping *self, uint64_t allocation)
{
    return allocation && trm_int_map_get(&self->past->retired, allocation);
}

static void need(sweeping *self, uint64_t entry)
{
    if (entry < self->first_needed)
        self->first_needed = entry;
}

/* ---- By the log ---- */

static bool note_kept(sweeping *self, trm_reader results)
{
    bool has_memory = true;
    for (trm_queue_result one; trm_queue_result_next(&one, &results);)
        if (one.output.file && !trm_queue_past_is_removed(self->past, trm_queue_ref_id(one.ref)))
            has_memory &= trm_int_map_put(&self->kept_files,
                                          trm_queue_file_hash(one.output.allocation, one.output.file), 1);
    return has_memory;
}

static trm_status sweep_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    sweeping *self = context;
    trm_queue_path path;
    uint64_t list = entry->request.terms.list;
    if (!note_kept(self, entry->results) || !note_kept(self, entry->attempts))
        return trm_queue_no_memory(err);
    if (!list)
        return TRM_OK;
    if (trm_queue_past_is_removed(self->past, number))
        return trm_queue_name_remove(self->dir, trm_queue_name(self->dir, path, TRM_QUEUE_LIST_NAME, list),
                                     err);
    need(self, number);
    return TRM_OK;
}

static bool keeps_file(const sweeping *self, uint64_t allocation, uint64_t file)
{
    return !is_retired(self, allocation) ||
           trm_int_map_get(&self->kept_files, trm_queue_file_hash(allocation, file));
}

static void free_removed(sweeping *self, trm_reader results)
{
    for (trm_queue_result one; trm_queue_result_next(&one, &results);)
        if (trm_queue_past_is_removed(self->past, trm_queue_ref_id(one.ref)) &&
            keeps_file(self, one.output.allocation, one.output.file))
            trm_queue_space_free(&self->space, one.output);
}

static trm_status free_output(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    free_removed(context, entry->results);
    free_removed(context, entry->attempts);
    return TRM_OK;
}

/* ---- By the folders ---- */

static trm_status sweep_output_file(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    uint64_t file = trm_queue_name_token(name);
    if (!file || keeps_file(self, self->allocation, file))
        return TRM_OK;
    return trm_queue_name_remove(self->dir, path, err);
}

static trm_status sweep_output(void *context, const char *name, const char *path, trm_err *err)
{
    sweeping *self = context;
    char folder[32];
    self->allocation = trm_queue_name_token(name);
    if (!is_retired(self, self->allocation))
        return TRM_OK;
    snprintf(folder, sizeof folder, "output/%s", name);
    trm_status status = trm_queue_names_walk(self->dir, folder, sweep_output_file, self, err);
    trm_queue_name_remove(self->dir, path, NULL); /* only if it is empty */
    return status;
}

/* A process that has not ended yet may keep a folder from going. The next sweep tries again. */
static trm_status sweep_allocation(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    if (is_retired(self, trm_queue_name_token(name)))
        trm_fs_remove_tree(self->dir->fs, path, NULL);
    return TRM_OK;
}

static trm_status sweep_by_id(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    if (!trm_queue_past_is_removed(self->past, strtoull(name, NULL, 10)))
        return TRM_OK;
    return trm_queue_name_remove(self->dir, path, err);
}

static trm_status sweep_key(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    uint64_t half = trm_queue_name_token(name);
    if (!half || !trm_int_map_get(&self->spent_keys, half))
        return TRM_OK;
    return trm_queue_name_unclaim(self->dir, path, err);
}

static trm_status sweep_folders(sweeping *self, trm_err *err)
{
    static const struct {
        const char *name;
        trm_queue_name_visitor *sweep;
    } folders[] = {{"output", sweep_output},       {"output/warnings", sweep_by_id},
                   {"ended", sweep_by_id},         {"once", sweep_key},
                   {"journals", sweep_allocation}, {"launches", sweep_allocation}};
    trm_status status = TRM_OK;
    TRM_FOR_EACH (key, &self->past->keys) {
        uint64_t half = key->once.half[0];
        if (half && !trm_int_map_put(&self->spent_keys, half, 1))
            return trm_queue_no_memory(err);
    }
    for (size_t i = 0; i < sizeof folders / sizeof folders[0] && status == TRM_OK; i++)
        status = trm_queue_names_walk(self->dir, folders[i].name, folders[i].sweep, self, err);
    return status;
}

/* A purge deletes empty folders and old files, so each sweep writes this file anew. */
static void keep_mark_young(const trm_queue_dir *dir)
{
    trm_queue_path path;
    trm_queue_name(dir, path, TRM_QUEUE_FLOORS "/cleaned");
    trm_queue_name_remove(dir, path, NULL);
    trm_fs_write_file(dir->fs, path, "\n", 1, 0, NULL);
}

/* The folder tells submitters to look for keys in the table. The sync also covers the entry of a cleaner that
 * has died. */
static trm_status mark_cleaned(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_path path;
    trm_status status = dir->fs->ops->make_dir(dir->fs, trm_queue_name(dir, path, TRM_QUEUE_FLOORS), 0, err);
    if (status != TRM_OK && status != TRM_AGAIN)
        return status;
    return trm_fs_sync_name(dir->fs, path, err);
}

trm_status trm_queue_sweep(const trm_queue *queue, trm_queue_swept *out, trm_err *err)
{
    const trm_queue_dir *dir = &queue->dir;
    const trm_queue_table *table = &queue->table;
    sweeping self = {.dir = dir,
                     .past = &table->past,
                     .first_needed = table->applied + 1,
                     .space = {.dir = dir, .batch_bytes = UINT64_MAX}};
    trm_queue_path path;
    trm_int_pair unfinished;
    for (size_t at = 0;
         trm_int_map_next(&table->submissions, &at, &unfinished);) /* its entry may be purged */
        need(&self, unfinished.key);
    trm_status status = mark_cleaned(dir, err);
    if (status == TRM_OK)
        status = trm_queue_history_read(dir, table->applied, sweep_entry, &self, err);
    if (status == TRM_OK)
        status = dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, path, "lists"), err);
    if (status == TRM_OK)
        status = sweep_folders(&self, err);
    if (status == TRM_OK)
        status = trm_queue_history_read(dir, table->applied, free_output, &self, err);
    trm_queue_space_flush(&self.space);
    keep_mark_young(dir); /* by now a full disk has room */
    if (status == TRM_OK)
        status = trm_queue_variables_sweep(dir, err);
    *out = (trm_queue_swept){self.first_needed, self.space.lacks_holes};
    trm_queue_space_close(&self.space);
    trm_int_map_close(&self.kept_files);
    trm_int_map_close(&self.spent_keys);
    return status;
}
