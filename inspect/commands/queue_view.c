#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/queue_view.h"

#include "jobs/model/spec.h"
#include "jobs/queue/queue_purge.h"
#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/human.h"
#include "runtime/os/fs_retrying.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define JSON_VERSION 1u
#define NAMED_MAX 4u /* dependencies */

static size_t count_live(const trm_queue_view *self)
{
    return self->live.count;
}

static const trm_queue_allocation *live_at(const trm_queue_view *self, size_t at)
{
    return self->live.at + at;
}

trm_status trm_queue_view_begin(trm_queue_view *self, uint64_t wall_ms, trm_err *err)
{
    const trm_queue_table *table = &self->queue.table;
    trm_int_map dead = {0};
    trm_int_pair held;
    bool has_memory = true;
    self->wall_ms = wall_ms;
    TRM_FOR_EACH (one, &table->allocations) {
        if (one->by.allocation == self->leaving || trm_queue_seems_dead(one, wall_ms))
            has_memory &= trm_int_map_put(&dead, one->by.allocation, 1);
        else
            TRM_PUSH(&self->live, *one);
    }
    for (size_t at = 0; trm_int_map_next(&table->holders, &at, &held);) {
        uint64_t id = trm_queue_ref_id(held.key);
        if (!trm_int_map_get(&dead, held.value))
            has_memory &= trm_int_map_put(&self->running, id, trm_int_map_get(&self->running, id) + 1);
    }
    trm_int_map_close(&dead);
    return has_memory && !self->live.failed ? TRM_OK : trm_queue_no_memory(err);
}

static bool has_name(const char *dir, const char *name)
{
    trm_queue_path path;
    trm_fs_path(path, "%s/%s", dir, name);
    return trm_fs_posix()->ops->check_owner(trm_fs_posix(), path, NULL) == TRM_OK;
}

bool trm_is_queue(const char *path)
{
    return has_name(path, "format") && has_name(path, "log") && !has_name(path, TRM_STATE_DIR_NAME);
}

trm_status trm_queue_view_open(trm_queue_view *self, const char *path, trm_err *err)
{
    trm_queue_dir dir;
    char *absolute = realpath(path, NULL);
    trm_status status = trm_queue_dir_open(&dir, trm_fs_retrying(), absolute ? absolute : path, err);
    free(absolute);
    if (status == TRM_OK)
        status = trm_queue_open(&self->queue, &dir, err);
    return status == TRM_OK ? trm_queue_view_begin(self, trm_clock_wall_ms(), err) : status;
}

void trm_queue_view_close(trm_queue_view *self)
{
    trm_queue_close(&self->queue);
    TRM_VEC_CLOSE(&self->rows);
    TRM_VEC_CLOSE(&self->live);
    trm_int_map_close(&self->running);
}

trm_status trm_queue_view_refresh(trm_queue_view *self, trm_err *err)
{
    trm_status status = trm_queue_follow(&self->queue, err);
    TRM_VEC_RESET(&self->live);
    trm_int_map_close(&self->running);
    return status == TRM_OK ? trm_queue_view_begin(self, trm_clock_wall_ms(), err) : status;
}

bool trm_queue_view_has_ended(const trm_queue_view *self, const trm_queue_summary *summary)
{
    return summary->has_ended || (summary->stop && !trm_int_map_get(&self->running, summary->id));
}

trm_status trm_queue_view_summarise(const trm_queue_view *self, uint64_t id, trm_queue_summary *out,
                                    trm_err *err)
{
    trm_status status = trm_queue_summarise(&self->queue, id, out, err);
    if (status == TRM_OK)
        out->has_ended = trm_queue_view_has_ended(self, out);
    return status;
}

bool trm_queue_view_runs(const trm_queue_view *self, trm_queue_ref ref)
{
    uint64_t holder = trm_int_map_get(&self->queue.table.holders, ref);
    for (size_t i = 0; holder && i < count_live(self); i++)
        if (live_at(self, i)->by.allocation == holder)
            return true;
    return false;
}

/* ---- Why a submission waits ---- */

const char *trm_queue_reason_name(trm_queue_reason reason)
{
    static const char *const names[] = {"no-allocation", "size",       "time", "starting",
                                        "busy",          "dependency", ""};
    return names[reason];
}

static void name_dependencies(const trm_queue_view *self, trm_reader after, char *why)
{
    unsigned named = 0;
    int len = 0;
    for (uint64_t item; trm_queue_number_next(&item, &after);) {
        uint64_t id = trm_queue_table_dependency(&self->queue.table, item);
        if (trm_queue_table_find(&self->queue.table, id) && named++ < NAMED_MAX)
            len += snprintf(why + len, TRM_QUEUE_WHY_BYTES - (size_t)len, "%s %" PRIu64, len ? "," : "after",
                            id);
    }
    if (named > NAMED_MAX)
        snprintf(why + len, TRM_QUEUE_WHY_BYTES - (size_t)len, " and %u more", named - NAMED_MAX);
}

