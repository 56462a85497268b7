/* Keeps a second launch out where a file system's locks are local to each host, as BeeGFS's are by default.
 *
 * Whoever takes the output directory's lock for a launch writes a line into the lock file:
 *
 *     BOOT_ID  MILLISECONDS_SINCE_1970  CRC_OF_STATUS_JSON  HOST  …  CRC_OF_THE_LINE
 *
 * To get the lock proves that a holder on the same boot has gone. Of a holder elsewhere it proves nothing.
 * That one has gone if status.json has since recorded an end, or stays unchanged for longer than an election
 * takes: a leader writes it every second.
 *
 * Two launches may both read the line before either writes it, so a launch also claims its turn with its line
 * (launch_claims.h), unless the file system is this host's own. A suspended launch still looks dead, so it is
 * fenced. Errors are ignored, and never keep a job from running. */
#ifndef TRM_SCHEDULER_STATE_LOCK_HOLDER_H
#define TRM_SCHEDULER_STATE_LOCK_HOLDER_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_HOLDER_QUIET_MS 3000u  /* and two election timeouts */
#define TRM_HOLDER_START_MS 25000u /* more, for a holder that has not written the status yet */
#define TRM_HOLDER_HOST_BYTES 128u

/* Call with the lock just taken. Blocks for the times above, or twice that, if the last holder is on another
 * host and has recorded no end. TRM_EFENCED: its launch is running; the message names the host. */
trm_status trm_lock_holder_check(trm_file *lock, const trm_spec *spec, trm_err *err);
/* For a launch: checks, claims its turn, and writes its line. Sets *claim, to 0 if it has made none. */
trm_status trm_lock_holder_enter(trm_file *lock, const trm_spec *spec, uint64_t *claim, trm_err *err);
/* Writes this process's line. */
void trm_lock_holder_write(trm_file *lock, const trm_spec *spec);
/* Removes it again, if the launch will not write a status. */
void trm_lock_holder_clear(trm_file *lock, const trm_spec *spec, uint64_t claim);

typedef struct trm_holder_signs {
    char other_host[TRM_HOLDER_HOST_BYTES]; /* of the last holder; "": this one, or unknown */
    bool is_starting;                       /* it has written no status yet */
    uint32_t sum;                           /* changes with each sign of life */
} trm_holder_signs;

/* The file must be open, but need not be locked. */
trm_holder_signs trm_lock_holder_signs(trm_file *lock, const char *output_dir);

#endif
