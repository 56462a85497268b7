/* The *transcript* of a map task with a store: its emits and amounts, in their order (jobs/reuse/entries.h).
 *
 * The calls take effect as usual, and are noted on the way. The routes stay closed, so that other jobs pay
 * nothing in their fast path. What a combine or a header function does is not noted, because a replay calls
 * them again.
 *
 * A kernel changes vectors in place, so they live in a table of the transcript's own until the task ends.
 * Pairs that follow the first vector are folded into that table, as the collector would do.
 *
 * If the calls or the vectors do not fit, the task goes on as in a job without a store, and is *unstorable*.
 *
 * The memory is shared, so that a case's process leaves its transcript to the executor.
 */
#ifndef TRM_WORKERS_TASK_REUSE_TRANSCRIPT_H
#define TRM_WORKERS_TASK_REUSE_TRANSCRIPT_H

#include "jobs/reuse/entries.h"
#include "workers/task/task_context.h"

#define TRM_TRANSCRIPT_SHARE 8u                      /* of an executor's memory */
#define TRM_TRANSCRIPT_DEFAULT_BYTES_MAX (64u << 20) /* in the default store, which nobody has asked for */
#define TRM_TRANSCRIPT_HEAD_BYTES (128u << 10)       /* for the rest of its entry */

typedef struct trm_transcript_shared {
    size_t len;
    uint32_t partitions; /* as in trm_entry_body */
    bool has_state;      /* the task has saved or loaded one in the store */
    uint8_t place_use;   /* trm_place_use */
    bool is_resumed;     /* it has loaded one */
    bool is_unstorable;  /* the calls are not all there, or depend on other tasks' records */
    uint8_t head[TRM_TRANSCRIPT_HEAD_BYTES];
    uint8_t calls[];
} trm_transcript_shared;

typedef struct trm_transcript {
    trm_transcript_shared *shared;
    size_t room;          /* for calls, and as much for vectors */
    bool is_mute;         /* calls have no effect, and are not noted */
    bool withholds_calls; /* they are noted, but have no effect */
    trm_hash content;
    trm_arena arena; /* of `vectors`; opened when it is first needed */
    trm_vector_table vectors;
} trm_transcript;

/* Errors: TRM_ENOMEM. It lasts as long as the process. */
trm_status trm_transcript_open(trm_transcript *self, const trm_executor_env *env, trm_err *err);
void trm_transcript_clear(trm_transcript *self);

/* The rest is for an attempt whose `transcript` is set, under a guard. Failures end the attempt. */

/* Returns whether the caller is to carry out the call. */
bool trm_attempt_note_call(trm_attempt *self, trm_noted_call call);
/* The same for any attempt. */
static inline bool trm_attempt_lets_call(trm_attempt *self, trm_noted_call call)
{
    return __builtin_expect(!self->transcript, 1) || trm_attempt_note_call(self, call);
}

/* Notes the reader's record. If the task's records are not those of its key, the input has changed. */
void trm_attempt_note_record(trm_attempt *self);
void trm_attempt_check_records(trm_attempt *self);

/* Sets self->vectors to the transcript's empty table. */
trm_status trm_attempt_open_noted_vectors(trm_attempt *self);
/* Moves that table to the collector, whose own then takes its place. Its memory stays valid. */
trm_status trm_attempt_spill_noted_vectors(trm_attempt *self);
/* Like trm_collector_vector, for that table. TRM_AGAIN: it is full, so spill it, and try again. */
trm_status trm_attempt_noted_vector(trm_attempt *self, void **out, const void *key, size_t key_len,
                                    size_t len);

#endif
