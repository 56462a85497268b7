/* Finds the libraries of the user's code in the loader's tables, and the version of each.
 *
 * A build ID is in memory. Without one, the file is read: by one executor of a rank, as long as its stamp
 * stays the same. */
#ifndef TRM_WORKERS_TASK_KERNEL_LIBRARIES_H
#define TRM_WORKERS_TASK_KERNEL_LIBRARIES_H

#include "jobs/model/identity/library_list.h"

/* Fills the empty `out` with the loaded libraries, and writes those to
 * `run_store` unless a list is there. `handle`: of the kernel that was just loaded, or NULL for a standalone
 * program. Leaves out Trireme's library and those that it links. A failure is only a warning. The caller
 * closes `out`. Call it once: it also notes them, and the kernel, for loaded_code.h. */
void trm_kernel_libraries_list(trm_libraries *out, void *handle, const char *run_store);
/* The loader gives a kernel any loaded library of the name that it needs. Returns TRM_EJOB if the kernel's
 * search path has another file than the one that Trireme links, unless the user has preloaded that. */
trm_status trm_kernel_libraries_check(void *handle, trm_err *err);

#endif
