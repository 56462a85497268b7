/* Repeats what has failed, and what was cancelled because of that.
 *
 *     list the chains with a failure ─▶ choose some ─▶ submit a repeat of each whose dependencies can succeed
 *
 * Each repeat is one entry, and the table takes only one repeat of a submission. So a second repair, at the
 * same time or after a crash, submits only what the first has not. */
#ifndef TRM_JOBS_QUEUE_UPKEEP_QUEUE_REPAIR_H
#define TRM_JOBS_QUEUE_UPKEEP_QUEUE_REPAIR_H

#include "jobs/queue/queue.h"
#include "jobs/queue/queue_list.h"

typedef struct trm_queue_repair {
    const uint64_t *ids; /* none: all but those that a user has cancelled */
    size_t count;
    bool only_follow_ups; /* not `ids`, but the work that their commands have submitted with --once */
    uint64_t wall_ms;

    /* Stamps the files of a repeat (jobs/farm/submitted_files.h). NULL: it gets no stamps. */
    trm_status (*stamp)(trm_writer *out, const trm_queue_settings *settings, bool only_scripts,
                        trm_queue_command_source *source, void *context, trm_err *err);
    /* Called when a repeat is durable. */
    void (*repeated)(void *context, uint64_t id, const trm_queue_request *repeat, uint32_t commands);
    /* Called with a sentence for each chosen submission that cannot be repeated. */
    void (*left)(void *context, const char *why);
    void *context;
} trm_queue_repair;

/* TRM_EUSAGE: an ID is no submission, and nothing is submitted. */
trm_status trm_queue_repair_run(const trm_queue_repair *options, trm_queue *queue, trm_err *err);

#endif
