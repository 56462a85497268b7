/* `trireme clean OUT`: frees what the list and the version of the output's last launch do not use.
 *
 * It keeps every list of uses, because the conflicts of other tasks rest on them, and a version that was used
 * later, as by --adopt. Each file is replaced in one step. So an interruption, or a launch that begins
 * meanwhile, costs at most repeated work. */
#ifndef TRM_SCHEDULER_STATE_REUSE_STORE_CLEAN_H
#define TRM_SCHEDULER_STATE_REUSE_STORE_CLEAN_H

#include "jobs/reuse/reuse_tasks.h"

typedef struct trm_store_cleaned {
    uint64_t bytes, results, versions;
} trm_store_cleaned;

/* `stored` is scanned, without a check. `output` is the hash by which launches name it.
 * Blocks. TRM_EOUTPUT: a launch is running, or another output uses the store. Also the errors of
 * fs.h. */
trm_status trm_store_clean(trm_store_cleaned *out, const trm_reuse_tasks *stored, uint64_t output,
                           trm_err *err);

#endif
