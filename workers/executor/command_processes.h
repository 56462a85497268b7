/* The processes of the command that this executor runs: what they use, and signals to those outside its
 * process group. They are the executor's descendants, without the daemons that earlier commands have left.
 * Without /proc, only the processes that have ended count. */
#ifndef TRM_WORKERS_EXECUTOR_COMMAND_PROCESSES_H
#define TRM_WORKERS_EXECUTOR_COMMAND_PROCESSES_H

#include <stdint.h>
#include <sys/types.h>

typedef struct trm_command_processes {
    uint64_t cpu_ms, peak_kib; /* so far; a peak of 0 is unknown */

    /* Private. */
    uint64_t began_ticks, earlier_cpu_us;
} trm_command_processes;

/* Call this before the command starts. */
void trm_command_processes_begin(trm_command_processes *self);
/* Updates the figures from the processes that run. It takes longer the more memory they use. */
void trm_command_processes_sample(trm_command_processes *self);
/* Updates them once all are reaped. `largest_kib` is the command's ru_maxrss. */
void trm_command_processes_end(trm_command_processes *self, uint64_t largest_kib);
/* Signals those that are neither in the executor's group nor in `excluded_group`, which may be 0. Returns
 * whether there was one. */
bool trm_command_processes_signal(const trm_command_processes *self, int number, pid_t excluded_group);

#endif
