/* Describes the version (jobs/reuse/code_version.h) with which a launch would compute. */
#ifndef TRM_SCHEDULER_STATE_REUSE_PRESENT_VERSION_H
#define TRM_SCHEDULER_STATE_REUSE_PRESENT_VERSION_H

#include "jobs/reuse/reuse_note.h"
#include "scheduler/state/submission.h"

/* Of each file of a side input, so much is read. The rest is known by its size and time. */
#define TRM_VERSION_CONTENT_BYTES_MAX (1ull << 30)

/* Fills `code` of the empty note. Blocks. Errors: TRM_ENOMEM, TRM_EINPUT, and those of reading the
 * coordinator's scratch. */
trm_status trm_present_version_describe(trm_reuse_note *note, const trm_reuse_dir *dir, const trm_spec *spec,
                                        const trm_submission *submission, trm_err *err);

#endif
