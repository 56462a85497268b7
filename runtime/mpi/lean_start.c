#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/lean_start.h"

#include <stdlib.h>

static bool applies(const trm_mpi_version *mpi)
{
    return mpi->family == TRM_MPI_OPEN && !mpi->by_prrte;
}

void trm_lean_start_apply(const trm_mpi_version *mpi)
{
    if (!applies(mpi))
        return;
    /* MPI_Init needs a component for each collective, and these two have them all. */
    setenv("OMPI_MCA_coll", "basic,libnbc", 0);
    setenv("OMPI_MCA_osc", "^sm,monitoring,rdma,pt2pt,ucx,portals4", 0);
    setenv("OMPI_MCA_op", "^avx", 0);
}

void trm_lean_start_skip_devices(const trm_mpi_version *mpi)
{
    if (applies(mpi))
        setenv("OMPI_MCA_orte_bound_at_launch", "1", 0);
}
