/* The states and attempts of a range of a submission's commands.
 *
 *     open ─▶ select a range ─▶ update: the log's new entries, then the holders' journals ─▶ get …
 *                                  ▲──────── the caller refreshes the view ───────────────────┘
 *
 * The errors are those of jobs/queue. A purged pack only leaves states unknown. */
#ifndef TRM_INSPECT_COMMAND_STATES_H
#define TRM_INSPECT_COMMAND_STATES_H

#include "inspect/commands/queue_view.h"
#include "jobs/queue/queue_list.h"
#include "runtime/base/array.h"

#define TRM_COMMAND_STATES_MAX (1u << 19) /* in a range */

typedef struct trm_command_state {
    trm_queue_command command;
    const char *name; /* waiting, queued, starting, running, stopping, done, failed, cancelled or unknown */
    bool has_ended;
    const trm_queue_result *attempt; /* oldest first; any result is the last */
    size_t attempts;
} trm_command_state;

/* Zero it to begin. */
typedef struct trm_command_states {
    trm_queue_summary is;
    trm_queue_list list;
    uint64_t journals_searched; /* by the last update */

    /* Private. */
    const trm_queue_view *view;
    uint64_t next_entry;
    uint32_t first;
    bool lacks_history;
    TRM_VEC(struct trm_command_slot) slots;
    trm_writer records;
    TRM_VEC(trm_queue_result) attempts;
    trm_int_map slot_of; /* trm_queue_ref → its index, plus 1 */
} trm_command_states;

/* Borrows `view`. TRM_EUSAGE: there is no such submission. Close `self` in any case. */
trm_status trm_command_states_open(trm_command_states *self, const trm_queue_view *view, uint64_t id,
                                   trm_err *err);
void trm_command_states_close(trm_command_states *self);
/* Chooses commands of the list by their numbers, from 0, and updates them. */
trm_status trm_command_states_select(trm_command_states *self, uint32_t first, uint32_t count, trm_err *err);
/* Catches up with the view. */
trm_status trm_command_states_update(trm_command_states *self, trm_err *err);
/* *out is valid until the next call. */
trm_status trm_command_states_get(trm_command_states *self, trm_command_state *out, uint32_t number,
                                  trm_err *err);

#endif
