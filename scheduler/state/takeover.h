/* Takes the locks of an output away from a launch that has gone silent.
 *
 * A file server keeps a dead host's locks: NFS 4 for 90 seconds, NFS 3 until that host boots again. Nothing
 * tells such a host from a suspended one, so the holder is fenced first (jobs/model/identity/launch_mark.h):
 *
 *     watch ─┬─ the locks are released ─▶ nothing to do
 *            ├─ the holder goes on writing its status ─▶ TRM_EFENCED
 *            └─ silence ─▶ fence ─▶ wait out its lease ─▶ remove the lock files
 *
 * Of several processes that do so at once, one makes the fence and the others get TRM_EFENCED. The functions
 * block for that long, and return TRM_OK if the caller may try the locks again. */
#ifndef TRM_SCHEDULER_STATE_TAKEOVER_H
#define TRM_SCHEDULER_STATE_TAKEOVER_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_TAKEOVER_OUTPUT_MS 30000u /* of silence, and two election timeouts */
#define TRM_TAKEOVER_START_MS 600000u /* before its first status, which slow syncs delay by minutes */
#define TRM_TAKEOVER_LOGS_MS 10000u   /* the same for logs alone: a leader would hold the output too */

/* For the output's lock, and with it those of the logs. A holder on this host exists, and keeps its lock. The
 * message names the holder's host. */
trm_status trm_takeover_output(const trm_spec *spec, trm_fs *fs, trm_err *err);
/* The same, but the watch also ends with TRM_EFENCED, and without a fence, once `must_stop` returns true. */
typedef bool trm_takeover_must_stop(const void *context);
trm_status trm_takeover_output_unless(trm_takeover_must_stop *must_stop, const void *context,
                                      const trm_spec *spec, trm_fs *fs, trm_err *err);
/* For the logs in `state_dir`, with the output locked. Counts itself in *takeovers, and heeds the next. */
trm_status trm_takeover_logs(const trm_spec *spec, const char *state_dir, uint32_t *takeovers, trm_fs *fs,
                             trm_err *err);

#endif
