/* Tells whether an executor is short of what user code can leak: memory under a cap, and file descriptors.
 *
 * Nothing records a refused allocation, and errno rarely survives a library's error handling. So after a
 * failure the executor tries out how much is left. */
#ifndef TRM_WORKERS_SHORTAGE_H
#define TRM_WORKERS_SHORTAGE_H

#include "runtime/base/status.h"

typedef enum trm_shortage {
    TRM_SHORTAGE_NONE,
    /* Less than half of the cap is left. That holds whenever a block is refused after one as large has
       leaked. */
    TRM_SHORTAGE_POSSIBLE,
    TRM_SHORTAGE_SEVERE /* hardly any memory or descriptors are left */
} trm_shortage;

/* Measures this process. A signal handler may call it. It changes errno. */
trm_shortage trm_shortage_measure(void);
/* Returns the status that a failed trial run reports. TRM_ELIMIT tells the search for a bad record that many
 * records together may have caused the failure. */
trm_status trm_shortage_trial_status(trm_shortage shortage, trm_status failure);

#endif
