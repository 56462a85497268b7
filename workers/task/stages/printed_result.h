/* The result of a driver that runs no job that writes files: all that one replay writes to standard output.
 */
#ifndef TRM_WORKERS_PRINTED_RESULT_H
#define TRM_WORKERS_PRINTED_RESULT_H

#include "workers/task/task_context.h"

/* Runs `replay` under the attempt's guard, prepares the part, and records it in the report. Standard output
 * stays redirected. Returns TRM_EREFUSED if nothing was printed, or the errors of `replay` and of
 * part_writer.h. */
trm_status trm_printed_result_write(trm_attempt *self, trm_status (*replay)(trm_attempt *self, void *context),
                                    void *context, trm_report *report);

#endif
