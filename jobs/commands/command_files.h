/* The existing files among the names of a command (command_names.h), without those that it evidently writes.
 */
#ifndef TRM_JOBS_COMMANDS_COMMAND_FILES_H
#define TRM_JOBS_COMMANDS_COMMAND_FILES_H

#include "jobs/commands/command_names.h"

#include <sys/stat.h>

typedef struct trm_name_visitor {
    /* `real` is the path without links. The `word` of a pattern's match is its path. */
    void (*file)(void *context, const trm_command_name *name, const char *real, const struct stat *about);
    /* For each use of a variable that is set, other than those of a host or a batch system. */
    void (*variable)(void *context, const char *name, const char *value);
    void *context;
} trm_name_visitor;

/* Uses the user's environment (runtime/host/environment.h) and the working directory. Makes file calls. */
void trm_command_files_visit(const char *command, const trm_name_visitor *visitor);
/* Likewise, but only refreshes their names (runtime/os/shared_files.h). */
void trm_command_files_refresh(const char *command);

#endif
