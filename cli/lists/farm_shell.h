/* What a farm's commands need of their shell, and which values that shell might run as code.
 *
 * Where /bin/sh is not bash, bash stands in for it if the commands would otherwise go wrong. Their words
 * still name /bin/sh, so their saved results do not depend on this choice. */
#ifndef TRM_CLI_FARM_FARM_SHELL_H
#define TRM_CLI_FARM_FARM_SHELL_H

#include "cli/lists/farm_pieces.h"

typedef struct trm_farm_shell {
    const char *named; /* the shell in the commands' words; NULL: the default */
    bool needed;       /* false: the commands are executed directly */
    bool bash_stands_in;
    bool for_syntax; /* it does so for the commands' own text, not only for backslashes in values */
    bool xpg_echo;   /* it does so with an echo that replaces escapes */
    char warning[320], echo_warning[256]; /* "": none */

    /* Private. */
    bool is_bash;
    bool evaluates;            /* the command may take a value for a number or for a variable's name */
    bool has_subscript;        /* in its own text */
    const char *expands_again; /* where it may expand a value, and the remedy; NULL: nowhere */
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
    trm_span expandable;   /* one that an expansion may change */
    bool bracket, ends_with_dollar, names_variable;
} trm_farm_risk;

void trm_farm_risk_add(trm_farm_risk *self, trm_span value);
/* TRM_EUSAGE: the shell might run or change a value of the command `number`, from 0. */
trm_status trm_farm_shell_check(const trm_farm_shell *self, const trm_farm_risk *risk, uint64_t number,
                                trm_err *err);

#endif
