/* Shares a farm with other allocations. One of them, the *output writer*, holds the output's lock and
 * writes the output. A process that joins looks at the queue again after each step, and farm_election.h
 * chooses the next:
 *
 *     await the writer's first command ─▶ run commands ─▶ await the output ─▶ report the outcome
 *
 * If the writer dies or leaves at any step, this process tries to take its place; the queue's log admits
 * only one. Joining fails if the command line describes another farm, or if the farm ends without a new
 * output. A stop signal or the time limit ends a wait with TRM_EXIT_INTERRUPTED. */
#ifndef TRM_CLI_FARM_FARM_JOIN_H
#define TRM_CLI_FARM_FARM_JOIN_H

#include "cli/farm/farm.h"

/* As trm_farm_output_look, after evicting the allocations that have died. */
trm_status trm_farm_look(trm_farm *self, trm_err *err);
/* Works on the submission that another has begun until it is published, or cannot be. Returns as
 * trm_farm_launch, but TRM_AGAIN if the submission was given up before its first command, or its writer may
 * be dead. */
trm_status trm_farm_join(trm_farm *self, int *code, trm_err *err);

#endif
