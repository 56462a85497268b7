/* The command line of `trireme serve`: its own options, and those of `trireme run` that concern a launch. */
#ifndef TRM_CLI_RUN_SERVE_OPTIONS_H
#define TRM_CLI_RUN_SERVE_OPTIONS_H

#include "cli/args/queue_options.h"
#include "cli/run/queue_member.h"
#include "jobs/protocol/launch_options.h"

typedef struct trm_serve_options {
    trm_queue_arguments given;
    trm_run_line line; /* for the launch */
    trm_options run;   /* read from that */
} trm_serve_options;

/* argv[0] is the command's name. TRM_EUSAGE, TRM_ENOMEM. Close `self` in any case. */
trm_status trm_serve_options_read(trm_serve_options *self, int argc, char **argv, trm_err *err);
void trm_serve_options_close(trm_serve_options *self);

#endif
