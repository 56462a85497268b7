/* Recognises the names of metadata files and unfinished files, which are not input. */
#ifndef TRM_JOBS_PLAN_INPUT_NAMES_H
#define TRM_JOBS_PLAN_INPUT_NAMES_H

#include <stdbool.h>

/* Whether a base name begins with '.' or '_'. */
bool trm_input_is_hidden(const char *name);
/* Whether any component of `match` is hidden without the pattern asking for that explicitly. */
bool trm_input_is_hidden_match(const char *pattern, const char *match);
/* Whether a name has a suffix that programs use for files they are still writing. */
bool trm_input_is_unfinished(const char *name);
/* Whether a path is, or is inside, a job's private directory. */
bool trm_input_is_private(const char *path);

#endif
