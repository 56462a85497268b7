/* Repeats an order that reached a limit before it had a fair chance, or that needs a new executor
 * (trm_pool_event.is_inconclusive).
 *
 * The order waits for the replacement of its executor, because any other executor may hold memory that
 * earlier tasks have leaked. It keeps its attempt number, and the master does not learn of the repeat. The
 * repeat overwrites the attempt's files, so the worker removes them only if it gives up the order. */
#ifndef TRM_WORKERS_WORKER_REPEATS_H
#define TRM_WORKERS_WORKER_REPEATS_H

#include "workers/worker/worker_self.h"

/* Keeps the order that the dead executor was running. Returns false if there is no memory for that. */
bool worker_repeats_add(trm_worker *self, const trm_pool_event *death);
/* Gives each replacement that is ready its order; call it before any other order is submitted. Returns
 * whether one has started. */
bool worker_repeats_feed(trm_worker *self);

#endif
