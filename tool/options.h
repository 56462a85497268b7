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

    /* What the launcher needs. */
    uint32_t ranks;            /* 0: not given */
    char *hosts, *hostfile;    /* NULL: not given */
    uint32_t relaunches;       /* how often mpirun is started again when it was lost */
    uint64_t start_timeout_ms; /* for mpirun to start ranks, and again for them to start MPI */
    uint64_t time_left_ms;     /* the command may run; 0: not given */
    bool single;               /* the output is one file: spec.result */
    char *mpirun;              /* the program; NULL: found on the PATH */
    char *mpirun_options[TRM_MPIRUN_OPTIONS_MAX];
    unsigned mpirun_options_count;

    char *metrics; /* a file for Prometheus; NULL: none */

    bool help;
} trm_options;

/* Reads argv[1] …; argv[0] is the command's own name. With `own_program` there is no JOB argument.
 * Options and other arguments may be mixed; "--" ends the options. Paths are made absolute
 * here, so that every rank means the same. TRM_EUSAGE with a sentence that names the argument;
 * with `help` set nothing else is checked. The caller closes it, also after a failure. */
trm_status trm_options_read(trm_options *self, int argc, char **argv, bool own_program, trm_err *err);
void trm_options_close(trm_options *self);

/* The options for `trireme run --help`, and the help of a program with a job of its own. */
void trm_options_print(bool brief);
void trm_options_print_own_help(const char *program, const trm_declared *own);
/* The jobs that a driver runs, and the inputs and parameters of the program, a line each. */
void trm_declared_print(const trm_declared *declared);

#endif
