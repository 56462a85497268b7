/* What an executor does while the queue's disk or the user's quota is full: it waits for room, unless the
 * running command's own output is the cause. cli/queue/README.md states the rules. */
#ifndef TRM_WORKERS_EXECUTOR_FULL_DISK_H
#define TRM_WORKERS_EXECUTOR_FULL_DISK_H

#include "jobs/queue/queue_recorder.h"

/* Set the first two fields, and zero the rest. */
typedef struct trm_full_disk {
    const char *path; /* borrowed */
    uint64_t timeout_ms;

    /* Private. */
    uint64_t saved;     /* the recorder's count; when that changes, the others begin anew */
    uint64_t waited_ms; /* a sum of pauses, so a suspension does not count */
    bool has_guessed;   /* it has blamed a command only for its size */
} trm_full_disk;

/* Decides without a file call or a pause. `used_bytes` are those of the whole disk, or 0 if unknown. */
trm_queue_remedy trm_full_disk_decide(trm_full_disk *self, uint64_t own_bytes, uint64_t used_bytes,
                                      uint64_t saved);

/* For a recorder, whose context is a trm_full_disk. Pauses before a retry, and gives up on a signal. */
trm_queue_full_handler trm_full_disk_handle;

#endif
