/* A farm's output directory: its queue, what it holds, and what a launch has made of it.
 *
 * After the output writer's launch, the latest submission is *published* if the job succeeded. It is
 * *discarded* if all commands failed and an old result is guarded, and *ended* if --halt stopped it before it
 * could replace that result. Otherwise the same command resumes it. Noting a state fails with TRM_ELAUNCH if
 * another `trireme each` has changed the note first. */
#ifndef TRM_CLI_FARM_FARM_OUTPUT_H
#define TRM_CLI_FARM_FARM_OUTPUT_H

#include "cli/farm/farm.h"

/* Creates the directory and its queue if they are missing, and opens that. */
trm_status trm_farm_output_open(trm_farm *self, trm_err *err);
/* Removes them again if no command has ever run. Call it in any case. */
void trm_farm_output_close(trm_farm *self);
/* Follows the queue, and sets `submissions`, `latest`, `is_farm` and `has_result`. */
trm_status trm_farm_output_look(trm_farm *self, trm_err *err);

/* For a finished farm that has no saved results, which can only be recognised. */
trm_status trm_farm_output_recognise(trm_farm *self, int *code, trm_err *err);
/* Notes in the queue how the output writer's launch has ended with the status `code`. */
trm_status trm_farm_output_conclude(trm_farm *self, int code, trm_err *err);
/* Tells whether commands in the finished output have failed, and returns the exit status. */
int trm_farm_output_report(const trm_farm *self);

#endif
