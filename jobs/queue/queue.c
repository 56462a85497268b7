#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue.h"
#include "jobs/queue/upkeep/queue_floor.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- ended/ID ---- */

/* All writers write the same bytes, and a reader ignores a file that is not whole. */
static void note_ended(const trm_queue_dir *dir, const trm_queue_summary *summary)
{
    trm_queue_path path;
    trm_writer out = {0};
    trm_queue_frame_begin(&out, TRM_FRAME_QUEUE_ENDED);
    trm_queue_summary_encode(summary, &out);
    trm_queue_name(dir, path, "ended/%" PRIu64, summary->id);
    if (trm_queue_frame_end(&out, NULL) == TRM_OK)
        trm_fs_write_file(dir->fs, path, out.data, out.len, 0, NULL);
    trm_writer_close(&out);
}

bool trm_queue_has_ended(const trm_queue_dir *dir, uint64_t id, trm_queue_summary *out)
{
    trm_queue_path path;
    trm_writer bytes = {0};
    trm_reader in;
    trm_queue_name(dir, path, "ended/%" PRIu64, id);
    bool is_whole = trm_queue_file_load(dir, path, TRM_FRAME_QUEUE_ENDED, &bytes, &in, NULL) == TRM_OK;
    if (is_whole)
        trm_queue_summary_decode(out, &in);
    trm_writer_close(&bytes);
    return is_whole && trm_reader_done(&in) && out->id == id && out->has_ended;
}

/* ---- Following ---- */

typedef struct following {
    trm_queue *queue;
    const trm_queue_watch *watch;
} following;

/* Its writer has checked each entry at its place, so one that does not fit shows that another was lost. */
static trm_status apply(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    const following *with = context;
    trm_queue *self = with->queue;
    trm_status status = trm_queue_table_check(&self->table, entry);
    if (status != TRM_OK && status != TRM_ENOMEM)
        return trm_err_set(err, TRM_EINPUT,
                           "entry %" PRIu64
                           " of '%.700s/log' does not fit those before it: restore the log from a "
                           "backup, or begin again in another directory",
                           number, self->dir.path);
    if (status == TRM_OK && trm_queue_table_apply(&self->table, entry, with->watch))
        return TRM_OK;
    return trm_queue_no_memory(err);
}

/* Replaces the table only with TRM_OK, and only by one that has reached the entry `least`. */
static trm_status load(trm_queue *self, const char *path, uint64_t least, trm_err *err)
{
    trm_queue_table table = {0};
    trm_writer bytes = {0};
    trm_reader in;
    trm_status status = trm_queue_file_load(&self->dir, path, TRM_FRAME_QUEUE_SNAPSHOT, &bytes, &in, err);
    if (status == TRM_OK && (!trm_queue_table_decode(&table, in) || table.applied < least))
        status = trm_queue_damaged(path, err);
    trm_writer_close(&bytes);
    if (status != TRM_OK) {
        trm_queue_table_close(&table);
        return status;
    }
    trm_queue_table_close(&self->table);
    self->table = table;
    return TRM_OK;
}

/* TRM_ELOST: the floor has risen again. */
static trm_status skip_to_floor(trm_queue *self, trm_err *err)
{
    trm_queue_path path;
    trm_queue_floor floor;
    trm_err why = {0};
    trm_status status = trm_queue_floor_read(&self->dir, &floor, err);
    if (status != TRM_OK || floor.number <= self->table.applied + 1)
        return status;
    status = load(self, trm_queue_name(&self->dir, path, TRM_QUEUE_FLOOR_NAME, floor.number),
                  floor.number - 1, &why);
    if (status == TRM_EINPUT)
        status = load(self, trm_queue_name(&self->dir, path, "snapshot"), floor.number - 1, &why);
    if (status != TRM_OK && err)
        *err = why;
    return trm_queue_is_stale(status, &why) ? TRM_ELOST : status;
}

