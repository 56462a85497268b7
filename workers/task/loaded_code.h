/* Notices that a file of the user's code has been written to while this process has it loaded.
 *
 * A linker or `mv` makes a new file, which does no harm. `cp` writes into the old one: the process then runs
 * the new code, or a mixture, and its variables fall back to their values in the file. It need not crash. */
#ifndef TRM_WORKERS_TASK_LOADED_CODE_H
#define TRM_WORKERS_TASK_LOADED_CODE_H

#include <link.h>

/* For the kernel and each of its libraries, once they are loaded. */
void trm_loaded_code_note(const struct link_map *object, bool is_of_system);

/* Returns the path of a file that has been written to since, or NULL. Nothing that this process has computed
 * since the last NULL may then be kept. Asks no file server. */
const char *trm_loaded_code_find_overwritten(void);

#endif
