/* What a queue's log says of its commands: sums, those that stand out, and each result for a visitor. Memory
 * does not grow with their number. */
#ifndef TRM_INSPECT_COMMAND_SUMS_H
#define TRM_INSPECT_COMMAND_SUMS_H

#include "inspect/commands/attempt_sums.h"
#include "inspect/commands/queue_view.h"

#define TRM_COMMANDS_NAMED_MAX 15u

typedef struct trm_named_command {
    trm_queue_ref ref; /* 0: unused */
    uint64_t began_ms, took_ms;
    char text[120], where[96];
} trm_named_command;

/* Zero it, and open `view`. */
typedef struct trm_commands {
    trm_queue_view view;
    uint64_t submission;            /* the only submission that counts, as in a farm; 0: all do */
    uint64_t run_ms;                /* when that was submitted */
    uint64_t earlier;               /* commands whose results the submission has taken over */
    uint64_t total;                 /* of a submission, with the earlier ones; else those that have ended */
    uint64_t done, failed, took_ms; /* without the earlier ones */
    char failure[TRM_COMMANDS_NAMED_MAX][200];         /* the first ones */
    trm_named_command longest[TRM_COMMANDS_NAMED_MAX]; /* longest first */
    trm_named_command running[TRM_COMMANDS_NAMED_MAX]; /* the same, counted from their claims */
    trm_attempt_sums attempts;
} trm_commands;

/* Opens the view on the latest submission of the farm in `output`. TRM_ELOST: there is none. Close the view
 * in any case. */
trm_status trm_commands_open_farm(trm_commands *self, const char *output, trm_err *err);
/* Opens it on a whole queue, with the rows that a report shows. */
trm_status trm_commands_open_queue(trm_commands *self, const char *path, trm_err *err);

/* Whether a submission counts. */
bool trm_commands_include(const trm_commands *self, uint64_t id);
/* Writes a command's text, or "?" if its list is missing or damaged. */
void trm_commands_name(const trm_commands *self, trm_queue_ref ref, char *out, size_t out_bytes);

/* `by` has run the command. Returns false if out of memory. */
typedef bool trm_commands_visitor(void *context, const trm_queue_result *result, const trm_queue_profile *by);

/* Replays the log as far as the view has it, and fills `self`. Returns the errors of jobs/queue. */
trm_status trm_commands_read(trm_commands *self, trm_commands_visitor *visit, void *context, trm_err *err);

#endif
