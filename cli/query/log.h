/* `trireme log DIR`: prints and checks the log of a job without changing it. */
#ifndef TRM_CLI_QUERY_LOG_H
#define TRM_CLI_QUERY_LOG_H

/* Returns an exit code: TRM_EXIT_REFUSED if the log is damaged or is not a log. */
int trm_log_command(int argc, char **argv);

#endif
