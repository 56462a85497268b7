/* Talks to the program that has started this process, on behalf of a rank that is its child.
 *
 * mpirun ends all ranks when a process exits that has started MPI and not finalized it. To *sign off* is to
 * tell mpirun that it has:
 *
 *     Open MPI's mpirun   connect to its PMIx server under the rank's name, and finalize
 *     hydra               send PMI-1's "finalize" on the socket that the rank has inherited
 *     srun --mpi=pmi2     nothing: Slurm does not mind
 *     srun --mpi=pmix     impossible: Slurm ends the step as soon as the rank's connection breaks
 *
 * Nothing is assumed of other launchers. Except where noted, call these while the rank does not run. */
#ifndef TRM_RUNTIME_MPI_PROCESS_MANAGER_H
#define TRM_RUNTIME_MPI_PROCESS_MANAGER_H

#include <limits.h>
#include <stdint.h>

#define TRM_MANAGER_ANSWER_MS 10000u /* the longest wait for one answer */

/* Whether the environment is that of `srun --mpi=pmi2`. At any time. */
bool trm_manager_is_slurm_pmi2(void);
/* In the rank, after MPI has started: whether its parent will be able to sign off. If so, `library` gets the
 * argument for trm_manager_sign_off. */
bool trm_manager_allows_sign_off(char library[PATH_MAX]);
/* Returns false if mpirun has not confirmed it. May fork, and asks a silent PMIx server up to five times. */
bool trm_manager_sign_off(const char *library);
/* Makes hydra end all ranks and exit with `status`. Open MPI does so when this process exits with an error.
 */
void trm_manager_abort(int status);

/* Returns a number that all processes of this launch share, and no other launch that is running; 0 if the
 * launcher gives none. */
uint64_t trm_manager_launch_id(void);
/* Call before exiting if no rank was started. Hydra takes the question above for the start of MPI, and would
 * kill the other processes and lose their exit status. */
void trm_manager_leave_unstarted(void);

#endif
