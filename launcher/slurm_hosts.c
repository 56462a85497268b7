#include "config.h" /* system extensions, before any header of the system */

#include "launcher/slurm_hosts.h"

#include "runtime/host/allocation.h"
#include "runtime/host/ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SQUEUE_WAIT_MS 5000u
#define SQUEUE_BYTES (1u << 20)
#define ALL_WAIT_MS 5000u /* for one step on all hosts; after that, each is probed */
/* SLURM_OVERLAP in place of --overlap, which srun has only since 20.11. SLURM_GPUS counts those of all hosts.
 */
#define PROBE                                                                                                \
    "env", "-uSLURM_GPUS", "-uSLURM_LABELIO", "SLURM_OVERLAP=1", "srun", "--mpi=none", "--cpu-bind=none",    \
        "--ntasks-per-node=1", "--gres=none"

static bool is_listed(const trm_allocation *listed, const char *name)
{
    for (uint32_t i = 0; i < listed->count; i++)
        if (strcmp(listed->hosts[i].name, name) == 0)
            return true;
    return false;
}

/* The ID of a job array's last element stands for the whole array, so the line of this job is picked. */
char *trm_slurm_job_field(const char *field)
{
    char format[16], *found = NULL, *answer = malloc(SQUEUE_BYTES);
    const char *job = getenv("SLURM_JOB_ID");
    const char *const args[] = {"squeue", "-h", "-j", job, "-o", format, NULL};
    snprintf(format, sizeof format, "%%A %s", field);
    if (job && answer && trm_ask((char *const *)(uintptr_t)args, SQUEUE_WAIT_MS, answer, SQUEUE_BYTES)) {
        size_t len = strlen(job);
        for (char *line = answer, *end; !found && (end = strchr(line, '\n')); line = end + 1) {
            *end = 0;
            if (strncmp(line, job, len) == 0 && line[len] == ' ')
                found = strdup(line + len + 1);
        }
    }
    free(answer);
    return found;
}

void trm_slurm_hosts_ask(trm_hosts *hosts)
{
    trm_allocation listed = {0};
    char *answer = trm_slurm_job_field("%N");
    bool known = answer && trm_allocation_add_slurm(&listed, answer), any = false;
    for (size_t i = 0; known && i < hosts->count && !any; i++)
        any = is_listed(&listed, hosts->hosts[i].name);
    for (size_t i = 0; any && i < hosts->count; i++)
        hosts->hosts[i].answers = is_listed(&listed, hosts->hosts[i].name);
    trm_allocation_close(&listed);
    free(answer);
}

/* One step is much cheaper for Slurm than a step per host. */
static bool all_answer(size_t count)
{
    char number[24], *answer = malloc(count + 2);
    snprintf(number, sizeof number, "%zu", count);
    const char *const args[] = {PROBE, "--nodes", number, "--ntasks", number, "echo", NULL};
    bool all = answer && trm_ask((char *const *)(uintptr_t)args, ALL_WAIT_MS, answer, count + 2) &&
               strlen(answer) >= count;
    free(answer);
    return all;
}

bool trm_slurm_hosts_probe(trm_hosts *hosts, const trm_options *options, int signal_fd)
{
    static const char *const agent[] = {PROBE, "--nodes=1", "--ntasks=1", "--nodelist", NULL};
    size_t left = 0;
    trm_slurm_hosts_ask(hosts);
    for (size_t i = 0; i < hosts->count; i++)
        left += hosts->hosts[i].answers;
    if (left < 2 || all_answer(left))
        return true;
    hosts->agent = agent;
    bool undisturbed = trm_hosts_ask(hosts, options, signal_fd);
    for (size_t i = 0; i < hosts->count; i++)
        if (hosts->hosts[i].answers)
            return undisturbed;
    for (size_t i = 0; i < hosts->count; i++)
        hosts->hosts[i].answers = true;
    trm_slurm_hosts_ask(hosts);
    return undisturbed;
}
