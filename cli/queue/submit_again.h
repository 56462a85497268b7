/* `trireme submit --again ID`: the commands of an ended submission that have not succeeded. */
#ifndef TRM_CLI_QUEUE_SUBMIT_AGAIN_H
#define TRM_CLI_QUEUE_SUBMIT_AGAIN_H

#include "cli/queue/submit_sizes.h"
#include "jobs/queue/queue_scan.h"

/* Zero it to begin. */
typedef struct trm_submit_again {
    trm_queue_request request;   /* the old one, with the new groups */
    trm_queue_settings settings; /* the old ones, with the new number of commands */

    /* Private. */
    trm_queue_scan scan;
    trm_writer entry, groups, positions;
    uint32_t *renumbered; /* by the old number */
} trm_submit_again;

/* The sizes that are given replace the old ones. TRM_EUSAGE: it has not ended, or nothing is left of it. */
trm_status trm_submit_again_read(trm_submit_again *self, const trm_queue_dir *dir, uint64_t id,
                                 const trm_submit_sizes *sizes, trm_err *err);
/* Its context is the trm_submit_again. */
trm_queue_command_source trm_submit_again_get;
void trm_submit_again_close(trm_submit_again *self);

#endif
