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
    int argc; /* each rank's command: its name, then its arguments */
    char **argv;
    char path[PATH_MAX], program[PATH_MAX];
    trm_mpi_family family; /* determines the option syntax */
    int stop_signal;       /* forwarded to the ranks, which stop the job cleanly */
    int end_signal;        /* terminates mpirun and all ranks */
} trm_mpirun;

/* The rank placement for one launch; initially taken from the options. */
typedef struct trm_mpirun_where {
    uint32_t ranks;               /* 0: mpirun decides */
    const char *hosts, *hostfile; /* NULL: not given; the file is in this mpirun's format */
} trm_mpirun_where;

/* Finds the paths of mpirun and of this program. Borrows `options` and `argv`. Errors: TRM_ELAUNCH with a
 * message. */
trm_status trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv, trm_err *err);

/* The caller must close *out_fd and *err_fd, which read mpirun's stdout and stderr. Errors: TRM_ELAUNCH,
 * TRM_ENOMEM. */
trm_status trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where, pid_t *pid, int *out_fd,
                            int *err_fd, trm_err *err);

/* Removes the temporary directory left by a killed mpirun with this `pid`. */
void trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid);

/* Whether mpirun itself failed, judging by its wait() status. Some mpiruns just pass on the ranks' exit
 * status, which does not count. `result` is the job's exit code. */
bool trm_mpirun_failed(const trm_mpirun *self, int wait_status, int result);

#define TRM_MPIRUN_UNSTARTED 127 /* exit status if mpirun could not be executed */

#endif
