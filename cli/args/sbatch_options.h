/* The options that `trireme sbatch` has besides those of `trireme run`. */
#ifndef TRM_CLI_ARGS_SBATCH_OPTIONS_H
#define TRM_CLI_ARGS_SBATCH_OPTIONS_H

#include "cli/args/arguments.h"

enum {
    TRM_SBATCH_NODES,
    TRM_SBATCH_CPUS,
    TRM_SBATCH_TIME,
    TRM_SBATCH_MEMORY,
    TRM_SBATCH_GPUS,
    TRM_SBATCH_ACCOUNT,
    TRM_SBATCH_PARTITION,
    TRM_SBATCH_VALUES_COUNT,
    TRM_SBATCH_SUBMIT = TRM_SBATCH_VALUES_COUNT,
    TRM_SBATCH_OPTIONS_COUNT
};

/* Characters allowed in values: sbatch parses #SBATCH lines by its own rules. */
#define TRM_SBATCH_PLAIN "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.,:+-/%@="

typedef struct trm_sbatch_arguments {
    const char *values[TRM_SBATCH_VALUES_COUNT]; /* borrowed; NULL: not given */
    char minutes[24];                            /* --time, if it had units */
    bool submit;
    bool is_farm; /* the command is `trireme each` */
    int argc;     /* the command line of `trireme run` or `trireme each` */
    char **argv;
} trm_sbatch_arguments;

/* Extracts this command's own options from any position; arguments after "--" are inputs. If the first
 * other argument is "each", all that follows belongs to `trireme each`. Returns TRM_EUSAGE or TRM_ENOMEM. The
 * caller frees self->argv, even after a failure. */
trm_status trm_sbatch_read(trm_sbatch_arguments *self, int argc, char **argv, trm_err *err);

extern const trm_option trm_sbatch_options[TRM_SBATCH_OPTIONS_COUNT];

#endif
