/* An executor's check of its own memory, where it matters which code exceeded the limit: after each record
 * with --skip-bad-records, and around each call of a format's module. The supervisor's samples
 * (memory_watch.h) come too late to tell that, and miss short peaks.
 *
 * Most calls only read a clock. Memory is measured once enough time has passed to reach the limit. The state
 * belongs to the process, so only the thread that runs tasks may call these. */
#ifndef TRM_WORKERS_INPUT_MEMORY_CHECK_H
#define TRM_WORKERS_INPUT_MEMORY_CHECK_H

#include "workers/input/progress_record.h"

/* Until this is called, the checks do nothing. */
void trm_memory_check_enable(trm_board *board, uint64_t limit_bytes);
/* If the process uses more than the limit, sets the board's over_memory and kills the process. */
void trm_memory_check_use(void);
/* The same, also for memory that it has taken and freed since the last check of either kind. A peak that may
 * have consisted of mapped files or shared pages does not count. */
void trm_memory_check_peak(void);

#endif
