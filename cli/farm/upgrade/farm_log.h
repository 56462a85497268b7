/* Recognises a finished farm without saved results by OUT/log, which may be text, CSV or JSON Lines. */
#ifndef TRM_CLI_FARM_FARM_LOG_H
#define TRM_CLI_FARM_FARM_LOG_H

#include "cli/lists/farm_template.h"

/* Sets *out to whether the log of the finished farm in `output` lists exactly these commands. For a farm that
 * has no saved results. */
trm_status trm_farm_log_matches(bool *out, const char *output, trm_farm_template *commands, trm_err *err);

#endif
