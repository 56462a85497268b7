/* Counts 60 million random pairs with 2.5 million keys. */
#include <trireme.h>

static int draw_keys(trm_task *task, const trm_record *none)
{
    uint64_t state = task->index;
    for (unsigned i = 0; i < 60000000; i++) {
        state = state * 6364136223846793005u + 1;
        uint64_t key = (state >> 33) % 2500000;
        trm_emit_u64(task, &key, sizeof key, 1);
    }
    return 0;
}

TRM_JOB(large_fold, .key = "u", .in = {{.input = TRM_NONE, .map = draw_keys, .value = "u", .fold = trm_sum}});
