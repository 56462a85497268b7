/* Finds the libraries of the user's code in the loader's tables, without opening any of them. */
#ifndef TRM_WORKERS_TASK_KERNEL_LIBRARIES_H
#define TRM_WORKERS_TASK_KERNEL_LIBRARIES_H

/* Writes the list (jobs/model/library_list.h) to `run_store`, unless it is there or would be empty. `handle`:
 * of the kernel that was just loaded, or NULL for a standalone program. Leaves out Trireme's library and
 * those that it needs. A failure is only a warning. */
void trm_kernel_libraries_list(void *handle, const char *run_store);

#endif
