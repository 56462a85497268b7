/* A file system that puts off all syncs, and then makes them at the same time. Until then, a crash may leave
 * any of its files in any state. So one file, the *seal*, gets its name only afterwards, and readers must
 * ignore the others without it. */
#ifndef TRM_RUNTIME_OS_SYNC_BATCH_H
#define TRM_RUNTIME_OS_SYNC_BATCH_H

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"

typedef struct trm_sync_batch {
    trm_fs fs;
    trm_fs_ops ops;
    trm_fs *real;                            /* NULL: the batch has not begun, or has ended */
    TRM_VEC(struct trm_unsynced_path) paths; /* to sync */
    char seal[TRM_FS_PATH_BYTES_MAX], seal_draft[TRM_FS_PATH_BYTES_MAX];
    trm_status failure;
    trm_err why;
} trm_sync_batch;

/* Returns the file system, through which a file must be renamed to `seal`. No directory may be renamed. The
 * sync of a directory may fail unnoticed if its caller has passed no `err`. */
trm_fs *trm_sync_batch_begin(trm_sync_batch *self, trm_fs *real, const char *seal);

/* Syncs all files, and then gives the seal its name. After a failure, every further call fails too. */
trm_status trm_sync_batch_end(trm_sync_batch *self, trm_err *err);

void trm_sync_batch_close(trm_sync_batch *self); /* all zero is fine */

#endif
