#include "config.h" /* system extensions, before any header of the system */

#include "inspect/history/history_commands.h"

#include "inspect/commands/command_bars.h"
#include "inspect/history/history_store.h"
#include "jobs/queue/queue_warnings.h"

#include <inttypes.h>
#include <stdlib.h>

#define NO_RANK UINT32_MAX

typedef struct placing {
    trm_history *history;
    trm_command_bars bars;
    uint32_t own_ranks; /* those of the events */
    uint64_t writer;    /* the launcher of their last launch */
    trm_int_map hosts;  /* launcher and host → its first rank, plus 1 */
} placing;

/* A launcher that becomes the output writer joins under a new ID, but has the same cores. */
static uint64_t launcher_of(const trm_queue_profile *profile)
{
    const uint64_t parts[] = {profile->boot, profile->processes, profile->pid};
    trm_queue_key key = {{0}};
    trm_queue_key_add(&key, parts, sizeof parts);
    return key.half[0];
}

static trm_status note_writer(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    if (entry->joins && entry->profile.writes_output && entry->by.epoch)
        ((placing *)context)->writer = launcher_of(&entry->profile);
    return TRM_OK;
}

/* Returns the next rank of the events on `host`, whose name may be cut short. */
static uint32_t find_own_rank(const placing *self, const char *host, uint32_t first)
{
    for (uint32_t rank = first; rank < self->own_ranks; rank++) {
        const char *its = self->history->ranks[rank].host;
        if (its && strncmp(its, host, sizeof((trm_queue_result){0}.host) - 1) == 0)
            return rank;
    }
    return NO_RANK;
}

static uint32_t add_rank(trm_history *history, const char *host, const trm_queue_profile *by)
{
    trm_past_rank *rank = trm_history_rank(history, history->ranks_count);
    if (!rank)
        return NO_RANK;
    rank->host = trm_history_keep(history, host);
    rank->allocation = trm_history_keep(history, by->label);
    rank->launch = history->launches;
    return history->ranks_count - 1;
}

/* Beyond TRM_RANKS_MAX, commands count only in the sums. */
static bool place(void *context, const trm_queue_result *result, const trm_queue_profile *by)
{
    placing *self = context;
    uint64_t launcher = launcher_of(by);
    trm_queue_key key = {{launcher}};
    trm_queue_key_add(&key, result->host, strlen(result->host));
    uint32_t rank = (uint32_t)trm_int_map_get(&self->hosts, key.half[0] | 1) - 1;
    if (rank == NO_RANK && launcher == self->writer)
        rank = find_own_rank(self, result->host, 0);
    if (rank == NO_RANK)
        rank = add_rank(self->history, result->host, by);
    if (rank == NO_RANK)
        return true;
    return trm_int_map_put(&self->hosts, key.half[0] | 1, rank + 1) &&
           trm_command_bars_add(&self->bars, rank, result);
}

/* Divides a host's lanes among its ranks. */
static void spread(const placing *self, trm_command_bar *bar)
{
    const trm_past_rank *ranks = self->history->ranks;
    while (bar->lane >= ranks[bar->rank].executors) {
        uint32_t next = find_own_rank(self, ranks[bar->rank].host, bar->rank + 1);
        if (next == NO_RANK)
            return;
        bar->lane -= ranks[bar->rank].executors;
        bar->rank = next;
    }
}

static void add_bar(trm_history *self, const trm_command_bar *bar)
{
    trm_past_rank *rank = &self->ranks[bar->rank];
    trm_past *task = trm_history_new_task(self);
    if (!task)
        return;
    *task = (trm_past){.kind = TRM_STAGE_MAP,
                       .end = bar->failed ? TRM_ATTEMPT_FAILED : TRM_ATTEMPT_DONE,
                       .task = self->queue ? (uint32_t)bar->id : bar->number,
                       .rank = bar->rank,
                       .executor = bar->lane,
                       .launch = UINT32_MAX,
                       .host = rank->host,
                       .from_ms = bar->from_ms,
                       .to_ms = bar->to_ms,
                       .commands = bar->commands,
                       .commands_failed = bar->failed};
    if (bar->lane >= rank->lanes)
        rank->lanes = bar->lane + 1;
    if (rank->allocation) {
        rank->executors = rank->lanes;
        self->paused_ms = 0; /* the work did not depend on the launches that have events */
    }
    if (!self->begun_ms || bar->from_ms < self->begun_ms)
        self->begun_ms = bar->from_ms;
    if (bar->to_ms > self->ended_ms)
        self->ended_ms = bar->to_ms;
}

