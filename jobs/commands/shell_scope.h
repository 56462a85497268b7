/* What a word of a command expands to, as far as that is known without running anything. For command_names.c.
 */
#ifndef TRM_JOBS_COMMANDS_SHELL_SCOPE_H
#define TRM_JOBS_COMMANDS_SHELL_SCOPE_H

#include "jobs/commands/command_names.h"
#include "jobs/commands/shell_tokens.h"

#include <limits.h>

#define TRM_SHELL_ASSIGNMENTS_MAX 64u

/* Use the functions below to begin and to copy one: they touch only the bytes in use. */
typedef struct trm_shell_text {
    size_t len;
    bool is_unknown;   /* it is too long, or only the shell knows the rest */
    bool is_intricate; /* see trm_command_name */
    char is[PATH_MAX];
} trm_shell_text;

void trm_shell_text_set(trm_shell_text *self, const char *text);
void trm_shell_text_copy(trm_shell_text *self, const trm_shell_text *from);
void trm_shell_text_append(trm_shell_text *self, const char *bytes, size_t len);

/* Removes each "NAME/../" from a path. Returns whether there was one. */
bool trm_shell_text_shorten(trm_shell_text *self);

/* The directory and the variables of one shell. */
typedef struct trm_shell_scope {
    const trm_name_finder *finder;
    const struct trm_shell_scope *outer; /* NULL unless it is a subshell */
    trm_shell_text dir;                  /* ends with a slash; "": the working directory */
    bool has_moved;                      /* there was a `cd`, if only in parentheses */
    unsigned assignments;
    struct {
        char *entry; /* NAME=VALUE */
        bool is_unknown, is_intricate;
    } assigned[TRM_SHELL_ASSIGNMENTS_MAX];
} trm_shell_scope;

/* Borrows `finder` and `outer`. */
void trm_shell_scope_init(trm_shell_scope *self, const trm_name_finder *finder, const trm_shell_scope *outer);
void trm_shell_scope_close(trm_shell_scope *self);

/* Does nothing unless `word` is NAME=VALUE. One that is not `certain` to be an assignment leaves an earlier
 * value, but makes it a guess. */
void trm_shell_scope_assign(trm_shell_scope *self, const trm_shell_text *word, bool certain);
/* Lets the environment win over the assignments from number `first` on. */
void trm_shell_scope_doubt(trm_shell_scope *self, unsigned first);
/* Returns the known start of the value that the command last gave to a variable, or NULL. */
const char *trm_shell_scope_assigned(const trm_shell_scope *self, const char *name);
void trm_shell_scope_enter(trm_shell_scope *self, const trm_shell_text *dir);
/* Sets `out` to the path that `name` has here. */
void trm_shell_scope_locate(const trm_shell_scope *self, trm_shell_text *out, const char *name);
/* Appends the value of `part` to `word`. */
void trm_shell_scope_expand(const trm_shell_scope *self, trm_shell_text *word, const trm_word_part *part);

#endif
