/* Finds the rules (jobs/farm/farm_rules.h) of the farm in an output, before the command line is interpreted.
 */
#ifndef TRM_CLI_FARM_UPGRADE_STORED_RULES_H
#define TRM_CLI_FARM_UPGRADE_STORED_RULES_H

#include "cli/farm/farm.h"

/* Sets options.rules if this command goes on with a stored farm. Changes no file. Returns TRM_EIO or
 * TRM_ENOMEM; damage is left to those who open the farm. */
trm_status trm_farm_adopt_rules(trm_farm *farm, trm_err *err);
/* For a finished farm without saved results: whether its log has the commands that other rules give. */
bool trm_farm_matches_by_other_rules(const trm_farm *farm);

#endif
