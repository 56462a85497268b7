#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_space.h"

#include "cli/farm/farm_successes.h"
#include "jobs/queue/queue_recorder.h"
#include "jobs/queue/queue_scan.h"
#include "jobs/queue/upkeep/queue_space.h"

#include <assert.h>

enum { KEPT = 1, REMOVED };

typedef struct freeing {
    const trm_farm *farm;
    trm_int_map files;  /* trm_queue_file_hash → KEPT or REMOVED */
    trm_int_map places; /* hashes of those that are kept */
    trm_queue_space space;
} freeing;

static trm_status keep(void *context, const trm_queue_command *command, const trm_queue_result *result,
                       trm_err *err)
{
    freeing *self = context;
    if (!result->output.bytes)
        return TRM_OK;
    uint64_t file = trm_queue_file_hash(result->output.allocation, result->output.file);
    if (!trm_int_map_put(&self->files, file, KEPT) ||
        !trm_int_map_put(&self->places, trm_queue_file_hash(file, result->output.offset), 1))
        return trm_queue_no_memory(err);
    return TRM_OK;
}

/* A success counts even while the list lacks its command, because a later list may have it again. */
static trm_status find_kept(freeing *self, trm_err *err)
{
    const trm_farm *farm = self->farm;
    trm_farm_successes successes = {0};
    trm_queue_scan scan;
    trm_queue_result result;
    trm_status status = trm_queue_scan_open(&scan, &farm->queue.dir, &farm->latest, err);
    if (status == TRM_OK)
        status = trm_queue_scan_read(&scan, farm->latest.last_entry, keep, self, err);
    trm_queue_scan_close(&scan);
    if (status == TRM_OK)
        status = trm_farm_successes_load(&successes, &farm->queue.dir, farm->submissions.published.since,
                                         farm->queue.table.applied, err);
    for (size_t at = 0; status == TRM_OK && trm_farm_successes_next(&successes, &at, &result);)
        status = keep(self, NULL, &result, err);
    trm_farm_successes_close(&successes);
    return status;
}

/* An allocation runs the commands of one submission, so no further result can name an earlier one's file. */
static void free_place(freeing *self, trm_queue_place place)
{
    const trm_queue *queue = &self->farm->queue;
    trm_queue_path path;
    uint64_t file = trm_queue_file_hash(place.allocation, place.file),
             fate = trm_int_map_get(&self->files, file);
    if (!place.bytes || fate == REMOVED ||
        trm_int_map_get(&self->places, trm_queue_file_hash(file, place.offset)))
        return;
    if (fate == KEPT || trm_queue_table_allocation(&queue->table, place.allocation)) {
        trm_queue_space_free(&self->space, place);
        return;
    }
    trm_queue_name(&queue->dir, path, TRM_QUEUE_OUTPUT_NAME, place.allocation, place.file);
    queue->dir.fs->ops->remove(queue->dir.fs, path, NULL);
    *strrchr(path, '/') = 0;
    queue->dir.fs->ops->remove(queue->dir.fs, path, NULL); /* only if it is empty */
    trm_int_map_put(&self->files, file, REMOVED);
}

static trm_status free_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_queue_result result;
    for (trm_reader in = entry->results; trm_queue_result_next(&result, &in);)
        free_place(context, result.output);
    for (trm_reader in = entry->attempts; trm_queue_result_next(&result, &in);)
        free_place(context, result.output);
    return TRM_OK;
}

void trm_farm_space_free_replaced(const trm_farm *farm)
{
    const trm_farm_submission *published = &farm->submissions.published;
    freeing self = {.farm = farm, .space = {.dir = &farm->queue.dir, .batch_bytes = UINT64_MAX}};
    trm_err err = {0};
    assert(published->id == farm->latest.id);
    if (published->since < published->id && find_kept(&self, &err) == TRM_OK)
        trm_queue_entries_read(&farm->queue.dir, published->since, published->id - 1, free_entry, &self,
                               &err);
    trm_queue_space_flush(&self.space);
    trm_queue_space_close(&self.space);
    trm_int_map_close(&self.files);
    trm_int_map_close(&self.places);
}
