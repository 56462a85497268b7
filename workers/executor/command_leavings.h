/* Keeps the files that a farm's command has left in its private directory (workers/watch/private_dir.h), as
 * OUT/_files/CASE/NAME, or as OUT/_files/CASE/_outside/PATH if they are above it.
 *
 * CASE is the start of the command's values and a hash of them, so it survives edits of the list and of the
 * command. The folder is durable before the result, and replaces that of an earlier attempt as a whole. */
#ifndef TRM_WORKERS_EXECUTOR_COMMAND_LEAVINGS_H
#define TRM_WORKERS_EXECUTOR_COMMAND_LEAVINGS_H

#include "jobs/farm/farm_uses.h"
#include "workers/task/files/task_dirs.h"
#include "workers/watch/watching.h"

typedef struct trm_command_leavings {
    const trm_farm_world *world;
    const trm_watch *watch;
    const trm_task_dirs *dirs;
} trm_command_leavings;

/* Appends a use of the kind TRM_USE_MADE for each file. TRM_EUSAGE: there are too many. Also the errors of
 * fs.h. */
trm_status trm_command_leavings_keep(const trm_command_leavings *self, const trm_queue_command *command,
                                     trm_writer *uses, trm_err *err);

#endif
