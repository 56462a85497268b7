/* `trireme repair`: prints the ID of each repeat that it submits. If a submission cannot be repeated, it goes
 * on with the others and exits with status 1. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_commands.h"

#include "cli/queue/queue_arguments.h"
#include "cli/queue/submit_again.h"
#include "runtime/base/diag.h"

static trm_status repair(const trm_queue_arguments *given, trm_queue *queue, int *code, trm_err *err)
{
    trm_repair_counts counts = {0};
    trm_status status = trm_queue_arguments_open_for_upkeep(given, queue, err);
    if (status == TRM_OK)
        status = trm_repair_aloud(queue, &counts, given->ids.at, given->ids.count, false, err);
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
