/* The options that may differ between the ranks of one mpirun. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/args/job_options/option_rows.h"

#include "runtime/host/topology.h"

static trm_status read_bind(void *target, const trm_option *option, const char *value, trm_err *err)
{
    trm_options *self = target;
    static const char *const names[] = {"core", "numa", "none"};
    for (unsigned i = 0; i < 3; i++) {
        if (strcmp(value, names[i]) == 0) {
            self->spec.bind = (trm_bind_mode)i;
            return TRM_OK;
        }
    }
    return trm_err_set(err, TRM_EUSAGE, "--bind takes core, numa or none, not '%s'", value);
}

static const trm_option rows[] = {
    {0, "executors", "N", trm_option_u32, SPEC(executors), 1, TRM_EXECUTORS_MAX,
     "Number of processes that run kernels, per rank [one per core].", OF_LAUNCHES,
     .group = TRM_GROUP_RESOURCES},
    {0, "cores", "N", trm_option_u32, SPEC(executor_cores), 1, TRM_EXECUTORS_MAX,
     "Cores per executor, for multithreaded kernels and commands [1]. Cannot be combined with --executors. "
     "Without -n, each host then has one rank.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .group = TRM_GROUP_RESOURCES},
    {0, "cores", "N", trm_option_u32, SPEC(executor_cores), 1, TRM_EXECUTORS_MAX, "Cores per command [1].",
     .taken_by = TRM_IN_EACH, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "gpus", "N", trm_option_u32, SPEC(gpus), 1, TRM_GPUS_MAX,
     "GPUs per executor, from those that its host has for the job. A host runs as many executors as it has "
     "GPUs for.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .group = TRM_GROUP_RESOURCES},
    {0, "gpus", "N", trm_option_u32, SPEC(gpus), 1, TRM_GPUS_MAX,
     "GPUs per command [0]. Without --gpu-shares, no two running commands share one.",
     .taken_by = TRM_IN_EACH, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "bind", "core|numa|none", read_bind, 0, 0, 0, "CPU binding of each executor [core].", OF_LAUNCHES,
     .group = TRM_GROUP_RESOURCES},
    {0, "memory", "SIZE", trm_option_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory limit for a rank and its executors [an equal share of four fifths of the host]. At least 16M. "
     "Data that does not fit is sorted on disk.",
     .taken_by = TRM_IN_RUN, .ignored_by = TRM_IN_TEST, .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "memory", "SIZE", trm_option_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory limit per command [none]. As many run at a time as fit.", .taken_by = TRM_IN_EACH,
     .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "memory", "SIZE", trm_option_size, SPEC(memory_bytes), TRM_MEMORY_BYTES_MIN, 1ull << 50,
     "Memory for each rank's commands [four fifths of the host's].", .taken_by = TRM_IN_SERVE,
     .group = TRM_GROUP_RESOURCES, .is_common = true},
    {0, "scratch", "DIR", trm_option_path, SPEC(scratch_dir), 0, 0,
     "Directory for intermediate data, on each host [$TMPDIR or /tmp].",
     .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_TEST | TRM_IN_SERVE, .group = TRM_GROUP_RESOURCES},
};

const trm_option_rows trm_host_rows = {TRM_DECIDES_HOST, rows, sizeof rows / sizeof rows[0]};
