/* Host files (host_file.h) that depend only on the job's inputs, so an executor keeps them mapped. */
#ifndef TRM_WORKERS_TASK_SHARED_KEPT_FILES_H
#define TRM_WORKERS_TASK_SHARED_KEPT_FILES_H

#include "jobs/trireme.h"
#include "workers/task/shared/host_file.h"

#define TRM_KEPT_FILES_MAX 256u
#define TRM_KEPT_NAME_BYTES 48u

typedef struct trm_kept_file {
    struct trm_kept_file *next;
    char name[TRM_KEPT_NAME_BYTES];
    trm_host_file file;
    trm_matrix matrix; /* for the caller to set */
} trm_kept_file;

/* All zero is empty. */
typedef struct trm_kept_files {
    trm_kept_file *first;
    unsigned count;
} trm_kept_files;

/* Gets a file of env->kept, valid until close. Fails like trm_host_file_map, or with TRM_EREFUSED if there
 * are too many. */
trm_status trm_kept_files_get(struct trm_executor_env *env, trm_kept_file **out, const char *name,
                              trm_host_file_make make, void *context, trm_err *err);
void trm_kept_files_close(trm_kept_files *self);

#endif
