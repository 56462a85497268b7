/* Loads a kernel so that its names resolve as in a plain program (name_rules.h).
 *
 * It is an ordinary dlopen, after which the references that clash are corrected. RTLD_DEEPBIND would also
 * bypass a preloaded malloc, and sanitizers refuse it. Constructors run inside dlopen and must already see
 * the right names. The start-up code of every shared object (crti.o) first calls gprof's `__gmon_start__` if
 * the program has one, so the program passes that call on to here:
 *
 *     dlopen ─▶ maps and relocates all new objects ─▶ trm_private_objects_loaded ─▶ constructors
 *
 * If the kernel or one of its libraries uses dlopen, they become global, as those of a program are: Python's
 * modules need that. The same call then corrects each later load, and so keeps the user's names out of format
 * modules. Any other kernel, and a bundled one, stays local, and later loads cost nothing.
 *
 * The state belongs to the process, and serves the kernel that was opened last. */
#ifndef TRM_WORKERS_TASK_LOADING_KERNEL_LOADER_H
#define TRM_WORKERS_TASK_LOADING_KERNEL_LOADER_H

#include "jobs/model/metadata.h"
#include "jobs/trireme.h"

/* Returns a handle as dlopen does, or NULL with the reason in dlerror. `path` must have a slash. Lists in
 * `shadowed`, for a message, the user's names that stay with another definition; "" if there is none. No
 * other thread may be loading. */
void *trm_kernel_loader_open(char shadowed[TRM_SHADOWED_TEXT_BYTES], const char *path);
void trm_kernel_loader_close(void *handle);
/* Whether the open kernel has variables that it would have to share with any C++ library loaded before it. */
bool trm_kernel_loader_has_unique_names(void);

/* For the program's `__gmon_start__`, on any thread and even before main. In a program that has none, the
 * kernel is corrected after its constructors, and later loads are not. Keeps errno. */
TRM_API void trm_private_objects_loaded(void);

#endif
