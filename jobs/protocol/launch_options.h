/* The command line of `trireme run` after parsing. The launcher and each rank have their own copy. */
#ifndef TRM_JOBS_PROTOCOL_LAUNCH_OPTIONS_H
#define TRM_JOBS_PROTOCOL_LAUNCH_OPTIONS_H

#include "jobs/model/spec.h"
#include "runtime/mpi/network_choice.h"

#define TRM_MPIRUN_OPTIONS_MAX 64u
#define TRM_INPUTS_ARGS_MAX 1000000u
#define TRM_RELAUNCHES_DEFAULT 2u
#define TRM_RELAUNCHES_MAX 1000u
#define TRM_TIME_LEFT_MS_MIN 30000u          /* with less the job would end before a task has begun */
#define TRM_START_TIMEOUT_MS_DEFAULT 300000u /* thousands of ranks by ssh take a while */

typedef struct trm_options {
    trm_spec spec; /* what every rank needs */
    trm_network_mode network;

    /* Launcher settings. */
    uint32_t ranks;            /* 0: not given */
    char *hosts, *hostfile;    /* NULL: not given */
    uint32_t relaunches;       /* maximum restarts of a lost mpirun */
    uint64_t start_timeout_ms; /* for mpirun to start ranks, and again for them to start MPI */
    uint64_t time_left_ms;     /* time limit of the command; 0: not given */
    bool single;               /* the output is one file: spec.result */
    bool names_directory;      /* the output ends with a slash */
    bool whole_hosts;          /* one rank per host, unless `ranks` is given */
    bool shuffles;             /* no option: the job has a shuffle; set only where the launcher needs it */
    char *mpirun;              /* the program; NULL: found on the PATH */
    char *mpirun_options[TRM_MPIRUN_OPTIONS_MAX];
    unsigned mpirun_options_count;

    char *metrics; /* a file for Prometheus; NULL: none */

    bool help;
} trm_options;

#endif
