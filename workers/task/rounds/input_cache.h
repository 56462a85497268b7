/* Keeps the decoded input of a loop's map tasks in their executor. The file or run remains the durable copy.
 *
 *     a map of files, or of a data set that an earlier call has read
 *         ─▶ FILLING ─▶ KEPT ─▶ dropped: unread for long
 *               └─▶ TOO LARGE, and tried again only after the first round
 *
 * An entry is bytes in its user's own layout. It belongs to one task of one source of one job.
 * The cache takes only memory that the executor's earlier tasks have left unused, and none under a limit on
 * its address space. */
#ifndef TRM_WORKERS_TASK_ROUNDS_INPUT_CACHE_H
#define TRM_WORKERS_TASK_ROUNDS_INPUT_CACHE_H

#include "jobs/model/stages/stage.h"

#define TRM_CACHED_INPUTS_MAX 256u

typedef struct trm_cached_input {
    uint32_t stage, index;  /* of the task that has read it last */
    uint32_t read_attempts; /* as in trm_order: a repeat may have replaced the data set */
    uint8_t *bytes;         /* aligned to a page, and read only once it is kept; NULL: too large */
    size_t len, room;
    bool is_of_first_round; /* which often asks for other things than the later ones */
    bool has_fallen_short;  /* its user sets it if the input had to be read after all */
    bool lacks_text;        /* dropped_text.h; its user sets it while it fills the entry */
} trm_cached_input;

/* All zero is an empty cache. */
typedef struct trm_input_cache {
    trm_cached_input entry[TRM_CACHED_INPUTS_MAX], filling;
    uint32_t count;
    uint64_t bytes, peak_bytes;
    uint32_t read_attempts; /* of the running task */
    uint32_t known_work;    /* a bit for the maps and the reduces of each job that have run here */
} trm_input_cache;

struct trm_executor_env;

/* Call it before each task, which may need the cache's memory. */
void trm_input_cache_yield(struct trm_executor_env *env, uint32_t task);
/* Returns the input of a map task, valid until the task ends; or NULL. */
trm_cached_input *trm_input_cache_find(struct trm_executor_env *env, uint32_t task);
/* After a miss, returns whether the task should fill an entry while it reads its whole input. */
bool trm_input_cache_begin(struct trm_executor_env *env, uint32_t task);
/* Returns `len` more bytes, which are zero and never move. NULL: no entry is being filled, or it has just
 * become too large. */
void *trm_input_cache_extend(trm_input_cache *self, size_t len);
/* Keeps the entry that is being filled, if any. Without this call the next task discards it. */
void trm_input_cache_finish(trm_input_cache *self);
void trm_input_cache_close(trm_input_cache *self); /* leaves an empty cache */

#endif
