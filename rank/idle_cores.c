#include "config.h" /* system extensions, before any header of the system */

#include "rank/idle_cores.h"

#include "runtime/base/diag.h"
#include "runtime/host/allocation.h"
#include "runtime/host/machine.h"

#include <inttypes.h>

#define HINT_BYTES_MIN 4096u /* about a hundred names */

uint64_t trm_cores_given(const trm_topology *topology)
{
    trm_allocation allocation;
    uint32_t offered = trm_topology_launcher_cores(topology);
    if (trm_machine_quota() < offered)
        return 0;
    trm_allocation_read(&allocation);
    uint32_t here = allocation.system == TRM_BATCH_SLURM ? trm_topology_machine_cores(topology) : offered;
    uint64_t cores = allocation.count ? 0 : offered;
    for (uint32_t i = 0; i < allocation.count; i++)
        cores += trm_allocation_cores(&allocation, i, here);
    trm_allocation_close(&allocation);
    return cores;
}

void trm_idle_cores_warn(const trm_spec *spec, uint64_t executors, uint64_t cores_given)
{
    uint64_t used = executors * (spec->executor_cores ? spec->executor_cores : 1);
    if (spec->executors || spec->gpus || spec->memory_bytes || spec->command_bytes || used * 2 >= cores_given)
        return;
    trm_warn("the job uses %" PRIu64 " of the %" PRIu64
             " cores that it was given: start a rank on every host, without binding (srun --cpu-bind=none, "
             "mpirun --bind-to none); --report-bindings shows the cores and memory of each rank",
             used, cores_given);
}

static void explain_caps(const trm_plan *plan, uint64_t executors)
{
    if (plan->are_maps_capped && plan->tasks < executors)
        trm_warn("the job has only %u map tasks for %" PRIu64
                 " executors, because more would slow the shuffle; "
                 "if its map is expensive, ask for more with --tasks or --split-size",
                 plan->tasks, executors);
    if (plan->are_partitions_capped)
        trm_warn("the job has only %u partitions for %" PRIu64
                 " executors, because more would slow the shuffle "
                 "and the output; if its reduce is expensive, ask for more with --partitions",
                 plan->partitions, executors);
}

void trm_idle_cores_hint(const trm_spec *spec, const trm_plan *plan, uint64_t executors)
{
    explain_caps(plan, executors);
    bool is_small = plan->bytes >= HINT_BYTES_MIN && plan->bytes <= TRM_SPLIT_BYTES_MIN;
    if (!spec->maps_by_command || spec->tasks || spec->split_bytes || !is_small || plan->tasks > 1 ||
        executors < 2 || plan->files[0].fixed || spec->task_records)
        return;
    trm_info("one process gets this small input; if each line is slow and stands alone, --tasks %" PRIu64
             " uses all cores",
             executors);
}
