/* Decides which of a farm's commands must run, and submits them.
 *
 * A command keeps its saved success, unless --overwrite, --redo or --redo-changed discards that, or its
 * saved output is damaged. One entry of the queue's log commits the whole plan, so a process that dies or
 * loses a race before then has changed no result. */
#ifndef TRM_CLI_FARM_FARM_PLAN_H
#define TRM_CLI_FARM_FARM_PLAN_H

#include "cli/farm/farm.h"

/* Sets farm->list_hash. */
trm_status trm_farm_hash_list(trm_farm *farm, trm_err *err);

/* Makes a new submission, and joins as the *allocation that writes its output. Nobody may be at work on the
 * queue. TRM_EOF: the output is complete as it is. TRM_AGAIN: somebody else has written to the queue first.
 * TRM_EOUTPUT: the farm has another command, or old rules that read this one otherwise. */
trm_status trm_farm_submit(trm_farm *farm, uint64_t *allocation, trm_err *err);
/* The submission that this command line would begin, without its list and guard. */
trm_farm_submission trm_farm_describe_submission(const trm_farm *farm);

#endif
