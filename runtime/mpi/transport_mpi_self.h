/* Private to transport_mpi.c, transport_mpi_exit.c and mpi_segment.c. */
#ifndef TRM_RUNTIME_MPI_TRANSPORT_MPI_SELF_H
#define TRM_RUNTIME_MPI_TRANSPORT_MPI_SELF_H

#include "runtime/mpi/transport.h"

extern unsigned trm_finalize_wait_s;
void trm_transport_mpi_finalize(void);
void trm_transport_mpi_find_segment(void);

#endif
