/* What a farm's commands need of their shell, and which values that shell might run as code. */
#ifndef TRM_CLI_FARM_FARM_SHELL_H
#define TRM_CLI_FARM_FARM_SHELL_H

#include "cli/lists/farm_pieces.h"

typedef struct trm_farm_shell {
    const char *named;   /* the shell in the commands' words; NULL: the default */
    bool needed;         /* false: the commands are executed directly */
    bool has_brace_list; /* as a{1,2}, outside quotes */

    /* Private. */
    bool is_bash;
    bool evaluates;            /* the command may take a value for a number or for a variable's name */
    bool has_subscript;        /* in its own text */
    const char *expands_again; /* where it may expand a value, and the remedy; NULL: nowhere */
    bool passes_code;          /* a value is part of the script of `sh -c` */
} trm_farm_shell;

/* Sets `named`. */
void trm_farm_shell_init(trm_farm_shell *self, const trm_farm_options *options);

/* Sets the rest. TRM_ENOMEM. */
trm_status trm_farm_shell_choose(trm_farm_shell *self, const trm_farm_pieces *pieces,
                                 const trm_farm_values *values, trm_err *err);

/* What the values of one command have in them. It begins as zeros. */
typedef struct trm_farm_risk {
    trm_span subscript;    /* a value like a[$x] */
    trm_span substitution; /* one like $(x) */
    trm_span completion;   /* one like (x), which may follow another's $ */
    trm_span expandable;   /* one that an expansion may change */
    trm_span code;         /* one with shell syntax */
    bool bracket, ends_with_dollar, names_variable;
} trm_farm_risk;

void trm_farm_risk_add(trm_farm_risk *self, trm_span value);
/* TRM_EUSAGE: the shell might run or change a value of the command `number`, from 0. */
trm_status trm_farm_shell_check(const trm_farm_shell *self, const trm_farm_risk *risk, uint64_t number,
                                trm_err *err);

#endif
