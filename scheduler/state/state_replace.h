/* --overwrite: the old result stays where it is until the new one is complete.
 *
 *     OUT/part-*, _SUCCESS   the old result, unchanged
 *     OUT/.trireme/          the new job's state; attempts/ holds its parts, even committed ones
 *         old/               the old job's state (old.new/ while incomplete); while it exists, the
 *                            files in OUT are the old result
 *             output/        the old parts and manifests, moved here to make room for the new parts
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
#ifndef TRM_SCHEDULER_STATE_STATE_REPLACE_H
#define TRM_SCHEDULER_STATE_STATE_REPLACE_H

#include "jobs/model/metadata.h"
#include "runtime/os/fs.h"

/* Whether the output directory holds an old result that another job is going to replace. True if unknown; the
 * second form returns the error instead. */
bool trm_replace_pending(trm_fs *fs, const char *output_dir);
trm_status trm_replace_find_pending(trm_fs *fs, const char *output_dir, bool *out, trm_err *err);

/* Whether an old result has been moved out of the way, in part or whole, and still exists. True if unknown.
 */
bool trm_replace_is_switching(trm_fs *fs, const char *output_dir);

/* Returns TRM_EOUTPUT, and says that the user must move `path`. */
trm_status trm_replace_in_the_way(const char *path, trm_err *err);

/* Durably removes what is left of a result that has been switched out. Call it before trm_replace_begin with
 * `shared`: a separate state directory has room for only one old/. */
trm_status trm_replace_discard(trm_fs *fs, const trm_spec *spec, trm_err *err);

/* Moves the state of the output directory's job aside. If that job was itself going to replace an older
 * result, removes its state instead and keeps the older result. `shared`: the state is in spec->state_dir,
 * outside the output directory. */
trm_status trm_replace_begin(trm_fs *fs, const trm_spec *spec, bool shared, trm_err *err);

/* Removes the new job's state from `state_dir` and restores the old job's. Also returns TRM_OK if there is
 * none. */
trm_status trm_replace_give_up(trm_fs *fs, const char *output_dir, const char *state_dir, trm_err *err);

/* Cleans up after a launch that died before its job began. Restores the old state if it was only partly moved
 * aside, if `lies` (the state directory that the output points to) has no new identity, or if only
 * `state_dir` has an old/. `state_dir` must belong to this output. *out: something was restored. */
trm_status trm_replace_recover(trm_fs *fs, const char *output_dir, const char *lies, const char *state_dir,
                               bool *out, trm_err *err);

/* Moves the old result out of the way of the new parts, which must all be committed. `moved` (may be NULL)
 * counts the moved entries for another thread to watch. Only kept files, parts and manifests move: those in
 * OUT, and those in the directories of outputs that the old manifest or `metadata` names. If one cannot be
 * moved, or something else has the name of a new output or of a part, restores everything and returns the
 * error. */
trm_status trm_replace_make_room(trm_fs *fs, const char *output_dir, const trm_metadata *metadata,
                                 uint64_t *moved, trm_err *err);

/* Removes the old result once the new one is complete. A later launch removes anything that cannot be removed
 * now. */
void trm_replace_end(trm_fs *fs, const trm_spec *spec);

#endif
