/* Removes the obsolete stages of a checkpoint from the state directory, on a file thread. */
#ifndef TRM_SCHEDULER_STATE_CHECKPOINT_SWEEP_H
#define TRM_SCHEDULER_STATE_CHECKPOINT_SWEEP_H

#include "jobs/model/stages/stage_set.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"

/* Returns a work item that removes the stages below `end` that are not `kept`, or NULL if out of memory.
 * Later stages stay, because a later leader may have saved them. The next sweep finds what this one cannot
 * remove. `fs` and `state_dir` must outlive the item. */
trm_work *trm_checkpoint_sweep_create(trm_fs *fs, const char *state_dir, const trm_stage_set *kept,
                                      uint32_t end);

#endif
