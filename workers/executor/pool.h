/* The pool of a rank: a supervisor process that never touches MPI, and the executors
 * that it forks, each bound to a core. User code runs in executors and nowhere else.
 *
 *     rank ──(orders: one seqpacket pair per executor)──────────────────────▶ executor 0 … n-1
 *       │ ◀──(reports: one shared-memory ring per executor, one eventfd for all)───┤
 *       └───(seqpacket pair)── supervisor ── forks, binds, limits, times, reaps ───┘
 *     board, in the same shared memory: generation, task, progress, end of stderr
 *
 * Reports are in shared memory, so they survive their executor and never wait for the next task; see
 * board.h. The supervisor reaps a dead executor and tells the rank (DIED, with signal or status, peak
 * memory and the end of stderr). The rank drains that executor's ring to learn exactly which orders
 * finished, which one was running and which had not started. Only then does it request a replacement:
 *
 *     supervisor ── DIED ──▶ rank: reads the ring, makes it empty ── RESPAWN ──▶ supervisor
 *
 * Orders carry the executor's generation too. When the rank dies the supervisor sees the
 * end of its socket, ends the executors, removes the scratch directory and goes; when the
 * supervisor dies its executors die with it (PR_SET_PDEATHSIG). No process is left behind,
 * nor is one that a kernel forked in its executor's process group.
 */
#ifndef TRM_WORKERS_POOL_H
#define TRM_WORKERS_POOL_H

#include "jobs/model/metadata.h"
#include "jobs/model/spec.h"
#include "jobs/protocol/wire.h"
#include "runtime/base/status.h"
#include "runtime/host/team.h"

typedef struct trm_pool trm_pool;

#define TRM_POOL_QUEUE_MAX 256u /* outstanding orders per executor */

typedef enum trm_pool_event_kind {
    TRM_POOL_READY = 1, /* an executor is up; the first one carries the metadata */
    /* the executor reported an attempt's end; on failure the text is one error line, then the printed
     * output */
    TRM_POOL_REPORT,
    TRM_POOL_DIED /* an executor died; `lost` lists its outstanding orders */
} trm_pool_event_kind;

typedef struct trm_pool_event {
    trm_pool_event_kind kind;
    uint32_t executor;
    /* READY: TRM_EJOB or similar if the kernel cannot be loaded (the executor then takes no orders). DIED:
     * TRM_EKERNEL, TRM_ETIMEOUT, TRM_ELIMIT, TRM_OK if it has retired, or TRM_EPEER if the supervisor is gone
     * and there will be no replacement */
    trm_status status;
    trm_err err;                  /* one-line reason (READY, DIED, a failed REPORT) */
    const trm_metadata *metadata; /* READY, TRM_OK */
    trm_needs capacity;           /* likewise: what the pool has for the commands of a queue */
    trm_report report;            /* REPORT; its texts are valid until the next call */
    /* DIED: `lost` holds the outstanding orders. If `running`, lost[0] was running; the others had not
     * started and cost no attempt. */
    bool running;
    bool cancelled;  /* killed by trm_pool_cancel, not by a task's fault */
    uint32_t record; /* the running order's current record, as in a report */
    const trm_order *lost;
    unsigned lost_count;
    const char *last_words;         /* tail of its standard error, may be "" */
    bool is_inconclusive;           /* DIED: run lost[0] again in the replacement instead of reporting it */
    bool ran_after_others;          /* DIED: as in the report of lost[0] */
    bool has_advanced, would_write; /* likewise */
} trm_pool_event;

/* Forks the supervisor and the executors. Call it before MPI_Init and before starting any thread. `rank_hint`
 * is used only for labels (-1: unknown). Uses the cores that this process may run on. `spec` must outlive the
 * pool. Leaves nothing behind on failure. */
trm_status trm_pool_start(trm_pool **out, const trm_spec *spec, int rank_hint, trm_err *err);

/* The same, and forms `team`. A patron gets the executors of all members. Those of a lender
 * start only with trm_pool_wake. */
trm_status trm_pool_start_in_team(trm_pool **out, const trm_spec *spec, int rank_hint, trm_team *team,
                                  trm_err *err);
/* Starts the first `count` executors, unless they have been. A wide pool of a bundled job begins with only a
 * few. */
void trm_pool_wake(trm_pool *self, unsigned count);

