#include "jobs/model/declared.h"

#include "jobs/trireme_private.h"

static trm_declared declared;

void trm_declare(uint32_t abi, int what, const char *name, const char *help, const void *address)
{
    if (abi < TRM_ABI_OLDEST || abi > TRM_ABI) {
        declared.abi = abi;
    } else if (what == TRM_DECLARE_TRAITS) {
        declared.traits |= *(const uint32_t *)address;
    } else if (what < TRM_DECLARE_JOB || what > TRM_DECLARE_REQUIRED) {
        declared.unknown_kind = true;
    } else if (what == TRM_DECLARE_REQUIRED) {
        if (declared.params_count)
            declared.param[declared.params_count - 1].required = true;
    } else if (what == TRM_DECLARE_JOB) {
        if (!declared.jobs)
            declared.job = address;
        if (declared.jobs < TRM_JOBS_MAX)
            declared.all[declared.jobs] = address;
        declared.jobs++;
    } else if (what == TRM_DECLARE_DRIVER) {
        declared.driver = *(int (*const *)(trm_driver *))address;
        declared.driver_name = name;
        declared.driver_help = help;
        declared.drivers++;
    } else if (declared.params_count == TRM_PARAMS_MAX) {
        declared.too_many_params = true;
    } else {
        declared.param[declared.params_count++] = (trm_declared_param){
            .name = name, .help = help, .type = what, .variable = (void *)(uintptr_t)address};
    }
}

void trm_declared_begin(void)
{
    declared = (trm_declared){.jobs = 0};
}

trm_declared trm_declared_get(void)
{
    return declared;
}

/* The job that stands for a program without a driver: the first that has a description. */
static const trm_job *main_job(const trm_declared *self)
{
    for (uint32_t i = 0; i < self->jobs && i < TRM_JOBS_MAX; i++)
        if (self->all[i]->help)
            return self->all[i];
    return self->job;
}

const char *trm_declared_name(const trm_declared *self)
{
    return self->driver ? self->driver_name : main_job(self)->name;
}

const char *trm_declared_help(const trm_declared *self)
{
    const char *help = self->driver ? self->driver_help : main_job(self)->help;
    return help ? help : "";
}