static void name_needs(const char *lead, trm_needs needs, char *why)
{
    int len =
        snprintf(why, TRM_QUEUE_WHY_BYTES, "%s %d core%s", lead, needs.cores, needs.cores == 1 ? "" : "s");
    if (needs.memory_mib)
        len += snprintf(why + len, TRM_QUEUE_WHY_BYTES - (size_t)len, "%s %d MiB", needs.gpus ? "," : " and",
                        needs.memory_mib);
    if (needs.gpus)
        snprintf(why + len, TRM_QUEUE_WHY_BYTES - (size_t)len, " and %d GPU%s", needs.gpus,
                 needs.gpus == 1 ? "" : "s");
}

/* There is none if some allocation could run such a command. */
static trm_queue_reason find_obstacle(const trm_queue_view *self, trm_needs needs, uint32_t seconds)
{
    bool fits = false, is_starting = false;
    for (size_t i = 0; i < count_live(self); i++) {
        const trm_queue_profile *profile = &live_at(self, i)->profile;
        is_starting |= !profile->shapes;
        if (!trm_queue_profile_holds(profile, needs))
            continue;
        fits = true;
        if (!profile->deadline_ms || self->wall_ms + seconds * 1000ull <= profile->deadline_ms)
            return TRM_REASON_NONE;
    }
    if (!count_live(self))
        return TRM_REASON_NO_ALLOCATION;
    if (is_starting)
        return TRM_REASON_STARTING;
    return fits ? TRM_REASON_TIME : TRM_REASON_SIZE;
}

static void set_reason(trm_queue_row *row, trm_queue_reason reason, trm_needs needs, uint32_t seconds)
{
    char takes[32];
    trm_human_seconds(seconds, takes);
    row->reason = reason;
    bool is_small = needs.cores <= 1 && !needs.memory_mib && !needs.gpus;
    if (reason == TRM_REASON_NO_ALLOCATION && !is_small)
        name_needs("nothing serves the queue; it needs", needs, row->why);
    else if (reason == TRM_REASON_NO_ALLOCATION)
        snprintf(row->why, sizeof row->why, "nothing serves the queue");
    else if (reason == TRM_REASON_STARTING)
        snprintf(row->why, sizeof row->why, "an allocation is starting");
    else if (reason == TRM_REASON_TIME)
        snprintf(row->why, sizeof row->why, "a command takes %s, and no allocation has that long", takes);
    else if (reason == TRM_REASON_SIZE)
        name_needs("no host has", needs, row->why);
    else
        name_needs("other work comes first; it needs", needs, row->why);
}

static void explain_ready(const trm_queue_view *self, const trm_queue_submission *of, trm_queue_row *row)
{
    row->state = row->running ? "running" : "queued";
    for (const trm_queue_range *range = of->range; range < of->range + of->ranges; range++) {
        if (!trm_queue_range_free(range) && of->held == row->running)
            continue;
        trm_queue_reason obstacle = find_obstacle(self, range->needs, of->seconds);
        if (obstacle != TRM_REASON_NONE) {
            set_reason(row, obstacle, range->needs, of->seconds);
            return;
        }
        if (!row->running && !row->why[0])
            set_reason(row, TRM_REASON_BUSY, range->needs, of->seconds);
    }
}

static void explain_end(const trm_queue_view *self, trm_queue_row *row)
{
    row->is.has_ended = trm_queue_view_has_ended(self, &row->is);
    if (!row->is.has_ended)
        row->state = "stopping";
    else if (row->is.stop >= TRM_STOP_CANCEL)
        row->state = "cancelled";
    else
        row->state = trm_queue_summary_is_success(&row->is) ? "done" : "failed";
    if (row->is.stop == TRM_STOP_DEPENDENCY)
        snprintf(row->why, sizeof row->why, "%" PRIu64 " did not succeed", row->is.cause);
    else if (row->is.stop && row->is.stop != TRM_STOP_CANCEL)
        snprintf(row->why, sizeof row->why, "halted");
}

/* ---- Rows ---- */

trm_queue_row trm_queue_view_judge(const trm_queue_view *self, const trm_queue_submission *of)
{
    trm_queue_row row = {.is = of->is,
                         .running = (uint32_t)trm_int_map_get(&self->running, of->is.id),
                         .state = "waiting",
                         .reason = TRM_REASON_NONE};
    if (of->is.stop)
        explain_end(self, &row);
    else if (of->awaited)
        row.reason = TRM_REASON_DEPENDENCY;
    else
        explain_ready(self, of, &row);
    return row;
}

