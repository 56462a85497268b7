/* Takes part in a farm until its output is written. The first `trireme each` makes a submission, and becomes
 * its output writer. The same command elsewhere joins that submission (farm_join.h).
 *
 *     look at the queue ─▶ nobody is at work: submit and launch, unless the output is complete
 *                       ─▶ otherwise: join
 *
 * A process that loses a race for the queue's log looks again. Every other failure ends the command. */
#ifndef TRM_CLI_FARM_FARM_WORK_H
#define TRM_CLI_FARM_FARM_WORK_H

#include "cli/farm/farm.h"

/* The queue is open. farm.h describes *code. */
trm_status trm_farm_work(trm_farm *self, int *code, trm_err *err);

#endif
