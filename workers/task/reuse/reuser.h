/* An executor's side of --reuse: it reads a task's stored result before the attempt, and stores a new one
 * after.
 *
 *     begin ─┬─ REPLAY, with a sound entry and sound kept files ─▶ replay.h ───────────┬─▶ end
 *            └─ otherwise ─▶ the kernel, with a transcript (transcript.h) ─▶ its files ─┘
 *
 * A result that cannot be read is computed, and one that cannot be stored costs a warning. Only the
 * executor's own process calls these two functions. All block. */
#ifndef TRM_WORKERS_TASK_REUSE_REUSER_H
#define TRM_WORKERS_TASK_REUSE_REUSER_H

#include "jobs/reuse/reuse_note.h"
#include "workers/task/reuse/transcript.h"

typedef struct trm_reuser {
    trm_reuse_note note;
    trm_reuse_dir dir;
    const char *other_library; /* one of this executor that the version lacks; or NULL */
    trm_transcript transcript;

    trm_reuse_way way; /* of the running attempt; it may differ from the order's */
    trm_entry entry;   /* for REPLAY and CHECK */
    uint64_t began_ns;
    trm_warnings warnings; /* of its report */
    char version_dir[TRM_FS_PATH_BYTES_MAX], state_name[TRM_STATE_KEY_BYTES];

    trm_file *read_file; /* the last one; or NULL */
    uint64_t read_id;
    trm_file *own_file; /* that results are appended to; NULL: not open */
    uint64_t first_ns, sync_ns;
    trm_writer head, list;
} trm_reuser;

/* Whether the running attempt of an order with a key calls map. */
static inline bool trm_reuser_computes(const trm_reuser *self)
{
    return self->way == TRM_REUSE_COMPUTE || self->way == TRM_REUSE_CHECK;
}

/* For an order with a key. Makes env->reuser unless it exists, which can fail. */
trm_status trm_reuser_begin(trm_executor_env *env, const trm_order *order, trm_err *err);
/* After such an attempt has succeeded, its files are taken and its watch has ended. May add to the report.
 * Returns whether the store has the attempt's uses. */
bool trm_reuser_end(trm_executor_env *env, const trm_order *order, trm_report *report);

/* Call it in the attempt's process when map has returned. */
void trm_attempt_note_place(trm_attempt *self);

/* If the attempt's state belongs in the store, changes self->saving.file so, which gives it a name. */
void trm_attempt_find_stored_state(trm_attempt *self);

/* Call it before each save of such a state. If the attempt's work is not of the version, warns and returns
 * false. */
bool trm_attempt_may_store_state(trm_attempt *self);

#endif
