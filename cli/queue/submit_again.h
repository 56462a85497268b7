/* `trireme submit --again ID`, and what it shares with `trireme repair`. */
#ifndef TRM_CLI_QUEUE_SUBMIT_AGAIN_H
#define TRM_CLI_QUEUE_SUBMIT_AGAIN_H

#include "cli/queue/submit_sizes.h"
#include "jobs/queue/upkeep/queue_repeat.h"

/* Zero it to begin. */
typedef struct trm_submit_again {
    trm_queue queue;
    uint64_t existing; /* not 0: this repeat is unfinished or has succeeded, and `repeat` is empty */
    trm_queue_repeat repeat;
    trm_writer groups; /* private */
} trm_submit_again;

/* The sizes that are given replace the old ones. TRM_EUSAGE: it has not ended, or has succeeded by itself. */
trm_status trm_submit_again_read(trm_submit_again *self, const trm_queue_dir *dir, uint64_t id,
                                 const trm_submit_sizes *sizes, trm_err *err);
void trm_submit_again_close(trm_submit_again *self);

/* As trm_submitted_files_stamp. A repeat that is submitted from another directory gets no stamps. */
trm_status trm_submit_stamp_files(trm_writer *out, const trm_queue_settings *settings, bool only_scripts,
                                  trm_queue_command_source *source, void *context, trm_err *err);

typedef struct trm_repair_counts {
    uint64_t repeated, left;
} trm_repair_counts;

/* Runs a repair (queue_repair.h), and tells of each submission. It prints no IDs for `only_follow_ups`. */
trm_status trm_repair_aloud(trm_queue *queue, trm_repair_counts *out, const uint64_t *ids, size_t count,
                            bool only_follow_ups, trm_err *err);

#endif
