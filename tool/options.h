/* The command line of `trireme run` and of standalone jobs.
 *
 * One table defines every option: its names, argument, destination, bounds and --help line. */
#ifndef TRM_TOOL_OPTIONS_H
#define TRM_TOOL_OPTIONS_H

#include "jobs/declared.h"
#include "jobs/spec.h"

#define TRM_MPIRUN_OPTIONS_MAX 64u
#define TRM_INPUTS_ARGS_MAX 1000000u
#define TRM_RELAUNCHES_DEFAULT 2u
#define TRM_RELAUNCHES_MAX 1000u
#define TRM_TIME_LEFT_MS_MIN 30000u          /* with less the job would end before a task has begun */
#define TRM_START_TIMEOUT_MS_DEFAULT 300000u /* thousands of ranks by ssh take a while */

typedef struct trm_options {
    trm_spec spec; /* what every rank needs */

    /* Launcher settings. */
    uint32_t ranks;            /* 0: not given */
    char *hosts, *hostfile;    /* NULL: not given */
    uint32_t relaunches;       /* maximum restarts of a lost mpirun */
    uint64_t start_timeout_ms; /* for mpirun to start ranks, and again for them to start MPI */
    uint64_t time_left_ms;     /* time limit of the command; 0: not given */
    bool single;               /* the output is one file: spec.result */
    char *mpirun;              /* the program; NULL: found on the PATH */
    char *mpirun_options[TRM_MPIRUN_OPTIONS_MAX];
    unsigned mpirun_options_count;

    char *metrics; /* a file for Prometheus; NULL: none */

    bool help;
} trm_options;

/* Parses the arguments from argv[1] on; argv[0] is the command's name. With `own_program` there is no JOB
 * argument. Options and other arguments may be mixed; "--" ends the options. Makes paths absolute, so that
 * they mean the same on every rank. Returns TRM_EUSAGE with a message that names the argument; if `help` is
 * set, checks nothing else. The caller closes `self`, even after a failure. */
trm_status trm_options_read(trm_options *self, int argc, char **argv, bool own_program, trm_err *err);
void trm_options_close(trm_options *self);

/* Print the options for `trireme run --help`, and the help of a standalone job program. */
void trm_options_print(bool brief);
void trm_options_print_own_help(const char *program, const trm_declared *own);
/* Prints a driver's jobs and the program's inputs and parameters, one per line. */
void trm_declared_print(const trm_declared *declared);

#endif
