/* Finds the began records of running commands, at the ends of the executors' journals (queue_recorder.h).
 * Missing files and torn records are passed over; other errors are those of jobs/queue. */
#ifndef TRM_INSPECT_RUNNING_ATTEMPTS_H
#define TRM_INSPECT_RUNNING_ATTEMPTS_H

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"

/* Gets a journal's last few began records, oldest first. Their attempts may have ended. */
typedef void trm_began_visitor(void *context, const trm_queue_result *began);

trm_status trm_running_attempts_of_executor(const trm_queue_dir *dir, uint64_t allocation, uint64_t file,
                                            trm_began_visitor *visit, void *context, trm_err *err);
/* Opens every journal of the allocation, and adds their number to *opened. */
trm_status trm_running_attempts_of_allocation(const trm_queue_dir *dir, uint64_t *opened, uint64_t allocation,
                                              trm_began_visitor *visit, void *context, trm_err *err);

#endif
