#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/command_sums.h"

#include "inspect/commands/command_label.h"
#include "jobs/farm/farm_submissions.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_purge.h"
#include "jobs/queue/queue_scan.h"
#include "runtime/base/clock.h"

#include <assert.h>
#include <stdio.h>

#define ROWS_MAX 100u /* each of running, waiting and ended submissions */

trm_status trm_commands_open_farm(trm_commands *self, const char *output, trm_err *err)
{
    trm_queue *queue = &self->view.queue;
    trm_farm_submissions submissions;
    trm_queue_summary latest;
    trm_queue_scan scan;
    trm_status status = trm_farm_queue_open(queue, output, err);
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&submissions, &latest, queue, err);
    if (status != TRM_OK)
        return status;
    if (!latest.id)
        return TRM_ELOST;
    status = trm_queue_scan_open(&scan, &queue->dir, &latest, err);
    self->submission = latest.id;
    self->run_ms = latest.submitted_ms;
    self->total = scan.list.settings.commands;
    self->earlier = self->total - latest.commands;
    trm_queue_scan_close(&scan);
    return status == TRM_OK ? trm_queue_view_begin(&self->view, trm_clock_wall_ms(), err) : status;
}

trm_status trm_commands_open_queue(trm_commands *self, const char *path, trm_err *err)
{
    trm_status status = trm_queue_view_open(&self->view, path, err);
    self->total = self->view.queue.table.succeeded + self->view.queue.table.failed;
    return status == TRM_OK ? trm_queue_view_add_current(&self->view, ROWS_MAX, ROWS_MAX, err) : status;
}

typedef struct replaying {
    trm_commands *sum;
    trm_queue_table table;
    uint64_t wall_ms;       /* of the entry at hand */
    trm_int_map claimed_ms; /* of the commands that are held in the end */
    bool has_memory;
    trm_commands_visitor *visit;
    void *context;
} replaying;

bool trm_commands_include(const trm_commands *self, uint64_t id)
{
    if (trm_queue_past_is_removed(&self->view.queue.table.past, id))
        return false;
    return !self->submission || id == self->submission;
}

void trm_commands_name(const trm_commands *self, trm_queue_ref ref, char *out, size_t out_bytes)
{
    trm_queue_scan scan;
    trm_queue_command command;
    trm_queue_summary of = {.id = trm_queue_ref_id(ref)};
    bool is_read = trm_queue_scan_open(&scan, &self->view.queue.dir, &of, NULL) == TRM_OK &&
                   trm_queue_list_get(&scan.list, trm_queue_ref_position(ref), &command, NULL) == TRM_OK;
    snprintf(out, out_bytes, "%s", is_read ? command.text : "?");
    trm_queue_scan_close(&scan);
}

static void keep_if_long(trm_named_command *list, trm_queue_ref ref, uint64_t began_ms, uint64_t took_ms,
                         const char *where)
{
    unsigned at = TRM_COMMANDS_NAMED_MAX - 1;
    if (list[at].ref && took_ms <= list[at].took_ms)
        return;
    for (; at && (!list[at - 1].ref || list[at - 1].took_ms < took_ms); at--)
        list[at] = list[at - 1];
    list[at] = (trm_named_command){.ref = ref, .began_ms = began_ms, .took_ms = took_ms};
    snprintf(list[at].where, sizeof list[at].where, "%s", where);
}

static void name_all(const trm_commands *self, trm_named_command *list)
{
    for (unsigned i = 0; i < TRM_COMMANDS_NAMED_MAX && list[i].ref; i++)
        trm_commands_name(self, list[i].ref, list[i].text, sizeof list[i].text);
}

/* In a queue, the text begins with what `trireme logs -c` takes. */
static void describe_failure(const trm_commands *self, const trm_queue_result *result, char *out,
                             size_t out_bytes)
{
    char text[TRM_QUEUE_TEXT_BYTES], label[TRM_COMMAND_LABEL_BYTES];
    trm_queue_output output = {.dir = &self->view.queue.dir};
    trm_commands_name(self, result->ref, text, sizeof text);
    size_t len = 0;
    if (!self->submission)
        len = (size_t)snprintf(out, out_bytes, "%s ",
                               trm_command_label(trm_queue_ref_id(result->ref), result->number, label));
    assert(len < out_bytes);
    trm_queue_output_describe(&output, text, result, out + len, out_bytes - len);
    trm_queue_output_close(&output);
}

