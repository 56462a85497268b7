/* The environment for commands that are MPI programs, or start their own mpirun. */
#ifndef TRM_WORKERS_EXECUTOR_NESTED_MPI_H
#define TRM_WORKERS_EXECUTOR_NESTED_MPI_H

/* Sets the variables that keep such a command on this executor's host and cores, and out of the way of other
 * executors' commands. The user's own values win. */
void trm_nested_mpi_confine(void);

#endif
