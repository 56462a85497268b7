/* `trireme report`: writes the page (report.h) or the trace (trace.h) of a job. */
#ifndef TRM_CLI_QUERY_REPORT_COMMAND_H
#define TRM_CLI_QUERY_REPORT_COMMAND_H

/* Returns the exit status. */
int trm_report_command(int argc, char **argv);

#endif
