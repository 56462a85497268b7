#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_submit.h"

#include "jobs/queue/queue.h"
#include "jobs/queue/queue_purge.h"
#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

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
    if (status != TRM_EINPUT || !trm_queue_is_purged(dir, id))
        return status;
    trm_queue queue;
    trm_queue_summary summary;
    status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK)
        status = trm_queue_summarise(&queue, id, &summary, err);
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
    uint64_t next;
} search;

static bool is_set(trm_queue_key key)
{
    return key.half[0] || key.half[1];
}

static trm_status stop_at_twin(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    search *self = context;
    if (is_set(self->once) && memcmp(&entry->request.once, &self->once, sizeof self->once) == 0)
        return TRM_AGAIN;
    self->next = number + 1;
    return TRM_OK;
}

static trm_status read_on(void *context, uint64_t *next, trm_err *err)
{
    search *self = context;
    self->next = *next;
    trm_status status = trm_queue_entries_read(self->dir, *next, UINT64_MAX, stop_at_twin, self, err);
    *next = self->next;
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
    trm_queue_frame_begin(&out, TRM_QUEUE_ONCE);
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
        status = trm_queue_frame_open(first, len, TRM_QUEUE_ONCE, path, &in, err);
    uint64_t noted = status == TRM_OK ? trm_get_u64(&in) : 0;
    if (noted)
        *next = noted;
    free(first);
    trm_writer_close(&out);
    return status;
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

trm_status trm_queue_submit(const trm_queue_dir *dir, const trm_queue_request *request, uint64_t wall_ms,
                            uint64_t *id, trm_err *err)
{
    search twin = {.dir = dir, .once = request->once};
    trm_queue_path log;
    trm_writer bytes = {0};
    trm_queue_entry_encode(&(trm_queue_entry){.wall_ms = wall_ms, .request = *request}, &bytes);
    trm_status status = trm_queue_log_find_end_from(dir, trm_queue_snapshot_glimpse(dir).applied, id, err);
    if (status == TRM_OK && is_set(twin.once))
        status = find_first_try(&twin, id, err);
    if (status == TRM_OK && is_set(twin.once))
        status = read_on(&twin, id, err);
    if (is_set(twin.once) && (status == TRM_OK || status == TRM_EINPUT) && trm_queue_is_purged(dir, *id))
        status = trm_err_set(err, TRM_EINPUT,
                             "this key of --once was used in a part of '%.700s/log' that is missing: give "
                             "another key to submit the work again",
                             dir->path);
    if (status == TRM_OK)
        status = trm_queue_log_check_end(dir, *id, err);
    if (status == TRM_OK)
        status = trm_queue_log_append(dir, &bytes, id, read_on, &twin, err);
    trm_writer_close(&bytes);
    if (status == TRM_AGAIN) { /* the twin's writer may have died before its sync */
        status = dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, log, "log"), err);
        return status == TRM_OK ? TRM_AGAIN : status;
    }
    if (status == TRM_OK && *id % dir->span == 0)
        end_span(dir, *id);
    return status;
}