static trm_status follow(trm_queue *self, uint64_t last, const trm_queue_watch *watch, trm_err *err)
{
    trm_status status = TRM_ELOST;
    if (self->table.is_broken)
        return trm_queue_no_memory(err);
    for (unsigned i = 0; i < TRM_QUEUE_FLOOR_TRIES_MAX && status == TRM_ELOST; i++) {
        status = i ? skip_to_floor(self, err) : TRM_OK;
        if (status == TRM_OK)
            status = trm_queue_entries_read(&self->dir, self->table.applied + 1, last, apply,
                                            &(following){self, watch}, err);
    }
    return status;
}

trm_status trm_queue_follow(trm_queue *self, trm_err *err)
{
    return follow(self, UINT64_MAX, NULL, err);
}

static trm_status catch_up(trm_queue *self, const trm_queue_watch *watch, trm_err *err)
{
    trm_queue_path path;
    uint64_t end = 0;
    trm_status status = trm_queue_log_find_end_from(&self->dir, self->table.applied, &end, err);
    if (status == TRM_OK && end <= self->table.applied)
        return trm_queue_damaged(trm_queue_name(&self->dir, path, "log/%" PRIu64, end), err);
    if (status == TRM_OK)
        status = follow(self, UINT64_MAX, watch, err);
    uint64_t next = self->table.applied + 1;
    if (status == TRM_OK && next < end)
        return trm_queue_damaged(trm_queue_name(&self->dir, path, "log/%" PRIu64, next), err);
    return status == TRM_OK ? trm_queue_log_check_end(&self->dir, next, err) : status;
}

trm_status trm_queue_replay(trm_queue *self, const trm_queue_dir *dir, const trm_queue_watch *watch,
                            trm_err *err)
{
    *self = (trm_queue){.dir = *dir};
    return catch_up(self, watch, err);
}

trm_status trm_queue_replay_to(trm_queue *self, const trm_queue_dir *dir, uint64_t last, trm_err *err)
{
    trm_queue_path path;
    *self = (trm_queue){.dir = *dir};
    trm_status status = follow(self, last, NULL, err);
    if (status == TRM_OK && self->table.applied < last)
        return trm_queue_damaged(trm_queue_name(dir, path, "log/%" PRIu64, self->table.applied + 1), err);
    return status;
}

trm_status trm_queue_open(trm_queue *self, const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_path path;
    *self = (trm_queue){.dir = *dir};
    load(self, trm_queue_name(dir, path, "snapshot"), 0, NULL);
    return catch_up(self, NULL, err);
}

void trm_queue_close(trm_queue *self)
{
    trm_queue_checkpoint(self);
    trm_queue_table_close(&self->table);
}

/* ---- Writing ---- */

typedef struct appending {
    trm_queue *queue;
    trm_queue_entry entry;
    trm_queue_append_options options;
} appending;

