/* The named warnings of submissions. An *annex* holds them with the policy that judges them:
 *
 *     u8 strict · the allowed names · the warnings · the stamps of files (jobs/farm/submitted_files.h)
 *     · the submitter's limits (queue_limits.h), unless the allocation's apply
 *
 * A list's annex has what was known at submission. A served queue also has a *notice*,
 * output/warnings/ID.SOURCE, for each source that has warned, so that nobody must read all lists and results
 * to find a warning. It is a frame of an annex, and is durable before the result that it concerns. */
#ifndef TRM_JOBS_QUEUE_QUEUE_WARNINGS_H
#define TRM_JOBS_QUEUE_QUEUE_WARNINGS_H

#include "jobs/model/warnings/warning_policy.h"
#include "jobs/queue/queue_limits.h"
#include "jobs/queue/queue_list.h"

#define TRM_QUEUE_NOTICES_MAX 100u /* of each source, that a visit of the whole queue reads */

typedef struct trm_queue_annex {
    trm_warning_policy policy;
    trm_warnings warnings;
    trm_reader stamps; /* borrowed */
    trm_queue_limits limits;
} trm_queue_annex;

/* Writes nothing for an empty one. */
void trm_queue_annex_encode(const trm_queue_annex *self, trm_writer *out);
/* Returns false if the bytes are malformed. */
bool trm_queue_annex_decode(trm_queue_annex *self, trm_reader in);
/* The stamps are valid until the next call on the open `list`. */
trm_status trm_queue_annex_read(trm_queue_annex *self, trm_queue_list *list, trm_err *err);
/* Adds the warnings in the annex of the submission `id` of the queue in `path`. */
trm_status trm_queue_warnings_recall(trm_warnings *out, trm_fs *fs, const char *path, uint64_t id,
                                     trm_err *err);

/* The values are in the names of files. */
typedef enum trm_notice_source {
    TRM_NOTICE_SUBMIT,
    TRM_NOTICE_FILES,
    TRM_NOTICE_BACKGROUND,
    TRM_NOTICE_LIMITS,
    TRM_NOTICE_VARIABLES, /* only in stored queues */
    TRM_NOTICE_SOURCES
} trm_notice_source;

/* Keeps a notice that is there already. Several processes may call it at once. */
trm_status trm_queue_notice_write(const trm_queue_dir *dir, uint64_t id, trm_notice_source source,
                                  const trm_queue_annex *notice, trm_err *err);

typedef void trm_queue_notice_visitor(void *context, uint64_t id, const trm_queue_annex *notice);

/* Visits the notices of `id`, or with 0 the queue's latest ones, from the source `first` on. */
trm_status trm_queue_notices_read(const trm_queue_dir *dir, uint64_t id, trm_notice_source first,
                                  trm_queue_notice_visitor *visit, void *context, trm_err *err);

#endif
