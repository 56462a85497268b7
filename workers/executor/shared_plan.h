/* One copy of a large plan for all executors of a rank.
 *
 * The first executor decodes the plan and writes it, as it lies in memory, to the run store. All map that
 * image at the address that it was made for, so its pointers hold. The image lasts for one launch. Sharing is
 * best effort: after any failure, the executor keeps a plan of its own. */
#ifndef TRM_WORKERS_EXECUTOR_SHARED_PLAN_H
#define TRM_WORKERS_EXECUTOR_SHARED_PLAN_H

#include "jobs/plan/plan.h"

#define TRM_SHARED_PLAN_BYTES_MIN (16u << 10) /* encoded: about 500 files; a smaller plan is not shared */
#define TRM_SHARED_PLAN_NAME "plan.image"

/* All zero: no plan. */
typedef struct trm_shared_plan {
    trm_plan plan; /* read only */
    void *image;   /* NULL: `plan` owns its memory */
    size_t image_bytes;
} trm_shared_plan;

/* Like trm_plan_load. Waits while another process makes the image in `run_store`. */
trm_status trm_shared_plan_load(trm_shared_plan *self, trm_fs *fs, const char *state_dir, uint32_t crc,
                                const char *run_store, trm_err *err);
/* Leaves no plan. */
void trm_shared_plan_close(trm_shared_plan *self);

#endif
