#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/variables.h"

#include <string.h>

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

/* `patterns` holds names separated by blanks. One that ends in "*" is a prefix. */
static bool matches(const char *variable, const char *patterns)
{
    while (*patterns) {
        size_t len = strcspn(patterns, "* ");
        if (strncmp(variable, patterns, len) == 0 && (patterns[len] == '*' || variable[len] == '='))
            return true;
        patterns += len + strspn(patterns + len, "* ");
    }
    return false;
}

bool trm_variable_is(const char *variable, const char *name)
{
    size_t len = strcspn(name, "=");
    return strncmp(variable, name, len) == 0 && variable[len] == '=';
}

bool trm_variable_is_internal(const char *variable)
{
    return matches(variable, "TRIREME_LAUNCH TRIREME_TERMINAL TRIREME_KEEP TRIREME_OUTPUT TRIREME_RELAUNCH "
                             "TRIREME_COORDINATOR TRIREME_DEADLINE TRIREME_CHILD TRIREME_LOCAL "
                             "TRIREME_NETWORK TRIREME_UNBOUND TRIREME_WRAPPED TRIREME_INHERITED "
                             "TRIREME_KEEPER TRIREME_WRITES TRIREME_PACKED*");
}

bool trm_variable_is_of_rank(const char *variable)
{
    if (matches(variable, "OMPI_MCA_orte_* OMPI_MCA_ess* OMPI_MCA_pmix OMPI_MCA_initial_wdir "
                          "OMPI_MCA_hwloc_base_binding_policy OMPI_MCA_rmaps_base_mapping_policy "
                          "OMPI_MCA_mpi_oversubscribe OMPI_MCA_shmem_RUNTIME_QUERY_hint "
                          "MPIR_CVAR_CH3_INTERFACE_HOSTNAME ORTE_SCHIZO_DETECTION"))
        return true;
    /* An MPI program that finds these takes itself for a rank of srun, PALS or Flux. */
    if (matches(variable, "SLURM_STEP_ID SLURM_STEPID SLURM_STEP_NUM_TASKS PALS_APID PALS_APINFO PALS_RANKID "
                          "PALS_LOCAL_* PALS_NODEID PALS_SPOOL_DIR FLUX_PMI_LIBRARY_PATH"))
        return true;
    return matches(variable, "PMIX_* PMI_* PMI2_* PRTE_* HYDI_* MPI_LOCAL* OMPI_*") &&
           !matches(variable, "PMIX_MCA_* PRTE_MCA_* OMPI_MCA_* OMPI_ALLOW_* PRTE_ALLOW_* "
                              "OMPI_CC OMPI_CXX OMPI_FC");
}

bool trm_variable_is_read_at_start(const char *variable)
{
    return matches(variable, "LD_* GLIBC_TUNABLES TZ TZDIR GCONV_PATH LOCPATH MALLOC_* JE_* TCMALLOC_* "
                             "MIMALLOC_* ASAN_OPTIONS LSAN_OPTIONS TSAN_OPTIONS UBSAN_OPTIONS "
                             "TRIREME_HOST TRIREME_KERNEL_DIR TRIREME_FORMAT_DIR");
}

bool trm_variable_is_of_batch_job(const char *variable)
{
    return matches(variable, "SLURM_* SLURMD_* PBS_* LSB_* FLUX_* PALS_* SGE_* PE_HOSTFILE NSLOTS NHOSTS");
}

bool trm_variable_may_be_of_batch_job(const char *variable)
{
    return matches(variable,
                   "NCPUS JOB_ID JOB_NAME JOB_SCRIPT NQUEUES QUEUE PE RESTARTED LSF_* LS_JOBPID LS_SUBCWD");
}

bool trm_variable_is_made_for_command(const char *variable)
{
    return matches(variable, "TRIREME_* OMP_NUM_THREADS PWD OLDPWD SHLVL");
}

bool trm_variable_is_local_dir(const char *variable)
{
    return matches(variable, "TMPDIR SLURM_TMPDIR XDG_RUNTIME_DIR");
}

bool trm_variable_is_of_host(const char *variable)
{
    return trm_variable_is_local_dir(variable) ||
           matches(variable, "HOSTNAME TRIREME_HOST DISPLAY KRB5CCNAME SSH_AUTH_SOCK "
                             "CUDA_VISIBLE_DEVICES ROCR_VISIBLE_DEVICES HIP_VISIBLE_DEVICES "
                             "GPU_DEVICE_ORDINAL ZE_AFFINITY_MASK SLURMD_NODENAME SLURM_CPUS_ON_NODE "
                             "SLURM_GPUS_ON_NODE SLURM_TOPOLOGY_ADDR PBS_NODENUM");
}

bool trm_variable_is_of_computation(const char *variable)
{
    if (trm_variable_is_of_host(variable) || trm_variable_is_made_for_command(variable))
        return false;
    if (trm_variable_is_of_batch_job(variable) || trm_variable_may_be_of_batch_job(variable))
        return false;
    if (matches(variable,
                "OMPI_* OPAL_* ORTE_* PRTE_* PMI* HYD* MPI* I_MPI_* MV2_* SRUN_* HWLOC_* UCX_* FI_* "
                "PSM* HFI_* IPATH_* ZES_* GFORTRAN_UNBUFFERED_PRECONNECTED"))
        return false;
    return !matches(variable,
                    "SSH_* XDG_SESSION_* DBUS_* TERM* COLORTERM TMUX* STY WINDOW WINDOWID COLUMNS LINES "
                    "LS_COLORS HOST ENVIRONMENT _");
}

bool trm_variable_suits_ranks(const char *variable)
{
    size_t len = strspn(variable, NAME_CHARACTERS);
    return len && variable[len] == '=' && !trm_variable_is_of_host(variable) &&
           !matches(variable, "OMPI_* PRTE_* PMI* SLURM* PBS_* LSB_* FLUX_* PALS_* PWD _");
}

bool trm_variable_may_be_of_wrapper(const char *variable)
{
    return trm_variable_suits_ranks(variable) && !trm_variable_is_internal(variable) &&
           !trm_variable_is_of_rank(variable) &&
           !matches(variable, "OPAL_* ORTE_* HYDRA_* I_MPI_* MV2_* SRUN_* SSH_* HFI_NO_BACKTRACE "
                              "IPATH_NO_BACKTRACE GFORTRAN_UNBUFFERED_PRECONNECTED ZES_ENABLE_SYSMAN "
                              "SHLVL OLDPWD");
}
