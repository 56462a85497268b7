/* --overwrite: the old result stays where it is until the new one is complete.
 *
 *     OUT/part-*, _SUCCESS   the old result, unchanged
 *     OUT/.trireme/          the new job's state; attempts/ holds its parts, even committed ones
 *         old/               the old job's state (old.new/ while incomplete); while it exists, the
 *                            files in OUT are the old result
 *             output/        the old contents of OUT, moved here to make room for the new parts
 *         replaced/          old/, renamed once it holds the whole old result: new parts may move in
 *
 *     ── put aside ─▶ old ── all parts committed ─▶ make room ─▶ replaced ── parts, _SUCCESS ─▶ removed
 *                      └──── refused, given up ─▶ put back
 *
 * All moves are renames within one file system, and the old files are removed last, so one complete result
 * exists at all times. For the new result this means that its parts are committed and durable, and the
 * same command publishes them without running a task. The switch is a single rename, old/ to replaced/.
 * All renames stay within OUT, so they touch neither its parent nor a mount point.
 *
 * If both jobs share a separate state directory (--state), it has its own old/. That one is restored if
 * OUT/.trireme has neither old/ nor replaced/.
 *
 * The caller holds the output directory's lock, or is the leader. Every step can be interrupted and
 * repeated. These calls block. */
#ifndef TRM_SCHEDULER_STATE_REPLACE_H
#define TRM_SCHEDULER_STATE_REPLACE_H

#include "jobs/metadata.h"
#include "runtime/fs.h"

/* Whether what is in the output directory is an old result that another job is to replace. */
bool trm_replace_pending(trm_fs *fs, const char *output_dir);

/* Puts the state of the job in the output directory aside. If another job was to replace an older result,
 * that one's state goes, and the older result stays. `shared`: the state lies in spec->state_dir, and that is
 * not the output's own. */
trm_status trm_replace_begin(trm_fs *fs, const trm_spec *spec, bool shared, trm_err *err);

/* Removes the new job's state, which lies in `state_dir`, and brings the old one's back; TRM_OK also when
 * there is none. */
trm_status trm_replace_give_up(trm_fs *fs, const char *output_dir, const char *state_dir, trm_err *err);

/* Puts right what a launch has left that died before its job had begun: brings the old state back when not
 * all of it is aside, or no new job's identity is in `lies`, where the output says that its state is; or when
 * there is an old/ in `state_dir` alone. *out: something was brought back. */
trm_status trm_replace_recover(trm_fs *fs, const char *output_dir, const char *lies, const char *state_dir,
                               bool *out, trm_err *err);

/* Moves the old result out of the way of the new parts, which are all committed. `moved` (may be NULL) counts
 * the names, for who watches from another thread. When a part or _SUCCESS cannot be moved all is put back and
 * says why, and so it is with a directory that the new job, of `metadata`, will write to; other names that
 * cannot be moved stay where they are. */
trm_status trm_replace_make_room(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                 uint64_t *moved, trm_err *err);

/* The new result is complete: removes the old one. What cannot be removed now is by a later launch. */
void trm_replace_end(trm_fs *fs, const trm_spec *spec);

#endif
