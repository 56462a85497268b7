/* ((…)) is arithmetic for bash, but a command in two subshells for other shells. */
#ifndef TRM_CLI_LISTS_FARM_ARITHMETIC_H
#define TRM_CLI_LISTS_FARM_ARITHMETIC_H

#include <stdbool.h>

/* Whether the text after (( is arithmetic: it names no program first, no option or path second, and has an
 * operator between any two operands. A value stands in it as the byte `mark`. Searches PATH. */
bool trm_farm_is_arithmetic(const char *text, char mark);

#endif
