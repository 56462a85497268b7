/* Recognises the names of metadata files and unfinished files, which are not input. */
#ifndef TRM_JOBS_PLAN_INPUT_NAMES_H
#define TRM_JOBS_PLAN_INPUT_NAMES_H

#include <stdbool.h>
#include <stddef.h>

/* Whether a base name begins with '.' or '_'. */
bool trm_input_is_hidden(const char *name);
/* Returns the first component of `match` that is hidden without the pattern asking for that, or NULL. */
const char *trm_input_hidden_part(const char *pattern, const char *match);
/* Whether a name, up to any '/', is NAME=VALUE. Such a directory is data, even if it looks hidden or
 * unfinished. */
bool trm_input_is_partition(const char *name);
/* Whether a name, up to any '/', is known to hold no data, so that skipping it needs no warning. */
bool trm_input_is_bookkeeping(const char *name);
/* Whether a name has a suffix that programs use for files they are still writing. */
bool trm_input_is_unfinished(const char *name);
/* Whether a path is, or is inside, a job's private directory. */
bool trm_input_is_private(const char *path);

#endif
