/* Recognises the names of metadata files and unfinished files, which are not input. */
#ifndef TRM_JOBS_INPUT_NAMES_H
#define TRM_JOBS_INPUT_NAMES_H

#include <stdbool.h>

/* Of a name without its directory: it begins with '.' or '_'. */
bool trm_input_is_hidden(const char *name);
/* Whether a pattern has matched a hidden name that it does not spell itself, anywhere in the path. */
bool trm_input_is_hidden_match(const char *pattern, const char *match);
/* Of a name: it ends as programs call a file that they have not finished, to rename it then. */
bool trm_input_is_unfinished(const char *name);
/* Of a path: it is, or lies in, the private directory of a job. */
bool trm_input_is_private(const char *path);

#endif
