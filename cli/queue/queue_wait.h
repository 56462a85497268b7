/* Waits for a queue's submissions. These return an exit status, or a trm_status negated with `err` set. */
#ifndef TRM_CLI_QUEUE_QUEUE_WAIT_H
#define TRM_CLI_QUEUE_QUEUE_WAIT_H

#include "jobs/queue/queue.h"

/* Waits until the submission has ended, prints its output meanwhile if asked, and says if it has not
 * succeeded. With `passes_status`, a single command's failure gives its own status. */
int trm_queue_wait(const trm_queue_dir *dir, uint64_t id, bool prints, bool passes_status, trm_err *err);
/* Waits until no submission is unfinished. */
int trm_queue_wait_for_all(const trm_queue_dir *dir, trm_err *err);

#endif
