/* The copies of side data sets that an executor has mapped: of each data set, the version that it read last.
 */
#ifndef TRM_WORKERS_TASK_SIDE_SIDE_COPIES_H
#define TRM_WORKERS_TASK_SIDE_SIDE_COPIES_H

#include "jobs/model/stages/stage.h"
#include "workers/task/shared/host_file.h"

typedef enum trm_side_form { TRM_SIDE_PAIRS, TRM_SIDE_MATRIX, TRM_SIDE_FORMS } trm_side_form;

/* All zero is none. */
typedef struct trm_side_copies {
    struct trm_side_copy {
        uint32_t stage; /* 0: none */
        trm_host_file file;
    } of[TRM_DATA_SETS_MAX][TRM_SIDE_FORMS];
    trm_matrix matrix[TRM_DATA_SETS_MAX]; /* for data_matrix.h */
} trm_side_copies;

/* Maps the host's copy of what a side stage has saved, as trm_host_file_map does. *out is valid until another
 * version of the data set is mapped, which also removes an older version from scratch. */
trm_status trm_side_copy_map(struct trm_executor_env *env, const trm_host_file **out, uint32_t stage,
                             trm_side_form form, trm_host_file_make make, void *context, trm_err *err);
void trm_side_copies_close(trm_side_copies *self);

#endif