trm_status trm_queue_view_add(trm_queue_view *self, const trm_queue_summary *summary, trm_err *err)
{
    const trm_queue_submission *of = trm_queue_table_find(&self->queue.table, summary->id);
    trm_queue_row row = {.is = *summary, .reason = TRM_REASON_NONE};
    uint64_t repeat = trm_queue_past_next(&self->queue.table.past, summary->id);
    if (trm_queue_past_is_removed(&self->queue.table.past, summary->id))
        return TRM_OK;
    if (of)
        row = trm_queue_view_judge(self, of);
    else
        explain_end(self, &row);
    if (repeat)
        snprintf(row.why, sizeof row.why, "repeated as %" PRIu64, repeat);
    trm_queue_request request;
    trm_writer bytes = {0};
    trm_status status = trm_queue_request_read(&self->queue.dir, summary->id, &bytes, &request, err);
    if (status == TRM_EINPUT && trm_queue_is_purged(&self->queue.dir, summary->id)) {
        request = (trm_queue_request){.text = "(purged)"};
        if (of)
            request.terms = of->terms;
        status = TRM_OK;
    }
    if (status == TRM_OK) {
        row.priority = request.terms.priority;
        memcpy(row.text, request.text, sizeof row.text);
        if (row.reason == TRM_REASON_DEPENDENCY)
            name_dependencies(self, request.after, row.why);
        TRM_PUSH(&self->rows, row);
    }
    trm_writer_close(&bytes);
    return self->rows.failed ? trm_queue_no_memory(err) : status;
}

static int by_id(const void *a, const void *b)
{
    const trm_queue_row *left = a, *right = b;
    return (left->is.id > right->is.id) - (left->is.id < right->is.id);
}

trm_status trm_queue_view_add_current(trm_queue_view *self, uint32_t unfinished, uint32_t ended, trm_err *err)
{
    const trm_queue_table *table = &self->queue.table;
    trm_int_pair *all = trm_int_map_sorted(&table->submissions);
    trm_status status = all ? TRM_OK : trm_queue_no_memory(err);
    uint64_t seen[2] = {0, 0};
    for (size_t i = 0; i < table->submissions.count && status == TRM_OK; i++) {
        const trm_queue_submission *of = trm_queue_table_find(table, all[i].key);
        if (seen[of->held > 0]++ < unfinished)
            status = trm_queue_view_add(self, &of->is, err);
    }
    free(all);
    for (uint64_t i = 1; i <= ended && i <= table->ended && i <= TRM_QUEUE_RECENT_MAX && status == TRM_OK;
         i++)
        status = trm_queue_view_add(self, &table->recent[(table->ended - i) % TRM_QUEUE_RECENT_MAX], err);
    TRM_VEC_SORT(&self->rows, by_id);
    self->left_out = table->ended + table->submissions.count - trm_queue_past_count_removed(&table->past) -
                     self->rows.count;
    return status;
}

typedef struct ended_ones {
    trm_queue_view *view;
    TRM_VEC(trm_queue_summary) replayed;
    trm_int_map index; /* ID → its place there, plus 1 */
} ended_ones;

static void note_ended(void *context, const trm_queue_summary *summary)
{
    ended_ones *self = context;
    TRM_PUSH(&self->replayed, *summary);
    self->replayed.failed |= !trm_int_map_put(&self->index, summary->id, self->replayed.count);
}

static trm_status add_if_ended(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    const ended_ones *self = context;
    trm_queue_summary summary;
    uint64_t at = trm_int_map_get(&self->index, number);
    if (!entry->request.terms.list || trm_queue_table_find(&self->view->queue.table, number))
        return TRM_OK;
    if (at)
        summary = self->replayed.at[at - 1];
    else if (!trm_queue_has_ended(&self->view->queue.dir, number, &summary))
        return TRM_OK;
    return trm_queue_view_add(self->view, &summary, err);
}

trm_status trm_queue_view_add_all(trm_queue_view *self, trm_err *err)
{
    uint64_t first = trm_queue_history_start(&self->queue.dir);
    ended_ones ended = {.view = self};
    trm_status status = TRM_OK;
    self->lacks_history = trm_queue_history_is_purged(&self->queue.dir, first);
    if (!self->lacks_history) {
        trm_queue whole;
        status = trm_queue_replay(&whole, &self->queue.dir,
                                  &(trm_queue_watch){.ended = note_ended, .context = &ended}, err);
        trm_queue_close(&whole);
    }
    if (ended.replayed.failed)
        status = trm_queue_no_memory(err);
    if (status == TRM_OK)
        status = trm_queue_entries_read(&self->queue.dir, first, self->queue.table.applied, add_if_ended,
                                        &ended, err);
    TRM_VEC_CLOSE(&ended.replayed);
    trm_int_map_close(&ended.index);
    return status == TRM_OK ? trm_queue_view_add_current(self, UINT32_MAX, 0, err) : status;
}

