/* The command line of `trireme run` and of standalone jobs.
 *
 * One table defines every option: its names, argument, destination, bounds, --help line, and the commands
 * that take it. */
#ifndef TRM_CLI_ARGS_OPTIONS_H
#define TRM_CLI_ARGS_OPTIONS_H

#include "jobs/protocol/launch_options.h"

/* Parses the arguments from argv[1] on; argv[0] is the command's name. With `own_program` there is no JOB
 * argument. Options and other arguments may be mixed; "--" ends the options. Makes paths absolute, so that
 * they mean the same on every rank. Returns TRM_EUSAGE with a message that names the argument; if `help` is
 * set, checks nothing else. The caller closes `self`, even after a failure. */
trm_status trm_options_read(trm_options *self, int argc, char **argv, bool own_program, trm_err *err);
void trm_options_close(trm_options *self);
/* The table of the options, which it joins from job_options/. Only for the main thread. */
const struct trm_syntax *trm_options_syntax(void);

#endif
