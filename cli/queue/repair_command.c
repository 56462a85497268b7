/* `trireme repair`: prints the ID of each repeat that it submits. If a submission cannot be repeated, it goes
 * on with the others and exits with status 1. So it does if a step with --after-any becomes out of date. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/queue/submit_again.h"
#include "jobs/queue/queue_purge.h"
#include "runtime/base/diag.h"

#include <inttypes.h>

typedef struct outdating {
    const trm_queue_table *table;
    uint64_t before; /* the last entry before the repair */
    trm_repair_counts *counts;
} outdating;

/* Such a step may be a summary, but also a clean-up that must not run twice, so the user decides. */
static trm_status tell_if_outdated(void *context, uint64_t id, const trm_queue_entry *entry, trm_err *)
{
    const outdating *self = context;
    trm_reader after = entry->request.after;
    if (trm_queue_past_next(&self->table->past, id) || trm_queue_past_is_removed(&self->table->past, id))
        return TRM_OK;
    for (uint64_t item; trm_queue_number_next(&item, &after);) {
        uint64_t repeat = trm_queue_table_dependency(self->table, item);
        if (item % 2 == 0 || repeat <= self->before)
            continue;
        trm_warn("%" PRIu64 " has not waited for the repeat %" PRIu64
                 ": if it uses the results, submit it again with --after-any %" PRIu64,
                 id, repeat, item / 2);
        self->counts->left++;
        break;
    }
    return TRM_OK;
}

static trm_status repair(const trm_queue_arguments *given, trm_queue *queue, int *code, trm_err *err)
{
    trm_repair_counts counts = {0};
    trm_status status = trm_queue_arguments_open_for_upkeep(given, queue, err);
    outdating steps = {&queue->table, queue->table.applied, &counts};
    if (status == TRM_OK)
        status = trm_repair_aloud(queue, &counts, given->ids.at, given->ids.count, false, err);
    if (status == TRM_OK && counts.repeated)
        status = trm_queue_history_read(&queue->dir, steps.before, tell_if_outdated, &steps, err);
    if (status != TRM_OK)
        return status;
    if (counts.left)
        *code = TRM_EXIT_FAILED;
    if (counts.left || counts.repeated)
        return TRM_OK;
    if (!given->ids.count && queue->table.failures.count)
        trm_info("nothing is submitted: to repeat what you have cancelled, give its ID");
    else if (queue->table.submissions.count)
        trm_info("nothing is submitted: the work has its repeat already, or has not ended yet; "
                 "`trireme queue` lists what is unfinished");
    else
        trm_info("nothing needs repair");
    return TRM_OK;
}

int trm_repair_command(int argc, char **argv)
{
    trm_queue_arguments given = {0};
    trm_queue queue = {0};
    trm_err err = {0};
    int code = TRM_EXIT_DONE;
    trm_status status = trm_queue_arguments_read(&given, TRM_IN_REPAIR, argc, argv, &err);
    if (status == TRM_OK)
        status = repair(&given, &queue, &code, &err);
    trm_queue_close(&queue);
    return trm_queue_arguments_end(&given, status, code, &err);
}
