/* The time limit of a `trireme each` between its launches. Each launch keeps the limit by itself.
 * --time-left counts from the first call of either function. Both tell the user when they return false, and
 * the command must then end with TRM_EXIT_INTERRUPTED. */
#ifndef TRM_CLI_FARM_FARM_TIME_H
#define TRM_CLI_FARM_FARM_TIME_H

#include "cli/farm/farm.h"

/* Adds the rest of --time-left to the line of the next launch. Returns false if that is too little. */
bool trm_farm_time_pass_on(trm_farm *self);
/* Whether there is time to go on waiting for another launch. The first call may ask the batch system. */
bool trm_farm_time_allows_wait(trm_farm *self);

#endif
