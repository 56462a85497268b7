/* Writes the job's status for users and their tools: STATE/status.json, about once per second, and
 * STATE/bindings, which lists each executor's core. See docs/reference/events.md for the formats. */
#ifndef TRM_SCHEDULER_MASTER_STATUS_STATUS_FILE_H
#define TRM_SCHEDULER_MASTER_STATUS_STATUS_FILE_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/tasks/tasks.h"

typedef struct trm_status_file { /* zero-initialise */
    trm_writer bindings;
    bool bindings_due;
    uint64_t due_ns;
    uint64_t end_ns; /* deadline for writing the final status */
    bool end_written;
} trm_status_file;

typedef struct trm_status_of { /* the data to write */
    const trm_turn *turn;
    trm_events *events;
    const trm_ranks *ranks;
    const trm_attempts *attempts;    /* NULL: the job has not begun */
    const struct trm_dealer *dealer; /* NULL: the launch has no queue */
    const trm_progress *progress;
    uint64_t replicas_missing;
    uint32_t failed_tasks;
    const trm_end *end; /* NULL: still running */
} trm_status_of;

void trm_status_file_bindings(trm_status_file *self, const trm_hello *hello); /* adds a new rank's bindings */
void trm_status_file_close(trm_status_file *self);

/* Whether it is time for trm_status_file_write. Check this first: gathering the status scans all state. */
bool trm_status_file_is_due(trm_status_file *self, const trm_turn *turn, trm_events *events,
                            uint64_t *wake_ns);
void trm_status_file_write(trm_status_file *self, const trm_status_of *of);
/* Writes the final status durably. Call once. */
void trm_status_file_write_end(trm_status_file *self, const trm_status_of *of);
/* Whether the final status is written, or the wait for it has timed out. */
bool trm_status_file_end_is_written(trm_status_file *self, const trm_turn *turn, trm_events *events,
                                    uint64_t *wake_ns);

#endif
