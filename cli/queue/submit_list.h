/* The commands of a `trireme submit`. With a list they are those of `trireme each`. Without one, several
 * words are executed as they are, and a single word is a line for the shell. */
#ifndef TRM_CLI_QUEUE_SUBMIT_LIST_H
#define TRM_CLI_QUEUE_SUBMIT_LIST_H

#include "cli/lists/farm_template.h"

/* Zero it, and read `options`. */
typedef struct trm_submit_list {
    trm_farm_options options;
    trm_farm_values values;
    trm_farm_template template;
    trm_writer text;  /* for people, with a zero byte */
    trm_writer words; /* not empty: the one command is these */
} trm_submit_list;

/* `is_literal`: no word is a placeholder or begins a list. `needs_values`: an option refers to a column.
 * TRM_EUSAGE also if there is no command. */
trm_status trm_submit_list_read(trm_submit_list *self, int argc, char **argv, bool is_literal,
                                bool needs_values, trm_err *err);
/* The strings of *out are valid until the next call. */
trm_status trm_submit_list_get(trm_submit_list *self, uint32_t number, trm_queue_command *out, trm_err *err);
trm_status trm_submit_list_print(trm_submit_list *self, trm_err *err);
void trm_submit_list_close(trm_submit_list *self);

#endif