static void add_result(trm_commands *self, const trm_queue_result *result)
{
    self->done++;
    self->took_ms += result->took_us / 1000;
    keep_if_long(self->longest, result->ref, result->began_ms, result->took_us / 1000, result->host);
    if (trm_queue_succeeded(result) ||
        trm_queue_past_next(&self->view.queue.table.past, trm_queue_ref_id(result->ref)))
        return;
    if (self->failed < TRM_COMMANDS_NAMED_MAX)
        describe_failure(self, result, self->failure[self->failed], sizeof self->failure[0]);
    self->failed++;
}

static void note_claim(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position)
{
    replaying *self = context;
    trm_queue_ref ref = trm_queue_ref_of(of->is.id, position);
    if (trm_commands_include(self->sum, of->is.id) &&
        trm_int_map_get(&self->sum->view.queue.table.holders, ref))
        self->has_memory &= trm_int_map_put(&self->claimed_ms, ref, self->wall_ms);
}

static void take_results(replaying *self, const trm_queue_entry *entry, const trm_queue_profile *by)
{
    trm_reader results = entry->results;
    for (trm_queue_result result; trm_queue_result_next(&result, &results);) {
        if (!trm_commands_include(self->sum, trm_queue_ref_id(result.ref)))
            continue;
        if (!result.began_ms)
            result.began_ms = entry->wall_ms;
        add_result(self->sum, &result);
        self->has_memory &= self->visit(self->context, &result, by);
    }
}

/* Without the log's start there is no table, which knows the allocations. */
static trm_status take_entry_alone(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    replaying *self = context;
    trm_attempt_sums_add(&self->sum->attempts, number, entry, self->sum->submission);
    take_results(self, entry, &(trm_queue_profile){.label = "an allocation", .boot = entry->by.allocation});
    return self->has_memory ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status take_entry(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    replaying *self = context;
    trm_commands *sum = self->sum;
    trm_status status = trm_queue_table_check(&self->table, entry);
    if (status != TRM_OK)
        return status == TRM_ENOMEM ? trm_queue_no_memory(err)
                                    : trm_queue_damaged(sum->view.queue.dir.path, err);
    const trm_queue_allocation *by = trm_queue_table_allocation(&self->table, entry->by.allocation);
    if (by)
        take_results(self, entry, &by->profile);
    trm_attempt_sums_add(&sum->attempts, number, entry, sum->submission);
    self->wall_ms = entry->wall_ms;
    bool is_applied = trm_queue_table_apply(&self->table, entry,
                                            &(trm_queue_watch){.claimed = note_claim, .context = self});
    return is_applied && self->has_memory ? TRM_OK : trm_queue_no_memory(err);
}

static void find_running(trm_commands *self, const trm_int_map *claimed_ms)
{
    const trm_queue_view *view = &self->view;
    const trm_queue_allocation *live = view->live.at;
    trm_int_pair claim;
    for (size_t at = 0; trm_int_map_next(claimed_ms, &at, &claim);) {
        uint64_t holder = trm_int_map_get(&view->queue.table.holders, claim.key);
        uint64_t took_ms = view->wall_ms > claim.value ? view->wall_ms - claim.value : 0;
        for (size_t i = 0; i < view->live.count; i++)
            if (live[i].by.allocation == holder)
                keep_if_long(self->running, claim.key, claim.value, took_ms, live[i].profile.label);
    }
}

trm_status trm_commands_read(trm_commands *self, trm_commands_visitor *visit, void *context, trm_err *err)
{
    const trm_queue *queue = &self->view.queue;
    replaying replay = {.sum = self, .has_memory = true, .visit = visit, .context = context};
    uint64_t first = trm_queue_history_start(&queue->dir);
    trm_queue_entry_visitor *take = first == 1 ? take_entry : take_entry_alone;
    trm_status status = trm_queue_entries_read(&queue->dir, first, queue->table.applied, take, &replay, err);
    if (status == TRM_OK && first == 1 && replay.table.applied != queue->table.applied)
        status = trm_queue_damaged(queue->dir.path, err);
    find_running(self, &replay.claimed_ms);
    name_all(self, self->longest);
    name_all(self, self->running);
    trm_int_map_close(&replay.claimed_ms);
    trm_queue_table_close(&replay.table);
    return status;
}
