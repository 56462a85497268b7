/* Warns of a finished result that a job reads or keeps, if its manifest gives cause for doubt. */
#ifndef TRM_JOBS_PLAN_RESULT_DOUBTS_H
#define TRM_JOBS_PLAN_RESULT_DOUBTS_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_SIZED_PARTS_MAX 64u /* without --strict: each part costs a call to the file server */

/* Gives named warnings of a part with another size, and of a farm's failed commands. Leaves missing and
 * unreadable files to trm_manifest_check. */
void trm_result_warn_of_doubts(const trm_spec *spec, trm_fs *fs, const char *dir);

#endif
