/* `trireme logs DIR`: what a job's kernels have printed. */
#ifndef TRM_CLI_QUERY_LOGS_H
#define TRM_CLI_QUERY_LOGS_H

/* Prints any error and returns an exit code. */
int trm_logs_command(int argc, char **argv);

#endif
