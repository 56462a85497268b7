/* Keeps Open MPI 4 from loading what a rank never uses. Later versions load little unasked. */
#ifndef TRM_RUNTIME_MPI_LEAN_START_H
#define TRM_RUNTIME_MPI_LEAN_START_H

#include "runtime/mpi/mpi_version.h"

/* Sets variables of this process, unless the user has set them. Call it before MPI_Init, and after the
 * supervisor is forked: a kernel that calls MPI needs all components. `is_alone`: Trireme's own mpirun has
 * started all ranks on this host. */
void trm_lean_start_apply(const trm_mpi_version *mpi, bool is_alone);

#endif
