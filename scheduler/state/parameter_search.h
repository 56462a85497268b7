/* Finds the files that string parameters name (jobs/model/identity/parameter_files.h), and takes their
 * versions.
 *
 * A directory stands for the files in it, but not for those whose names begin with a dot. It is left out if
 * it is a place to work in rather than data: if it has too many entries or levels, is sticky like /tmp, or
 * holds the working directory, the output or the state. */
#ifndef TRM_SCHEDULER_STATE_PARAMETER_SEARCH_H
#define TRM_SCHEDULER_STATE_PARAMETER_SEARCH_H

#include "jobs/model/identity/parameter_files.h"

#define TRM_PARAMETER_LEVELS_MAX 4u /* of directories, with the one that is named */

/* Appends the entries of one parameter, or none. Leaves room for a file of each other parameter. Blocks, and
 * lowers *budget_bytes by what it has read whole. */
void trm_parameter_search(trm_parameter_files *files, const char *parameter, const char *path,
                          const trm_spec *spec, trm_fs *fs, uint64_t *budget_bytes);

#endif
