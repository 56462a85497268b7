/* Tells whether a farm's saved results were made in another directory, or with other values of the variables
 * that its commands name. A list's annex keeps them in place of stamps:
 *
 *     u64 hash of the name · u32 hash of the value, repeated
 *
 * One entry holds the place of the output within the working directory. */
#ifndef TRM_CLI_FARM_FARM_SETTING_H
#define TRM_CLI_FARM_FARM_SETTING_H

#include "cli/farm/farm.h"

#define TRM_CHANGED_VARIABLE_TEXT                                                                            \
    "$%s had another value when the saved results were made: restore it, or use --overwrite"                 \
    " [changed-variable]"

void trm_farm_setting_encode(const trm_farm *farm, trm_writer *out);
/* Gives the warning changed-variable. `base`, which may be NULL, has made the results. */
void trm_farm_setting_compare(const trm_farm *farm, const trm_farm_submission *base,
                              const trm_farm_submission *now);

#endif
