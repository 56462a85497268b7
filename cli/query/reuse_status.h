/* The lines of `trireme status` about a job with --reuse: its stored tasks, and the launches that work on it.
 */
#ifndef TRM_CLI_QUERY_REUSE_STATUS_H
#define TRM_CLI_QUERY_REUSE_STATUS_H

#include "inspect/status/job_status.h"

/* Prints nothing for any other job. Reads the store's files from their start. */
void trm_reuse_status_print(const trm_standing *standing, FILE *out);

#endif
