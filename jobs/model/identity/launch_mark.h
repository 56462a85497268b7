/* Ties each process of a launch to that launch's own directories.
 *
 *     STATE/log/launch-MARK     proves that a path leads to this launch's state, by no wrong or stale mount
 *     OUT/.trireme/takeover-N   the fence (runtime/os/fence.h) of all launches that began before it
 *
 * Both are empty directories, which no dead host can hold. A *mark* is a random number, whose lowest bits
 * count the takeovers before its launch. BEGIN and SETUP carry it. The functions block. */
#ifndef TRM_JOBS_MODEL_IDENTITY_LAUNCH_MARK_H
#define TRM_JOBS_MODEL_IDENTITY_LAUNCH_MARK_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_TAKEOVERS_MAX 0xffffu

/* Refreshes the names that lead to the output and the state, and those in them. */
void trm_launch_refresh(const trm_spec *spec, trm_fs *fs);

trm_status trm_takeovers_count(uint32_t *out, const trm_spec *spec, trm_fs *fs, trm_err *err);
/* Fences every launch that has begun after `count` takeovers or fewer. TRM_AGAIN: another was first. */
trm_status trm_takeovers_add(const trm_spec *spec, uint32_t count, trm_fs *fs, trm_err *err);
/* Makes this process heed the takeover that follows `count` others. Does not block. */
void trm_takeovers_heed(const trm_spec *spec, uint32_t count, trm_fs *fs);

/* For the coordinator, once its epoch has begun. Removes earlier marks. */
trm_status trm_launch_mark_make(uint64_t *out, const trm_spec *spec, uint64_t entropy, uint32_t takeovers,
                                trm_fs *fs, trm_err *err);
/* Makes this process heed the next takeover, and a state directory without the mark. Does not block. */
void trm_launch_mark_heed(const trm_spec *spec, uint64_t mark, trm_fs *fs);
/* For any other process, before it uses the state: refreshes its names, finds the mark, and heeds the next
 * takeover. TRM_ELOST: this host does not see the launch's state. A mark of 0 stands for no launch. */
trm_status trm_launch_mark_join(const trm_spec *spec, uint64_t mark, trm_fs *fs, trm_err *err);

#endif
