/* Takes part in a farm until its output is written. The first `trireme each` submits a run, and its launch
 * has the output and writes it. The same command elsewhere only serves that run, and writes the output if
 * nobody else is left to. */
#ifndef TRM_CLI_FARM_FARM_WORK_H
#define TRM_CLI_FARM_FARM_WORK_H

#include "cli/farm/farm.h"

/* The queue is open. farm.h describes *code. */
trm_status trm_farm_work(trm_farm *self, int *code, trm_err *err);

#endif
