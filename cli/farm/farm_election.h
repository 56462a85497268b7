/* Decides which allocation is a farm's output writer. These functions read no clock and no file; farm_join.c
 * observes for them, and acts on their answers.
 *
 *     the writer's state   the output's lock   a free lock means its death
 *     starting             not taken yet       TRM_FARM_STARTING_MS after its last entry
 *     running commands     held                at once
 *     concluding           held, then freed    TRM_FARM_CONCLUDING_MS after the lock was first seen free
 *
 * A suspended writer is silent, but keeps the lock, even if other allocations have evicted it. */
#ifndef TRM_CLI_FARM_FARM_ELECTION_H
#define TRM_CLI_FARM_FARM_ELECTION_H

#include "jobs/queue/queue_salvage.h"

#define TRM_FARM_STARTING_MS 60000u
#define TRM_FARM_CONCLUDING_MS 5000u

/* Returns the output writer, or NULL. The pointer is valid until the table changes. */
const trm_queue_allocation *trm_farm_writer_of(const trm_queue_table *table);

typedef struct trm_farm_writer_signs {
    trm_queue_life life; /* of its launcher */
    bool is_locked;      /* some process holds the output */
    uint64_t wall_ms;
    uint64_t doubted_ms; /* the time since the first TRM_FARM_WRITER_IN_DOUBT; 0 before that */
} trm_farm_writer_signs;

typedef enum trm_farm_writer_verdict {
    TRM_FARM_WRITER_HOLDS,    /* evict nobody, however long the silence */
    TRM_FARM_WRITER_UNPROVEN, /* the free lock proves nothing: the queue's usual rules for eviction apply */
    TRM_FARM_WRITER_IN_DOUBT, /* about to leave, or dead: look again */
    TRM_FARM_WRITER_LOST      /* evict the writer */
} trm_farm_writer_verdict;

/* The table must have a writer. */
trm_farm_writer_verdict trm_farm_judge_writer(const trm_queue_table *table, trm_farm_writer_signs signs);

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
