/* The memory of a history, for the files that fill it. */
#ifndef TRM_INSPECT_HISTORY_STORE_H
#define TRM_INSPECT_HISTORY_STORE_H

#include "inspect/history/history.h"

/* Returns a copy of the first line that lives as long as the history, or "?" if out of memory. */
const char *trm_history_keep(trm_history *self, const char *from);
/* These return NULL if there is no room. The caller sets all of a new task. */
trm_past *trm_history_new_task(trm_history *self);
trm_past_rank *trm_history_rank(trm_history *self, uint32_t rank);
/* Frees what those three have allocated. */
void trm_history_free_store(trm_history *self);

#endif