static trm_status add_commands(trm_history *self, trm_err *err)
{
    trm_commands *commands = self->commands;
    const trm_queue *queue = &commands->view.queue;
    placing all = {
        .history = self, .bars.total = commands->total - commands->earlier, .own_ranks = self->ranks_count};
    trm_status status = TRM_OK;
    if (commands->submission)
        status = trm_queue_entries_read(&queue->dir, commands->submission, queue->table.applied, note_writer,
                                        &all, err);
    if (status == TRM_OK)
        status = trm_commands_read(commands, place, &all, err);
    for (size_t i = 0; status == TRM_OK && i < self->count; i++)
        self->tasks[i].kind = TRM_STAGE_REDUCE;
    for (size_t i = 0; status == TRM_OK && i < all.bars.bars.count; i++) {
        trm_command_bar *bar = all.bars.bars.at + i;
        spread(&all, bar);
        add_bar(self, bar);
    }
    trm_command_bars_close(&all.bars);
    trm_int_map_close(&all.hosts);
    return status;
}

/* After an import, the events are still those of a release whose map tasks ran the commands. */
static bool has_older_events(const trm_history *self)
{
    const trm_queue_table *table = &self->commands->view.queue.table;
    return self->count && self->ended_ms < self->commands->run_ms && !table->succeeded && !table->failed;
}

void trm_history_add_farm(trm_history *self)
{
    trm_err err = {0};
    self->commands = calloc(1, sizeof *self->commands);
    if (!self->commands)
        return;
    trm_status status = trm_commands_open_farm(self->commands, self->look.output_dir, &err);
    if (status == TRM_OK && has_older_events(self))
        status = TRM_ELOST;
    if (status == TRM_OK)
        status = add_commands(self, &err);
    if (status == TRM_OK)
        return;
    trm_history_drop_commands(self);
    if (status != TRM_ELOST && self->warnings < TRM_HISTORY_WARNINGS_MAX)
        self->warning[self->warnings++] = trm_history_keep(self, err.text);
}

static void take_notice(void *all, uint64_t id, const trm_queue_annex *notice)
{
    trm_named_warning one;
    for (uint32_t at = 0; trm_warnings_next(&notice->warnings, &at, &one);) {
        trm_named_warning placed = one;
        snprintf(placed.text, sizeof placed.text, "in submission %" PRIu64 ", %.900s [%s]", id, one.text,
                 one.name);
        trm_warnings_add(all, &placed);
    }
}

static trm_status add_warnings(trm_history *self, trm_err *err)
{
    trm_warnings all = {0};
    trm_named_warning one;
    trm_status status =
        trm_queue_notices_read(&self->commands->view.queue.dir, 0, TRM_NOTICE_SUBMIT, take_notice, &all, err);
    for (uint32_t at = 0; self->warnings < TRM_HISTORY_WARNINGS_MAX && trm_warnings_next(&all, &at, &one);)
        self->warning[self->warnings++] = trm_history_keep(self, one.text);
    return status;
}

trm_status trm_history_add_queue(trm_history *self, const char *path, trm_err *err)
{
    self->commands = calloc(1, sizeof *self->commands);
    self->job = strdup("queue");
    if (!self->commands || !self->job)
        return trm_queue_no_memory(err);
    trm_status status = trm_commands_open_queue(self->commands, path, err);
    if (status == TRM_OK)
        status = add_commands(self, err);
    if (status == TRM_OK)
        status = add_warnings(self, err);
    snprintf(self->look.output_dir, sizeof self->look.output_dir, "%s", self->commands->view.queue.dir.path);
    return status;
}

void trm_history_drop_commands(trm_history *self)
{
    if (self->commands)
        trm_queue_view_close(&self->commands->view);
    free(self->commands);
    self->commands = NULL;
}