/* ---- Text and JSON ---- */

void trm_queue_print_on_one_line(const char *text, FILE *out)
{
    char line[TRM_QUEUE_TEXT_BYTES];
    snprintf(line, sizeof line, "%s", text);
    for (char *at = line; (at = strpbrk(at, "\n\t"));)
        *at = ' ';
    trm_diag_mask_controls(line, strlen(line));
    fputs(line, out);
}

static void print_allocation(const trm_queue_view *self, const trm_queue_allocation *one, FILE *out)
{
    const trm_queue_profile *profile = &one->profile;
    char time[32];
    trm_queue_print_on_one_line(profile->label, out);
    if (profile->shapes)
        fprintf(out, ": %u host%s, %u core%s", profile->hosts, profile->hosts == 1 ? "" : "s", profile->cores,
                profile->cores == 1 ? "" : "s");
    else
        fprintf(out, ": starting");
    if (profile->deadline_ms > self->wall_ms) {
        trm_human_seconds((double)(profile->deadline_ms - self->wall_ms) / 1e3, time);
        fprintf(out, ", %s left", time);
    }
    if (self->wall_ms > one->last_ms + TRM_QUEUE_SILENT_MS) {
        trm_human_seconds((double)(self->wall_ms - one->last_ms) / 1e3, time);
        fprintf(out, ", silent for %s", time);
    }
    putc('\n', out);
}

void trm_queue_view_write(const trm_queue_view *self, FILE *out)
{
    fprintf(out, "%-7s %-9s %15s %7s %7s  %s\n", "ID", "STATE", "DONE", "RUNNING", "FAILED", "COMMAND");
    TRM_FOR_EACH (row, &self->rows) {
        char done[24];
        snprintf(done, sizeof done, "%u/%u", row->is.succeeded + row->is.failed, row->is.commands);
        fprintf(out, "%-7" PRIu64 " %-9s %15s %7u %7u  ", row->is.id, row->state, done, row->running,
                row->is.failed);
        trm_queue_print_on_one_line(row->text, out);
        if (row->why[0])
            fprintf(out, "   (%s)", row->why);
        putc('\n', out);
    }
    if (self->left_out && self->lacks_history)
        fprintf(out, "and %" PRIu64 " more, whose files have been purged\n", self->left_out);
    else if (self->left_out)
        fprintf(out, "and %" PRIu64 " more: `trireme queue --all` lists them\n", self->left_out);
    if (!count_live(self))
        fprintf(out, "no allocation: `trireme serve` starts one\n");
    for (size_t i = 0; i < count_live(self); i++) {
        fprintf(out, "served by ");
        print_allocation(self, live_at(self, i), out);
    }
}

void trm_queue_view_print(const trm_queue_view *self)
{
    trm_queue_view_write(self, stdout);
}

static void put_row(const trm_queue_row *row, trm_json *json)
{
    char priority[16];
    snprintf(priority, sizeof priority, "%d", row->priority);
    trm_json_object(json, NULL);
    trm_json_u64(json, "id", row->is.id);
    trm_json_string(json, "state", row->state);
    trm_json_string(json, "why", row->why);
    trm_json_string(json, "reason", trm_queue_reason_name(row->reason));
    trm_json_string(json, "command", row->text);
    trm_json_number(json, "priority", priority);
    trm_json_u64(json, "total", row->is.commands);
    trm_json_u64(json, "done", row->is.succeeded + row->is.failed);
    trm_json_u64(json, "running", row->running);
    trm_json_u64(json, "failed", row->is.failed);
    trm_json_u64(json, "submitted_ms", row->is.submitted_ms);
    trm_json_u64(json, "ended_ms", row->is.ended_ms);
    trm_json_close(json);
}

void trm_queue_view_json(const trm_queue_view *self, trm_json *json)
{
    trm_json_u64(json, "version", JSON_VERSION);
    trm_json_string(json, "queue", self->queue.dir.path);
    trm_json_list(json, "submissions");
    TRM_FOR_EACH (row, &self->rows)
        put_row(row, json);
    trm_json_close(json);
    trm_json_u64(json, "left_out", self->left_out);
    trm_json_list(json, "allocations");
    for (size_t i = 0; i < count_live(self); i++) {
        const trm_queue_allocation *one = live_at(self, i);
        trm_json_object(json, NULL);
        trm_json_string(json, "name", one->profile.label);
        trm_json_u64(json, "hosts", one->profile.hosts);
        trm_json_u64(json, "cores", one->profile.cores);
        trm_json_u64(json, "running", one->held);
        trm_json_u64(json, "heard_ms", one->last_ms);
        trm_json_u64(json, "deadline_ms", one->profile.deadline_ms);
        trm_json_close(json);
    }
    trm_json_close(json);
}
