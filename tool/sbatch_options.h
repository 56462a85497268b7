/* The options that `trireme sbatch` has besides those of `trireme run`. */
#ifndef TRM_TOOL_SBATCH_OPTIONS_H
#define TRM_TOOL_SBATCH_OPTIONS_H

#include <stdbool.h>

enum {
    TRM_SBATCH_NODES,
    TRM_SBATCH_CPUS,
    TRM_SBATCH_TIME,
    TRM_SBATCH_MEMORY,
    TRM_SBATCH_ACCOUNT,
    TRM_SBATCH_PARTITION,
    TRM_SBATCH_VALUES_COUNT,
    TRM_SBATCH_SUBMIT = TRM_SBATCH_VALUES_COUNT,
    TRM_SBATCH_OPTIONS_COUNT
};

typedef struct trm_sbatch_option {
    char letter; /* 0: none, e.g. because `trireme run` uses the letter */
    const char *name, *argument, *help;
} trm_sbatch_option;

extern const trm_sbatch_option trm_sbatch_options[TRM_SBATCH_OPTIONS_COUNT];

/* Prints this command's own options, for `--help`. */
void trm_sbatch_print_options(bool brief);

#endif
