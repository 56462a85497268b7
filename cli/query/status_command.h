/* `trireme status`: prints the status of a job (job_status.h). */
#ifndef TRM_CLI_QUERY_STATUS_COMMAND_H
#define TRM_CLI_QUERY_STATUS_COMMAND_H

/* Returns the exit status. */
int trm_status_command(int argc, char **argv);

#endif
