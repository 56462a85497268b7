/* `trireme status --command`: a row or a JSON object per command. */
#ifndef TRM_CLI_QUERY_COMMAND_ROWS_H
#define TRM_CLI_QUERY_COMMAND_ROWS_H

/* Prints the commands that `chosen` names, or the error, and returns the exit status. */
int trm_command_rows_show(const char *dir, const char *chosen, bool json);

#endif
