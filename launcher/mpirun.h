/* Builds the arguments for this MPI's mpirun, and starts it.
 *
 * mpirun runs in recovery mode, so that ranks can die individually, and leaves core binding to the ranks.
 * It leads its own process group, so a terminal's SIGINT does not reach it.
 *
 * A job that needs only this host is *local*: its only rank takes the place of mpirun, which saves most of
 * the time that a small job takes.
 *
 * A second child, the guard, ends that group if the launcher dies. A parent-death signal cannot do this: it
 * misses an mpirun that a script has started, and nothing follows it if mpirun waits for a frozen host. */
#ifndef TRM_LAUNCHER_MPIRUN_H
#define TRM_LAUNCHER_MPIRUN_H

#include "jobs/protocol/launch_options.h"
#include "runtime/mpi/mpi_version.h"

#include <limits.h>
#include <sys/types.h>

#define TRM_MPIRUN_END_MS 5000u /* for mpirun to exit after end_signal, before SIGKILL */

typedef struct trm_mpirun {
    const trm_options *options;
    int argc; /* each rank's command: its name, then its arguments */
    char **argv;
    char path[PATH_MAX], program[PATH_MAX];
    bool local;
    const char *name;      /* for messages: "mpirun" or "the rank" */
    trm_mpi_family family; /* determines the option syntax */
    int stop_signal;       /* forwarded to the ranks, which stop the job cleanly */
    int end_signal;        /* terminates mpirun and all ranks */
} trm_mpirun;

/* Whether neither the command nor its environment asks for ranks or hosts. */
bool trm_mpirun_is_local(const trm_options *options);

/* The rank placement for one launch; initially taken from the options. */
typedef struct trm_mpirun_where {
    uint32_t ranks;               /* 0: mpirun decides */
    const char *hosts, *hostfile; /* NULL: not given; the file is in this mpirun's format */
} trm_mpirun_where;

typedef struct trm_mpirun_process {
    pid_t pid;          /* also the ID of its process group */
    int out_fd, err_fd; /* read mpirun's stdout and stderr */
    pid_t guard;        /* 0: none */
    int lifeline_fd;    /* the guard acts when this is closed */
} trm_mpirun_process;

/* Finds the paths of mpirun and of this program, and packs the environment for the executors. Borrows
 * `options` and `argv`. Errors: TRM_ELAUNCH or TRM_ENOMEM, with a message. */
trm_status trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv, trm_err *err);

/* The caller must reap `pid`, close `out_fd` and `err_fd`, and call trm_mpirun_end_guard. Errors:
 * TRM_ELAUNCH, TRM_ENOMEM; `out` is then unchanged. */
trm_status trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where, trm_mpirun_process *out,
                            trm_err *err);
/* Kills and reaps the guard, if there is one. Does not signal mpirun. */
void trm_mpirun_end_guard(trm_mpirun_process *process);

/* Removes the temporary directory left by a killed mpirun with this `pid`. */
void trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid);

/* Whether mpirun itself failed, judging by its wait() status. Some mpiruns just pass on the ranks' exit
 * status, which does not count. `result` is the job's exit code. */
bool trm_mpirun_failed(const trm_mpirun *self, int wait_status, int result);

#define TRM_MPIRUN_UNSTARTED 127 /* exit status if mpirun could not be executed */

#endif
