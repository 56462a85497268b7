/* This process as the launcher of an allocation that works on a queue: for `serve` and `each`. */
#ifndef TRM_CLI_RUN_QUEUE_MEMBER_H
#define TRM_CLI_RUN_QUEUE_MEMBER_H

#include "cli/run/run_line.h"
#include "jobs/queue/queue.h"

/* Ends this process if one of its file calls hangs, from now on. */
void trm_queue_guard_calls(uint64_t timeout_ms);

/* Makes `entry` join a new allocation, and returns that one's ID. */
uint64_t trm_queue_member_join(trm_queue_entry *entry, bool writes_output);
/* Runs a launch that deals for the allocation, and returns its exit status. Any but a farm's output writer
 * gets an output of its own in the queue. Stop signals stay blocked (launcher/launch.h). */
int trm_queue_member_launch(const trm_queue_dir *dir, uint64_t allocation, bool writes_output,
                            trm_run_line *line, const char *command, uint64_t io_timeout_ms);
/* Evicts an allocation whose launch is over, and removes the files that only a live one needs. */
trm_status trm_queue_member_leave(trm_queue *queue, uint64_t allocation, trm_err *err);
/* Evicts the allocations that need not be watched first (trm_queue_is_expendable). */
trm_status trm_queue_evict_dead(trm_queue *queue, trm_err *err);

#endif
