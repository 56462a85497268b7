/* `trireme status` of a queue. */
#ifndef TRM_CLI_QUERY_QUEUE_STATUS_H
#define TRM_CLI_QUERY_QUEUE_STATUS_H

#include "inspect/commands/queue_totals.h"

/* Reads the queue in `dir`, and sets *text, which the caller frees, and *totals. The first line of plain text
 * sums it up. Returns the errors of jobs/queue. */
trm_status trm_queue_status_read(char **text, trm_queue_totals *totals, const char *dir, bool json,
                                 trm_err *err);
/* Prints that text or the error, and returns the exit status. */
int trm_queue_status_show(const char *dir, bool json);

#endif
