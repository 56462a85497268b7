#include "config.h" /* system extensions, before any header of the system */

#include "tool/sbatch_options.h"

#include "tool/usage.h"

#include <stddef.h>

const trm_sbatch_option trm_sbatch_options[TRM_SBATCH_OPTIONS_COUNT] = {
    [TRM_SBATCH_NODES] = {'N', "nodes", "N", "Number of hosts [1]."},
    [TRM_SBATCH_CPUS] = {'c', "cpus-per-task", "N", "Cores per rank [the whole host, exclusively]."},
    [TRM_SBATCH_TIME] = {'t', "time", "TIME",
                         "The time limit of one launch [the partition's]. The job resumes in the next one."},
    [TRM_SBATCH_MEMORY] = {0, "mem", "SIZE",
                           "Memory per host [all of it; with --cpus-per-task, the partition's default]."},
    [TRM_SBATCH_ACCOUNT] = {'A', "account", "NAME", "The account to charge [your default]."},
    [TRM_SBATCH_PARTITION] = {0, "partition", "NAME", "The Slurm partition [the default one]."},
    [TRM_SBATCH_SUBMIT] = {0, "submit", NULL, "Submit the script to sbatch instead of printing it."},
};

void trm_sbatch_print_options(bool brief)
{
    for (unsigned i = 0; i < TRM_SBATCH_OPTIONS_COUNT; i++)
        trm_help_option(trm_sbatch_options[i].letter, trm_sbatch_options[i].name,
                        trm_sbatch_options[i].argument, trm_sbatch_options[i].help, brief);
}
