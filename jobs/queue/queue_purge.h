/* What is left of a queue's log after a site has purged old files.
 *
 * Unfinished work needs only the snapshot and the entries after it. Earlier packs are history. */
#ifndef TRM_JOBS_QUEUE_QUEUE_PURGE_H
#define TRM_JOBS_QUEUE_QUEUE_PURGE_H

#include "jobs/queue/queue_dir.h"

/* Returns the entry after the last purged pack, or 1. */
uint64_t trm_queue_history_start(const trm_queue_dir *dir);
/* TRM_EINPUT if a file is missing without which no allocation could reach a new entry. A sound queue costs
 * one listing of the log. */
trm_status trm_queue_check_servable(const trm_queue_dir *dir, trm_err *err);

#endif
