/* What the commands of a queue share. */
#ifndef TRM_CLI_QUEUE_QUEUE_ARGUMENTS_H
#define TRM_CLI_QUEUE_QUEUE_ARGUMENTS_H

#include "cli/args/arguments.h"
#include "jobs/model/exit_code.h"
#include "jobs/queue/queue_dir.h"

/* The first member of each command's options. */
typedef struct trm_queue_arguments {
    const char *queue; /* NULL: TRIREME_QUEUE */
    trm_writer ids;    /* uint64_t */
} trm_queue_arguments;

/* The queue's directory as the user has named it; NULL if not at all. */
const char *trm_queue_arguments_path(const trm_queue_arguments *self);

#define TRM_QUEUE_OPTION                                                                                     \
    {                                                                                                        \
        0, "queue", "DIR", trm_option_string, offsetof(trm_queue_arguments, queue), 0, 0, NULL               \
    }

/* Adds the IDs in `text`, between commas or blanks, to `out`. TRM_EUSAGE, TRM_ENOMEM. */
trm_status trm_queue_ids_read(trm_writer *out, const char *text, trm_err *err);
/* The take_operand of a trm_syntax. */
trm_status trm_queue_take_ids(void *arguments, const char *operand, trm_err *err);

/* Opens the queue. A command that `works` on it creates a missing one, and refuses that of a farm. */
trm_status trm_queue_arguments_open(const trm_queue_arguments *self, bool works, trm_queue_dir *out,
                                    trm_err *err);
/* Frees `self`, and returns the exit status: `code` with TRM_OK, or else that of `status`, after printing
 * `err`. */
int trm_queue_arguments_end(trm_queue_arguments *self, trm_status status, int code, const trm_err *err);

#endif
