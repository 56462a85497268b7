#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/lean_start.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static bool uses_no_device(void)
{
    const char *pml = getenv("OMPI_MCA_pml"), *btl = getenv("OMPI_MCA_btl");
    char list[64], *rest = NULL;
    if (!pml || strcmp(pml, "ob1") != 0 || !btl || !btl[0])
        return false;
    if ((size_t)snprintf(list, sizeof list, "%s", btl) >= sizeof list)
        return false;
    for (const char *name = strtok_r(list, ",", &rest); name; name = strtok_r(NULL, ",", &rest))
        if (strcmp(name, "self") != 0 && strcmp(name, "vader") != 0 && strcmp(name, "tcp") != 0)
            return false;
    return true;
}

void trm_lean_start_skip_devices(const trm_mpi_version *mpi)
{
    if (applies(mpi) && uses_no_device())
        setenv("OMPI_MCA_orte_bound_at_launch", "1", 0);
}
