#include "config.h" /* system extensions, before any header of the system */

#include "inspect/commands/queue_totals.h"

#include "jobs/model/exit_code.h"

#include <inttypes.h>

static void add_row(trm_queue_totals *self, const trm_queue_row *row)
{
    if (row->is.has_ended) {
        self->unsuccessful += !trm_queue_summary_is_success(&row->is);
        return;
    }
    self->unfinished++;
    self->running += row->running;
    if (!row->is.stop)
        self->waiting += row->is.commands - row->is.succeeded - row->is.failed - row->running;
    if (row->reason == TRM_REASON_NONE)
        return;
    self->waits[row->reason].submissions++;
    uint64_t *oldest = &self->waits[row->reason].oldest;
    if (!*oldest || row->is.id < *oldest)
        *oldest = row->is.id;
}

static void judge(trm_queue_totals *self)
{
    if (self->running || self->waits[TRM_REASON_STARTING].submissions ||
        self->waits[TRM_REASON_BUSY].submissions) {
        self->state = "running";
    } else if (self->unfinished) {
        self->state = "waiting";
        self->exit_status = TRM_EXIT_INTERRUPTED;
    } else if (self->unsuccessful) {
        self->state = "failed";
        self->exit_status = TRM_EXIT_FAILED;
    } else {
        self->state = "done";
    }
}

trm_queue_totals trm_queue_totals_of(const trm_queue_view *view)
{
    const trm_queue_table *table = &view->queue.table;
    trm_queue_totals self = {.succeeded = table->succeeded,
                             .failed = table->failed,
                             .unsuccessful = table->failures.count,
                             .allocations = view->live.count};
    trm_int_pair pair;
    for (size_t at = 0; trm_int_map_next(&table->submissions, &at, &pair);) {
        trm_queue_row row = trm_queue_view_judge(view, trm_queue_table_find(table, pair.key));
        add_row(&self, &row);
    }
    for (size_t i = 0; i < self.allocations; i++)
        self.cores += view->live.at[i].profile.cores;
    judge(&self);
    return self;
}

void trm_queue_totals_describe(const trm_queue_totals *self, char out[TRM_QUEUE_TOTALS_TEXT_BYTES])
{
    snprintf(out, TRM_QUEUE_TOTALS_TEXT_BYTES,
             "%" PRIu64 " command%s succeeded, %" PRIu64 " failed, %" PRIu64 " running, %" PRIu64 " waiting",
             self->succeeded, self->succeeded == 1 ? "" : "s", self->failed, self->running, self->waiting);
}

void trm_queue_totals_json(const trm_queue_totals *self, trm_json *json)
{
    trm_json_string(json, "state", self->state);
    trm_json_object(json, "commands");
    trm_json_u64(json, "done", self->succeeded + self->failed);
    trm_json_u64(json, "failed", self->failed);
    trm_json_u64(json, "running", self->running);
    trm_json_u64(json, "waiting", self->waiting);
    trm_json_close(json);
}
