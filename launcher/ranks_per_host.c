#include "config.h" /* system extensions, before any header of the system */

#include "launcher/ranks_per_host.h"

#include "runtime/base/min_max.h"

uint32_t trm_ranks_per_host(const trm_options *options, const trm_host_sizes *sizes)
{
    const trm_spec *spec = &options->spec;
    if (options->ranks)
        return 0;
    /* Each rank runs at least one executor, so a rank per slot could limit every executor to one core and its
     * memory, and would exceed a CPU quota. */
    bool overrides_slots = options->whole_hosts || spec->gpus || spec->executor_cores > 1 ||
                           spec->command_bytes || sizes->has_quota;
    /* The number of ranks multiplies or divides these. */
    bool is_fixed = spec->executors || spec->memory_bytes || spec->gpus || sizes->has_quota;
    if (is_fixed || !sizes->hosts || !sizes->cores_least || (sizes->has_slots && !overrides_slots))
        return overrides_slots ? 1 : 0;

    uint32_t executors = sizes->cores_most / (spec->executor_cores ? spec->executor_cores : 1);
    uint32_t least = executors ? (executors - 1) / TRM_EXECUTORS_MAX + 1 : 1;
    if (overrides_slots)
        return least;
    uint32_t for_voters = (spec->voters + sizes->hosts - 1) / sizes->hosts; /* --voters asks for ranks */
    least = trm_larger(least, trm_smaller(for_voters, sizes->cores_least));
    if (!options->shuffles || sizes->hosts == 1)
        return least;
    uint32_t wanted = (sizes->cores_least + TRM_CORES_PER_RANK / 2) / TRM_CORES_PER_RANK;
    return trm_larger(least, trm_smaller(wanted, TRM_RANKS_CHOSEN_MAX / sizes->hosts));
}
