/* Watches a running attempt for what the master must know before it starts a second one: for how long it has
 * been idle, and whether it has written files of its own (user_writes.h).
 *
 * The supervisor looks at each attempt that has lasted a tick, and leaves the answers in the channel for the
 * rank's heartbeat. An attempt is idle between two looks if it has the same processes, and each has the same
 * CPU time to the nanosecond. Its processes are the executor, the orphans in the executor's group, and their
 * descendants. */
#ifndef TRM_WORKERS_ACTIVITY_WATCH_H
#define TRM_WORKERS_ACTIVITY_WATCH_H

#include "workers/executor/user_writes.h"

#define TRM_ACTIVITY_TICK_MS 250u

/* One per executor process. Set the first three fields, and zero the others. */
typedef struct trm_activity_watch {
    pid_t pid;
    trm_channel *channel;
    trm_user_writes writes;

    trm_activity found;
    uint64_t looked_ns;
    uint64_t cpu_ns; /* of the executor at that look */
    uint32_t digest; /* of all other signs of life */
} trm_activity_watch;

/* Ask once per tick. */
bool trm_activity_watch_is_due(const trm_activity_watch *self, uint64_t now_ns);
/* `orphans` are the processes that the supervisor has adopted from any executor. */
void trm_activity_watch_look(trm_activity_watch *self, const trm_process_tree *orphans, uint64_t now_ns);
/* Replaces a look where /proc does not show processes: all user code is taken to write files. */
void trm_activity_watch_assume(trm_activity_watch *self, bool has_commands);

/* In the rank: fills in idle_ms and has_own_files, if the attempt that began then has had a look. */
void trm_activity_read(const trm_activity *self, trm_begun *out, uint64_t began_ns);

#endif
