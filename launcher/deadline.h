/* How long a command may run.
 *
 *   trireme run:                --time-left, counted from the start of the command;
 *                               else SLURM_JOB_END_TIME; else what squeue or qstat says, asked once
 *                               ─▶ TRIREME_DEADLINE, for the ranks of all its launches
 *   a rank without a launcher:  --time-left, counted from its own start; else SLURM_JOB_END_TIME
 *
 * The option wins: the limit of a batch job can change after the job has begun. The clocks of all hosts must
 * agree to some seconds. */
#ifndef TRM_LAUNCHER_DEADLINE_H
#define TRM_LAUNCHER_DEADLINE_H

#include "jobs/protocol/launch_options.h"

#define TRM_DEADLINE_VARIABLE "TRIREME_DEADLINE"

/* For the launcher: sets the variable for its ranks, or removes it if there is no limit. May wait some
 * seconds for squeue or qstat. */
void trm_deadline_tell(uint64_t time_left_ms, uint64_t wall_ms);
/* When the batch job ends, by the wall clock; UINT64_MAX if no limit is known. May wait likewise. */
uint64_t trm_deadline_of_batch_job(uint64_t wall_ms);
/* For a rank: sets deadline_ns and has_full_time of the spec. Starts no process. */
void trm_deadline_take(trm_options *options, uint64_t wall_ms, uint64_t now_ns);

#endif
