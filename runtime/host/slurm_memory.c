/* See slurm_memory.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/host/slurm_memory.h"

#include "runtime/base/diag.h"
#include "runtime/host/ask.h"
#include "runtime/host/variable_number.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MIB_MAX (1ul << 32) /* larger memory sizes are implausible */
#define TIMES_MAX 65536ul   /* larger CPU or GPU counts are implausible */
#define SCONTROL_WAIT_MS 5000u
#define SCONTROL_BYTES 65536u

static const struct kind {
    const char *mib, *times; /* variables */
    const char *field;       /* of scontrol, for a job that asks in this way */
} kinds[] = {{"SLURM_MEM_PER_NODE", NULL, " MinMemoryNode="},
             {"SLURM_MEM_PER_CPU", "SLURM_CPUS_ON_NODE", " MinMemoryCPU="},
             {"SLURM_MEM_PER_GPU", "SLURM_GPUS_ON_NODE", " MemPerTres="}};
#define KINDS (sizeof kinds / sizeof kinds[0])

static uint64_t bytes_of(const struct kind *kind)
{
    unsigned long mib, times = 1;
    if (!trm_variable_number(kind->mib, &mib) || (kind->times && !trm_variable_number(kind->times, &times)))
        return UINT64_MAX;
    bool is_plausible = mib > 0 && mib < MIB_MAX && times > 0 && times < TIMES_MAX;
    return is_plausible ? (uint64_t)mib * times << 20 : UINT64_MAX;
}

uint64_t trm_slurm_memory_bytes(char *setting, size_t setting_bytes)
{
    uint64_t least = UINT64_MAX;
    setting[0] = 0;
    for (size_t i = 0; i < KINDS; i++) {
        if (bytes_of(&kinds[i]) >= least)
            continue;
        least = bytes_of(&kinds[i]);
        snprintf(setting, setting_bytes, "%s=%s", kinds[i].mib, getenv(kinds[i].mib));
    }
    return least;
}

static bool is_asked_by(const struct kind *kind, const char *job)
{
    const char *field = strstr(job, kind->field);
    return field && field[strlen(kind->field)] != '0';
}

void trm_slurm_memory_forget_inherited(void)
{
    static char job[SCONTROL_BYTES];
    char unused[1], *id = getenv("SLURM_JOB_ID");
    char *const args[] = {(char[]){"scontrol"}, (char[]){"show"}, (char[]){"job"}, id, NULL};
    if (!id || trm_slurm_memory_bytes(unused, sizeof unused) == UINT64_MAX)
        return;
    if (!trm_ask(args, SCONTROL_WAIT_MS, job, sizeof job) || !strstr(job, " MinMemory"))
        return;
    for (size_t i = 0; i < KINDS; i++) {
        if (!getenv(kinds[i].mib) || is_asked_by(&kinds[i], job))
            continue;
        trm_debug("%s is not this job's, and is ignored", kinds[i].mib);
        unsetenv(kinds[i].mib);
    }
}
