/* The whole `trireme` command. It is in the library, so that the program and kernels share one copy of the
 * code. Only cli/main.c calls it. */
#ifndef TRM_CLI_COMMANDS_H
#define TRM_CLI_COMMANDS_H

#include "jobs/trireme.h"

/* Same arguments and result as main. */
TRM_API int trm_command_main(int argc, char **argv);

#endif
