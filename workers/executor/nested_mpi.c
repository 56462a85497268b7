#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/nested_mpi.h"

#include "runtime/os/file_calls.h"
#include "runtime/os/variables.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static bool is_writable(const char *dir)
{
    TRM_FILE_CALL("access", dir);
    return access(dir, W_OK | X_OK) == 0;
}

/* Open MPI 4 keeps a user's sessions in one directory, and a program fails if another creates or removes that
 * at the same moment (open-mpi/ompi#8510). So each executor names its own, beside the usual one. Open MPI
 * creates and removes it. */
static void separate_sessions(void)
{
    char host[HOST_NAME_MAX + 1] = "", path[PATH_MAX];
    const char *dir = trm_variable_mpi_tmpdir();
    if (getenv("OMPI_MCA_orte_tmpdir_base") || dir[0] != '/' || !is_writable(dir))
        return;
    gethostname(host, sizeof host - 1);
    int len = snprintf(path, sizeof path, "%s/ompi.%s.%d.%u", dir, host, (int)getpid(), (unsigned)geteuid());
    if (len < (int)sizeof path)
        setenv("OMPI_MCA_orte_top_session_dir", path, 0);
}

void trm_nested_mpi_confine(void)
{
    static const char *const settings[][2] = {{"OMPI_MCA_hwloc_base_binding_policy", "none"},
                                              {"PRTE_MCA_hwloc_default_binding_policy", "none"},
                                              {"OMPI_MCA_ras", "^slurm,tm,lsf,gridengine"},
                                              {"PRTE_MCA_ras", "^slurm,pbs,lsf,gridengine"},
                                              {"OMPI_MCA_plm", "^slurm,tm,lsf"},
                                              {"PRTE_MCA_plm", "^slurm,tm,lsf"},
                                              {"HYDRA_RMK", "user"},
                                              {"HYDRA_LAUNCHER", "fork"}};
    for (size_t i = 0; i < sizeof settings / sizeof settings[0]; i++)
        setenv(settings[i][0], settings[i][1], 0);
    separate_sessions();
}
