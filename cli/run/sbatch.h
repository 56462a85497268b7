/* `trireme sbatch`: the script in which Slurm runs a job, printed or submitted.
 *
 * The script requeues itself before its time limit and resumes the job; scancel ends it. See
 * docs/cluster/batch-systems.md.
 */
#ifndef TRM_CLI_RUN_SBATCH_H
#define TRM_CLI_RUN_SBATCH_H

/* argv[0] is "sbatch". Arguments other than this command's own go to `trireme run`, `each` or `serve`, and
 * are checked before anything is printed. With --submit this process execs sbatch. Prints any error and
 * returns an exit code. */
int trm_sbatch_command(int argc, char **argv);

#endif
