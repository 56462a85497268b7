/* An ensemble whose members take 250 steps of 0.1 s, and save themselves. */
#include "config.h" /* system extensions, before any header of the system */

#include <trireme.h>

#include "tests/bench/costly/spend.h"

static int map(trm_task *task, const trm_record *none)
{
    const uint64_t *saved = trm_saved(task, NULL);
    uint64_t step = saved ? *saved : 0;
    while (step < 250) {
        spend(0.1);
        step++;
        if (trm_save_due(task))
            trm_save(task, &step, sizeof step);
    }
    trm_emit_u64(task, "", 0, step);
    return 0;
}

TRM_JOB(sleeping_member, .in = {{.input = TRM_NONE, .map = map, .value = "u"}}, .key = "");
