/* Keeps a process that was taken for dead from changing files when it wakes.
 *
 * A process that guards some directories looks for a *fence*, a path that does not exist yet, before it
 * changes anything in them through fs.h. A look is good for TRM_FENCE_LEASE_MS. So whoever creates that path,
 * and then waits so long, has the directories to itself. Only a call that has already begun, one per thread,
 * can still take effect. Each host uses only its own monotonic clock. Any thread. */
#ifndef TRM_RUNTIME_OS_FENCE_H
#define TRM_RUNTIME_OS_FENCE_H

#define TRM_FENCE_LEASE_MS 5000u

/* From now on, changes below `one_dir` and `other_dir` fail with TRM_EFENCED once `fence` exists.
 * A fence goes when its directory is moved or removed, so changes by name also fail once `other_dir` exists
 * without `marker`, a path below it, unless that is "". Copies the paths, and replaces an earlier guard. */
void trm_fence_guard(const char *fence, const char *marker, const char *one_dir, const char *other_dir);
/* Whether this process has found its fence. Makes no file call. */
bool trm_fence_is_found(void);

#endif
