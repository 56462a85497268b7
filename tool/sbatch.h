/* `trireme sbatch`: the script in which Slurm runs a job, printed or submitted.
 *
 * The script requeues itself before its time limit and resumes the job; scancel ends it. See
 * docs/running.md.
 */
#ifndef TRM_TOOL_SBATCH_H
#define TRM_TOOL_SBATCH_H

#include <stdbool.h>

/* argv[0] is "sbatch". All arguments that are not the command's own are those of `trireme run`, and are
 * checked as there before anything is printed. With --submit this process becomes sbatch. Returns an exit
 * code; what is wrong has been said. */
int trm_sbatch_command(int argc, char **argv);

/* Its own options, for `--help`. */
void trm_sbatch_print_options(bool brief);

#endif
