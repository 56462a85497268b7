/* A queue's log: entries numbered from 1, to which any process may append without a lock.
 *
 *     an entry   a frame of a random u64 and the entry's bytes
 *     a pack     a frame of its first number (u64) and the length (u32) of each entry; then those entries
 *
 * A writer syncs its entry under a temporary name, and then links it to the next number. If another writer
 * has that number, the caller may go on with a later one. A writer that dies leaves a whole entry or none.
 * Packing frees numbers again, so a single file counts only while its span has no pack, and is not below the
 * floor (upkeep/queue_floor.h). */
#ifndef TRM_JOBS_QUEUE_QUEUE_LOG_H
#define TRM_JOBS_QUEUE_QUEUE_LOG_H

#include "jobs/queue/queue_dir.h"

#define TRM_QUEUE_NUMBER_MAX ((1ull << 40) - 1)
#define TRM_QUEUE_WITH_FIELDS 8u /* in the first byte of an entry that needs format 2 */

/* Any status but TRM_OK ends the reading, and is returned. */
typedef trm_status trm_queue_log_visitor(void *context, uint64_t number, trm_reader bytes, trm_err *err);

/* Visits the entries from `first` to `last`, or to the end of the log if that comes sooner. All before
 * `first` must have existed. TRM_ELOST: a clean-up has removed one that is wanted. */
trm_status trm_queue_log_read(const trm_queue_dir *dir, uint64_t first, uint64_t last,
                              trm_queue_log_visitor *visit, void *context, trm_err *err);

/* Whether the first file of this entry's span is missing. False if unknown. */
bool trm_queue_log_lacks_span(const trm_queue_dir *dir, uint64_t number);

/* Finds the first free number, in the logarithm of the distance from the entry `hint`. Any hint is safe. */
trm_status trm_queue_log_find_end_from(const trm_queue_dir *dir, uint64_t hint, uint64_t *next, trm_err *err);
/* Checks that `next`, where a reading has ended, is no hole that a lost file has left. */
trm_status trm_queue_log_check_end(const trm_queue_dir *dir, uint64_t next, trm_err *err);

/* Called when another writer has taken *next, to raise it. Any status but TRM_OK ends the append. */
typedef trm_status trm_queue_log_overtaken(void *context, uint64_t *next, trm_err *err);

/* Durably appends an entry at *number, all before which must exist, or later, and sets *number. After an
 * error of the file system, the entry may be at *number all the same. So it may after TRM_ELOST, which says
 * that the floor has passed *number. */
trm_status trm_queue_log_append(const trm_queue_dir *dir, const trm_writer *bytes, uint64_t *number,
                                trm_queue_log_overtaken *overtaken, void *context, trm_err *err);

/* Packs the spans that end at or before the entry `last`. Safe beside any other call in any process. */
trm_status trm_queue_log_pack(const trm_queue_dir *dir, uint64_t last, trm_err *err);

#endif
