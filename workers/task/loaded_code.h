/* Notices that a file of the user's code has been written to while this process has it loaded.
 *
 * A linker or `mv` makes a new file, which does no harm. `cp` writes into the old one: the process then runs
 * the new code, or a mixture, and its variables fall back to their values in the file. It need not crash.
 *
 * Truncation on this host shows in the memory of any library. Other writes, as from another host, show only
 * for the files that were noted. */
#ifndef TRM_WORKERS_TASK_LOADED_CODE_H
#define TRM_WORKERS_TASK_LOADED_CODE_H

#include "runtime/base/status.h"

#include <link.h>

/* For the kernel and each of its libraries, once they are loaded. */
void trm_loaded_code_note(const struct link_map *object);

/* TRM_EKERNEL: nothing that this process has computed since the last TRM_OK may be kept. Asks no file server.
 * `err` may be NULL. */
trm_status trm_loaded_code_check(trm_err *err);
/* Whether a library has been loaded since that check. If not, a fork can leave the next one to its parent. */
bool trm_loaded_code_has_grown(void);

#endif
