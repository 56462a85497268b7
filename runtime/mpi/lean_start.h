/* Keeps Open MPI 4 from loading what a rank never uses. Later versions load little unasked. */
#ifndef TRM_RUNTIME_MPI_LEAN_START_H
#define TRM_RUNTIME_MPI_LEAN_START_H

#include "runtime/mpi/mpi_version.h"

/* Both set variables of this process, unless the user has set them. Call them before MPI_Init, and after the
 * supervisor is forked: a kernel that calls MPI needs all components. */
void trm_lean_start_apply(const trm_mpi_version *mpi);
/* For a rank that mpirun has left unbound, once its network is chosen. It would read the PCI bus, which TCP
 * and shared memory do not need. */
void trm_lean_start_skip_devices(const trm_mpi_version *mpi);

#endif
