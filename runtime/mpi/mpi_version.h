/* Identifies the MPI of a library or an mpirun from its version string: MPI_Get_library_version or `mpirun
 * --version`. */
#ifndef TRM_RUNTIME_MPI_MPI_VERSION_H
#define TRM_RUNTIME_MPI_MPI_VERSION_H

#include <stdbool.h>

/* A program of one family runs under any mpirun of that family, and under none of another. */
typedef enum trm_mpi_family {
    TRM_MPI_UNKNOWN,
    TRM_MPI_OPEN, /* Open MPI with its own launcher (up to 4) or PRRTE (from 5 on), IBM Spectrum MPI */
    TRM_MPI_MPICH /* MPICH, Intel MPI, MVAPICH, Cray MPICH: the hydra launcher, and PMI */
} trm_mpi_family;

typedef struct trm_mpi_version {
    trm_mpi_family family;
    char name[64]; /* for messages: "Open MPI 4.1.4"; "an unknown MPI" */
    bool by_prrte; /* PRRTE starts its ranks: Open MPI from 5 on */
    bool is_cray;  /* Cray MPICH: srun or PALS starts its ranks */
    bool is_intel;
} trm_mpi_version;

void trm_mpi_version_read(const char *text, trm_mpi_version *out);

/* Identifies the MPI library that this program is linked with. */
void trm_mpi_version_of_library(trm_mpi_version *out);

/* For messages: advice on local-only network interfaces that MPI mistakes for routes to other hosts. */
const char *trm_mpi_interfaces(trm_mpi_family family);
/* The srun plugin that starts ranks of this MPI. */
const char *trm_mpi_srun_plugin(const trm_mpi_version *mpi);

#endif
