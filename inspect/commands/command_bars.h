/* Lays out the results of commands as the bars of a timeline.
 *
 * A result names only its host, so a command takes a lane there that was free at its start. With
 * many commands, a bar stands for several that follow each other. */
#ifndef TRM_INSPECT_COMMAND_BARS_H
#define TRM_INSPECT_COMMAND_BARS_H

#include "jobs/queue/queue_entry.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

typedef struct trm_command_bar {
    uint64_t from_ms, to_ms;
    uint64_t id; /* the submission and number of its first command */
    uint32_t number;
    uint32_t rank, lane;
    uint32_t commands, failed;
} trm_command_bar;

/* Set `total`, and zero the rest. */
typedef struct trm_command_bars {
    uint64_t total; /* commands that will be added, at most */
    TRM_VEC(trm_command_bar) bars;
    trm_int_map last; /* private: each lane's last bar */
} trm_command_bars;

/* Adds a result, about in the order in which they have ended. `rank` stands for its host. Returns false if
 * out of memory. */
bool trm_command_bars_add(trm_command_bars *self, uint32_t rank, const trm_queue_result *result);
void trm_command_bars_close(trm_command_bars *self);

#endif