static trm_status check(const appending *self, trm_err *err)
{
    trm_status status = trm_queue_table_check(&self->queue->table, &self->entry);
    if (status == TRM_EFENCED)
        return trm_err_set(err, status, "this launch no longer holds its work in '%.700s'",
                           self->queue->dir.path);
    if (status == TRM_EREFUSED)
        return trm_err_set(err, TRM_EOUTPUT,
                           "this allocation was given up while it was silent, and `trireme clean` has "
                           "removed its files from '%.700s': start another",
                           self->queue->dir.path);
    if (status == TRM_ELIMIT)
        return trm_err_set(err, TRM_EOUTPUT,
                           "%u allocations work on '%.700s' already: use fewer and larger ones",
                           TRM_QUEUE_ALLOCATIONS_MAX, self->queue->dir.path);
    return status == TRM_OK ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status check_again(void *context, uint64_t *next, trm_err *err)
{
    const appending *self = context;
    trm_status status = trm_queue_follow(self->queue, err);
    if (status != TRM_OK)
        return status;
    *next = self->queue->table.applied + 1;
    if (self->options.is_wanted && !self->options.is_wanted(self->options.context, &self->queue->table))
        return TRM_AGAIN;
    return check(self, err);
}

static void on_claimed(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position)
{
    const appending *self = context;
    if (self->options.claimed)
        self->options.claimed(self->options.context, of, needs, position);
}

static void on_ended(void *context, const trm_queue_summary *summary)
{
    note_ended(&((const appending *)context)->queue->dir, summary);
}

/* Checks and applies what the bytes decode to, as every reader will. */
trm_status trm_queue_append(trm_queue *self, const trm_queue_entry *entry,
                            const trm_queue_append_options *options, trm_err *err)
{
    appending made = {.queue = self};
    trm_writer bytes = {0};
    uint64_t number = self->table.applied + 1;
    if (options)
        made.options = *options;
    trm_queue_entry_encode(entry, &bytes);
    bool is_whole = trm_writer_ok(&bytes) && trm_queue_entry_decode(&made.entry, trm_queue_bytes(&bytes));
    trm_status status = is_whole ? check(&made, err) : trm_queue_no_memory(err);
    if (status == TRM_OK)
        status = trm_queue_log_append(&self->dir, &bytes, &number, check_again, &made, err);
    if (status == TRM_ELOST) /* nobody can tell any more whether it was written */
        status = TRM_EIO;
    if (status == TRM_OK &&
        !trm_queue_table_apply(&self->table, &made.entry, &(trm_queue_watch){on_claimed, on_ended, &made}))
        status = trm_queue_no_memory(err);
    self->is_checkpoint_due |= status == TRM_OK && number % self->dir.span == 0;
    trm_writer_close(&bytes);
    return status;
}

/* A cache must not outlast the entries that it comes from, and others' may not be synced yet. */
static bool sync_log(const trm_queue_dir *dir)
{
    trm_queue_path path;
    return dir->fs->ops->sync_dir(dir->fs, trm_queue_name(dir, path, "log"), NULL) == TRM_OK;
}

void trm_queue_note_end(const trm_queue *self, uint64_t id)
{
    const trm_queue_summary *summary = trm_queue_table_summary(&self->table, id);
    if (summary && summary->has_ended && sync_log(&self->dir))
        note_ended(&self->dir, summary);
}

trm_status trm_queue_save(const trm_queue *self, const char *path, trm_err *err)
{
    trm_writer out = {0};
    trm_queue_frame_begin(&out, TRM_FRAME_QUEUE_SNAPSHOT);
    trm_queue_frame_raise(&out);
    trm_queue_table_encode(&self->table, &out);
    trm_status status = trm_queue_frame_end(&out, err);
    if (status == TRM_OK)
        status = trm_fs_write_whole(self->dir.fs, path, out.data, out.len, TRM_FS_CONCURRENT, err);
    trm_writer_close(&out);
    return status;
}

void trm_queue_checkpoint(trm_queue *self)
{
    trm_queue_path path;
    if (!self->is_checkpoint_due || !sync_log(&self->dir))
        return;
    self->is_checkpoint_due = false;
    trm_queue_save(self, trm_queue_name(&self->dir, path, "snapshot"), NULL);
    trm_queue_log_pack(&self->dir, self->table.applied, NULL);
}

trm_queue_glimpse trm_queue_snapshot_glimpse(const trm_queue_dir *dir)
{
    trm_queue_glimpse seen = {0};
    trm_queue_path path;
    trm_file *file;
    trm_reader in;
    uint8_t start[32] = {0};
    size_t got;
    if (dir->fs->ops->open(dir->fs, trm_queue_name(dir, path, "snapshot"), TRM_FS_READ, &file, NULL) !=
        TRM_OK)
        return seen;
    dir->fs->ops->read_at(file, 0, start, sizeof start, &got, NULL);
    dir->fs->ops->size(file, &seen.bytes, NULL);
    dir->fs->ops->close(file);
    trm_reader_init(&in, start, sizeof start);
    trm_get_u64(&in); /* magic and version */
    seen.unfinished = trm_get_u32(&in);
    seen.applied = trm_get_varint(&in);
    return seen;
}

bool trm_queue_is_purged(const trm_queue_dir *dir, uint64_t number)
{
    trm_queue_floor floor;
    if (trm_queue_floor_read(dir, &floor, NULL) == TRM_OK && number < floor.number)
        return true;
    return trm_queue_log_lacks_span(dir, number) && number <= trm_queue_snapshot_glimpse(dir).applied;
}

/* ---- Submissions of any age ---- */

static trm_status no_such(const trm_queue_dir *dir, uint64_t id, trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE,
                       "'%.700s' has no submission %" PRIu64 ": `trireme queue` lists their IDs", dir->path,
                       id);
}

