/* Finds damage in a farm's output, and prepares for writing it again from the saved results. */
#ifndef TRM_CLI_FARM_FARM_REPAIR_H
#define TRM_CLI_FARM_FARM_REPAIR_H

#include "cli/farm/farm.h"

/* For an output whose job's identity is missing or damaged: whether the farm has run commands there, and all
 * parts there are its own. False if unknown. */
bool trm_farm_repair_owns_output(const trm_farm *farm);
/* Whether another job's result has taken the place of the published one, as by a copy. */
bool trm_farm_repair_is_displaced(const trm_farm *farm);

/* Checks the published output. TRM_ELOST: it must be written again, and `err` says why. Otherwise the file
 * system's error. */
trm_status trm_farm_repair_check(const trm_farm *farm, trm_err *err);
/* Gives each part that differs from its manifest a name that no launch replaces, and tells the user. Does
 * nothing under --overwrite. Returns the file system's errors. */
trm_status trm_farm_repair_keep_edits(const trm_farm *farm, trm_err *err);
/* Clears the damage that would make a launch refuse the farm's own output. Only for the output writer. The
 * launch reports what this fails to do. */
void trm_farm_repair_prepare(const trm_farm *farm);

#endif
