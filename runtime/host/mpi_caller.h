/* A command that a rank of somebody's MPI program has started, as with system(). It inherits that rank's
 * variables just as one under a wrapper script does, but the place in the MPI job is taken. */
#ifndef TRM_RUNTIME_OS_MPI_CALLER_H
#define TRM_RUNTIME_OS_MPI_CALLER_H

/* If this process is such a command, unsets the variables that mark it as a rank. Call it before any thread
 * starts. */
void trm_mpi_caller_forget(void);

#endif
