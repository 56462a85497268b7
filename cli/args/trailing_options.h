/* Whose options follow a command of one word, as in `each ./convert -q -o out`: Trireme's or the program's.
 */
#ifndef TRM_CLI_ARGS_TRAILING_OPTIONS_H
#define TRM_CLI_ARGS_TRAILING_OPTIONS_H

#include "cli/args/arguments.h"

/* Whether the option may be Trireme's there. `last` is its last word, and `mark` stands for {}. */
bool trm_option_may_trail(const trm_option *option, const char *last, const char *mark);

#endif
