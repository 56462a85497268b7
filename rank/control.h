/* A rank's part in the control plane: its messages, its copy of the log, the current leader, and whether
 * the job has ended on this rank. System dependencies (MPI, processes, signals, the clock) are in rank.c,
 * so a simulator can run many instances in one process.
 *
 *     messages ─┬─▶ node          the log
 *               ├─▶ coordinator   on one rank, until the launch has begun
 *               ├─▶ leader        while this rank leads
 *               └─▶ worker        through a function table
 *
 * Single-threaded. node.h, coordinator.h and leader.h document which calls block. */
#ifndef TRM_RANK_CONTROL_H
#define TRM_RANK_CONTROL_H

#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "scheduler/master/master.h"
#include "rank/node.h"
#include "rank/platform.h"

#define TRM_LOOP_MESSAGES_MAX 256u /* messages received per loop iteration */

typedef struct trm_control trm_control;

/* This rank's worker. The functions match those in workers/worker/worker.h. */
typedef struct trm_control_worker {
    void (*receive)(void *worker, uint32_t from, const trm_wire_header *header, trm_reader *body,
                    uint64_t now_ns);
    bool (*step)(void *worker, uint64_t now_ns, uint64_t *wake_ns);
    void (*set_master)(void *worker, uint32_t master, uint64_t epoch, uint64_t term);
    void (*leave)(void *worker, const trm_end *end);
    bool (*ended)(void *worker, trm_end *end);
} trm_control_worker;

typedef struct trm_control_config {
    const trm_spec *spec;
    const trm_platform *platform;
    const trm_control_worker *worker_ops;
    void *worker;
    /* Reports this rank's neighbours from BEGIN: first those known before the launch begins, later all of
     * them. */
    void (*meet)(void *context, const trm_begin *begin);
    void *context;
} trm_control_config;

/* Borrows what config points to. TRM_ENOMEM. */
trm_status trm_control_create(trm_control **out, const trm_control_config *config, trm_err *err);
/* Does not destroy the worker, which the caller owns. Accepts NULL. */
void trm_control_destroy(trm_control *self);

/* Runs one iteration of the control loop. Returns whether it did any work; if not, the loop may sleep. Lowers
 * *wake_ns to the deadline for the next call. */
bool trm_control_turn(trm_control *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns);
/* Reports that a rank's process has definitely died. */
void trm_control_rank_dead(trm_control *self, uint32_t rank, uint64_t now_ns);
/* Reports that a rank is suspected dead. The leader declares it lost after five missed heartbeats. */
void trm_control_rank_doubted(trm_control *self, uint32_t rank, uint64_t now_ns);
/* Reports that this rank received a signal (drain.h). */
void trm_control_interrupt(trm_control *self, uint64_t now_ns);
/* A descriptor that polls readable when the log has pending work; -1 if there is none. */
int trm_control_fd(const trm_control *self);
/* Whether the job is over here; `end` says how. */
bool trm_control_is_over(const trm_control *self, trm_end *end);
/* Once the job is over here with `end`: whether this rank knows the outcome of the whole job and should
 * report it. */
bool trm_control_knows_end(const trm_control *self, const trm_end *end);
/* The number of malformed messages. */
uint64_t trm_control_dropped(const trm_control *self);

/* For observers: this rank's log node and its master (NULL if it has none). */
const trm_node *trm_control_node(const trm_control *self);
const trm_master *trm_control_master(const trm_control *self);

/* Joins the launch as after a BEGIN from its coordinator. */
void trm_control_begin(trm_control *self, uint64_t epoch, const trm_begin *begin, uint64_t now_ns);

#endif
