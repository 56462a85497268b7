/* The watcher's own process (watching.h), and what its modules share:
 *
 *     watcher.c         waits for stops, and reads the calls
 *     watched_paths.c   turns a path into the name of a use, or finds that it does not count
 *     private_dir.c     fetches files into an attempt's own directory, and follows the links there
 *     made_files.c      notices that a cleaner has taken one of its files there
 *     use_log.c         the uses of the running attempt
 *     launch_listing.c  whether it has listed the launch directory
 *     named_variables.c the variables that commands and scripts name
 *     write_marks.c     finds conflicts with the host's other tasks, and remembers leftovers
 *
 * All of them keep their state in static variables. A lack of memory ends the watcher, and so the attempt. */
#ifndef TRM_WORKERS_WATCH_WATCHER_H
#define TRM_WORKERS_WATCH_WATCHER_H

#include "workers/watch/watching.h"

#include <stdlib.h>
#include <sys/types.h>

typedef struct trm_watcher_state {
    trm_watch_config of;
    trm_watch *shared;
} trm_watcher_state;

extern trm_watcher_state trm_watcher;

/* Sends its pid to `fd`, waits for a byte, attaches to the executor, and sends whether that has worked.
 * The executor then keeps its end open. */
[[noreturn]] void trm_watcher_main(const trm_watch_config *config, trm_watch *shared, pid_t executor, int fd);

/* Ends the attempt before its stopped call is made. */
[[noreturn]] static inline void trm_watcher_stop(trm_watch_stop why, const char *path)
{
    trm_board_set_place(trm_watcher.of.board->watch_path, path);
    __atomic_store_n(&trm_watcher.of.board->watch_stop, why, __ATOMIC_RELEASE);
    _Exit(0);
}

#define trm_watcher_needs(has_memory) ((has_memory) ? (void)0 : _Exit(1))

static inline uint64_t trm_watcher_key(const char *path)
{
    return trm_hash_text((trm_hash){0}, path).low | 1;
}

#endif
