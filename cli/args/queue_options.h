/* The table of the options of `submit`, `serve`, `queue`, `wait`, `cancel`, `repair` and `clean`. `submit`
 * also takes rows of farm_options.h, and `serve` rows of options.h. */
#ifndef TRM_CLI_ARGS_QUEUE_OPTIONS_H
#define TRM_CLI_ARGS_QUEUE_OPTIONS_H

#include "cli/args/arguments.h"
#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/array.h"
#include "runtime/base/bytes.h"

/* Zero it to begin. Strings point into argv, and are NULL if the option is not given. */
typedef struct trm_queue_arguments {
    const char *queue; /* NULL: TRIREME_QUEUE */
    trm_u64_vec ids;

    /* submit */
    const char *priority, *cores, *memory, *gpus, *takes, *restarts, *once, *name, *environment, *limits;
    trm_writer after; /* as in a request */
    uint64_t again_id;
    trm_warning_policy warnings;
    bool is_literal, waits, help;

    /* serve */
    const char *idle, *jobs;

    /* queue, wait and cancel */
    const char *results;
    bool all, json, word, failed, null, follows, prints;

    /* clean */
    const char *older_than;
} trm_queue_arguments;

/* Its target is a trm_queue_arguments, and its operands are IDs. */
const trm_syntax *trm_queue_options_syntax(void);

/* argv[0] is the command's name. Errors: TRM_EUSAGE, TRM_ENOMEM. Close `self` in any case. */
trm_status trm_queue_arguments_read(trm_queue_arguments *self, trm_option_scope command, int argc,
                                    char **argv, trm_err *err);
void trm_queue_arguments_close(trm_queue_arguments *self);

#endif
