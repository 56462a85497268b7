/* See network_name.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/mpi/network_name.h"

#include "runtime/host/rdma.h"
#include "runtime/mpi/network_choice.h"
#include "runtime/mpi/transport.h"

#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef int group_find(const char *project, const char *framework, const char *component);

static void append(char out[TRM_NETWORK_NAME_BYTES], const char *text)
{
    size_t len = strlen(out);
    snprintf(out + len, TRM_NETWORK_NAME_BYTES - len, "%s", text);
}

static bool uct_carries_data(void)
{
    return trm_network_uct_has_device() && trm_fast_devices_are_open();
}

/* Appends those of `components`, which ends with NULL, that are in use. Open MPI 4 calls sm "vader", and
 * Open MPI 5 keeps uct open without a device. */
static void append_open(char out[TRM_NETWORK_NAME_BYTES], group_find *find, const char *project,
                        const char *framework, const char *const *components)
{
    unsigned found = 0;
    for (; *components; components++) {
        bool is_open = find(project, framework, *components) >= 0 ||
                       (strcmp(*components, "sm") == 0 && find(project, framework, "vader") >= 0);
        if (!is_open || (strcmp(*components, "uct") == 0 && !uct_carries_data()))
            continue;
        append(out, found++ ? ", " : " (");
        append(out, *components);
    }
    append(out, found ? ")" : "");
}

/* Open MPI drops the parameters of each component that it does not use. MPI_T would show that as well, but
 * starting it loads all components again. */
static bool name_open_mpi(char out[TRM_NETWORK_NAME_BYTES])
{
    static const char *const pmls[] = {"ob1", "ucx", "cm", "yalla", "pami"};
    static const char *const mtls[] = {"ofi", "psm2", "psm", "portals4", NULL};
    static const char *const btls[] = {"sm",  "smcuda", "tcp",   "uct",      "openib",
                                       "ofi", "ugni",   "usnic", "portals4", NULL};
    group_find *find;
    *(void **)&find = dlsym(RTLD_DEFAULT, "mca_base_var_group_find");
    for (size_t i = 0; find && i < sizeof pmls / sizeof pmls[0]; i++) {
        if (find("ompi", "pml", pmls[i]) < 0)
            continue;
        append(out, pmls[i]);
        if (strcmp(pmls[i], "ob1") == 0)
            append_open(out, find, "opal", "btl", btls);
        if (strcmp(pmls[i], "cm") == 0)
            append_open(out, find, "ompi", "mtl", mtls);
        return true;
    }
    return false;
}

/* MPICH states its device in its version text. It does not tell what UCX or libfabric have chosen, nor which
 * of the two it uses if it has both. */
static bool name_mpich(char out[TRM_NETWORK_NAME_BYTES], const char *version)
{
    const char *device = strstr(version, "MPICH Device:");
    if (!device || sscanf(device, "MPICH Device: %63[^\n]", out) != 1)
        return false;
    if (strstr(out, "ucx") && strstr(out, "ofi"))
        return false;
    const char *narrowed = strstr(out, "ucx")   ? getenv("UCX_TLS")
                           : strstr(out, "ofi") ? getenv("FI_PROVIDER")
                                                : NULL;
    if (narrowed) {
        append(out, " (");
        append(out, narrowed);
        append(out, ")");
    }
    return true;
}

/* One-sided communication may have opened a device that ob1 does not use. */
static bool has_only_tcp(const char *name)
{
    return strncmp(name, "ob1", 3) == 0 && strstr(name, "tcp)");
}

bool trm_network_name(char out[TRM_NETWORK_NAME_BYTES], bool one_host)
{
    char version[TRM_MPI_TEXT_BYTES];
    trm_mpi_version mpi;
    trm_transport_mpi_version(version, sizeof version);
    trm_mpi_version_read(version, &mpi);
    out[0] = 0;
    if (!(mpi.family == TRM_MPI_OPEN ? name_open_mpi(out) : name_mpich(out, version)))
        snprintf(out, TRM_NETWORK_NAME_BYTES, "chosen by %s", mpi.name);
    if (one_host || has_only_tcp(out))
        return false;
    if (trm_fast_devices_are_open())
        return true;
    if (trm_fast_devices_exist())
        append(out, " over TCP");
    return false;
}
