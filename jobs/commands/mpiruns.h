/* Lets the ranks of a command's own mpirun use the whole grace period of a stop.
 *
 * After SIGTERM, Open MPI's mpirun pauses, passes the signal on, and kills its ranks within a second.
 * Meanwhile it serves no MPI_Finalize. So the ranks get the signal directly, and mpirun gets none: it ends
 * when they have. If a batch system has already signalled all processes, mpirun is suspended instead.
 *
 *     find ─▶ signal the group and the ranks, or suspend ─▶ release, until the time is up ─▶ end
 *
 * MPICH's mpirun passes the signal on at once and then waits, so it needs none of this. An mpirun that also
 * has ranks on other hosts is left out too, because only it can reach those.
 *
 * All functions are async-signal-safe, and do nothing where /proc is missing. */
#ifndef TRM_JOBS_COMMANDS_MPIRUNS_H
#define TRM_JOBS_COMMANDS_MPIRUNS_H

#include <sys/types.h>

#define TRM_MPIRUNS_MAX 64u       /* further ones get SIGTERM, like any program */
#define TRM_MPIRUNS_CLEAN_MS 100u /* the supervisor waits little longer than the grace period */

typedef struct trm_mpiruns {
    unsigned count;
    pid_t pid[TRM_MPIRUNS_MAX];
} trm_mpiruns;

/* Finds them among this process's descendants in its process group. */
void trm_mpiruns_find(trm_mpiruns *out);

/* Signals all other descendants in that group. */
void trm_mpiruns_signal_group(const trm_mpiruns *self, int number);

/* Signals the ranks, each of which leads a process group. */
void trm_mpiruns_signal_ranks(const trm_mpiruns *self, int number);

void trm_mpiruns_suspend(const trm_mpiruns *self);

/* Lets each one whose ranks have ended go on, and cuts its pauses short. Call it every few milliseconds. */
void trm_mpiruns_release(const trm_mpiruns *self);

/* Kills the ranks, gives each mpirun at most TRM_MPIRUNS_CLEAN_MS to remove their shared memory and its own
 * files, and forgets all. The caller then kills those that are left. */
void trm_mpiruns_end(trm_mpiruns *self);

#endif
