/* An executor's use of a watcher (workers/watch/watching.h) for the commands of a farm.
 *
 *     open ─▶ begin ─▶ all tries of the command ─▶ keep ─▶ end
 *
 * The watcher is paused between commands, so no list has the executor's own calls. Without `open`, as in a
 * queue, or without a watcher, commands run unwatched and get no list. */
#ifndef TRM_WORKERS_EXECUTOR_COMMAND_WATCH_H
#define TRM_WORKERS_EXECUTOR_COMMAND_WATCH_H

#include "jobs/farm/farm_uses.h"
#include "workers/executor/executor.h"
#include "workers/task/files/task_files.h"
#include "workers/watch/watching.h"

/* Zero it to begin. It lasts as long as the process. */
typedef struct trm_command_watch {
    trm_writer list; /* after `end`: an entry (jobs/reuse/entries.h), or empty */

    /* Private. */
    const trm_executor_place *place; /* NULL: it is not open */
    trm_watch *shared;
    trm_unwatched why;
    bool has_said;
    trm_farm_world world;
    trm_task_files files; /* only for its directories */
    trm_writer uses;
    uint64_t began_us;
} trm_command_watch;

/* Starts the watcher at the first call. Borrows `place`. TRM_EUSAGE: --private-dir lacks it. Also TRM_ENOMEM
 * and TRM_EIO. */
trm_status trm_command_watch_open(trm_command_watch *self, const trm_executor_place *place,
                                  const trm_queue_dir *dir, const char *host_store, trm_err *err);
/* Enters the private directory, if there is to be one, with the errors of task_dirs.h. */
trm_status trm_command_watch_begin(trm_command_watch *self, const trm_queue_result *result, trm_err *err);
/* Keeps what the command has left there (command_leavings.h). TRM_ENOSPACE: scratch was full meanwhile. */
trm_status trm_command_watch_keep(trm_command_watch *self, const trm_queue_command *command, trm_err *err);
/* Call it after any `begin`. For the first command without a list, adds a note to `notes`, unless that is
 * NULL. Does not return if the command is in a conflict. */
void trm_command_watch_end(trm_command_watch *self, trm_warnings *notes);

#endif
