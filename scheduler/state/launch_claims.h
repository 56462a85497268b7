/* Puts the launches of an output into one order without locks: each claims the number after the last one that
 * it has found ended (runtime/os/claim.h). Only the highest claim is kept, as OUT/.trireme/claim-N/data. */
#ifndef TRM_SCHEDULER_STATE_LAUNCH_CLAIMS_H
#define TRM_SCHEDULER_STATE_LAUNCH_CLAIMS_H

#include "runtime/os/fs.h"

#define TRM_LAUNCH_CLAIM_BYTES 256u

typedef struct trm_launch_claim {
    uint64_t number;                       /* 0: there is none */
    char line[TRM_LAUNCH_CLAIM_BYTES + 1]; /* who has made it; "": it only releases the one before */
} trm_launch_claim;

/* Reads the highest claim in `dir`. One that has just been replaced has no line. */
trm_status trm_launch_claim_read(trm_launch_claim *out, trm_fs *fs, const char *dir, trm_err *err);
/* TRM_AGAIN: another launch has this number, or a higher one. */
trm_status trm_launch_claim_make(const trm_launch_claim *self, trm_fs *fs, const char *dir, trm_err *err);
/* Removes the claims below `end`. */
void trm_launch_claims_remove(trm_fs *fs, const char *dir, uint64_t end);

#endif
