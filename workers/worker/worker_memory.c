/* Lends the run pool (workers/runs/run_pool.h) what the executors leave of their shares, and takes it back
 * when they grow. */
#include "workers/worker/worker_self.h"

#include "runtime/base/clock.h"
#include "runtime/base/min_max.h"
#include "workers/executor/board.h"
#include "workers/executor/executor.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/run_pool.h"

#include <stdio.h>
#include <stdlib.h>

#define LOOK_MS 10u
#define SPILL_AGAIN_MS 100u /* for files that were being written */
/* All kernels may take their whole shares faster than the pool can spill. The host has this much to spare. */
#define SHARE_BESIDE_USER_CODE 3u

typedef struct spilling {
    trm_work work;
    char run_store[TRM_STORE_PATH_BYTES];
} spilling;

static void give_way(trm_work *work)
{
    trm_pooled_fs_give_way(((spilling *)work)->run_store);
}

static void destroy(trm_work *work)
{
    free(work);
}

static uint64_t unused_bytes(const trm_worker *self)
{
    uint64_t all = self->executors * trm_pool_executor_memory_bytes(self->pool), needed = 0;
    for (uint32_t i = 0; i < self->executors; i++) {
        uint64_t used = __atomic_load_n(&trm_pool_channel(self->pool, i)->memory_bytes, __ATOMIC_RELAXED);
        needed += trm_smaller(trm_larger(used, TRM_EXECUTOR_SLACK_BYTES), all) + TRM_EXECUTOR_SLACK_BYTES;
    }
    uint64_t unused = all > needed ? all - needed : 0;
    return self->metadata.has_user_code ? trm_smaller(unused, all / SHARE_BESIDE_USER_CODE) : unused;
}

static void begin_spilling(trm_worker *self, uint64_t now_ns)
{
    spilling *made = malloc(sizeof *made);
    if (!made)
        return;
    made->work = (trm_work){.run = give_way, .destroy = destroy};
    snprintf(made->run_store, sizeof made->run_store, "%s", self->run_store);
    self->memory.work = &made->work;
    self->memory.spill_ns = now_ns + SPILL_AGAIN_MS * TRM_NS_PER_MS;
    trm_background_submit(self->background, self->memory.work);
}

void worker_memory_step(trm_worker *self, uint64_t now_ns)
{
    trm_run_pool *runs = self->pool && self->set_up ? trm_pool_runs(self->pool) : NULL;
    if (!runs || now_ns < self->memory.look_ns)
        return;
    self->memory.look_ns = now_ns + LOOK_MS * TRM_NS_PER_MS;
    trm_run_pool_set_limit(runs, unused_bytes(self));
    if (self->memory.work && trm_work_is_done(self->memory.work)) {
        destroy(self->memory.work);
        self->memory.work = NULL;
    }
    if (!self->memory.work && now_ns >= self->memory.spill_ns && trm_run_pool_exceeds_limit(runs))
        begin_spilling(self, now_ns);
}
