/* `trireme run`. A program that declares a job and has no main runs the same code. */
#ifndef TRM_TOOL_RUN_COMMAND_H
#define TRM_TOOL_RUN_COMMAND_H

#include <stdbool.h>

/* argv[0] is the command's name. With `own_program` the kernel is this program. Becomes a rank
 * when mpirun, srun or the like has started this process, else starts mpirun. Returns an exit
 * code; what is wrong has been said. */
int trm_run_command(int argc, char **argv, const char *command, bool own_program);

#endif
