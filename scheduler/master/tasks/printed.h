/* Keeps what finished attempts have printed until the log decides which of them count. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_PRINTED_H
#define TRM_SCHEDULER_MASTER_TASKS_PRINTED_H

#include "scheduler/master/tasks/dispatch.h"

/* All zero at first. */
typedef struct trm_printed {
    struct trm_printed_text *first, **end; /* in the order of the log */
} trm_printed;

void trm_printed_close(trm_printed *self);
/* Drops the text if out of memory. */
void trm_printed_keep(trm_printed *self, const trm_report *report);
/* Forgets the attempt's text. If it was accepted, the text is recorded, and a driver's is also logged. */
void trm_printed_decided(trm_printed *self, const trm_dispatch *on, const trm_commit *commit, bool accepted);

#endif
