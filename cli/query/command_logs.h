/* `trireme logs --command`: what one command of a queue or farm has printed. */
#ifndef TRM_CLI_QUERY_COMMAND_LOGS_H
#define TRM_CLI_QUERY_COMMAND_LOGS_H

#include <stdint.h>

/* Prints the output of this attempt, or with 0 of the latest. If it `follows`, it goes on until that attempt,
 * or with 0 the command, has ended. Returns the exit status. */
int trm_command_logs_show(const char *dir, const char *chosen, uint32_t attempt, bool follows);

#endif
