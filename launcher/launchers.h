/* The table of programs that start ranks, and all that differs between them. Elsewhere "mpirun" stands for
 * any of them.
 *
 * Each is told to let the other ranks go on when one dies, and to leave core binding to the ranks. Slurm's
 * MPI plugins end the step at a death all the same; the job is then relaunched. */
#ifndef TRM_LAUNCHER_LAUNCHERS_H
#define TRM_LAUNCHER_LAUNCHERS_H

#include "jobs/protocol/launch_options.h"
#include "launcher/hosts.h"

#include <signal.h>

/* The rank placement for one launch. */
typedef struct trm_mpirun_where {
    uint32_t ranks;               /* in all; 0: mpirun decides */
    uint32_t per_host;            /* 0: mpirun decides */
    uint32_t hosts_count;         /* 0: unknown */
    const char *hosts, *hostfile; /* NULL: not given; both are in this mpirun's format */
    const char *machinefile;      /* for Intel MPI, in place of those; or NULL */
} trm_mpirun_where;

typedef enum trm_launcher_kind {
    TRM_LAUNCHER_UNKNOWN, /* an mpirun of which only -np is assumed */
    TRM_LAUNCHER_OPEN,    /* Open MPI's mpirun */
    TRM_LAUNCHER_HYDRA,   /* the mpirun of MPICH and its derivatives */
    TRM_LAUNCHER_SRUN,    /* Slurm */
    TRM_LAUNCHER_PALS,    /* mpiexec of HPE's Parallel Application Launch Service */
    TRM_LAUNCHER_LOCAL,   /* none: the only rank takes its place */
    TRM_LAUNCHER_KINDS
} trm_launcher_kind;

/* As a stop signal: a byte on the launcher's standard input, which it copies to every rank. srun would send a
 * signal to every process of the step, and a task could end with the output of half a pipeline. */
#define TRM_STOP_BY_INPUT SIGIO

typedef struct trm_arguments trm_arguments;

typedef struct trm_launcher {
    trm_launcher_kind kind;
    const char *name; /* for messages */
    int stop_signal;  /* forwarded to the ranks, which stop the job cleanly */
    int end_signal;   /* terminates it and all ranks */
    trm_host_format host_format;
    bool needs_ranks; /* it takes no slots with the hosts, so it must be told the number of ranks */
    bool has_helper;  /* if it is killed, another process of its group ends the ranks */
    /* Whether it has failed itself, judging by its wait() status. Some just pass on the ranks' exit status,
     * which does not count. `result` is the job's exit code. */
    bool (*failed)(int wait_status, int result);
    /* Changes the environment in the process that executes it; may be NULL. */
    void (*prepare)(const trm_options *options, const trm_mpirun_where *where);
    void (*compose)(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where);
} trm_launcher;

extern const trm_launcher trm_launchers[TRM_LAUNCHER_KINDS];

/* Returns the arguments of the launcher at `path`, which starts `program` with argv[1] and on. They end with
 * NULL and borrow the caller's strings. The caller frees the result; NULL: no memory. */
char **trm_launcher_arguments(const trm_launcher *self, const char *path, const trm_options *options,
                              const trm_mpirun_where *where, const char *program, int argc, char **argv);

/* Whether --mpirun-option gives one of `names`, which are separated by blanks and have no leading dashes. */
bool trm_launcher_has_option(const trm_options *options, const char *names);

#endif
