#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_submit.h"

#include "jobs/queue/queue.h"
#include "jobs/queue/queue_purge.h"
#include "jobs/queue/upkeep/queue_chain.h"
#include "jobs/queue/upkeep/queue_floor.h"
#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#define ONCE_BYTES_MAX 4096u
#define SNAPSHOT_BYTES_PER_ENTRY 2048u /* that submitters write, on average */

/* Loads the table only if the queue would be full were every entry since the snapshot a submission. */
static trm_status check_room(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue queue;
    trm_queue_glimpse snapshot = trm_queue_snapshot_glimpse(dir);
    uint64_t next = 0;
    if (snapshot.unfinished + snapshot.bytes / SNAPSHOT_BYTES_PER_ENTRY + dir->span <
        TRM_QUEUE_UNFINISHED_MAX)
        return TRM_OK;
    trm_status status = trm_queue_log_find_end_from(dir, snapshot.applied, &next, err);
    if (status != TRM_OK || snapshot.unfinished + (next - 1 - snapshot.applied) < TRM_QUEUE_UNFINISHED_MAX)
        return status;
    status = trm_queue_open(&queue, dir, err);
    queue.is_checkpoint_due = status == TRM_OK && queue.table.applied - snapshot.applied >= dir->span;
    if (status == TRM_OK && queue.table.submissions.count >= TRM_QUEUE_UNFINISHED_MAX)
        status = trm_err_set(
            err, TRM_EOUTPUT,
            "'%.700s' has %u unfinished submissions: wait for some, or give each a list of values", dir->path,
            TRM_QUEUE_UNFINISHED_MAX);
    trm_queue_close(&queue);
    return status;
}

static trm_status check_dependency(const trm_queue_dir *dir, uint64_t id, trm_err *err)
{
    trm_writer bytes = {0};
    trm_queue_request request;
    trm_status status = trm_queue_request_read(dir, id, &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status != TRM_EINPUT)
        return status;
    trm_queue queue;
    trm_queue_summary summary;
    status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_outcome(&queue, id, &summary, err);
    trm_queue_close(&queue);
    return status;
}

trm_status trm_queue_submit_check(const trm_queue_dir *dir, trm_reader after, trm_err *err)
{
    trm_status status = trm_queue_check_servable(dir, err);
    if (status == TRM_OK)
        status = check_room(dir, err);
    for (uint64_t item; status == TRM_OK && trm_queue_number_next(&item, &after);)
        status = check_dependency(dir, item / 2, err);
    return status;
}

typedef struct search {
    const trm_queue_dir *dir;
    trm_queue_key once;
    trm_queue *queue; /* only for a repeat */
    const trm_queue_entry *entry;
    uint64_t next;
} search;

static trm_status stop_at_twin(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    search *self = context;
    if (trm_queue_key_is_set(self->once) && memcmp(&entry->request.once, &self->once, sizeof self->once) == 0)
        return TRM_AGAIN;
    self->next = number + 1;
    return TRM_OK;
}

/* The table may be ahead of the number that is claimed next, but then that claim fails. */
static trm_status check_repeat(const search *self, uint64_t *twin, trm_err *err)
{
    uint64_t id = self->entry->request.repeats;
    trm_status status = trm_queue_follow(self->queue, err);
    if (status != TRM_OK || trm_queue_table_check(&self->queue->table, self->entry) == TRM_OK)
        return status;
    *twin = trm_queue_past_next(&self->queue->table.past, id);
    if (*twin)
        return TRM_AGAIN;
    return trm_err_set(err, TRM_EFENCED,
                       "`trireme clean` has just removed %" PRIu64 ": submit that work anew", id);
}

static trm_status read_on(void *context, uint64_t *next, trm_err *err)
{
    search *self = context;
    self->next = *next;
    trm_status status = trm_queue_entries_read(self->dir, *next, UINT64_MAX, stop_at_twin, self, err);
    *next = self->next;
    if (status == TRM_OK && self->queue)
        return check_repeat(self, next, err);
    return status;
}

/* The first submitter of a key notes where the log ended. Its entry, if there is one, is soon after that. */
static trm_status find_first_try(const search *self, uint64_t *next, trm_err *err)
{
    const trm_queue_dir *dir = self->dir;
    trm_queue_path folder, path;
    trm_writer out = {0};
    trm_reader in;
    uint8_t *first = NULL;
    size_t len = 0;
    trm_queue_frame_begin(&out, TRM_FRAME_QUEUE_ONCE);
    trm_put_u64(&out, *next);
    trm_status status = trm_queue_frame_end(&out, err);
    if (status == TRM_OK) /* or a loss of power could leave the log shorter */
        status = dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, folder, "log"), err);
    trm_claim claim = {.fs = dir->fs,
                       .dir = trm_queue_name(dir, folder, "once"),
                       .by_rename = dir->by_rename,
                       .token = trm_clock_entropy(),
                       .bytes = out.data,
                       .len = out.len};
    trm_queue_name(dir, path, "once/%016" PRIx64, self->once.half[0]);
    if (status == TRM_OK)
        status = trm_claim_settle(&claim, path, ONCE_BYTES_MAX, &first, &len, err);
    if (status == TRM_OK)
        status = trm_queue_frame_open(first, len, TRM_FRAME_QUEUE_ONCE, path, &in, err);
    uint64_t noted = status == TRM_OK ? trm_get_u64(&in) : 0;
    if (noted)
        *next = noted;
    free(first);
    trm_writer_close(&out);
    return status;
}

