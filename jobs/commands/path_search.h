/* The search of PATH. */
#ifndef TRM_JOBS_COMMANDS_PATH_SEARCH_H
#define TRM_JOBS_COMMANDS_PATH_SEARCH_H

#include <limits.h>

/* Names the directory that Trireme has put first on a command's PATH. The search skips it, so that an
 * executor finds the same files as the submitter. */
#define TRM_WRAPPERS_VARIABLE "SLURM_TRIREME_WRAPPERS"

/* Whether `dir` is the first of several `dirs`. It may be NULL. */
bool trm_path_begins_with(const char *dirs, const char *dir);

/* Whether there is a regular file at `path`; one that may be executed. */
bool trm_path_is_file(const char *path);
bool trm_path_is_program(const char *path);

/* Finds `name` in the first of `dirs` where its path `fits`; without `fits`, in the very first. An empty
 * entry gives the bare name. Returns that entry of `dirs`, with the path in `out`, or NULL. */
const char *trm_path_search(char out[PATH_MAX], const char *dirs, const char *name,
                            bool (*fits)(const char *path));

#endif
