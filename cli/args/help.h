/* What `trireme COMMAND --help` prints. The man pages are made from it (docs/man1.awk), and completion reads
 * it, so there is no other list of commands and options. */
#ifndef TRM_CLI_ARGS_HELP_H
#define TRM_CLI_ARGS_HELP_H

#include <stdbool.h>

/* Prints the help for `command` ("run", "status" …) to standard output; if NULL, the help for `trireme`
 * itself, without its command list. `brief`: only its examples, and one line per option. Returns false if
 * there is no such command. */
bool trm_help_print(const char *command, bool brief);

#endif
