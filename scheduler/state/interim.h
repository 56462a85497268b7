/* Where a leader keeps the job's record while the usual files cannot be written.
 *
 * An NFS 4 server lets nobody change a file that a dead host had open until that host's lease ends, after 90
 * seconds. Until then, the next leader writes its status, events and bindings to STATE/trireme.interim/TERM/.
 * It then *settles* them: moves them to the usual files. If the job ends first, the next launch does so.
 * Readers look in both places. All functions block. */
#ifndef TRM_SCHEDULER_STATE_INTERIM_H
#define TRM_SCHEDULER_STATE_INTERIM_H

#include "runtime/os/fs.h"

/* Returns `out`. The term 0 gives the usual file. Does not block. */
const char *trm_interim_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, uint64_t term,
                             const char *name);
/* Returns the lowest term above `after` that has an interim record, or 0. */
uint64_t trm_interim_next(trm_fs *fs, const char *state_dir, uint64_t after);
/* Makes the term's directory. Errors are left to the write that follows. */
void trm_interim_make(trm_fs *fs, const char *state_dir, uint64_t term);
/* Returns once the files that the leader of `term` would settle or replace can be changed. */
void trm_interim_await(trm_fs *fs, const char *state_dir, uint64_t term);
/* Settles the terms up to `last_term`. What cannot be moved stays where readers find it. */
void trm_interim_settle(trm_fs *fs, const char *state_dir, uint64_t last_term);

/* Reads the newest status.json, as trm_fs_read_whole does. */
trm_status trm_interim_read_status(trm_fs *fs, const char *state_dir, uint8_t **bytes, size_t *len,
                                   trm_err *err);
/* Appends whole lines to a file, which it may create. First ends any line that a crash has cut short. */
trm_status trm_lines_append(trm_fs *fs, const char *path, const void *bytes, size_t len, trm_err *err);

#endif
