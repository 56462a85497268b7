/* A queue as people and scripts see it: its submissions, why they wait, and its allocations. */
#ifndef TRM_INSPECT_QUEUE_VIEW_H
#define TRM_INSPECT_QUEUE_VIEW_H

#include "jobs/queue/queue.h"
#include "runtime/base/json.h"

#define TRM_QUEUE_WHY_BYTES 200u

typedef struct trm_queue_row {
    trm_queue_summary is;
    uint32_t running;              /* claimed by a live allocation */
    const char *state;             /* waiting, queued, running, stopping, done, failed or cancelled */
    char why[TRM_QUEUE_WHY_BYTES]; /* it does not go on; "": nothing to say */
    int32_t priority;
    char text[TRM_QUEUE_TEXT_BYTES];
} trm_queue_row;

/* Zero it, and open `queue`. */
typedef struct trm_queue_view {
    trm_queue queue;
    uint64_t wall_ms;
    trm_writer rows;     /* trm_queue_row */
    uint64_t left_out;   /* submissions */
    trm_writer live;     /* trm_queue_allocation */
    trm_int_map running; /* by submission */
} trm_queue_view;

/* Finds the allocations that are alive. Call it first. */
trm_status trm_queue_view_begin(trm_queue_view *self, uint64_t wall_ms, trm_err *err);
void trm_queue_view_close(trm_queue_view *self);
trm_status trm_queue_view_add(trm_queue_view *self, const trm_queue_summary *summary, trm_err *err);
/* Adds the last `ended` that have ended, and the oldest `unfinished` both of those that run and of the
 * others. */
trm_status trm_queue_view_add_current(trm_queue_view *self, uint32_t unfinished, uint32_t ended,
                                      trm_err *err);
/* Adds every submission, from a replay of the log. */
trm_status trm_queue_view_add_all(trm_queue_view *self, trm_err *err);

void trm_queue_view_print(const trm_queue_view *self);
/* Writes the keys of an object that is open. */
void trm_queue_view_json(const trm_queue_view *self, trm_json *json);

#endif
