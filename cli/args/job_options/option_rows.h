/* The rows of the table in options.h, in one file for each thing that an option can decide. Their target is a
 * trm_options. */
#ifndef TRM_CLI_ARGS_OPTION_ROWS_H
#define TRM_CLI_ARGS_OPTION_ROWS_H

#include "cli/args/arguments.h"
#include "jobs/protocol/launch_options.h"

typedef struct trm_option_rows {
    trm_option_kind kind;
    const trm_option *row;
    size_t count;
} trm_option_rows;

extern const trm_option_rows trm_result_rows, trm_launch_rows, trm_host_rows;

#define IN(field) offsetof(trm_options, field)
#define SPEC(field) offsetof(trm_options, spec.field)

/* The usual sets of commands. `test` starts no ranks, `serve` has no job, and `each` reads no input. */
#define OF_LAUNCHES .taken_by = TRM_IN_RUN | TRM_IN_EACH | TRM_IN_SERVE, .ignored_by = TRM_IN_TEST
#define OF_FULL_JOBS .taken_by = TRM_IN_RUN | TRM_IN_EACH, .ignored_by = TRM_IN_TEST
#define OF_KERNELS .taken_by = (TRM_IN_RUN | TRM_IN_TEST)

/* For a uint64_t of bytes, one of milliseconds, and a bool that is true for "off". */
trm_option_reader trm_option_size, trm_option_duration, trm_option_off;
/* For a string that the options own, and such an absolute path. They are freed and copied with the rest. */
trm_option_reader trm_option_text, trm_option_path;

#endif
