/* Why the submissions of a queue wait, and what helps. */
#include "config.h" /* system extensions, before any header of the system */

#include "inspect/findings/findings_self.h"
#include "inspect/commands/queue_totals.h"

static const char *const helps[TRM_REASON_NONE] = {
    [TRM_REASON_NO_ALLOCATION] = "Start an allocation with `trireme serve` or `trireme sbatch serve`, unless "
                                 "one already waits in the batch system.",
    [TRM_REASON_SIZE] = "Serve the queue on a larger host. Or cancel the submission, and run `trireme submit "
                        "--again ID` with smaller `--cores`, `--memory` or `--gpus`.",
    [TRM_REASON_TIME] =
        "Start an allocation with a longer time limit, or submit it again with a shorter `--takes`.",
    [TRM_REASON_STARTING] = "",
    [TRM_REASON_BUSY] =
        "Another allocation gives the queue more cores. `trireme submit --priority N` puts work first.",
    [TRM_REASON_DEPENDENCY] = ""};

/* Only the listed rows name their dependencies. */
static trm_queue_row find_row(const trm_queue_view *view, uint64_t id)
{
    TRM_FOR_EACH (row, &view->rows)
        if (row->is.id == id)
            return *row;
    trm_queue_row row = trm_queue_view_judge(view, trm_queue_table_find(&view->queue.table, id));
    if (row.reason == TRM_REASON_DEPENDENCY)
        snprintf(row.why, sizeof row.why, "after others");
    return row;
}

static void add_wait(trm_findings *self, const trm_queue_row *oldest, uint64_t submissions)
{
    trm_queue_reason reason = oldest->reason;
    uint64_t cost_ms = reason < TRM_REASON_STARTING ? TRM_FINDING_ENDS - reason : 0;
    const char *lead = reason == TRM_REASON_DEPENDENCY ? "it runs " : "";
    trm_finding *made = trm_findings_add(self, trm_queue_reason_name(reason), UINT32_MAX, cost_ms);
    made->always = true;
    if (submissions == 1)
        WHAT(made, "Submission %" PRIu64 " waits: %s%s.", oldest->is.id, lead, oldest->why);
    else
        WHAT(made, "%" PRIu64 " submissions wait like submission %" PRIu64 ": %s%s.", submissions,
             oldest->is.id, lead, oldest->why);
    HELP(made, "%s", helps[reason]);
}

static void add_silent(trm_findings *self, const trm_queue_view *view)
{
    const trm_queue_allocation *live = view->live.at;
    for (size_t i = 0; i < view->live.count; i++) {
        if (view->wall_ms <= live[i].last_ms + TRM_QUEUE_SILENT_MS)
            continue;
        trm_finding *made = trm_findings_add(self, "silent", UINT32_MAX, TRM_FINDING_ENDS);
        made->always = true;
        WHAT(made, "An allocation, %s, has written nothing for %s.", live[i].profile.label,
             trm_text_ms(view->wall_ms - live[i].last_ms).is);
        HELP(made, "If it was killed or is suspended, another allocation will take over its commands.");
        return;
    }
}

static void add_unsuccessful(trm_findings *self, uint64_t count)
{
    trm_finding *made = trm_findings_add(self, "submissions", UINT32_MAX, 0);
    made->always = true;
    WHAT(made, "%" PRIu64 " of the submissions failed or %s cancelled.", count, count == 1 ? "was" : "were");
    HELP(made, "`trireme queue --all` lists them, and `trireme repair` repeats what has failed.");
}

void trm_findings_queue(trm_findings *self, const trm_history *history)
{
    const trm_queue_view *view = &history->commands->view;
    trm_queue_totals totals = trm_queue_totals_of(view);
    char counts[TRM_QUEUE_TOTALS_TEXT_BYTES];
    trm_queue_totals_describe(&totals, counts);
    self->state = totals.state;
    snprintf(self->summary, sizeof self->summary,
             "The queue has %" PRIu64 " unfinished submission%s and %" PRIu64 " allocation%s: %s.",
             totals.unfinished, totals.unfinished == 1 ? "" : "s", totals.allocations,
             totals.allocations == 1 ? "" : "s", counts);
    for (unsigned reason = 0; reason < TRM_REASON_NONE; reason++) {
        if (!totals.waits[reason].submissions)
            continue;
        trm_queue_row oldest = find_row(view, totals.waits[reason].oldest);
        add_wait(self, &oldest, totals.waits[reason].submissions);
    }
    add_silent(self, view);
    trm_findings_warnings(self, history);
    if (totals.unsuccessful)
        add_unsuccessful(self, totals.unsuccessful);
}
