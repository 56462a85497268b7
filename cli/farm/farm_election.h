/* Decides which allocation is a farm's output writer. These functions read no clock and no file; farm_join.c
 * observes for them, and acts on their answers.
 *
 * With TRM_OWNER_UNPROVEN, the queue's usual rules for eviction apply. A writer keeps the lock even if other
 * allocations have evicted it. */
#ifndef TRM_CLI_FARM_FARM_ELECTION_H
#define TRM_CLI_FARM_FARM_ELECTION_H

#include "cli/run/owner_election.h"
#include "jobs/queue/queue_salvage.h"

#define TRM_FARM_STARTING_MS 60000u /* after its last entry, a start is overdue */

/* Returns the output writer, or NULL. The pointer is valid until the table changes. */
const trm_queue_allocation *trm_farm_writer_of(const trm_queue_table *table);

typedef struct trm_farm_writer_signs {
    trm_queue_life life; /* of its launcher */
    bool is_locked;      /* some process holds the output */
    uint64_t wall_ms;
    uint64_t doubted_ms; /* the time since the first TRM_OWNER_IN_DOUBT; 0 before that */
} trm_farm_writer_signs;

/* The table must have a writer. */
trm_owner_verdict trm_farm_judge_writer(const trm_queue_table *table, trm_farm_writer_signs signs);

typedef enum trm_farm_role {
    TRM_FARM_AWAIT_OUTPUT, /* only wait */
    TRM_FARM_AWAIT_START,  /* join, and wait for the writer's first command */
    TRM_FARM_SERVE,        /* join, and run commands */
    TRM_FARM_WRITE         /* join as the output writer */
} trm_farm_role;

/* What a process that is not the writer does next for the submission `latest`. `is_locked` matters only if
 * the table has no writer. */
trm_farm_role trm_farm_choose_role(const trm_queue_table *table, const trm_queue_summary *latest,
                                   bool is_locked);

#endif
