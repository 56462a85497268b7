/* A farm's command with its placeholders, and what it becomes for the values of one row.
 *
 * A value never becomes shell code. A command without shell syntax is executed directly. Any other becomes a
 * script that refers to the values through variables, and gets them as arguments. */
#ifndef TRM_CLI_FARM_FARM_TEMPLATE_H
#define TRM_CLI_FARM_FARM_TEMPLATE_H

#include "cli/lists/farm_shell.h"
#include "jobs/queue/queue_list.h"

typedef struct trm_farm_template {
    const trm_farm_values *values;
    trm_farm_pieces pieces;
    trm_farm_shell shell;

    /* Private. */
    bool names_empty; /* under --results, the empty value needs a directory of its own */
    trm_farm_row row;
    trm_writer text, words, script, arguments, rest;
} trm_farm_template;

/* Borrows `values`. TRM_EUSAGE: a placeholder or a value cannot be used; TRM_ENOMEM. Close `self` even after
 * a failure.
 */
trm_status trm_farm_template_init(trm_farm_template *self, const trm_farm_values *values, trm_err *err);
void trm_farm_template_close(trm_farm_template *self);

/* Sets the strings of `out` for the command `number`, from 0; they are valid until the next call. With
 * `quoted`, out->text can be given to a shell. Errors: TRM_EUSAGE for a value that cannot be used;
 * TRM_ENOMEM. */
trm_status trm_farm_template_expand(trm_farm_template *self, uint64_t number, bool quoted,
                                    trm_queue_command *out, trm_err *err);

/* Gives the named warnings about the lists, the placeholders and the shell. */
void trm_farm_template_warn(const trm_farm_template *self);
/* Prints all commands, for --dry-run. */
trm_status trm_farm_template_print(trm_farm_template *self, trm_err *err);

#endif
