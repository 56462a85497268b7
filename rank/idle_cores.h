/* Warns of a launch that uses far fewer cores than it was given. Launchers bind a rank to one core by
 * default, and an mpirun that does not know the batch system uses one host of an allocation. */
#ifndef TRM_RANK_IDLE_CORES_H
#define TRM_RANK_IDLE_CORES_H

#include "jobs/model/spec.h"
#include "jobs/plan/plan.h"
#include "runtime/host/topology.h"

/* Returns the cores of the allocation; without one, those that this host's launcher may use. Returns 0 under
 * a CPU quota. Reads files. */
uint64_t trm_cores_given(const trm_topology *topology);

/* Warns if `executors` use less than half of `cores_given`, unless an option has limited them. */
void trm_idle_cores_warn(const trm_spec *spec, uint64_t executors, uint64_t cores_given);

/* Names the option to use if the plan leaves executors idle: its maps or partitions are capped, or a command
 * gets a small input in one piece, although a list of file names may be hours of work. */
void trm_idle_cores_hint(const trm_spec *spec, const trm_plan *plan, uint64_t executors);

#endif
