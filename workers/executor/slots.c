#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/slots.h"

#include "runtime/os/environment.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LIST_BYTES 4096u

/* Batch systems may set several of them for the same devices. */
enum { CUDA, ROCR, ZE, HIP, ORDINAL };
static const char *const variables[TRM_GPU_VARIABLES] = {"CUDA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES",
                                                         "ZE_AFFINITY_MASK", "HIP_VISIBLE_DEVICES",
                                                         "GPU_DEVICE_ORDINAL"};

static const char *user_value(const char *name)
{
    const char *value = trm_environment_get(name);
    return value ? value : getenv(name);
}

/* Returns item `index` of a list with commas, or NULL. As in CUDA, the list ends at an empty or negative one.
 */
static const char *item_of(const char *list, unsigned index, size_t *len)
{
    for (;; list += *len + 1) {
        list += strspn(list, " ");
        *len = strcspn(list, ",");
        if (!*len || *list == '-' || strncmp(list, "NoDevFiles", *len) == 0)
            return NULL;
        if (!index--)
            return list;
        if (!list[*len])
            return NULL;
    }
}

static unsigned count_items(const char *list)
{
    unsigned count = 0;
    while (count < TRM_GPUS_MAX && item_of(list, count, &(size_t){0}))
        count++;
    return count;
}

/* Sorts the devices by their first core, as the executors are. A device that is not named by its number on
 * the bus keeps its place. */
static void sort_devices(trm_slots *self, const char *list, unsigned count, const trm_gpu *found,
                         unsigned found_count)
{
    unsigned core[TRM_GPUS_MAX];
    bool known = true;
    for (unsigned i = 0; i < count; i++) {
        size_t len = 0;
        const char *item = list ? item_of(list, i, &len) : NULL;
        unsigned long number = item ? strtoul(item, NULL, 10) : i;
        known &= number < found_count && (!item || strspn(item, "0123456789") == len);
        core[i] = known ? found[number].first_core : 0;
    }
    for (unsigned i = 0; i < count; i++) {
        unsigned at = i;
        for (; at && known && core[self->order[at - 1]] > core[i]; at--)
            self->order[at] = self->order[at - 1];
        self->order[at] = (uint8_t)i;
    }
}

trm_status trm_slots_init(trm_slots *self, uint32_t local_rank, uint32_t local_ranks, unsigned gpus,
                          trm_err *err)
{
    *self = (trm_slots){.local_rank = local_rank, .local_ranks = local_ranks, .gpus = gpus, .vendor = -1};
    if (!gpus)
        return TRM_OK;
    trm_gpu found[TRM_GPUS_MAX];
    unsigned found_count = trm_topology_gpus(found), count = 0;
    const char *list = NULL;
    for (unsigned i = 0; i < TRM_GPU_VARIABLES; i++) {
        self->list[i] = user_value(variables[i]);
        if (self->list[i] && (!list || count_items(self->list[i]) < count)) { /* each narrows the choice */
            list = self->list[i];
            count = count_items(list);
        }
    }
    if (!list && found_count && !getenv("SLURM_JOB_ID")) { /* Slurm names the GPUs that it gives */
        count = found_count;
        self->vendor = found[0].vendor == TRM_GPU_NVIDIA ? CUDA : found[0].vendor == TRM_GPU_AMD ? ROCR : ZE;
    }
    sort_devices(self, list, count, found, found_count);
    unsigned groups = count / gpus, first = (groups * local_rank + local_ranks - 1) / local_ranks;
    self->first = first * gpus;
    self->groups = (groups * (local_rank + 1) + local_ranks - 1) / local_ranks - first;
    if (!groups)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "--gpus %u: this host has %u for the job; ask the batch system for GPUs, or list them in "
            "CUDA_VISIBLE_DEVICES, ROCR_VISIBLE_DEVICES or ZE_AFFINITY_MASK",
            gpus, count);
    if (!self->groups)
        return trm_err_set(err, TRM_ELAUNCH,
                           "--gpus %u: other ranks have all %u of this host; start fewer ranks", gpus, count);
    return TRM_OK;
}

static void set_devices(const trm_slots *self, unsigned variable, unsigned executor)
{
    /* ROCm applies its own variable first; the others then count among the devices that remain. */
    bool follows_rocr =
        self->list[ROCR] && (variable >= HIP || (variable == CUDA && access("/dev/kfd", F_OK) == 0));
    char text[LIST_BYTES] = "";
    size_t at = 0;
    for (unsigned i = 0; i < self->gpus && at < sizeof text; i++) {
        unsigned position = self->order[self->first + executor * self->gpus + i];
        size_t len = 0;
        const char *item =
            self->list[variable] && !follows_rocr ? item_of(self->list[variable], position, &len) : NULL;
        at += (size_t)(item ? snprintf(text + at, sizeof text - at, "%s%.*s", i ? "," : "", (int)len, item)
                            : snprintf(text + at, sizeof text - at, "%s%u", i ? "," : "",
                                       follows_rocr ? i : position));
    }
    setenv(variables[variable], text, 1);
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

void trm_slots_enter(const trm_slots *self, unsigned executor)
{
    char number[16];
    snprintf(number, sizeof number, "%u", executor * self->local_ranks + self->local_rank + 1);
    setenv("TRIREME_SLOT", number, 1);
    snprintf(number, sizeof number, "%u", self->cores);
    setenv("OMP_NUM_THREADS", number, 0);
    if (self->starts_mpi)
        confine_mpirun();
    for (unsigned i = 0; i < TRM_GPU_VARIABLES && self->gpus; i++)
        if (self->list[i] || (int)i == self->vendor)
            set_devices(self, i, executor);
    if (self->vendor == CUDA) /* the order in which they were found */
        setenv("CUDA_DEVICE_ORDER", "PCI_BUS_ID", 0);
}
