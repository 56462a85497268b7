#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_clean.h"

#include "jobs/queue/queue_purge.h"
#include "jobs/queue/upkeep/queue_chain.h"
#include "jobs/queue/upkeep/queue_floor.h"
#include "jobs/queue/upkeep/queue_names.h"
#include "jobs/queue/upkeep/queue_sweep.h"
#include "jobs/queue/upkeep/queue_trim.h"
#include "runtime/base/array.h"

#include <stdlib.h>

typedef struct choice {
    const trm_queue_clean *options;
    trm_queue *queue;
    trm_int_map named; /* the last of each named chain */
    trm_int_map seen;  /* the IDs in `chosen` */
    TRM_VEC(trm_queue_removal) chosen;
    trm_writer retires; /* as in an entry */
} choice;

static uint64_t last_of(const choice *self, uint64_t id)
{
    return trm_queue_past_latest(&self->queue->table.past, id, TRM_LINK_REST);
}

static trm_status read_named(choice *self, uint64_t id, trm_err *err)
{
    trm_queue_summary last;
    trm_status status = trm_queue_outcome(self->queue, last_of(self, id), &last, err);
    if (status == TRM_EINPUT &&
        trm_queue_table_has_failed(&self->queue->table, last_of(self, id))) /* purged */
        last = (trm_queue_summary){.id = last_of(self, id), .has_ended = true};
    else if (status != TRM_OK)
        return status;
    if (!last.has_ended)
        return trm_err_set(err, TRM_EUSAGE, "%" PRIu64 " has not ended: wait for it, or cancel it", last.id);
    return trm_int_map_put(&self->named, last.id, 1) ? TRM_OK : trm_queue_no_memory(err);
}

static bool is_selected(const choice *self, uint64_t last)
{
    const trm_queue_table *table = &self->queue->table;
    if (self->options->count)
        return trm_int_map_get(&self->named, last);
    if (trm_queue_table_find(table, last))
        return false;
    return self->options->takes_failures || !trm_queue_table_has_failed(table, last);
}

/* A submission whose end is unknown counts as old only if the site has purged its entry. */
static trm_status check_age(const choice *self, uint64_t id, bool *is_old, trm_err *err)
{
    trm_queue_summary summary;
    *is_old = true;
    if (!self->options->older_than_ms)
        return TRM_OK;
    trm_status status = trm_queue_summarise(self->queue, id, &summary, err);
    uint64_t now_ms = self->options->wall_ms;
    if (status == TRM_OK)
        *is_old = summary.ended_ms <= now_ms && now_ms - summary.ended_ms >= self->options->older_than_ms;
    if (status != TRM_EINPUT)
        return status;
    *is_old = trm_queue_is_purged(&self->queue->dir, id);
    return TRM_OK;
}

static trm_status judge(choice *self, trm_queue_removal one, trm_err *err)
{
    bool is_old;
    if (trm_int_map_get(&self->seen, one.id) || trm_queue_past_is_removed(&self->queue->table.past, one.id))
        return TRM_OK;
    if (!is_selected(self, last_of(self, one.id)))
        return TRM_OK;
    trm_status status = check_age(self, last_of(self, one.id), &is_old, err);
    if (status != TRM_OK || !is_old)
        return status;
    TRM_PUSH(&self->chosen, one);
    return trm_int_map_put(&self->seen, one.id, 1) ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status judge_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    if (!entry->request.terms.list)
        return TRM_OK;
    return judge(context, (trm_queue_removal){number, entry->request.once}, err);
}

static trm_status judge_ended(void *context, const char *name, const char *path, trm_err *err)
{
    choice *self = context;
    char *end;
    uint64_t id = strtoull(name, &end, 10);
    if (*end || !id || id > self->queue->table.applied)
        return TRM_OK;
    return judge(self, (trm_queue_removal){.id = id}, err);
}

/* Finds the submissions whose entries are gone by the other traces that they have left. */
static trm_status judge_purged(choice *self, trm_err *err)
{
    const trm_queue_table *table = &self->queue->table;
    const trm_int_map *known[] = {&table->failures, &table->past.repeats, &self->named};
    trm_int_pair pair;
    trm_status status = trm_queue_names_walk(&self->queue->dir, "ended", judge_ended, self, err);
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        for (size_t at = 0; trm_int_map_next(known[i], &at, &pair);)
            for (uint64_t id = pair.key; id && status == TRM_OK; id = trm_queue_past_next(&table->past, id))
                status = judge(self, (trm_queue_removal){.id = id}, err);
    return status;
}