static trm_status removed(uint64_t id, trm_err *err)
{
    return trm_err_set(
        err, TRM_EINPUT,
        "`trireme clean` has removed %" PRIu64 ": `trireme queue --word` still tells how it ended", id);
}

static trm_status copy_entry(void *bytes, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    trm_queue_entry_encode(&(trm_queue_entry){.request = entry->request}, bytes);
    return trm_writer_ok(bytes) ? TRM_OK : trm_queue_no_memory(err);
}

trm_status trm_queue_request_read(const trm_queue_dir *dir, uint64_t id, trm_writer *bytes,
                                  trm_queue_request *out, trm_err *err)
{
    trm_queue_entry entry;
    uint64_t end;
    if (!id || id > TRM_QUEUE_NUMBER_MAX)
        return no_such(dir, id, err);
    trm_writer_reset(bytes);
    trm_status status = trm_queue_entries_read(dir, id, id, copy_entry, bytes, err);
    if (status == TRM_ELOST || (!bytes->len && trm_queue_is_purged(dir, id)))
        return trm_err_set(err, TRM_EINPUT,
                           "entry %" PRIu64
                           " of '%.700s/log' is missing, as after `trireme clean` or a purge of old files: "
                           "restore it from a backup, or submit that work again",
                           id, dir->path);
    if (status == TRM_EINPUT &&
        trm_queue_log_find_end_from(dir, trm_queue_snapshot_glimpse(dir).applied, &end, NULL) == TRM_OK &&
        id >= end)
        return no_such(dir, id, err);
    if (status == TRM_OK && !bytes->len)
        status = trm_queue_log_check_end(dir, id, err);
    if (status != TRM_OK)
        return status;
    if (!bytes->len || !trm_queue_entry_decode(&entry, trm_queue_bytes(bytes)) || !entry.request.terms.list)
        return no_such(dir, id, err);
    *out = entry.request;
    return TRM_OK;
}

static void keep_if_wanted(void *context, const trm_queue_summary *summary)
{
    trm_queue_summary *wanted = context;
    if (summary->id == wanted->id)
        *wanted = *summary;
}

trm_status trm_queue_summarise(const trm_queue *self, uint64_t id, trm_queue_summary *out, trm_err *err)
{
    const trm_queue_summary *known = trm_queue_table_summary(&self->table, id);
    if (trm_queue_past_is_removed(&self->table.past, id))
        return removed(id, err);
    if (known)
        *out = *known;
    if (known || trm_queue_has_ended(&self->dir, id, out))
        return TRM_OK;
    trm_queue whole;
    trm_queue_path path;
    trm_queue_request request;
    trm_writer bytes = {0};
    trm_status status = trm_queue_request_read(&self->dir, id, &bytes, &request, err);
    trm_writer_close(&bytes);
    if (status != TRM_OK)
        return status;
    *out = (trm_queue_summary){.id = id};
    status = trm_queue_replay(&whole, &self->dir, &(trm_queue_watch){.ended = keep_if_wanted, .context = out},
                              err);
    trm_queue_close(&whole);
    if (status == TRM_OK && !out->has_ended && id > self->table.applied)
        return no_such(&self->dir, id, err);
    if (status == TRM_OK && !out->has_ended) /* it ended before the table at the floor */
        return trm_queue_damaged(trm_queue_name(&self->dir, path, "ended/%" PRIu64, id), err);
    if (status == TRM_OK && sync_log(&self->dir))
        note_ended(&self->dir, out);
    return status;
}
