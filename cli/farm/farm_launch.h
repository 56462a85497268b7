/* One launch of a farm's latest run. */
#ifndef TRM_CLI_FARM_FARM_LAUNCH_H
#define TRM_CLI_FARM_FARM_LAUNCH_H

#include "cli/farm/farm.h"

#define TRM_FARM_GOES_ON (-(int)TRM_AGAIN)

/* Works as `allocation`, which has joined, and then leaves. Returns an exit status, a trm_status negated with
 * `err` set, or TRM_FARM_GOES_ON if the commands have ended and another writes the output. */
int trm_farm_launch(trm_farm *self, uint64_t allocation, bool writes_output, trm_err *err);

#endif
