/* One launch of a farm's latest submission.
 *
 *     repair the output ─▶ run the job ─▶ note its outcome ─▶ leave the queue ─▶ show the remaining results
 *
 * Only the output writer repairs and notes. If the note fails, the command fails, and the user must
 * repeat it. If leaving fails, the next `trireme each` evicts this allocation. */
#ifndef TRM_CLI_FARM_FARM_LAUNCH_H
#define TRM_CLI_FARM_FARM_LAUNCH_H

#include "cli/farm/farm.h"

/* Works as `allocation`, which has joined, and then leaves. TRM_AGAIN: the commands have ended, and another
 * allocation writes the output. */
trm_status trm_farm_launch(trm_farm *self, int *code, uint64_t allocation, bool writes_output, trm_err *err);

#endif
