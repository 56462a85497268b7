/* Takes back the runs that were given up with a rank, if that rank answers again before they are recomputed.
 * So a pause of a few seconds does not cost hours of maps.
 *
 *     silent rank ─▶ LOST command ─▶ the rank is back ─▶ new attempts are cancelled ─▶ FOUND command
 *
 * The table refuses a run that the rank may have deleted meanwhile, and its task is queued again. */
#ifndef TRM_SCHEDULER_MASTER_DATA_RECLAIM_H
#define TRM_SCHEDULER_MASTER_DATA_RECLAIM_H

#include "scheduler/master/tasks/dispatch.h"

/* Visits all tasks of the stages that lack runs. Call it after a rank is back, and after a LOST command. */
void trm_reclaim_runs(const trm_dispatch *on);

#endif
