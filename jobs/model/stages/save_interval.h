/* The rule by which both checkpoints and tasks decide when saving is worth its time. It affects no result. */
#ifndef TRM_JOBS_MODEL_STAGES_SAVE_INTERVAL_H
#define TRM_JOBS_MODEL_STAGES_SAVE_INTERVAL_H

#include <stdint.h>

#define TRM_SAVE_WORK_FACTOR 25u /* unsaved time over the time to save it: saving takes at most 4% */
#define TRM_SAVE_WORK_MS_MIN 2000u
#define TRM_SAVE_STOP_MS 5000u   /* for saving when a launch stops */
#define TRM_LAUNCH_END_MS 20000u /* before a time limit: to save, sync the log and end all ranks */

/* Returns the unsaved time that outweighs a save of `cost_ns`, in a launch that has run for `age_ns`. */
uint64_t trm_save_interval_ns(uint64_t cost_ns, uint64_t age_ns);

#endif
