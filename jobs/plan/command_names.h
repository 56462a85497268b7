/* Finds the files that a shell command names indirectly: through a variable, ~, PATH, a pattern or a `cd`.
 * Nothing is executed, and quotes are dropped, not parsed, so this may find a file too many. Files under
 * /usr, /bin and the like, and those that the command evidently writes, are left out. */
#ifndef TRM_JOBS_PLAN_COMMAND_NAMES_H
#define TRM_JOBS_PLAN_COMMAND_NAMES_H

#include <sys/stat.h>

typedef struct trm_name_visitor {
    /* `word` is as in the command, without quotes; for a pattern it is the path. */
    void (*file)(void *context, const char *word, const char *path, const struct stat *about);
    /* For each use of a variable that is set, other than those of a host or a batch system. */
    void (*variable)(void *context, const char *name, const char *value);
    void *context;
} trm_name_visitor;

/* Uses the user's environment (runtime/host/environment.h) and the working directory. Makes file calls. */
void trm_command_names_visit(const char *command, const trm_name_visitor *visitor);

#endif
