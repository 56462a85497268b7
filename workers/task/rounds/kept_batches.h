/* The batches of a task's files as an entry of the input cache. Each is a complete trm_batch, together with
 * the columns and the matrix that the kernel asked for, so a later round needs no reader and copies nothing.
 *
 * If that round asks for anything else, batch_map.c reads the files up to the same batch, and goes on there.
 * Warnings are not kept: the job has them from the round that read the files. */
#ifndef TRM_WORKERS_TASK_ROUNDS_KEPT_BATCHES_H
#define TRM_WORKERS_TASK_ROUNDS_KEPT_BATCHES_H

#include "workers/task/tables/batch_state.h"

/* What counters, messages and trm_header take from the reader. */
typedef struct trm_kept_place {
    const trm_plan_file *file;
    const trm_file_head *head;
    uint64_t records_in, bytes_in;
} trm_kept_place;

typedef struct trm_kept_batch {
    const struct trm_kept_batch *next;
    uint64_t number; /* in its task */
    trm_batch batch;
    uint64_t whole, records_before;
    trm_matrix matrix;            /* without rows: not asked for */
    const trm_given_views *given; /* by column */
    trm_kept_place place;
} trm_kept_batch;

/* The start of an entry. */
typedef struct trm_kept_batches {
    const trm_kept_batch *first;
    trm_kept_place end;
} trm_kept_batches;

/* Fills an entry. All zero keeps nothing. */
typedef struct trm_batch_keeper {
    trm_input_cache *cache; /* NULL: there is no entry, or no longer, and the others are invalid */
    trm_kept_batches *all;
    trm_kept_batch *last;
    const void *guard; /* dropped_text.h, or NULL */
} trm_batch_keeper;

/* Begins an entry for the attempt's task, if the cache wants one. */
void trm_batch_keeper_begin(trm_batch_keeper *self, trm_attempt *attempt);
/* Call it before map_batch gets a batch. */
void trm_batch_keeper_expect(const trm_batch_keeper *self, trm_batches *batches);
/* Adds the batch that map_batch has just had. Gives the entry up if it has no room, or cannot serve the
 * kernel. */
void trm_batch_keeper_add(trm_batch_keeper *self, trm_batches *batches, const trm_record_reader *reader);
void trm_batch_keeper_finish(trm_batch_keeper *self, const trm_record_reader *reader);

#endif