/* An allocation joins before it makes a folder, and the table retires none that it has. */
static trm_status judge_allocation(void *context, const char *name, const char *path, trm_err *err)
{
    choice *self = context;
    const trm_queue_table *table = &self->queue->table;
    uint64_t id = trm_queue_name_token(name);
    if (id && !trm_queue_table_allocation(table, id) && !trm_int_map_get(&table->past.retired, id))
        trm_put_varint(&self->retires, id);
    return TRM_OK;
}

static trm_status choose(choice *self, trm_err *err)
{
    static const char *const folders[] = {"output", "journals", "launches"};
    const trm_queue_dir *dir = &self->queue->dir;
    trm_status status = trm_queue_follow(self->queue, err);
    for (size_t i = 0; i < self->options->count && status == TRM_OK; i++)
        status = read_named(self, self->options->ids[i], err);
    if (status == TRM_OK)
        status = trm_queue_history_read(dir, self->queue->table.applied, judge_entry, self, err);
    if (status == TRM_OK)
        status = judge_purged(self, err);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0] && status == TRM_OK; i++)
        status = trm_queue_names_walk(dir, folders[i], judge_allocation, self, err);
    if (self->chosen.failed || !trm_writer_ok(&self->retires))
        return trm_queue_no_memory(err);
    return status;
}

/* On a full disk, the caches in ended/ make room for the entry. */
static void make_room(const choice *self)
{
    const trm_queue_dir *dir = &self->queue->dir;
    trm_queue_path path;
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&self->seen, &at, &pair);)
        trm_queue_name_remove(dir, trm_queue_name(dir, path, "ended/%" PRIu64, pair.key), NULL);
}

static trm_status commit(const choice *self, trm_err *err)
{
    trm_writer removals = {0};
    trm_queue_entry entry = {.wall_ms = self->options->wall_ms, .retires = trm_queue_bytes(&self->retires)};
    if (!self->chosen.count && !self->retires.len)
        return TRM_OK;
    TRM_FOR_EACH (removal, &self->chosen)
        trm_queue_removal_encode(removal, &removals);
    entry.removals = trm_queue_bytes(&removals);
    trm_status status = trm_writer_ok(&removals) ? trm_queue_append(self->queue, &entry, NULL, err)
                                                 : trm_queue_no_memory(err);
    if (status == TRM_ENOSPACE) {
        make_room(self);
        status = trm_queue_append(self->queue, &entry, NULL, err);
    }
    trm_writer_close(&removals);
    return status;
}

static trm_status try_cleaning(const trm_queue_clean *options, trm_queue *queue, trm_queue_cleaned *out,
                               trm_err *err)
{
    choice self = {.options = options, .queue = queue};
    trm_queue_swept swept = {0};
    trm_status status = choose(&self, err);
    if (status == TRM_OK)
        status = commit(&self, err);
    if (status == TRM_OK)
        out->submissions += self.seen.count;
    trm_int_map_close(&self.named);
    trm_int_map_close(&self.seen);
    TRM_VEC_CLOSE(&self.chosen);
    trm_writer_close(&self.retires);
    if (status == TRM_OK)
        status = trm_queue_sweep(queue, &swept, err);
    out->lacks_holes = swept.lacks_holes;
    return status == TRM_OK ? trm_queue_trim(queue, swept.first_needed, options->wall_ms, err) : status;
}

trm_status trm_queue_clean_run(const trm_queue_clean *options, trm_queue *queue, trm_queue_cleaned *out,
                               trm_err *err)
{
    *out = (trm_queue_cleaned){0};
    for (unsigned tries = 0; tries < TRM_QUEUE_FLOOR_TRIES_MAX; tries++) {
        trm_status status = try_cleaning(options, queue, out, err);
        if (status != TRM_EFENCED && status != TRM_ELOST)
            return status;
    }
    return trm_err_set(err, TRM_EIO, "others keep repairing or cleaning '%.700s': try again later",
                       queue->dir.path);
}
