/* Gives the named warnings of a queue's command: to the leader, to its standard error, and to the queue.
 *
 * A farm's job judges its warnings. A served queue has no job to refuse, so a stop fails the
 * command with status 3, which also holds back its dependents. Errors are those of jobs/queue. */
#ifndef TRM_WORKERS_EXECUTOR_COMMAND_WARNINGS_H
#define TRM_WORKERS_EXECUTOR_COMMAND_WARNINGS_H

#include "jobs/farm/submitted_files.h"
#include "jobs/model/spec.h"
#include "jobs/queue/queue_recorder.h"
#include "jobs/queue/queue_warnings.h"

/* Set the first two fields, and zero the rest. */
typedef struct trm_command_warnings {
    const trm_spec *spec;
    trm_queue_recorder *recorder;
    trm_warnings reported;     /* of the latest command, for the leader */
    trm_granted_limits limits; /* the caller grants them from notice.limits */
    trm_queue_annex notice;    /* begins as the list's annex */

    /* Private. */
    uint64_t list;
    trm_submitted_files files;
    const char *changed;
} trm_command_warnings;

/* Reads the list's annex unless it has that already, which invalidates the list's commands. */
trm_status trm_command_warnings_open(trm_command_warnings *self, trm_queue_list *list, trm_err *err);
/* Returns false if a stop forbids the command to start. */
bool trm_command_warnings_begin(trm_command_warnings *self, const trm_queue_command *command,
                                const trm_queue_settings *settings);
/* Call it in either case, before the recorder finishes the result. */
trm_status trm_command_warnings_end(trm_command_warnings *self, trm_queue_result *result,
                                    const trm_queue_command *command, trm_err *err);

#endif
