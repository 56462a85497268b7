/* Finds the words of a command that may name files. It follows quotes, variables, `cd`, PATH, `sh -c` and
 * Python's -m. Nothing is executed, so it may find a name too many; without memory it finds fewer. It makes
 * file calls only to search PATH and for $PWD.
 *
 * Stored farms know a file by its `path`, and stored jobs by its `word`, so the spelling of both must stay.
 */
#ifndef TRM_JOBS_COMMANDS_COMMAND_NAMES_H
#define TRM_JOBS_COMMANDS_COMMAND_NAMES_H

#include "runtime/base/int_map.h"

/* Of several mentions, the highest counts. */
typedef enum trm_name_use {
    TRM_NAME_READ,    /* a program, a script, or after < */
    TRM_NAME_UNKNOWN, /* any other word */
    TRM_NAME_WRITTEN  /* after > or `tee` */
} trm_name_use;

/* The strings last until the call-back returns. */
typedef struct trm_command_name {
    const char *word; /* as in the command, without quotes, and with ${PWD} for $(pwd) */
    const char *path; /* which need not exist */
    trm_name_use use;
    bool is_input;     /* after < */
    bool is_direct;    /* the command spells the path out */
    bool is_module;    /* `word` is the file of Python's -m */
    bool is_pattern;   /* as *.awk, unlike a product or a regular expression */
    bool is_intricate; /* the path rests on a quoted separator, on `pwd` in backquotes, or on a guessed value
                        */
} trm_command_name;

typedef struct trm_name_finder {
    /* For a caller that asks once per job, not once per command, and compares contents: any word may be a
     * program, any quoted text may be a command, and files in /etc count. */
    bool is_thorough;
    const char *directory; /* to put before relative names; NULL: none, and a leading ./ is dropped */
    trm_int_map *programs; /* remembers the searches of PATH, which then must not change; may be NULL */

    const char *(*lookup)(void *context, const char *variable); /* returns NULL if it is unset */
    void (*variable)(void *context, const char *name,
                     const char *value); /* for each $NAME that `lookup` knew; may be NULL */
    void (*found)(void *context, const trm_command_name *name); /* for each mention, in order */
    void *context;
} trm_name_finder;

void trm_name_finder_read_script(const trm_name_finder *self, const char *script);
/* For a command that no shell reads: `words` follow each other, each with its NUL. */
void trm_name_finder_read_words(const trm_name_finder *self, const char *words, size_t bytes);

/* Whether `path` belongs to the system, whose files differ from host to host. Those are never found. */
bool trm_name_finder_skips(const trm_name_finder *self, const char *path);

#endif
