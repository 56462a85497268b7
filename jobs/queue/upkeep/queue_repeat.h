/* Prepares a repeat: the commands of an ended submission that have succeeded neither there nor in its chain.
 */
#ifndef TRM_JOBS_QUEUE_UPKEEP_QUEUE_REPEAT_H
#define TRM_JOBS_QUEUE_UPKEEP_QUEUE_REPEAT_H

#include "jobs/queue/upkeep/queue_chain.h"
#include "runtime/base/array.h"

/* Zero it to begin. */
typedef struct trm_queue_repeat {
    trm_queue_request request;   /* the old one, with the new groups and `repeats`, and without a key */
    trm_queue_settings settings; /* the old ones, with the new number of commands */
    trm_queue_scan scan;         /* has the old list open */

    /* Private. */
    trm_writer entry, groups;
    trm_u32_vec positions;
    uint32_t *renumbered; /* by the old number */
} trm_queue_repeat;

/* The last of the chain of `id` must have ended. Close `self` in any case. */
trm_status trm_queue_repeat_read(trm_queue_repeat *self, const trm_queue *queue, uint64_t id, trm_err *err);
/* Its context is the trm_queue_repeat. */
trm_queue_command_source trm_queue_repeat_get;
void trm_queue_repeat_close(trm_queue_repeat *self);

#endif
