/* Adds the commands of a queue or farm to a history. */
#ifndef TRM_INSPECT_HISTORY_COMMANDS_H
#define TRM_INSPECT_HISTORY_COMMANDS_H

#include "inspect/history/history.h"

/* After the events. The job's own tasks, which write the output, all become reduces. If the farm's queue is
 * damaged, the history gets a warning instead. */
void trm_history_add_farm(trm_history *self);
/* To an empty history. Returns the errors of jobs/queue. */
trm_status trm_history_add_queue(trm_history *self, const char *path, trm_err *err);
/* Frees self->commands, if there are any. */
void trm_history_drop_commands(trm_history *self);

#endif
