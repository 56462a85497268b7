/* Bytes that one executor makes, and that all executors of its host map.
 *
 * The file is in the run store of the host's first rank, and lasts for one launch. If that store is lost,
 * each rank uses its own. If the maker is killed, an executor that waits takes over. If scratch fails or is
 * nearly full, or the maker hangs, the executor makes a copy in its own memory. */
#ifndef TRM_WORKERS_TASK_SHARED_HOST_FILE_H
#define TRM_WORKERS_TASK_SHARED_HOST_FILE_H

#include "runtime/os/fs.h"

#define TRM_HOST_FILE_WAIT_MS 30000u /* for a maker whose file does not change */

/* Zero it, and set `is_writable` if needed. */
typedef struct trm_host_file {
    bool is_writable; /* writes are private to this mapping, and last until it is unmapped */
    uint8_t *bytes;   /* aligned to a page; NULL if `len` is 0 */
    size_t len;
    bool is_copy; /* it is not shared, and counts as this executor's memory */
} trm_host_file;

/* Fills the empty `file`, using only write_at, read_at, size and truncate. It must return, and not leave by
 * longjmp, because its caller holds a lock. After TRM_ENOSPACE, TRM_EIO or TRM_ELOST, or a later failure of
 * scratch, it is called again with another file. */
typedef trm_status (*trm_host_file_make)(trm_file *file, void *context, trm_err *err);

struct trm_executor_env;

/* Maps the file `name`, after making it or waiting for its maker. The name has no slash, and must determine
 * the content within this launch. Returns the failure of `make`, or TRM_ENOMEM; nothing is mapped then. */
trm_status trm_host_file_map(trm_host_file *self, const struct trm_executor_env *env, const char *name,
                             trm_host_file_make make, void *context, trm_err *err);
/* The same, but returns TRM_ELOST, TRM_ENOSPACE or TRM_EIO in place of making a copy; `err` may be unset
 * then. */
trm_status trm_host_file_map_shared(trm_host_file *self, const struct trm_executor_env *env, const char *name,
                                    trm_host_file_make make, void *context, trm_err *err);
/* Makes a copy at once, for bytes that are not worth a file. */
trm_status trm_host_file_map_copy(trm_host_file *self, trm_host_file_make make, void *context, trm_err *err);

/* Keeps only `is_writable`. Does nothing if nothing is mapped. */
void trm_host_file_unmap(trm_host_file *self);
/* Removes the file, if any. Its mappings stay valid, and a later trm_host_file_map makes it again. */
void trm_host_file_remove(const struct trm_executor_env *env, const char *name);

#endif
