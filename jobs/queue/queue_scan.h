/* Reads the results of one submission, with their commands.
 *
 * A scan remembers its place in the log, so a caller follows a running submission by reading again. It needs
 * no table. A damaged entry or list ends the reading with an error. */
#ifndef TRM_JOBS_QUEUE_QUEUE_SCAN_H
#define TRM_JOBS_QUEUE_QUEUE_SCAN_H

#include "jobs/queue/queue_list.h"
#include "jobs/queue/queue_summary.h"

typedef trm_status trm_queue_result_visitor(void *context, const trm_queue_command *command,
                                            const trm_queue_result *result, trm_err *err);

typedef struct trm_queue_scan {
    const trm_queue_dir *dir;
    trm_queue_list list;
    bool skips_earlier; /* the results that it has taken over; the first read sets this */

    /* Private. */
    uint64_t id, next_entry;
    uint32_t submitted; /* the positions from here on have earlier results */
    uint32_t first, end;
    trm_queue_result_visitor *visit;
    void *context;
} trm_queue_scan;

/* Opens the submission's list. Close `self` in any case. */
trm_status trm_queue_scan_open(trm_queue_scan *self, const trm_queue_dir *dir, const trm_queue_summary *of,
                               trm_err *err);
void trm_queue_scan_close(trm_queue_scan *self);
/* Limits it to one of `shares` equal ranges of the list, and returns that one's length. */
uint32_t trm_queue_scan_share(trm_queue_scan *self, uint64_t share, uint64_t shares);
/* Visits the results that it has not visited yet: those taken over from earlier submissions, and then its own
 * in the order of the log, up to the entry `last`, or with UINT64_MAX as far as there are any. */
trm_status trm_queue_scan_read(trm_queue_scan *self, uint64_t last, trm_queue_result_visitor *visit,
                               void *context, trm_err *err);

/* Passes a scan's results on in the order of the values. Of one that has had to wait, only the number,
 * status, signal, flags and output are set. Set the first three fields, and zero the rest. */
typedef struct trm_queue_sequence {
    trm_queue_scan *scan;
    trm_queue_result_visitor *visit;
    void *context;
    uint32_t next;
    struct trm_queue_early *early;
} trm_queue_sequence;

/* A visitor for the scan, whose context is the sequence. It may invalidate `command`. */
trm_queue_result_visitor trm_queue_sequence_add;
/* Passes on all that still wait, past the commands that have no result. */
trm_status trm_queue_sequence_flush(trm_queue_sequence *self, trm_err *err);
void trm_queue_sequence_close(trm_queue_sequence *self);

#endif
