/* The cases that --redo names, and those that a launch would compute. `list` has the tasks of `stored`, with
 * their texts. The functions block. */
#ifndef TRM_SCHEDULER_STATE_REUSE_CHOSEN_CASES_H
#define TRM_SCHEDULER_STATE_REUSE_CHOSEN_CASES_H

#include "jobs/reuse/case_list.h"
#include "jobs/reuse/reuse_tasks.h"

/* Puts 1 + each named task into `chosen`. `names` is spec->reuse.redo. TRM_EINPUT: a list cannot be read, or
 * a name is that of no record, or of no job with cases. TRM_ENOMEM. */
trm_status trm_cases_choose(trm_int_map *chosen, const trm_case_list *list, const char *names,
                            const trm_metadata *all, trm_fs *fs, trm_err *err);

/* Durably voids their results in all versions, and removes their saved states. `of` has a `token`, and is not
 * scanned. Returns the errors of fs.h. */
trm_status trm_cases_void(const trm_int_map *chosen, const trm_reuse_tasks *of, trm_err *err);

/* For --dry-run: prints each record that would be computed, a TAB, and why. Returns the number of their
 * tasks. `stored` has its states, and its check is open. */
uint32_t trm_cases_foretell(const trm_case_list *list, const trm_reuse_tasks *stored,
                            const trm_int_map *chosen, bool overwrites);

#endif
