/* `trireme explain`: diagnoses a failed, stalled or slow job, and suggests remedies. */
#ifndef TRM_CLI_QUERY_EXPLAIN_H
#define TRM_CLI_QUERY_EXPLAIN_H

int trm_explain_command(int argc, char **argv);

#endif
