/* Help that is made from what a kernel declares: its jobs, inputs and parameters. */
#ifndef TRM_CLI_ARGS_DECLARED_HELP_H
#define TRM_CLI_ARGS_DECLARED_HELP_H

#include "jobs/model/declared.h"

/* Prints the help of a standalone job program. */
void trm_options_print_own_help(const char *program, const trm_declared *own, bool brief);
/* Prints a driver's jobs and the program's inputs and parameters, one per line. */
void trm_declared_print(const trm_declared *declared);

#endif
