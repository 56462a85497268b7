/* `each` and `test` pass their options on to the parser of `run`, which takes them all. These functions find
 * those that the command itself does not take. `words` has no command's name at its start. */
#ifndef TRM_CLI_ARGS_BORROWED_OPTIONS_H
#define TRM_CLI_ARGS_BORROWED_OPTIONS_H

#include "cli/args/arguments.h"

/* Returns TRM_EUSAGE for the first option that the command refuses. */
trm_status trm_borrowed_options_check(trm_option_scope command, const char *const *words, int count,
                                      trm_err *err);
/* Warns of each option that the command ignores. */
void trm_borrowed_options_warn(trm_option_scope command, const char *const *words, int count);

#endif
