/* How long a command may run.
 *
 *   trireme run:                --time-left, counted from the start of the command;
 *                               else what Flux says; else SLURM_JOB_END_TIME; else what squeue or qstat says
 *                               ─▶ TRIREME_DEADLINE, for the ranks of all its launches
 *   a rank without a launcher:  --time-left, counted from its own start; else Flux; else SLURM_JOB_END_TIME
 *
 * The option wins: the limit of a batch job can change after the job has begun. The ranks are told the time
 * that is left, so the hosts' clocks need not agree. On another host than the launcher's, it counts from the
 * rank's start. */
#ifndef TRM_LAUNCHER_DEADLINE_H
#define TRM_LAUNCHER_DEADLINE_H

#include "jobs/protocol/launch_options.h"

#define TRM_DEADLINE_VARIABLE "TRIREME_DEADLINE"

typedef struct trm_deadline {
    uint64_t end_ns;   /* by this host's monotonic clock; 0: no limit is known */
    uint64_t whole_ms; /* the total time allowed; 0: unknown */
} trm_deadline;

/* For the launcher. May wait half a minute for squeue or qstat, and warns if they do not answer. */
trm_deadline trm_deadline_find(uint64_t time_left_ms, uint64_t wall_ms, uint64_t now_ns);
/* Just before each launch: sets the variable for the ranks, or removes it if there is no limit. */
void trm_deadline_tell(trm_deadline deadline, uint64_t now_ns);
/* When the batch job ends, by the wall clock; UINT64_MAX if no limit is known. May wait likewise. */
uint64_t trm_deadline_of_batch_job(uint64_t wall_ms);
/* For a rank: sets deadline_ns and has_full_time of the spec. May ask Flux. */
void trm_deadline_take(trm_options *options, uint64_t wall_ms, uint64_t now_ns);

#endif
