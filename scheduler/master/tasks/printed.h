/* Keeps what finished attempts have printed until the log decides which of them count. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_PRINTED_H
#define TRM_SCHEDULER_MASTER_TASKS_PRINTED_H

#include "runtime/base/int_map.h"
#include "scheduler/master/tasks/dispatch.h"

/* All zero at first. */
typedef struct trm_printed {
    struct trm_printed_text *first, **end; /* in the order of the log */
    /* Of the cases whose text was accepted. */
    uint32_t cases;
    trm_int_map lines; /* by hash: the number of cases with that line << 32 | the last of them */
    uint32_t commonest_cases;
    char commonest[120];
} trm_printed;

void trm_printed_close(trm_printed *self);
/* Drops the text if out of memory. */
void trm_printed_keep(trm_printed *self, const trm_report *report);
/* Forgets the attempt's text. If it was accepted, the text is recorded, and a driver's is also logged. */
void trm_printed_decided(trm_printed *self, const trm_dispatch *on, const trm_commit *commit, bool accepted);
void trm_printed_summarise(const trm_printed *self);

#endif
