/* An executor's use of its watcher (workers/watch/watching.h).
 *
 *     open ─▶ the kernel is loaded ─▶ loaded ─▶ begin ─▶ the attempt ─▶ end ─┬─▶ put_list, with a stored
 * result └─▶ tell_job, for any other
 *
 * What loading has read counts for every task. A case that shares its process depends on all that earlier
 * cases there have read. The functions accept an executor without `watch`, and then do nothing. */
#ifndef TRM_WORKERS_TASK_TASK_WATCH_H
#define TRM_WORKERS_TASK_TASK_WATCH_H

#include "jobs/model/identity/library_list.h"
#include "jobs/reuse/job_uses.h"
#include "workers/task/attempt.h"
#include "workers/watch/watching.h"

typedef struct trm_task_watch {
    trm_watch *shared; /* NULL: the user's code runs unwatched */
    trm_unwatched why;
    trm_use_world world;
    bool has_written; /* in the executor's own process, where the file may still be open */

    trm_writer loading; /* its uses */
    trm_writer lasting; /* those and the inputs of earlier cases in this process */
    trm_int_map is_lasting;
    uint64_t parent;    /* the shared list of `lasting`, or 0 */
    trm_writer parents; /* the entries of that list and its ancestors */
    size_t parents_stored;
    trm_int_map previous, stored_lists; /* the last case's uses; the shared lists that the store has */

    trm_writer uses; /* of the latest attempt */
    trm_use_list list;

    trm_job_uses of_job;
    trm_int_map told;
    bool has_told_loading, has_told_why;
} trm_task_watch;

/* Call it before the kernel is loaded. Sets *out to NULL for a job without user code, and never frees it.
 * Errors: TRM_ENOMEM, TRM_EIO. */
trm_status trm_task_watch_open(trm_task_watch **out, const trm_spec *spec, const char *run_store,
                               trm_board *board, trm_err *err);
/* The same in a loader (workers/executor/model_loader.h), which calls `leave` after `loaded`. Each of its
 * forks then calls `rejoin`. */
trm_status trm_task_watch_open_loader(trm_task_watch **out, const trm_spec *spec, const char *run_store,
                                      trm_board *board, trm_err *err);
void trm_task_watch_leave(trm_task_watch *self);
void trm_task_watch_rejoin(trm_task_watch *self, const trm_spec *spec, const char *run_store,
                           trm_board *board);
/* Leaves out the kernel and these libraries, which are part of its version. */
void trm_task_watch_loaded(trm_task_watch *self, const trm_spec *spec, const trm_library *libraries,
                           size_t count);

static inline bool trm_is_watched(const trm_executor_env *env)
{
    return env->watch && env->watch->shared;
}

void trm_task_watch_begin(trm_executor_env *env, const trm_order *order);
/* If the attempt has failed beside another writer of one of its files, adds that to `err`. */
void trm_task_watch_end(trm_executor_env *env, const trm_order *order, trm_status status, trm_err *err);
/* In its place, if the case's process has died. */
void trm_task_watch_note_crash(trm_executor_env *env, const trm_order *order);

/* Appends the entries that go before the attempt's result, or returns false if it has no list. Call
 * trm_task_watch_forget_store if they are not written. */
bool trm_task_watch_put_list(trm_executor_env *env, trm_hash key, uint64_t life, trm_writer *out);
void trm_task_watch_forget_store(trm_task_watch *self);
/* Adds the attempt's new uses to the job's list, durably. Returns the errors of fs.h. */
trm_status trm_task_watch_tell_job(trm_executor_env *env, trm_err *err);

/* These two run in the attempt's own process. The first appends the entry that goes before a saved state. The
 * second takes such an entry over, or returns false and says what has changed since. */
void trm_task_watch_put_so_far(const trm_executor_env *env, trm_writer *out);
bool trm_task_watch_inherit(const trm_executor_env *env, const trm_entry *list, trm_err *why);

#endif
