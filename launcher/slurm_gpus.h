/* Makes the Slurm steps of a launch get all GPUs that the job has on each of their hosts.
 *
 * A step that asks for none inherits the job's request. That suits neither Trireme's ranks nor mpirun's
 * daemons: a count per task leaves GPUs out, and a total cannot be met on fewer hosts. A count per host would
 * not fit unequal hosts. A count per socket is the one request that replaces the job's and limits nothing:
 * Slurm then gives the step all (_step_get_gres_needed in its source). */
#ifndef TRM_LAUNCHER_SLURM_GPUS_H
#define TRM_LAUNCHER_SLURM_GPUS_H

#include "launcher/launchers.h"

/* Changes this process's environment, from which every srun takes its options, so call it after the user's
 * has been packed. Does nothing outside a Slurm job with GPUs. May wait some seconds for Slurm. */
void trm_slurm_gpus_request(const trm_options *options, trm_launcher_kind kind,
                            const trm_mpirun_where *where);

#endif
