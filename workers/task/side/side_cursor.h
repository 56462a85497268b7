/* Reads the pairs of a data set that a side stage has saved (side_file.h). */
#ifndef TRM_WORKERS_TASK_SIDE_SIDE_CURSOR_H
#define TRM_WORKERS_TASK_SIDE_SIDE_CURSOR_H

#include "workers/task/side/side_file.h"

typedef struct trm_side_cursor {
    const trm_executor_env *env;
    uint32_t stage;
    uint32_t task;   /* whose file has the next piece … */
    uint64_t offset; /* … here */
    trm_side_piece piece;
    uint32_t piece_task; /* the same for `piece` */
    uint64_t piece_offset;
    bool may_page_out;
} trm_side_cursor;

/* Reads nothing yet. */
void trm_side_cursor_init(trm_side_cursor *self, const trm_executor_env *env, uint32_t stage);
/* Also loads the first piece; with `by_host`, from the host's copy if that pays. Returns TRM_ELOST if a file
 * is missing. Holds nothing after a failure. */
trm_status trm_side_cursor_open(trm_side_cursor *self, trm_executor_env *env, uint32_t stage, bool by_host,
                                trm_err *err);
/* Returns TRM_EOF after the last pair. The caller may write to the record's bytes. */
trm_status trm_side_cursor_next(trm_side_cursor *self, trm_record *out, trm_err *err);
/* For a cursor without `by_host` that may never be used again: frees what memory it can. Its record stays
 * valid. */
void trm_side_cursor_page_out(const trm_side_cursor *self);

void trm_side_cursor_close(trm_side_cursor *self);

/* Whether a driver whose attempt knows `known` stages may open the side stage. Its file alone does not tell,
 * because a reduce that was never committed may have written it. */
bool trm_side_is_final(const trm_executor_env *env, uint32_t stage, uint32_t known);

#endif
