/* A queue as people and scripts see it: its submissions, why they wait, and its allocations. */
#ifndef TRM_INSPECT_QUEUE_VIEW_H
#define TRM_INSPECT_QUEUE_VIEW_H

#include "jobs/queue/queue.h"
#include "runtime/base/array.h"
#include "runtime/base/json.h"

#include <stdio.h>

#define TRM_QUEUE_WHY_BYTES 200u
#define TRM_QUEUE_SILENT_MS 60000u /* of an allocation, to be worth a word */

/* Why a submission waits. The first three need the user. */
typedef enum trm_queue_reason {
    TRM_REASON_NO_ALLOCATION,
    TRM_REASON_SIZE,
    TRM_REASON_TIME,
    TRM_REASON_STARTING,
    TRM_REASON_BUSY,
    TRM_REASON_DEPENDENCY,
    TRM_REASON_NONE
} trm_queue_reason;

/* For programs: "no-allocation" and so on; "" for none. */
const char *trm_queue_reason_name(trm_queue_reason reason);

typedef struct trm_queue_row {
    trm_queue_summary is;
    uint32_t running;              /* claimed by a live allocation */
    const char *state;             /* waiting, queued, running, stopping, done, failed or cancelled */
    char why[TRM_QUEUE_WHY_BYTES]; /* it does not go on; "": nothing to say */
    trm_queue_reason reason;
    int32_t priority;
    char text[TRM_QUEUE_TEXT_BYTES];
} trm_queue_row;

/* Zero it, and open `queue`. */
typedef struct trm_queue_view {
    trm_queue queue;
    uint64_t wall_ms;
    uint64_t leaving; /* an allocation that no longer counts; 0: none */
    TRM_VEC(trm_queue_row) rows;
    uint64_t left_out;  /* submissions */
    bool lacks_history; /* those left out have been purged */
    TRM_VEC(trm_queue_allocation) live;
    trm_int_map running; /* by submission */
} trm_queue_view;

/* Whether `path` looks like a queue, sound or not, rather than a job. */
bool trm_is_queue(const char *path);
/* Opens the queue in `path` without changing it, and begins the view. Close it in any case. */
trm_status trm_queue_view_open(trm_queue_view *self, const char *path, trm_err *err);
/* Finds the allocations that are alive. Call it first. */
trm_status trm_queue_view_begin(trm_queue_view *self, uint64_t wall_ms, trm_err *err);
void trm_queue_view_close(trm_queue_view *self);
/* Follows the log, and begins the view anew. */
trm_status trm_queue_view_refresh(trm_queue_view *self, trm_err *err);

/* Whether a submission is over. The table keeps a stopped one while a dead allocation holds its commands. */
bool trm_queue_view_has_ended(const trm_queue_view *self, const trm_queue_summary *summary);
/* As trm_queue_summarise, with `has_ended` by that rule. */
trm_status trm_queue_view_summarise(const trm_queue_view *self, uint64_t id, trm_queue_summary *out,
                                    trm_err *err);
/* Whether a live allocation holds the command. */
bool trm_queue_view_runs(const trm_queue_view *self, trm_queue_ref ref);

trm_status trm_queue_view_add(trm_queue_view *self, const trm_queue_summary *summary, trm_err *err);
/* Adds the last `ended` that have ended, and the oldest `unfinished` both of those that run and of the
 * others. */
trm_status trm_queue_view_add_current(trm_queue_view *self, uint32_t unfinished, uint32_t ended,
                                      trm_err *err);
/* Adds every submission, as far as the log still has them. */
trm_status trm_queue_view_add_all(trm_queue_view *self, trm_err *err);

/* Returns the row of an unfinished submission, without its text or dependencies. Reads no file. */
trm_queue_row trm_queue_view_judge(const trm_queue_view *self, const trm_queue_submission *of);

/* Prints the start of a user's text, without letting it control the terminal. */
void trm_queue_print_on_one_line(const char *text, FILE *out);
/* Writes the table and the allocations, to `out` or to standard output. */
void trm_queue_view_write(const trm_queue_view *self, FILE *out);
void trm_queue_view_print(const trm_queue_view *self);
/* Writes the keys of an object that is open. */
void trm_queue_view_json(const trm_queue_view *self, trm_json *json);

#endif
