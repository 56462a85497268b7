#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/slots.h"

#include "jobs/commands/path_search.h"
#include "runtime/base/diag.h"
#include "runtime/host/environment.h"
#include "runtime/host/gpu_sharers.h"
#include "runtime/os/own_files.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

trm_status trm_slots_init(trm_slots *self, uint32_t local_rank, uint32_t local_ranks, unsigned gpus,
                          unsigned host_cores, trm_err *err)
{
    *self = (trm_slots){.local_rank = local_rank, .local_ranks = local_ranks, .gpus = gpus};
    if (!gpus)
        return TRM_OK;
    trm_gpus_init(&self->given, host_cores);
    trm_gpu_sharers sharers = trm_gpu_sharers_find(local_rank, local_ranks);
    unsigned count = self->given.count, groups = count / gpus;
    if (!groups && sharers.count < local_ranks)
        return trm_err_set(err, TRM_ELAUNCH,
                           "--gpus %u: this rank is bound to %u; start fewer ranks with more GPUs each", gpus,
                           count);
    if (!groups)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "--gpus %u: this host has %u for the job; ask the batch system for GPUs, or list them in "
            "CUDA_VISIBLE_DEVICES, ROCR_VISIBLE_DEVICES or ZE_AFFINITY_MASK",
            gpus, count);
    if (sharers.unseen && sharers.index == 0)
        trm_warn("--gpus: this rank cannot see %u of the others on its host, and assumes that they have the "
                 "same %u GPUs; if some stay idle, start one rank per host",
                 sharers.unseen, count);
    unsigned first = (groups * sharers.index + sharers.count - 1) / sharers.count;
    self->first = first * gpus;
    self->groups = (groups * (sharers.index + 1) + sharers.count - 1) / sharers.count - first;
    if (!self->groups)
        return trm_err_set(err, TRM_ELAUNCH,
                           "--gpus %u: other ranks have all %u of this host; start fewer ranks", gpus, count);
    return TRM_OK;
}

void trm_slots_share_gpus(trm_slots *self, unsigned host_cores)
{
    trm_gpus_init(&self->given, host_cores);
    if (!self->given.count)
        return;
    trm_gpu_sharers sharers = trm_gpu_sharers_find(self->local_rank, self->local_ranks);
    self->first = self->given.count * sharers.index / sharers.count;
    self->groups = self->given.count * (sharers.index + 1) / sharers.count - self->first;
}

/* A command's own mpirun must stay on this host and on the executor's cores. */
static void confine_mpirun(void)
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
}

/* Remembers its last answer, because a search asks the file server. */
static bool has_srun(const char *path)
{
    static char *searched;
    static bool was_found;
    char found[PATH_MAX];
    if (searched && strcmp(searched, path) == 0)
        return was_found;
    free(searched);
    searched = strdup(path);
    was_found = trm_path_search(found, path, "srun", trm_path_is_program) != NULL;
    return was_found;
}

/* Puts workers/wrappers/srun before Slurm's. A script that asks whether there is an srun gets the truth. */
static void wrap_srun(const char *cores)
{
    static char dir[TRM_OWN_DIR_BYTES];
    const char *job = getenv("SLURM_JOB_ID"), *tasks = getenv("SLURM_NTASKS"), *path = getenv("PATH");
    char shape[64], *longer;
    if (!job || !path || !has_srun(path))
        return;
    if (!dir[0])
        trm_own_dir(dir, "wrappers", NULL);
    snprintf(shape, sizeof shape, "%s/%s", job, tasks ? tasks : "");
    if (trm_path_begins_with(path, dir) || asprintf(&longer, "%s:%s", dir, path) < 0)
        longer = NULL;
    setenv("SLURM_TRIREME_JOB", shape, 1);
    setenv("SLURM_TRIREME_CORES", cores, 1);
    setenv(TRM_WRAPPERS_VARIABLE, dir, 1);
    if (!longer)
        return;
    setenv("PATH", longer, 1);
    free(longer);
}

/* OpenMP binds from the first processor of its set on, which would put all executors on the same cores. */
static void unbind_openmp(void)
{
    if (!getenv("OMP_PROC_BIND") && !getenv("OMP_PLACES") && !getenv("GOMP_CPU_AFFINITY"))
        return;
    setenv("OMP_PROC_BIND", "false", 1);
    unsetenv("OMP_PLACES");
    unsetenv("GOMP_CPU_AFFINITY");
}

/* Returns NULL for one of the rank's own executors. */
static const trm_slots_lender *lender_of(const trm_slots *self, unsigned executor)
{
    if (!self->own_executors || executor < self->own_executors)
        return NULL;
    unsigned index = executor / self->own_executors - 1;
    assert(index < TRM_TEAM_RANKS_MAX);
    return &self->lender[index];
}

static unsigned slot_of(const trm_slots *self, unsigned executor)
{
    const trm_slots_lender *lender = lender_of(self, executor);
    if (!lender)
        return executor * self->local_ranks + self->local_rank + 1;
    return executor % self->own_executors * self->local_ranks + lender->local_rank + 1;
}

void trm_slots_choose_environment(const trm_slots *self, unsigned executor)
{
    const trm_slots_lender *lender = lender_of(self, executor);
    if (lender)
        trm_environment_adopt(lender->variables);
}

static void enter(const trm_slots *self, unsigned executor, unsigned cores)
{
    char number[16];
    snprintf(number, sizeof number, "%u", slot_of(self, executor));
    setenv("TRIREME_SLOT", number, 1);
    snprintf(number, sizeof number, "%u", cores);
    setenv("OMP_NUM_THREADS", number, 0);
    if (self->threads_float)
        unbind_openmp();
    if (self->starts_mpi) {
        confine_mpirun();
        wrap_srun(number);
    }
}

void trm_slots_enter(const trm_slots *self, unsigned executor)
{
    enter(self, executor, self->cores);
    if (self->gpus) /* shared ones go round, so that a few commands use all devices */
        trm_gpus_select(&self->given, self->first + executor % self->groups * self->gpus, self->gpus);
}

void trm_slots_enter_command(const trm_slots *self, unsigned executor, unsigned places, uint64_t gpus)
{
    char number[16];
    snprintf(number, sizeof number, "%u", places * self->cores);
    setenv("TRIREME_CORES", number, 1);
    enter(self, executor, places * self->cores);
    if (self->given.count)
        trm_gpus_select_set(&self->given, gpus ? gpus << self->first : 0);
}
