/* Builds the arguments for this MPI's mpirun, and starts it.
 *
 * mpirun runs in recovery mode, so that ranks can die individually, and leaves core binding to the ranks.
 * It leads its own process group, so a terminal's SIGINT does not reach it. It exits when its parent dies. */
#ifndef TRM_TOOL_MPIRUN_H
#define TRM_TOOL_MPIRUN_H

#include "tool/mpi_version.h"
#include "tool/options.h"

#include <limits.h>
#include <sys/types.h>

typedef struct trm_mpirun {
    const trm_options *options;
    int argc; /* the command that every rank is: its name, then its arguments */
    char **argv;
    char path[PATH_MAX], program[PATH_MAX];
    trm_mpi_family family; /* whose options it takes */
    int stop_signal;       /* it passes it on: ranks end the job in order */
    int end_signal;        /* it ends, and all ranks with it */
} trm_mpirun;

/* Where the ranks of one launch go; at first what the options say. */
typedef struct trm_mpirun_where {
    uint32_t ranks;               /* 0: mpirun decides */
    const char *hosts, *hostfile; /* NULL: not given; the file is in the form that this mpirun reads */
} trm_mpirun_where;

/* Finds mpirun and this program itself; borrows all but `self`. TRM_ELAUNCH with a sentence. */
trm_status trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv, trm_err *err);

/* What reads its two streams is the caller's to close. TRM_ELAUNCH, TRM_ENOMEM. */
trm_status trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where, pid_t *pid, int *out_fd,
                            int *err_fd, trm_err *err);

/* Removes the directory of an mpirun that was killed, and so could not do it: `pid` was its process. */
void trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid);

/* Whether mpirun has failed, by the status that wait() gives. Some of them end with what ranks ended with,
 * which tells nothing of mpirun; `result`: what the job ended with. */
bool trm_mpirun_failed(const trm_mpirun *self, int wait_status, int result);

#define TRM_MPIRUN_UNSTARTED 127 /* its status when the program could not be executed */

#endif
