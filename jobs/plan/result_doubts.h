/* Warns of a finished result that a job reads or keeps, if its manifest gives cause for doubt. */
#ifndef TRM_JOBS_PLAN_RESULT_DOUBTS_H
#define TRM_JOBS_PLAN_RESULT_DOUBTS_H

#include "runtime/os/fs.h"

/* Gives named warnings of a part with another size, and of a farm's failed commands. Leaves missing and
 * unreadable files to trm_manifest_check. */
void trm_result_warn_of_doubts(trm_fs *fs, const char *dir);
/* Gives a named warning if `dir` is an output that lacks a part, or whose job is unfinished. */
void trm_result_warn_of_gaps(trm_fs *fs, const char *dir);

#endif
