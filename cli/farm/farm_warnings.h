/* The named warnings of a `trireme each`, which it captures in farm->warnings.
 *
 *     the command line, the saved results ─▶ the list's annex ─▶ each launch's job, which prints and keeps
 * them
 *
 * Every run finds them anew, so a warning goes with its cause. A run without a launch prints them itself.
 * TRM_EINPUT: one stops the farm. */
#ifndef TRM_CLI_FARM_FARM_WARNINGS_H
#define TRM_CLI_FARM_FARM_WARNINGS_H

#include "cli/farm/farm.h"

trm_status trm_farm_warn_of_command_line(trm_farm *self, trm_err *err);
/* Whether the finished output has a warning of this name. */
bool trm_farm_result_warns(const trm_farm *self, const char *name);
/* Adds the finished output's warnings whose names are new; unless `only` is NULL, only those of that name.
 * Returns the file system's errors. */
trm_status trm_farm_warnings_recall(trm_farm *self, const char *only, trm_err *err);
/* Judges the warnings, and prints them unless a launch has done so. */
trm_status trm_farm_warnings_conclude(const trm_farm *self, trm_err *err);

#endif
