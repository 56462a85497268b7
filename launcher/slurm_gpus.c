#include "config.h" /* system extensions, before any header of the system */

#include "launcher/slurm_gpus.h"

#include "launcher/slurm_hosts.h"
#include "runtime/base/diag.h"
#include "runtime/host/allocation.h"
#include "runtime/host/ask.h"
#include "runtime/host/gpu_list.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GRES_BYTES 1024u
#define SCONTROL_WAIT_MS 5000u
#define SCONTROL_BYTES (1u << 20)
#define REQUEST_OPTIONS "G gpus gpus-per-node gpus-per-task gres ntasks-per-gpu tres-per-task"

/* ---- The job's request ------------------------------------------------------------------------ */

/* A request is "N", or names that may be followed by ":N" or "=N". */
static bool asks_for_some(const char *request)
{
    if (!request || !request[0])
        return false;
    const char *count = request + strlen(request);
    while (count > request && !strchr(":=", count[-1]))
        count--;
    return strcmp(count, "0") != 0;
}

static bool environment_asks_for_gpus(void)
{
    const char *per_task = getenv("SLURM_TRES_PER_TASK");
    return asks_for_some(getenv("SLURM_GPUS")) || asks_for_some(getenv("SLURM_GPUS_PER_TASK")) ||
           asks_for_some(getenv("SLURM_GPUS_PER_NODE")) || asks_for_some(getenv("SLURM_NTASKS_PER_GPU")) ||
           (per_task && asks_for_some(strstr(per_task, "gres/gpu")));
}

/* No variable has the job's --gres. squeue prints "gres/gpu:2,gres/nic:1", older ones "gres:" or no prefix.
 * Returns whether it has GPUs, and lists the other resources. */
static bool read_gres(char others[GRES_BYTES])
{
    char *text = trm_slurm_job_field("%b"), *rest = text;
    bool has_gpus = false;
    others[0] = 0;
    for (const char *item; (item = strsep(&rest, ","));) {
        size_t len = strlen(others);
        if (strncmp(item, "gres/", 5) == 0 || strncmp(item, "gres:", 5) == 0)
            item += 5;
        if (!asks_for_some(item) || strcmp(item, "N/A") == 0 || strcmp(item, "(null)") == 0)
            continue;
        if (strncmp(item, "gpu", 3) == 0 && strchr(":=", item[3]))
            has_gpus = true;
        else
            snprintf(others + len, GRES_BYTES - len, "%s%s", len ? "," : "", item);
    }
    free(text);
    return has_gpus;
}

/* A job with --exclusive has its hosts' GPUs without a request, but its steps do not. scontrol prints a line
 * "Nodes=n[1-2] … GRES=gpu:4(IDX:0-3)" for each kind of host. */
static bool has_gpus_on_every_host(void)
{
    const char *const args[] = {"scontrol", "-d", "show", "job", getenv("SLURM_JOB_ID"), NULL};
    char *answer = malloc(SCONTROL_BYTES), *rest = NULL;
    unsigned kinds = 0, with_gpus = 0;
    if (answer && trm_ask((char *const *)(uintptr_t)args, SCONTROL_WAIT_MS, answer, SCONTROL_BYTES))
        rest = answer;
    for (const char *line; (line = strsep(&rest, "\n"));) {
        const char *gres = strstr(line, " GRES=");
        if (!gres || !strstr(line, " Nodes="))
            continue;
        kinds++;
        with_gpus += strstr(gres, "=gpu:") || strstr(gres, ",gpu:");
    }
    free(answer);
    return kinds && with_gpus == kinds;
}

static void replace_request(void)
{
    static const char *const replaced[] = {
        "SLURM_GPUS",          "SLURM_GPUS_PER_NODE",  "SLURM_GPUS_PER_TASK",
        "SLURM_TRES_PER_TASK", "SLURM_NTASKS_PER_GPU", "SLURM_NTASKS_PER_TRES",
        "SLURM_CPUS_PER_GPU",  "SLURM_GPU_BIND",       "SLURM_TRES_BIND"};
    char others[GRES_BYTES];
    if (!read_gres(others) && !environment_asks_for_gpus() && (others[0] || !has_gpus_on_every_host()))
        return;
    for (size_t i = 0; i < sizeof replaced / sizeof replaced[0]; i++)
        unsetenv(replaced[i]);
    setenv("SLURM_GPUS_PER_SOCKET", "1", 1);
    if (others[0]) /* a step that asks for one resource inherits none */
        setenv("SLURM_GRES", others, 1);
}

/* ---- This host's lists ------------------------------------------------------------------------ */

/* Whether the user has shortened a list that Slurm sets. */
static bool is_narrowed(trm_gpu_variable variable)
{
    const char *value = getenv(trm_gpu_variables[variable]);
    return value && variable != TRM_GPU_HIP && trm_gpu_list_read(value).count < trm_gpu_list_of_slurm().count;
}

/* Hydra would copy them over those of every other host, where the same numbers may be another job's. */
static void forget_lists(void)
{
    if (!trm_gpu_list_of_slurm().count) /* on a login host, all are the user's */
        return;
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++)
        if (!is_narrowed(variable))
            unsetenv(trm_gpu_variables[variable]);
    unsetenv("SLURM_GPUS_ON_NODE");
    unsetenv("SLURM_STEP_GPUS");
}

static void warn_of_narrowed(void)
{
    for (trm_gpu_variable variable = 0; variable < TRM_GPU_VARIABLES; variable++)
        if (is_narrowed(variable))
            trm_warn(
                "%s lists only some of the job's GPUs, but ranks that are started through Slurm get all; "
                "to use fewer, ask Slurm for fewer",
                trm_gpu_variables[variable]);
}

void trm_slurm_gpus_request(const trm_options *options, trm_launcher_kind kind, const trm_mpirun_where *where)
{
    bool may_have_gpus = options->spec.gpus || getenv("SLURM_GPUS_ON_NODE") || environment_asks_for_gpus();
    if (trm_allocation_system() != TRM_BATCH_SLURM || !may_have_gpus)
        return;
    bool is_srun = kind == TRM_LAUNCHER_SRUN;
    bool has_other_hosts = trm_slurm_count_at(getenv("SLURM_JOB_NUM_NODES"), 0) > 1;
    if (kind == TRM_LAUNCHER_HYDRA && has_other_hosts)
        forget_lists();
    else if (is_srun || has_other_hosts)
        warn_of_narrowed();
    bool user_shapes_step = is_srun && (!where->ranks || trm_launcher_has_option(options, REQUEST_OPTIONS));
    if (!user_shapes_step && !getenv("SLURM_GRES"))
        replace_request();
}
