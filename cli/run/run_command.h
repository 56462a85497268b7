/* `trireme run`. A program that declares a job and has no main runs the same code. */
#ifndef TRM_CLI_RUN_RUN_COMMAND_H
#define TRM_CLI_RUN_RUN_COMMAND_H

#include <stdbool.h>

/* argv[0] is the command's name. With `own_program` the kernel is this program. Keeps a rank if mpirun,
 * srun or a similar launcher started this process; otherwise starts mpirun. Prints any error and returns an
 * exit code. */
int trm_run_command(int argc, char **argv, const char *command, bool own_program);
/* The same, as a step of another command, which calls trm_under_mpirun_end itself. */
int trm_run_job(int argc, char **argv, const char *command, bool own_program);

#endif
