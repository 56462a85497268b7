/* The master's record of a job's events: STATE/events.jsonl, and the end of stderr of failed attempts. See
 * docs/reference/events.md for the formats. Most attempts beyond TRM_EVENT_TASKS_MAX are counted, not listed.
 */
#ifndef TRM_SCHEDULER_MASTER_STATUS_EVENTS_H
#define TRM_SCHEDULER_MASTER_STATUS_EVENTS_H

#include "scheduler/state/journal.h"
#include "scheduler/master/turn.h"

typedef struct trm_events trm_events;

/* Borrows `turn`. Its spec and fs must outlive the background work items. TRM_ENOMEM. */
trm_status trm_events_create(trm_events **out, const trm_turn *turn, trm_err *err);
void trm_events_destroy(trm_events *self); /* NULL is fine */
/* The journal, for status_file.c to write files other than events. */
trm_journal *trm_events_journal(trm_events *self);

void trm_events_launch(trm_events *self);
typedef struct trm_event_rank {
    uint32_t rank, executors;
    uint64_t pid;
    const char *host; /* NULL: unknown */
} trm_event_rank;
void trm_events_rank(trm_events *self, const char *what, const trm_event_rank *rank, const char *why);
void trm_events_order(trm_events *self, uint32_t rank, uint32_t task); /* records only the first order */
void trm_events_prepared(trm_events *self, uint32_t from, const trm_report *report);
/* Records a farm's finished command as a map task. */
void trm_events_command(trm_events *self, uint32_t from, const trm_report *report);
/* Records the printed output of a committed attempt. Output beyond TRM_EVENT_PRINTED_BYTES_MAX per launch is
 * discarded, and one event says so. */
#define TRM_EVENT_PRINTED_BYTES_MAX (16u << 20)
void trm_events_printed(trm_events *self, uint32_t rank, uint32_t task, uint32_t attempt, const char *text,
                        size_t len);
/* `counts`: the failure counts as one of the task's attempts. */
void trm_events_failure(trm_events *self, uint32_t from, const trm_report *report, bool counts);
/* Records an attempt that sent no report. `known` holds the master's own information about it. */
void trm_events_abandoned(trm_events *self, uint32_t rank, const trm_report *known, const char *why);
void trm_events_speculated(trm_events *self, const trm_order *order, uint32_t rank, uint32_t first_rank);
void trm_events_trial(trm_events *self, uint32_t from, const trm_report *report);
void trm_events_skip(trm_events *self, const trm_skip *skip, const char *why, size_t why_len);
void trm_events_count(trm_events *self, const char *what, uint64_t count);
void trm_events_why(trm_events *self, const char *what, const char *why);
void trm_events_phase(trm_events *self, const char *phase); /* records only a change of phase */
void trm_events_end(trm_events *self, const char *state, const trm_end *end);
/* Records the sums of unlisted attempts since the last call. `replicas` and `replica_bytes` are totals so
 * far. */
void trm_events_sums(trm_events *self, uint64_t replicas, uint64_t replica_bytes);
void trm_events_warning(trm_events *self, const char *name, const char *text);

#endif
