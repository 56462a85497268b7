/* Notices that a file which a parameter names changes while the job runs, and marks the parameter as written
 * by the job (jobs/model/identity/parameter_files.h).
 *
 *     unchanged ─ appended to, emptied ──────────────────────────────────────▶ marked
 *               └ rewritten ▶ in doubt ─ changes again ──────────────────────▶ marked
 *                                      └ stays so for a further task or save ▶ advice
 *
 * The last looks like the user's edit, but the job may also write a file only once. So "rewritten-file" is
 * only advice, which --strict accepts. The next launch gives it too, for a rewrite that has no mark.
 *
 * The watch is in shared memory, so a child that is forked for a task may look in its executor's place. */
#ifndef TRM_WORKERS_TASK_PARAMETER_WATCH_H
#define TRM_WORKERS_TASK_PARAMETER_WATCH_H

#include "jobs/model/declared.h"
#include "jobs/model/warnings/warnings.h"
#include "runtime/os/fs.h"

/* These bound the load on the file server. An executor looks after each of its first tasks, and then at
 * intervals; also after each turn of a driver, whose last one may write a result. Each look asks for the
 * attributes of a few files, in turn. */
#define TRM_WATCH_FIRST_LOOKS 16u
#define TRM_WATCH_INTERVAL_MS 1000u
#define TRM_WATCH_FILES_PER_LOOK 4u

typedef struct trm_parameter_watch trm_parameter_watch;

/* Fills the empty `out` with the string parameters' values as paths, and writes that list to `run_store`
 * unless one is there. A failure is only a warning. The caller closes `out`. */
void trm_parameter_watch_list(trm_writer *out, const trm_declared *declared, const char *run_store);

/* Returns NULL if the launch has saved no files, or after a failure, which it reports as a warning. Borrows
 * its arguments. `strings` is that list. */
trm_parameter_watch *trm_parameter_watch_create(const trm_writer *strings, trm_fs *fs, const char *state_dir);
/* Call it after each task, with the kind of its stage. Adds to `advice`. Blocks. */
void trm_parameter_watch_look(trm_parameter_watch *self, uint32_t stage_kind, uint64_t now_ns,
                              trm_warnings *advice);

#endif
