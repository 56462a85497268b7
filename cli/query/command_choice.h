/* What the commands that inspect are pointed at: a directory, and with --command some commands in it. */
#ifndef TRM_CLI_QUERY_COMMAND_CHOICE_H
#define TRM_CLI_QUERY_COMMAND_CHOICE_H

#include "cli/args/arguments.h"
#include "inspect/commands/command_label.h"
#include "inspect/commands/command_states.h"

/* As trm_syntax_parse_one, for a directory that defaults to TRIREME_QUEUE. */
bool trm_query_parse(const trm_syntax *syntax, void *target, const char **dir, int argc, char **argv);

/* Zero it to begin. */
typedef struct trm_command_choice {
    trm_queue_view view;
    trm_command_states states;
    uint32_t first, count; /* by their numbers, from 0 */
    bool omits_id;         /* it is a farm's latest submission */
} trm_command_choice;

/* Opens the queue or farm in `dir`, and the submission that `text` names. TRM_EUSAGE: `text` names no
 * command. Close `self` in any case. */
trm_status trm_command_choice_open(trm_command_choice *self, const char *dir, const char *text, trm_err *err);
/* Returns `out`, the name that --command takes for this number. */
const char *trm_command_choice_label(const trm_command_choice *self, char out[TRM_COMMAND_LABEL_BYTES],
                                     uint32_t number);
/* Also prints any error, and returns the exit status. */
int trm_command_choice_close(trm_command_choice *self, trm_status status, const trm_err *err);

#endif
