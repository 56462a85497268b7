#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/gpus.h"

#include "runtime/host/environment.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* ---- Without variables ------------------------------------------------------------------------ */

/* Whether the last word of a variable is a number of at least `least`. */
static bool counts_at_least(const char *variable, unsigned least)
{
    const char *text = trm_environment_value(variable);
    unsigned long number = 0;
    for (; text && *(text += strspn(text, " ")); text += strcspn(text, " "))
        number = strtoul(text, NULL, 10);
    return number >= least;
}

/* Whether a batch system may run other jobs here. Sites that give out whole hosts often name no GPUs. */
static bool shares_host(unsigned cores)
{
    if (trm_environment_value("PBS_JOBID"))
        return !counts_at_least("NCPUS", cores) && !counts_at_least("PBS_NUM_PPN", cores);
    if (trm_environment_value("LSB_JOBID"))
        return !counts_at_least("LSB_MCPU_HOSTS", cores);
    if (trm_environment_value("SGE_JOB_SPOOL_DIR"))
        return !counts_at_least("NSLOTS", cores);
    return false;
}

static void search(trm_gpus *self, unsigned host_cores)
{
    if (trm_environment_value("SLURM_JOB_ID")) /* Slurm names the GPUs that it gives */
        return;
    trm_gpu_search_usable(&self->search);
    self->is_searched = true;
    if (self->search.is_confined || !shares_host(host_cores))
        self->value[self->search.variable] = self->search.list;
}

/* ---- Several variables ------------------------------------------------------------------------ */

/* Whether the numbers in `variable` are positions among the devices that ROCR_VISIBLE_DEVICES leaves. */
static bool follows_rocr(const trm_gpus *self, trm_gpu_variable variable)
{
    if (!self->value[TRM_GPU_ROCR])
        return false;
    if (variable == TRM_GPU_CUDA)
        return access("/dev/kfd", F_OK) == 0;
    return variable == TRM_GPU_HIP || variable == TRM_GPU_ORDINAL;
}

/* Returns where `list` has device `position` of the first variable's list; TRM_GPU_NONE if it excludes it. */
static unsigned look_up(const trm_gpu_list *list, const trm_gpu_list *first, unsigned position,
                        bool has_positions)
{
    unsigned common = trm_gpu_list_common(list, first);
    bool is_copy = common == first->count; /* Slurm gives all variables the same list */
    if (has_positions && !is_copy && trm_gpu_item_number(list->item[0]) < first->count) {
        for (unsigned i = 0; i < list->count; i++)
            if (trm_gpu_item_number(list->item[i]) == position)
                return i;
        return TRM_GPU_NONE;
    }
    if (common)
        return trm_gpu_list_find(list, first->item[position]);
    /* The lists have different kinds of names, such as numbers and UUIDs. */
    return position < list->count ? position : TRM_GPU_NONE;
}

/* Returns false if some variable excludes the device. */
static bool name_device(const trm_gpus *self, trm_gpus_device *out, const trm_gpu_list *first,
                        unsigned position)
{
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++) {
        if (!self->value[variable])
            continue;
        trm_gpu_list list = trm_gpu_list_read(self->value[variable]);
        unsigned at = look_up(&list, first, position, follows_rocr(self, variable));
        if (at == TRM_GPU_NONE)
            return false;
        out->name[variable] = list.item[at];
    }
    return true;
}

/* Returns NULL if no variable is set. */
static const char *first_value(const trm_gpus *self)
{
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++)
        if (self->value[variable])
            return self->value[variable];
    return NULL;
}

/* ---- Nearest cores ---------------------------------------------------------------------------- */

/* Returns TRM_GPU_NONE for a device that is not named by a number. */
static unsigned number_on_host(const trm_gpu_list *list, unsigned position)
{
    trm_gpu_list of_slurm = trm_gpu_list_of_slurm();
    unsigned number = trm_gpu_item_number(list->item[position]);
    bool is_renumbered = trm_gpu_list_common(&of_slurm, list) < list->count;
    if (is_renumbered && number < of_slurm.count)
        return trm_gpu_item_number(of_slurm.item[number]);
    return number;
}

/* Executors are in the order of their cores too. Equally near devices keep their order. */
static void sort_by_core(trm_gpus *self)
{
    for (unsigned i = 1; i < self->count; i++) {
        trm_gpus_device moved = self->device[i];
        unsigned at = i;
        for (; at && self->device[at - 1].first_core > moved.first_core; at--)
            self->device[at] = self->device[at - 1];
        self->device[at] = moved;
    }
}

/* ---- The devices ------------------------------------------------------------------------------ */

static void take_listed(trm_gpus *self)
{
    trm_gpu_list first = trm_gpu_list_read(first_value(self));
    bool are_located = true;
    for (unsigned i = 0; i < first.count; i++) {
        trm_gpus_device *device = &self->device[self->count];
        if (!name_device(self, device, &first, i))
            continue;
        self->count++;
        unsigned number = number_on_host(&first, i);
        if (number < self->search.located)
            device->first_core = self->search.first_core[number];
        else
            are_located = false;
    }
    if (are_located)
        sort_by_core(self);
}

void trm_gpus_init(trm_gpus *self, unsigned host_cores)
{
    memset(self, 0, sizeof *self);
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++) {
        const char *value = trm_environment_value(trm_gpu_variables[variable]);
        bool empty_is_unset = variable == TRM_GPU_HIP || variable == TRM_GPU_ORDINAL; /* as in ROCm */
        if (value && (value[0] || !empty_is_unset))
            self->value[variable] = value;
    }
    if (first_value(self))
        trm_gpu_search_bus(&self->search);
    else
        search(self, host_cores);
    take_listed(self);
}

/* Makes the runtime number the devices as the search did. */
static void fix_numbering(const trm_gpu_search *search)
{
    if (search->variable == TRM_GPU_CUDA)
        setenv("CUDA_DEVICE_ORDER", "PCI_BUS_ID", 0);
    if (search->variable == TRM_GPU_ZE)
        setenv("ZE_ENABLE_PCI_ID_DEVICE_ORDER", "1", 0);
    if (search->has_tiles)
        setenv("ZE_FLAT_DEVICE_HIERARCHY", "FLAT", 0);
}

void trm_gpus_select(const trm_gpus *self, unsigned first, unsigned count)
{
    assert(count && first + count <= self->count);
    trm_gpus_select_set(self, UINT64_MAX >> (64 - count) << first);
}

void trm_gpus_select_set(const trm_gpus *self, uint64_t set)
{
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++) {
        char text[TRM_GPU_LIST_BYTES] = "";
        if (!self->value[variable])
            continue;
        for (unsigned i = 0, chosen = 0; i < self->count; i++) {
            if (!(set >> i & 1))
                continue;
            if (follows_rocr(self, variable))
                trm_gpu_list_put_number(text, chosen++);
            else
                trm_gpu_list_put(text, self->device[i].name[variable]);
        }
        setenv(trm_gpu_variables[variable], set ? text : "-1",
               1); /* some take an empty list for none given */
    }
    if (self->is_searched)
        fix_numbering(&self->search);
}