unsigned trm_pool_executors(const trm_pool *self);
/* The result belongs to the pool. */
const struct trm_topology *trm_pool_topology(const trm_pool *self);
uint64_t trm_pool_executor_memory_bytes(const trm_pool *self);
/* Text that maps the rank and its executors to cores and NUMA nodes, one per line. */
const char *trm_pool_bindings(const trm_pool *self);
/* The rank's private scratch directory, which contains the run store. trm_pool_start creates it (0700, random
 * name). The rank or the supervisor, whichever exits last, removes it unless trm_pool_keep_scratch(true) was
 * called. */
const char *trm_pool_scratch(const trm_pool *self);
void trm_pool_keep_scratch(trm_pool *self, bool keep);
/* Registers a file that the rank normally removes at exit. It is removed once the rank is gone, even after
 * trm_pool_stop. Call at most once. */
void trm_pool_leaves(trm_pool *self, const char *path);
/* The directory of this rank's runs, inside its scratch directory. It exists from the start. */
const char *trm_pool_run_store(const trm_pool *self);
struct trm_run_pool *trm_pool_runs(const trm_pool *self); /* the memory of that store, or NULL */
struct trm_shared_lists *trm_pool_lists(const trm_pool *self);

/* Stores the SETUP data for the executors: the plan, the split points and the epoch. Every executor,
 * including replacements, receives it before its first order. Call it again when split points exist or a
 * driver has added stages. An executor that cannot read the plan or split points fails its attempts with the
 * reason. After TRM_ENOMEM the pool accepts no orders until this is called again. */
/* The pool reads the stages and calls of `setup` until the next call; they may grow meanwhile. */
trm_status trm_pool_setup(trm_pool *self, const trm_setup *setup, uint64_t epoch);
/* Call when the lists of that setup have grown. Each executor gets them before its next orders. */
void trm_pool_update(trm_pool *self);

/* Sends `count` orders (at most TRM_POOL_QUEUE_MAX) to one executor, all or none; it runs them in order. A
 * reduce order needs its list of input files (reduce_inputs.h). Returns TRM_AGAIN if they do not all fit in
 * its queue, or if READY or the setup is still missing. */
trm_status trm_pool_submit(trm_pool *self, uint32_t executor, const trm_order *orders, unsigned count);
unsigned trm_pool_queued(const trm_pool *self, uint32_t executor);
/* Kills the executor that is running the order or will run it next. The pool reports DIED as usual and
 * replaces the executor, which may have moved on to another order by then. Returns false and does nothing if
 * the order is not first in a queue. */
bool trm_pool_cancel(trm_pool *self, const trm_order *order);
/* Cancels an executor's command without time to clean up. */
void trm_pool_displace(trm_pool *self, unsigned executor);
/* Lets commands run until then, by trm_clock_now_ns (command_guard.h). */
void trm_pool_lease(trm_pool *self, uint64_t until_ns);

/* Gets the next event. TRM_AGAIN: there is none. TRM_EPEER: the supervisor is gone, all executors were
 * reported as DIED, and no more events will come. */
trm_status trm_pool_next(trm_pool *self, trm_pool_event *out);
/* Gets the descriptors that the control loop polls for events. Returns their number. */
unsigned trm_pool_fds(const trm_pool *self, int *out, unsigned max);
/* Bytes and records read by running attempts so far, from the board. */
void trm_pool_progress(const trm_pool *self, uint64_t *bytes_in, uint64_t *records_in, uint32_t *running);
/* Gets the executor's running attempt and its age; `now_ns` is from trm_clock_now_ns. Returns false if the
 * executor is idle. */
bool trm_pool_begun(const trm_pool *self, uint32_t executor, uint64_t now_ns, trm_begun *out);
/* Returns the memory that the rank shares with the executor (board.h); NULL if it has none. */
struct trm_channel *trm_pool_channel(const trm_pool *self, uint32_t executor);

/* Tells each executor its share of the rank's measured link to other hosts, for --compress auto. */
void trm_pool_set_link(trm_pool *self, uint64_t bytes_s);
/* Whether an attempt or a setup is in a file call that `observer` considers hung. If so, describes it in
 * *out. A setup has the executor's next task, or UINT32_MAX. */
bool trm_pool_blocked(const trm_pool *self, const trm_file_observer *observer, trm_blocked *out);

/* Tells each executor that has run user code to exit after its orders, without a replacement. Call it until
 * it returns true: all of those that are idle have ended. Sets *trouble if the exit handlers of any executor
 * have failed so far. Does not block. */
bool trm_pool_retire(trm_pool *self, trm_err *trouble);

/* Ends executors and supervisor (SIGTERM, then SIGKILL after `grace_ms`), reaps, removes
 * scratch unless kept, frees. Safe in every state. */
void trm_pool_stop(trm_pool *self, uint64_t grace_ms);

#endif
