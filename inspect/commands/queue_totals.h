/* A whole queue in a few numbers, for `status`, `explain` and metrics. */
#ifndef TRM_INSPECT_QUEUE_TOTALS_H
#define TRM_INSPECT_QUEUE_TOTALS_H

#include "inspect/commands/queue_view.h"

#define TRM_QUEUE_TOTALS_TEXT_BYTES 256u

typedef struct trm_queue_totals {
    const char *state;                            /* running, waiting (nothing can run), done or failed */
    int exit_status;                              /* of `trireme status` */
    uint64_t waiting, running, succeeded, failed; /* commands */
    uint64_t unfinished, unsuccessful;            /* submissions */
    uint64_t allocations, cores;
    struct {
        uint64_t submissions, oldest; /* `oldest` is an ID */
    } waits[TRM_REASON_NONE];
} trm_queue_totals;

/* Reads no file, and needs no rows. */
trm_queue_totals trm_queue_totals_of(const trm_queue_view *view);
/* Writes "3 commands succeeded, 1 failed, …" without a full stop. */
void trm_queue_totals_describe(const trm_queue_totals *self, char out[TRM_QUEUE_TOTALS_TEXT_BYTES]);
/* Writes the keys of an object that is open. */
void trm_queue_totals_json(const trm_queue_totals *self, trm_json *json);

#endif
