/* Watches a running attempt for what the master must know before it starts a second one: for how long it has
 * been idle.
 *
 * The supervisor looks at each attempt that has lasted a tick, and leaves the answer in the channel for the
 * rank's heartbeat. An attempt is idle between two looks if it has the same processes, and each has the same
 * CPU time to the nanosecond. Its processes are the executor, the orphans in the executor's group, and their
 * descendants. */
#ifndef TRM_WORKERS_ACTIVITY_WATCH_H
#define TRM_WORKERS_ACTIVITY_WATCH_H

#include "runtime/os/process_tree.h"
#include "workers/executor/board.h"

#define TRM_ACTIVITY_TICK_MS 250u

/* One per executor process. Set the first two fields, and zero the others. */
typedef struct trm_activity_watch {
    pid_t pid;
    trm_channel *channel;

    trm_activity found;
    uint64_t looked_ns;
    uint64_t cpu_ns; /* of the executor at that look */
    uint32_t digest; /* of all other signs of life */
} trm_activity_watch;

/* Ask once per tick. */
bool trm_activity_watch_is_due(const trm_activity_watch *self, uint64_t now_ns);
/* `orphans` are the processes that the supervisor has adopted from any executor. */
void trm_activity_watch_look(trm_activity_watch *self, const trm_process_tree *orphans, uint64_t now_ns);

/* In the rank. Returns 0 until the attempt that began then has had a look. */
uint32_t trm_activity_idle_ms(const trm_activity *self, uint64_t began_ns);

#endif
