/* The rank's part in tasks that save themselves (workers/task/saving/save_calls.c). */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/base/diag.h"
#include "workers/executor/board.h"
#include "workers/worker/worker_self.h"

#define WARNINGS_MAX 3u /* per rank */

static void show_trouble(trm_worker *self, trm_board *board)
{
    if (__atomic_load_n(&board->has_trouble, __ATOMIC_ACQUIRE) != 1 || self->save_warnings == WARNINGS_MAX)
        return;
    self->save_warnings++;
    trm_warn("%.*s", (int)sizeof board->trouble, board->trouble);
    __atomic_store_n(&board->has_trouble, 0, __ATOMIC_RELEASE);
}

bool worker_saves_tick(trm_worker *self, uint64_t tick_ns)
{
    bool is_any_due = false;
    for (uint32_t i = 0; self->pool && i < self->executors; i++) {
        trm_channel *channel = trm_pool_channel(self->pool, i);
        if (!channel)
            continue;
        __atomic_store_n(&channel->board.tick_ns, tick_ns, __ATOMIC_RELAXED);
        uint64_t save_ns = __atomic_load_n(&channel->board.save_ns, __ATOMIC_RELAXED);
        is_any_due |= save_ns && save_ns < tick_ns && __atomic_load_n(&channel->pid, __ATOMIC_RELAXED);
        show_trouble(self, &channel->board);
    }
    return is_any_due;
}
