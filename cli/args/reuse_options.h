/* What a store, --adopt and --finished imply for the other options. */
#ifndef TRM_CLI_ARGS_REUSE_OPTIONS_H
#define TRM_CLI_ARGS_REUSE_OPTIONS_H

#include "jobs/protocol/launch_options.h"

/* Call it once the output's format is chosen, and before its directory is. A launch that publishes nothing
 * gets an output of its own. Errors: TRM_EUSAGE, TRM_ENOMEM. */
trm_status trm_reuse_options_apply(trm_options *self, trm_err *err);

#endif
