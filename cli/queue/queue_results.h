/* `trireme queue --results`: the stream that docs/reference/json.md describes, on standard output.
 *
 * The stream tracks a submission until each command has a result or the submission is stopped. Damaged
 * output of a command becomes an event; any other failure to read the queue ends the stream. */
#ifndef TRM_CLI_QUEUE_QUEUE_RESULTS_H
#define TRM_CLI_QUEUE_QUEUE_RESULTS_H

#include "jobs/queue/queue_dir.h"

/* Prints the results so far of the submissions that have this name. */
trm_status trm_queue_results_print(const trm_queue_dir *dir, const char *name, trm_err *err);
/* Prints what happens to those submitted from now on, until standard output is closed. */
trm_status trm_queue_results_follow(const trm_queue_dir *dir, const char *name, trm_err *err);

#endif
