/* Tells whether an executor is short of what user code can leak: memory under a cap, and file descriptors.
 *
 * Nothing records a refused allocation, and errno rarely survives a library's error handling. So after a
 * failure the executor tries out how much is left. */
#ifndef TRM_WORKERS_SHORTAGE_H
#define TRM_WORKERS_SHORTAGE_H

#include "runtime/base/status.h"

/* The room is the part of the cap that the kernel's first setup has left. */
typedef enum trm_shortage {
    TRM_SHORTAGE_NONE,
    /* Memory was refused, or less than half of the room is left. The latter holds whenever a block is refused
       after one as large has leaked. */
    TRM_SHORTAGE_POSSIBLE,
    TRM_SHORTAGE_SEVERE /* both, or hardly any room or descriptors are left */
} trm_shortage;

/* Call it after a map's setup. What the process holds at the first call, such as a table, is no leak. */
void trm_shortage_note_setup(void);
/* Call it after map has accepted a record. What the first record takes may be a table or a leak, so it does
 * not count towards a severe shortage. */
void trm_shortage_note_record(void);
/* Measures this process after a failure that left `error` in errno. A signal handler may call it. It changes
 * errno. */
trm_shortage trm_shortage_measure(int error);
/* Returns the status that a failed trial run reports. TRM_ELIMIT tells the search for a bad record that many
 * records together may have caused the failure. */
trm_status trm_shortage_trial_status(trm_shortage shortage, trm_status failure);

#endif
