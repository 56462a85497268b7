/* What a farm's commands need of their shell, and which values that shell might run as code.
 *
 * Where /bin/sh is not bash, bash stands in for it if the commands would otherwise go wrong. Their words
 * still name /bin/sh, so their saved results do not depend on this choice. */
#ifndef TRM_CLI_FARM_FARM_SHELL_H
#define TRM_CLI_FARM_FARM_SHELL_H

#include "cli/farm/farm_pieces.h"

typedef struct trm_farm_shell {
    const char *named; /* the shell in the commands' words; NULL: the default */
    bool needed;       /* false: the commands are executed directly */
    bool bash_stands_in;
    char warning[320]; /* "": none */

    /* Private. */
    bool is_bash;
    bool evaluates;     /* the command may take a value for a number or for a variable's name */
    bool has_subscript; /* in its own text */
} trm_farm_shell;

/* Sets `named`, and returns whether to read the command as an `extended` shell does (shell_reader). */
bool trm_farm_shell_init(trm_farm_shell *self, const trm_farm_options *options);

/* Sets the rest. TRM_EUSAGE: the shell would change a value; TRM_ENOMEM. */
trm_status trm_farm_shell_choose(trm_farm_shell *self, const trm_farm_pieces *pieces,
                                 const trm_farm_values *values, trm_err *err);

/* What the values of one command have in them. It begins as zeros. */
typedef struct trm_farm_risk {
    trm_span subscript;    /* a value like a[$x] */
    trm_span substitution; /* one like $(x) */
    trm_span completion;   /* one like (x), which may follow another's $ */
    bool bracket, ends_with_dollar, names_variable;
} trm_farm_risk;

void trm_farm_risk_add(trm_farm_risk *self, trm_span value);
/* Returns a value that the shell might run; its `at` is NULL if there is none. */
trm_span trm_farm_shell_might_run(const trm_farm_shell *self, const trm_farm_risk *risk);

#endif
