/* Ends the user's own mpirun if it outlives a job that has lost a rank.
 *
 * Open MPI's mpirun waits for its daemon on a host without power, and the allocation waits with it. Only two
 * signals end that wait, and mpirun then exits with 1. A request to abort would wait for that daemon too. */
#ifndef TRM_LAUNCHER_STUCK_MPIRUN_H
#define TRM_LAUNCHER_STUCK_MPIRUN_H

#define TRM_STUCK_MPIRUN_MS 60000u /* twice what a rank may take to close its files */

/* For the first keeper. Leaves a process that ends mpirun if that still runs so long after the keeper has
 * exited. Does nothing if mpirun may have other work: other programs, or a script around this one. */
void trm_stuck_mpirun_watch(int job_status);

#endif
