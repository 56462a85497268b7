/* Checks that a task's kept files are the same in each trial, also after an interruption.
 *
 * A log with times differs in every run. So only *steady* files are checked: those that the first two trials
 * have made alike. A difference is only advice, because a file may rightly note a restart. */
#ifndef TRM_CLI_DEVELOP_STEADY_FILES_H
#define TRM_CLI_DEVELOP_STEADY_FILES_H

#include "runtime/base/bytes.h"

/* Appends to *out the lines that the lists of kept files (trial.h) in both directories have.
 * Gives advice on the first other file. */
void trm_steady_files_find(trm_writer *out, const char *const dirs[2]);
/* Gives advice on the first of those that the list in `dir` lacks. */
void trm_steady_files_check(const trm_writer *steady, const char *dir);

#endif
