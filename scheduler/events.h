/* The master's record of a job's events: STATE/events.jsonl, and the end of stderr of failed attempts. See
 * docs/events.md for the formats. Most attempts beyond TRM_EVENT_TASKS_MAX are counted, not listed. */
#ifndef TRM_SCHEDULER_EVENTS_H
#define TRM_SCHEDULER_EVENTS_H

#include "scheduler/journal.h"
#include "scheduler/turn.h"

typedef struct trm_events trm_events;

/* Borrows turn, whose spec and fs outlive the works in its background. TRM_ENOMEM. */
trm_status trm_events_create(trm_events **out, const trm_turn *turn, trm_err *err);
void trm_events_destroy(trm_events *self); /* NULL is fine */
/* For what is not an event: status_file.c. */
trm_journal *trm_events_journal(trm_events *self);

void trm_events_launch(trm_events *self);
typedef struct trm_event_rank {
    uint32_t rank, executors;
    uint64_t pid;
    const char *host; /* NULL: unknown */
} trm_event_rank;
void trm_events_rank(trm_events *self, const char *what, const trm_event_rank *rank, const char *why);
void trm_events_order(trm_events *self, uint32_t rank, uint32_t task); /* the first one is noted */
void trm_events_prepared(trm_events *self, uint32_t from, const trm_report *report);
/* What an attempt has printed that is committed. Beyond TRM_EVENT_PRINTED_BYTES_MAX of a launch it is not
 * kept, which is written down once. */
#define TRM_EVENT_PRINTED_BYTES_MAX (16u << 20)
void trm_events_printed(trm_events *self, uint32_t rank, uint32_t task, uint32_t attempt, const char *text,
                        size_t len);
/* `counts`: as an attempt of its task. */
void trm_events_failure(trm_events *self, uint32_t from, const trm_report *report, bool counts);
/* No report has come: `known` has what the master knows of the attempt. */
void trm_events_abandoned(trm_events *self, uint32_t rank, const trm_report *known, const char *why);
void trm_events_speculated(trm_events *self, const trm_order *order, uint32_t rank, uint32_t first_rank);
void trm_events_trial(trm_events *self, uint32_t from, const trm_report *report);
void trm_events_skip(trm_events *self, const trm_skip *skip, const char *why, size_t why_len);
void trm_events_count(trm_events *self, const char *what, uint64_t count);
void trm_events_why(trm_events *self, const char *what, const char *why);
void trm_events_phase(trm_events *self, const char *phase); /* when it is another than before */
void trm_events_end(trm_events *self, const char *state, const trm_end *end);
/* What is counted and not listed, since the last time; `replicas` made so far, and their bytes. */
void trm_events_sums(trm_events *self, uint64_t replicas, uint64_t replica_bytes);

#endif
