/* Host files (host_file.h) that depend only on the job's inputs, so an executor keeps them mapped. */
#ifndef TRM_WORKERS_TASK_SHARED_MAPPED_FILES_H
#define TRM_WORKERS_TASK_SHARED_MAPPED_FILES_H

#include "jobs/trireme.h"
#include "workers/task/shared/host_file.h"

#define TRM_MAPPED_FILES_MAX 256u
#define TRM_MAPPED_NAME_BYTES 48u

typedef struct trm_mapped_file {
    struct trm_mapped_file *next;
    char name[TRM_MAPPED_NAME_BYTES];
    trm_host_file file;
    trm_matrix matrix; /* for the caller to set */
} trm_mapped_file;

/* All zero is empty. */
typedef struct trm_mapped_files {
    trm_mapped_file *first;
    unsigned count;
} trm_mapped_files;

/* Gets a file of env->mapped, valid until close. Fails like trm_host_file_map, or with TRM_EREFUSED if there
 * are too many. */
trm_status trm_mapped_files_get(struct trm_executor_env *env, trm_mapped_file **out, const char *name,
                                trm_host_file_make make, void *context, trm_err *err);
void trm_mapped_files_close(trm_mapped_files *self);

#endif
