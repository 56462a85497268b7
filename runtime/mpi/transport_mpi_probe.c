/* Asks the MPI library about itself, before MPI is started. See transport.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/transport.h"

#include "runtime/os/child.h"

#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void trm_transport_mpi_version(char *out, size_t out_bytes)
{
    static char text[MPI_MAX_LIBRARY_VERSION_STRING + 1];
    int len = 0;
    if (MPI_Get_library_version(text, &len) != MPI_SUCCESS)
        text[0] = 0;
    snprintf(out, out_bytes, "%s", text);
}

static bool has_component(const char *name)
{
    int index;
    return MPI_T_category_get_index(name, &index) == MPI_SUCCESS;
}

#define PROBE_MS 60000u /* the components may be on a slow file server */

static int probe_pmi(int fd, const void *context)
{
    int provided;
    bool lacks = MPI_T_init_thread(MPI_THREAD_SINGLE, &provided) == MPI_SUCCESS &&
                 has_component("opal_pmix_isolated") && !has_component("opal_pmix_s1") &&
                 !has_component("opal_pmix_s2") && !has_component("opal_pmix_cray");
    return lacks ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Runs the query in a child process, because MPI_T loads all components and some of them start threads. */
bool trm_transport_mpi_lacks_pmi(void)
{
    trm_child child;
    return trm_child_start(&child, probe_pmi, NULL) && trm_child_end(&child, PROBE_MS) == 0;
}

/* Without a path for components, MPI_T loads only those that are built in. With fault tolerance, Open MPI 5
 * would add a file of its own. */
static int probe_parameter_files(int fd, const void *context)
{
    int provided, index, count;
    MPI_T_cvar_handle handle;
    if (setenv("OMPI_MCA_mca_base_component_path", "/dev/null", 1) ||
        setenv("OMPI_MCA_mpi_ft_enable", "0", 1) || !trm_child_isolate())
        return EXIT_FAILURE;
    MPI_T_init_thread(MPI_THREAD_SINGLE,
                      &provided); /* fails if a file asks for a component, but late enough */
    if (MPI_T_cvar_get_index("mca_base_param_files", &index) != MPI_SUCCESS ||
        MPI_T_cvar_handle_alloc(index, NULL, &handle, &count) != MPI_SUCCESS)
        return EXIT_FAILURE;
    static char paths[1u << 17]; /* as long as a variable can be: Open MPI does not heed `count` */
    return MPI_T_cvar_read(handle, paths) == MPI_SUCCESS && write(fd, paths, strlen(paths)) >= 0
               ? EXIT_SUCCESS
               : EXIT_FAILURE;
}

void trm_transport_mpi_parameter_files(char *out, size_t out_bytes)
{
    trm_child child;
    uint64_t left_ms = PROBE_MS;
    size_t len = 0;
    if (trm_child_start(&child, probe_parameter_files, NULL)) {
        for (ssize_t got; len + 1 < out_bytes &&
                          (got = trm_child_read(&child, out + len, out_bytes - 1 - len, &left_ms)) > 0;)
            len += (size_t)got;
        trm_child_end(&child, 0);
    }
    out[len] = 0;
}
