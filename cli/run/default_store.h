/* Decides whether a command without --reuse gets the store in OUT/.trireme, before any rank starts.
 *
 *     the store exists ─────────────────────────────────────────────────▶ yes
 *     the output has other files, or a job that must go on without one ─▶ no
 *     otherwise, if the kernel may have cases (kernel_probe.h) ─────────▶ yes, and make the store
 *
 * A yes is only a hint: the executors decide by the configured job (workers/task/reuse/reuse_scope.h). Only
 * one process of a command may decide. The functions block; main thread. */
#ifndef TRM_CLI_RUN_DEFAULT_STORE_H
#define TRM_CLI_RUN_DEFAULT_STORE_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

typedef struct trm_default_store {
    const trm_spec *spec;
    bool is_used;
    char path[TRM_FS_PATH_BYTES_MAX], private_dir[TRM_FS_PATH_BYTES_MAX];
    size_t existing; /* the length of the part of `private_dir` that existed before */
} trm_default_store;

/* Whether the options leave the question open. It calls no file system. */
bool trm_default_store_is_possible(const trm_spec *spec);

/* Sets self->is_used. Any failure means no, because the ranks report what is wrong with an output. */
void trm_default_store_open(trm_default_store *self, const trm_spec *spec);
/* After the command's last launch: removes a store that no job has used, and empty directories that are new.
 */
void trm_default_store_close(const trm_default_store *self);

#endif
