/* Child processes that describe files. Several hide the latency of a file server, and a library that crashes
 * on a damaged file costs only that file.
 *
 * Child k takes the files k, k + TRM_DESCRIBERS and so on, and writes each description to its pipe, after its
 * length. If it dies, its file gets an error, and a new child takes its other files. */
#ifndef TRM_CLI_DESCRIBE_DESCRIBERS_H
#define TRM_CLI_DESCRIBE_DESCRIBERS_H

#include "jobs/plan/plan.h"

#include <stdio.h>
#include <sys/types.h>

#define TRM_DESCRIBERS 8u

/* Set the first two, which it borrows, and zero the rest. */
typedef struct trm_describers {
    const trm_plan *plan;
    const trm_spec *spec;
    uint32_t next; /* file */
    pid_t pid[TRM_DESCRIBERS];
    FILE *from[TRM_DESCRIBERS]; /* NULL: there is no such child */
} trm_describers;

/* Sets the empty `out` to the encoded description of the plan's next file, even if that is unreadable.
 * Returns TRM_ELAUNCH if no process can be started. */
trm_status trm_describers_next(trm_describers *self, trm_writer *out, trm_err *err);
void trm_describers_close(trm_describers *self);

#endif
