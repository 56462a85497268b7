/* Starts mpirun, or the program that does its work here (launchers.h).
 *
 * It leads its own process group, so a terminal's SIGINT does not reach it.
 *
 * A job that needs only this host is *local*: its only rank takes the place of mpirun, which saves most of
 * the time that a small job takes.
 *
 * A second child, the guard, ends that group if the launcher dies. A parent-death signal cannot do this: it
 * misses an mpirun that a script has started, and nothing follows it if mpirun waits for a frozen host. */
#ifndef TRM_LAUNCHER_MPIRUN_H
#define TRM_LAUNCHER_MPIRUN_H

#include "launcher/launchers.h"
#include "runtime/mpi/mpi_version.h"

#include <limits.h>
#include <sys/types.h>

#define TRM_MPIRUN_END_MS 5000u /* for mpirun to exit after end_signal, before SIGKILL */

typedef struct trm_mpirun {
    const trm_options *options;
    int argc; /* each rank's command: its name, then its arguments */
    char **argv;
    char path[PATH_MAX], program[PATH_MAX];
    const trm_launcher *launcher;
    trm_mpi_family family; /* of this program's MPI */
    bool is_script;        /* --mpirun names a script */
} trm_mpirun;

/* Whether neither the command nor its environment asks for ranks or hosts. */
bool trm_mpirun_wants_one_host(const trm_options *options);
/* The same, and one rank can use all of this host. */
bool trm_mpirun_is_local(const trm_options *options);

typedef struct trm_mpirun_process {
    pid_t pid;          /* also the ID of its process group */
    int out_fd, err_fd; /* read mpirun's stdout and stderr */
    pid_t guard;        /* 0: none */
    int lifeline_fd;    /* the guard acts when this is closed; also takes TRM_STOP_BY_INPUT */
} trm_mpirun_process;

/* Finds the paths of mpirun and of this program, and packs the environment for the executors. If there is no
 * mpirun and the command asks for no ranks, warns and makes the job local. Borrows `options` and `argv`.
 * Errors: TRM_ELAUNCH or TRM_ENOMEM, with a message. */
trm_status trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv, trm_err *err);

/* The caller must reap `pid`, close `out_fd` and `err_fd`, and call trm_mpirun_end_guard. Errors:
 * TRM_ELAUNCH, TRM_ENOMEM; `out` is then unchanged. */
trm_status trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where, trm_mpirun_process *out,
                            trm_err *err);
/* Kills and reaps the guard, if there is one. Does not signal mpirun. */
void trm_mpirun_end_guard(trm_mpirun_process *process);
/* Stops waiting for a running mpirun: the guard ends it and removes its files, also after this process has
 * exited. Nobody reaps the two until then. Sets `pid` to 0; the caller still closes `out_fd` and `err_fd`. */
void trm_mpirun_leave_to_guard(trm_mpirun_process *process);

/* Continues the suspended processes of the last launch on this host, and signals none that runs. A suspended
 * rank would not notice that mpirun is gone, and would keep its locks. */
void trm_mpirun_wake_ranks(void);

/* Removes the temporary directory left by a killed mpirun with this `pid`. */
void trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid);

#define TRM_MPIRUN_UNSTARTED 127 /* exit status if mpirun could not be executed */

#endif
