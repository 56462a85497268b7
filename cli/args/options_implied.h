/* Derives what a parsed command line implies: the job, and the places of output, state, scratch and pipes. */
#ifndef TRM_CLI_ARGS_OPTIONS_IMPLIED_H
#define TRM_CLI_ARGS_OPTIONS_IMPLIED_H

#include "jobs/protocol/launch_options.h"

/* Errors: TRM_EUSAGE for options that are missing or contradict each other, TRM_ENOMEM. */
trm_status trm_options_fill_in(trm_options *self, trm_err *err);
/* Returns TRM_EUSAGE for a variable that asks for defaults which no longer exist. */
trm_status trm_options_check_environment(trm_err *err);

#endif
