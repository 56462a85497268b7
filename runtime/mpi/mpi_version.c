#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/mpi_version.h"

#include "runtime/mpi/transport.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *mark;
    trm_mpi_family family;
    const char *name;
} marks[] = {
    {"Open MPI", TRM_MPI_OPEN, "Open MPI"},
    {"OpenRTE", TRM_MPI_OPEN, "Open MPI"},
    {"PRRTE", TRM_MPI_OPEN, "PRRTE"},
    {"IBM Spectrum MPI", TRM_MPI_OPEN, "IBM Spectrum MPI"},
    {"Intel(R) MPI", TRM_MPI_MPICH, "Intel MPI"},
    {"CRAY MPICH", TRM_MPI_MPICH, "Cray MPICH"},
    {"MVAPICH", TRM_MPI_MPICH, "MVAPICH"},
    {"MPICH", TRM_MPI_MPICH, "MPICH"},
    {"HYDRA", TRM_MPI_MPICH, "MPICH"},
};

/* Returns the first word that is a number (" 4.0.2" or " v4.1.4"), or NULL. */
static const char *find_number(const char *text)
{
    for (const char *at = text; (at = strpbrk(at, " \t"));) {
        at += strspn(at, " \t");
        const char *digits = at + (*at == 'v');
        if (*digits >= '0' && *digits <= '9')
            return digits;
    }
    return NULL;
}

/* The earliest match in the text wins: later ones may come from the build options. */
void trm_mpi_version_read(const char *text, trm_mpi_version *out)
{
    const char *first = NULL, *name = NULL;
    *out = (trm_mpi_version){.name = "an unknown MPI"};
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++) {
        const char *at = strstr(text, marks[i].mark);
        if (!at || (first && at >= first))
            continue;
        first = at;
        name = marks[i].name;
        out->family = marks[i].family;
    }
    if (!first)
        return;
    const char *number = find_number(first);
    size_t len = number ? strspn(number, "0123456789.") : 0;
    snprintf(out->name, sizeof out->name, "%s%s%.*s", name, len ? " " : "", (int)(len < 16 ? len : 16),
             len ? number : "");
    out->is_intel = strcmp(name, "Intel MPI") == 0;
    out->is_cray = strcmp(name, "Cray MPICH") == 0;
    out->by_prrte = strcmp(name, "PRRTE") == 0 || (strcmp(name, "Open MPI") == 0 && len && atoi(number) >= 5);
}

const char *trm_mpi_interfaces(trm_mpi_family family)
{
    return family == TRM_MPI_MPICH
               ? "select the right one by setting UCX_NET_DEVICES=eth0 in the environment (FI_TCP_IFACE=eth0 "
                 "if the MPI uses libfabric)"
               : "exclude it by setting OMPI_MCA_btl_tcp_if_exclude=lo,docker0,virbr0 in the environment";
}

const char *trm_mpi_srun_plugin(const trm_mpi_version *mpi)
{
    return mpi->is_cray ? "cray_shasta" : mpi->family == TRM_MPI_MPICH ? "pmi2" : "pmix";
}

void trm_mpi_version_of_library(trm_mpi_version *out)
{
    char text[TRM_MPI_TEXT_BYTES];
    trm_transport_mpi_version(text, sizeof text);
    trm_mpi_version_read(text, out);
}