/* A clean-up puts a key into the table before it removes the key's file, so this comes after that file. */
static trm_status find_removed_twin(const search *self, uint64_t *next, trm_err *err)
{
    trm_queue queue;
    trm_queue_floor floor;
    trm_status status = trm_queue_floor_read(self->dir, &floor, err);
    if (status != TRM_OK || !floor.is_cleaned)
        return status;
    status = trm_queue_open(&queue, self->dir, err);
    uint64_t twin = trm_queue_past_owner_of(&queue.table.past, self->once);
    trm_queue_close(&queue);
    if (status == TRM_OK && twin) {
        *next = twin;
        return TRM_AGAIN;
    }
    if (*next < floor.number)
        *next = floor.number;
    return status;
}

static trm_status find_twin(search *self, uint64_t *next, trm_err *err)
{
    trm_status claimed = find_first_try(self, next, err); /* fails if a clean-up removes the file meanwhile */
    trm_err why = {0};
    trm_status status = find_removed_twin(self, next, &why);
    if (status == TRM_AGAIN)
        return status;
    if (status != TRM_OK)
        return trm_err_pass(err, status, &why);
    if (claimed != TRM_OK)
        return claimed;
    status = read_on(self, next, err);
    if ((status != TRM_OK && status != TRM_EINPUT) || !trm_queue_is_purged(self->dir, *next))
        return status;
    uint64_t gap = *next;
    status = read_on(self, next, err); /* the log may just have grown, or the floor have risen */
    if (*next != gap || (status != TRM_OK && status != TRM_EINPUT))
        return status;
    return trm_err_set(err, TRM_EINPUT,
                       "this key of --once was used in a part of '%.700s/log' that is missing: give another "
                       "key to submit the work again",
                       self->dir->path);
}

/* A larger snapshot is written less often, so that its cost per submission stays the same. */
static void end_span(const trm_queue_dir *dir, uint64_t last)
{
    trm_queue queue;
    trm_queue_glimpse snapshot = trm_queue_snapshot_glimpse(dir);
    trm_queue_log_pack(dir, last, NULL);
    if (last - snapshot.applied < snapshot.bytes / SNAPSHOT_BYTES_PER_ENTRY)
        return;
    bool is_open = trm_queue_open(&queue, dir, NULL) == TRM_OK;
    queue.is_checkpoint_due = is_open;
    trm_queue_close(&queue);
}

static trm_status try_appending(search *self, const trm_writer *bytes, uint64_t *id, trm_err *err)
{
    const trm_queue_dir *dir = self->dir;
    trm_status status = trm_queue_log_find_end_from(dir, trm_queue_snapshot_glimpse(dir).applied, id, err);
    if (status == TRM_OK && trm_queue_key_is_set(self->once))
        status = find_twin(self, id, err);
    if (status == TRM_OK && self->queue)
        status = check_repeat(self, id, err);
    if (status == TRM_OK)
        status = trm_queue_log_check_end(dir, *id, err);
    return status == TRM_OK ? trm_queue_log_append(dir, bytes, id, read_on, self, err) : status;
}

static bool has_list(const trm_queue_dir *dir, uint64_t token)
{
    trm_queue_path path;
    trm_queue_list list = {0};
    bool has = trm_queue_refresh(dir, trm_queue_name(dir, path, "lists"), NULL) == TRM_OK &&
               trm_queue_list_open(&list, dir, token, NULL) == TRM_OK;
    trm_queue_list_close(&list);
    return has;
}

static trm_status submit(const trm_queue_dir *dir, trm_queue *queue, const trm_queue_entry *entry,
                         uint64_t *id, trm_err *err)
{
    search twin = {.dir = dir, .once = entry->request.once, .queue = queue, .entry = entry};
    trm_queue_path log;
    trm_writer bytes = {0};
    trm_status status = TRM_ELOST;
    assert(!queue == !entry->request.repeats);
    trm_queue_entry_encode(entry, &bytes);
    for (unsigned tries = 1; status == TRM_ELOST; tries++) {
        status = try_appending(&twin, &bytes, id, err);
        if (status == TRM_ELOST &&
            (tries == TRM_QUEUE_FLOOR_TRIES_MAX || !has_list(dir, entry->request.terms.list)))
            status = TRM_EIO;
    }
    trm_writer_close(&bytes);
    if (status == TRM_AGAIN) { /* the twin's writer may have died before its sync */
        status = dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, log, "log"), err);
        return status == TRM_OK ? TRM_AGAIN : status;
    }
    if (status == TRM_OK && *id % dir->span == 0)
        end_span(dir, *id);
    return status;
}

trm_status trm_queue_submit(const trm_queue_dir *dir, const trm_queue_request *request, uint64_t wall_ms,
                            uint64_t *id, trm_err *err)
{
    return submit(dir, NULL, &(trm_queue_entry){.wall_ms = wall_ms, .request = *request}, id, err);
}

trm_status trm_queue_submit_repeat(trm_queue *queue, const trm_queue_request *request, uint64_t wall_ms,
                                   uint64_t *id, trm_err *err)
{
    return submit(&queue->dir, queue, &(trm_queue_entry){.wall_ms = wall_ms, .request = *request}, id, err);
}
