/* `trireme each`: a command for each value. It turns the values into a list of commands, has the kernel
 * `each` run that as a job, and keeps the results for the next time (farm_store.h). */
#ifndef TRM_CLI_FARM_EACH_COMMAND_H
#define TRM_CLI_FARM_EACH_COMMAND_H

int trm_each_command(int argc, char **argv);

#endif
