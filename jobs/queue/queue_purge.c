#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_purge.h"

#include "jobs/queue/queue.h"
#include "jobs/queue/upkeep/queue_floor.h"

#include <inttypes.h>
#include <stdlib.h>

/* 1 if unknown. */
static uint64_t floor_of(const trm_queue_dir *dir)
{
    trm_queue_floor floor;
    trm_queue_floor_read(dir, &floor, NULL);
    return floor.number;
}

uint64_t trm_queue_history_start(const trm_queue_dir *dir)
{
    uint64_t floor = floor_of(dir), end = 0;
    uint64_t last = trm_queue_snapshot_glimpse(dir).applied / dir->span * dir->span;
    if (last < floor || trm_queue_log_find_end_from(dir, last, &end, NULL) != TRM_OK || end <= last)
        return floor;
    while (last >= floor && !trm_queue_log_lacks_span(dir, last))
        last -= dir->span;
    return last + 1;
}

bool trm_queue_history_is_purged(const trm_queue_dir *dir, uint64_t start)
{
    return start > floor_of(dir);
}

typedef struct reading {
    uint64_t next;
    trm_queue_entry_visitor *visit;
    void *context;
} reading;

static trm_status pass_on(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    reading *self = context;
    self->next = number + 1;
    return self->visit(self->context, number, entry, err);
}

trm_status trm_queue_history_read(const trm_queue_dir *dir, uint64_t last, trm_queue_entry_visitor *visit,
                                  void *context, trm_err *err)
{
    trm_queue_path path;
    trm_queue_floor floor;
    trm_status status = trm_queue_floor_read(dir, &floor, err);
    for (reading self = {floor.number, visit, context}; status == TRM_OK && self.next <= last;
         self.next += dir->span) {
        status = trm_queue_entries_read(dir, self.next, last, pass_on, &self, err);
        if (status == TRM_OK && self.next <= last && (self.next - 1) % dir->span)
            status = trm_queue_damaged(trm_queue_name(dir, path, "log/%" PRIu64, self.next), err);
    }
    return status;
}

/* Spans count from 0. */
typedef struct census {
    uint64_t span, first_kept, first_needed;
    uint64_t old_heads, needed_heads;
    uint64_t highest, last_span, in_last_span;
} census;

static trm_status count_name(const char *name, void *context)
{
    census *self = context;
    char *end;
    uint64_t number = strtoull(name, &end, 10);
    if (!number || *end)
        return TRM_OK;
    uint64_t span = (number - 1) / self->span;
    bool is_head = (number - 1) % self->span == 0;
    self->old_heads += is_head && span >= self->first_kept && span < self->first_needed;
    self->needed_heads += is_head && span >= self->first_needed;
    if (span > self->last_span) {
        self->last_span = span;
        self->in_last_span = 0;
    }
    self->in_last_span += span == self->last_span;
    if (number > self->highest)
        self->highest = number;
    return TRM_OK;
}

static bool has_sound_snapshot(const trm_queue_dir *dir)
{
    trm_queue_path path;
    trm_writer bytes = {0};
    trm_reader body;
    trm_status status = trm_queue_file_load(dir, trm_queue_name(dir, path, "snapshot"),
                                            TRM_FRAME_QUEUE_SNAPSHOT, &bytes, &body, NULL);
    trm_writer_close(&bytes);
    return status == TRM_OK;
}

static bool looks_whole(const census *self, const trm_queue_dir *dir)
{
    if (!self->highest)
        return !self->first_needed;
    if (self->first_needed + self->needed_heads != self->last_span + 1)
        return false;
    if (self->last_span * self->span + self->in_last_span != self->highest)
        return false;
    return self->first_kept + self->old_heads == self->first_needed || has_sound_snapshot(dir);
}

/* A listing may miss names while others append or pack, so only opening the queue proves a gap. */
trm_status trm_queue_check_servable(const trm_queue_dir *dir, trm_err *err)
{
    trm_queue_path path;
    trm_queue queue;
    census names = {.span = dir->span,
                    .first_kept = floor_of(dir) / dir->span,
                    .first_needed = trm_queue_snapshot_glimpse(dir).applied / dir->span};
    trm_status status =
        dir->fs->ops->list(dir->fs, trm_queue_name(dir, path, "log"), count_name, &names, NULL);
    if (status == TRM_OK && looks_whole(&names, dir))
        return TRM_OK;
    status = trm_queue_open(&queue, dir, err);
    if (status == TRM_OK && queue.table.applied < names.highest)
        status = trm_queue_damaged(trm_queue_name(dir, path, "log/%" PRIu64, queue.table.applied + 1), err);
    trm_queue_close(&queue);
    return status;
}
