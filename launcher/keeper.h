/* Lets a job survive dead ranks under the user's own mpirun or srun.
 *
 * mpirun ends all ranks when a process that it has started dies. So that process, the *keeper*, runs the rank
 * as its child, and passes signals on to it. The rank reports as it would to a launcher (launched.h).
 *
 *     the rank                      the first keeper                any other keeper
 *     ends with the job's result    returns it                      returns it
 *     dies or leaves                awaits the result in the        returns 0
 *                                   job's record
 *     gives up on the leader        the same                        the same, but returns 0 at a new record
 *     dies before MPI has started   ends the launch                 ends the launch
 *     is suspended                  kills it after the job's end    kills it after the job's end
 *
 * So the first keeper returns 0 only for a job that is done, and mpirun with it. A keeper that awaits the
 * result ends the launch once the job has no leader (job_watch.h). If its rank has not finalized MPI, a
 * keeper signs off for it (runtime/mpi/process_manager.h); where it cannot, it stays until the job ends. The
 * rank dies with its keeper. */
#ifndef TRM_LAUNCHER_KEEPER_H
#define TRM_LAUNCHER_KEEPER_H

#include "jobs/protocol/launch_options.h"

/* Runs in the child, and executes the rank's program. Returns only if that fails. */
typedef void trm_keeper_execute(const void *context);

typedef struct trm_kept {
    int code;        /* an exit status */
    bool is_lost;    /* the launch has no result: the caller must end it with trm_manager_abort and `code` */
    int stop_signal; /* the latest that has arrived; 0: none */
} trm_kept;

/* Runs the rank to the end of its job, and prints any error. Call it on the main thread, with a watchdog for
 * file calls. The stop signals stay blocked. */
trm_kept trm_keeper_run(const trm_options *options, trm_keeper_execute *execute, const void *context);

#endif
