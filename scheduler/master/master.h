/* The master: a function of (job table, soft state of the workers, time) to (orders,
 * commands). Runs on the rank that leads the replicated log; part of the control loop:
 * one thread, no I/O but through what it is given.
 *
 *   HELLO, RESYNC, REPORT … → soft state ┐
 *                                        ├→ pick → ORDER
 *   committed commands → job table ──────┘
 *   REPORT(prepared) → COMMIT command → log → applied → publish (rename) → …
 *   all parts in place → manifest → FINISH command → log → END
 *
 * A master may take over from one that died or was cut off. All earlier decisions are in the table, and
 * ranks report the attempts they still hold: running ones continue, and finished ones are reported again.
 * The master assigns no other task until every rank that may be alive has reported, or TAKEOVER_MS have
 * passed. A job that is cut by records waits until such a rank is lost. Attempt numbers are never reused:
 * trm_table_first_attempt.
 *
 * Each module defines its limits and timeouts as named constants in its own file. */
#ifndef TRM_SCHEDULER_MASTER_MASTER_H
#define TRM_SCHEDULER_MASTER_MASTER_H

#include "jobs/model/spec.h"
#include "jobs/table/table.h"
#include "jobs/protocol/wire.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"
#include "scheduler/state/replica.h"
#include "scheduler/state/submission.h"

#define TRM_COMMIT_GATHER_US 2000u /* the usual commit_gather_us */

typedef struct trm_master trm_master;

/* Where frames go. `send` copies; TRM_AGAIN: try again on the next step. */
typedef struct trm_outbox {
    trm_status (*send)(void *context, uint32_t to, const void *frame, size_t len);
    void *context;
} trm_outbox;

typedef struct trm_master_config {
    const trm_spec *spec;
    const trm_submission *submission; /* the job; its plan is in the state directory */
    trm_fs *fs;
    /* runs file operations; NULL: they run inline. Work items may outlive the master, and spec and fs must
     * outlive them */
    trm_background *background;
    const char *transport_name;      /* for the status and the events; NULL: none */
    const uint64_t *longest_turn_ns; /* longest loop iteration, for the status; NULL: not measured */
    trm_replica *replica;            /* its log must be the leader; borrowed until trm_master_destroy */
    bool (*is_voter)(void *context, uint32_t rank); /* for the status; NULL: the leader is the only voter */
    void *is_voter_context;
    /* True if the log has other voters. A master that cannot continue then lets its rank decide what happens
     * to the job. Otherwise the master ends the job. */
    bool may_be_followed;
    uint32_t commit_gather_us; /* how long a commit may wait for others to share a sync of the log */
    trm_outbox outbox;
    uint32_t ranks;
    uint64_t epoch; /* of this launch; 0: one more than the last that is in the log */
    uint64_t mark;  /* jobs/model/identity/launch_mark.h */
    uint64_t seed;
    uint64_t wall_ms;        /* at creation; trm_master_step supplies later times */
    const uint32_t *patrons; /* by rank: the rank that it lends its cores to, or itself; NULL: none lends */
} trm_master_config;

/* The job's progress, for display. Cheap to query. */
typedef struct trm_stage_progress {
    uint32_t total, done, running; /* tasks; done: committed, and not known to be lost */
} trm_stage_progress;

#define TRM_PROGRESS_WORKING_MAX 8u
/* The tasks of one kind in one job or driver call. */
typedef struct trm_working {
    uint8_t kind; /* trm_stage_kind */
    uint8_t job;
    uint32_t call;    /* as in trm_stage */
    bool reads_input; /* reads all input files, so bytes_in shows its progress */
    trm_stage_progress is;
} trm_working;

typedef struct trm_progress {
    const char *phase; /* "starting", "scanning", "sampling", "mapping", "reducing", "sharing" (side data),
                          "deciding" (a driver), "publishing", "ending", "ended" */
    const char *job;   /* the job that the driver is running now; else NULL */
    uint32_t calls;    /* the driver's finished calls */
    const char *working_job;                /* that of working[0], if the program has several; else NULL */
    trm_stage_progress of[TRM_STAGE_KINDS]; /* sums per stage kind; with a driver, for its last calls */
    /* The work in progress, starting with the tasks of the current phase, if any. Entries that do not fit are
     * left out. */
    trm_working working[TRM_PROGRESS_WORKING_MAX];
    uint32_t working_count;
    uint32_t stages, stages_done;   /* a job's maps count as one; with a driver, stages so far */
    uint64_t bytes_in, bytes_total; /* read by maps, even running ones; input size (0: no input) */
    uint64_t records_in;
    uint64_t commands, commands_done, commands_failed, commands_running; /* of a farm */
    uint64_t attempts_failed; /* failures that counted, over all launches */
    uint64_t outputs_lost;    /* map outputs that needed recomputing, over all launches */
    uint64_t outputs_copied, outputs_copied_bytes; /* replicas made on a second host under this master */
    uint64_t copies_used;                          /* replicas used because the original was lost */
    uint64_t records_skipped;                      /* bad records found, over all launches */
    uint64_t speculated;                           /* speculative attempts started by this master */
    uint64_t speculated_won;                       /* speculative attempts that finished first */
    uint32_t ranks, ranks_alive;
    uint64_t epoch, term;
    uint64_t launch_ms; /* since this launch began, by the wall clock; 0 if that was set back */
    uint64_t failovers; /* leader changes within a launch, summed over all launches */
    uint64_t dropped;   /* frames and items that were ignored */
    bool has_driver, has_record_tasks;
    bool may_have_bad_record; /* the kernel has made a map task fail for good */
    bool is_stored;           /* its map tasks go into a store */
    bool has_saved_states;    /* with trm_save */
    uint32_t unsaved;         /* at the end: finished tasks whose output is needed, and only in scratch */
} trm_progress;

/* Creates a master and reads the log. Borrows everything that `config` points to. Afterwards, call
 * trm_master_rank_dead for each rank that is known to be dead.
 *
 * TRM_EOUTPUT: the log belongs to another job. TRM_ECORRUPT: the log or the saved split points are damaged.
 * TRM_EFENCED: a later launch owns the job. TRM_ENOMEM. On failure nothing has been written. */
trm_status trm_master_create(trm_master **out, const trm_master_config *config, trm_err *err);
void trm_master_destroy(trm_master *self); /* NULL is fine */
/* Handles a frame (HELLO, RESYNC, REPORT, LOST, RECOVERED, COPIED, PULSE, BYE) whose header is already
 * decoded. The caller must also pass in frames that arrived before the master was created. Drops and counts
 * invalid frames. */
void trm_master_receive(trm_master *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns);
/* Advances the log and the job. Returns whether it did anything, so that the loop knows whether it may sleep.
 * Lowers *wake_ns to the deadline for the next call. */
bool trm_master_step(trm_master *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns);
/* Whether another rank leads or should lead. If so, sets `why`; this master is then inactive, and the caller
 * must destroy it. If this rank is still the log's leader in the master's term, its log has failed. The rank
 * must then leave the Raft group, or the others would keep following it and wait for ever. */
bool trm_master_deposed(const trm_master *self, trm_err *why);
/* Whether this rank cannot continue as leader although its log is healthy, for example because its mount of
 * the output has failed. `end` gives the reason. The master then only keeps the log running, and its rank
 * hands leadership over. If no other rank can lead, trm_master_end_here ends the job with that reason. */
bool trm_master_is_unable(const trm_master *self, trm_end *end);
void trm_master_end_here(trm_master *self);
/* Reports that the rank's process has exited. Acts like a timeout, but is immediate and permanent. The caller
 * may still pass in reports that the rank sent earlier. */
void trm_master_rank_dead(trm_master *self, uint32_t rank);
/* Ends the job as interrupted, resumable: everything is flushed, END is sent. */
void trm_master_interrupt(trm_master *self, const char *why);
/* Whether the job is over, its final status is durable, and every live worker has sent BYE (or the wait has
 * timed out). Sets `end` as soon as trm_master_is_over(). */
bool trm_master_ended(const trm_master *self, trm_end *end);

/* Returns only trm_progress.phase, which is cheaper than trm_master_progress. */
const char *trm_master_phase(const trm_master *self);
void trm_master_progress(const trm_master *self, trm_progress *out);
/* The counters and the job's own totals, as committed so far. The totals stay valid while the master exists;
 * NULL: none yet. */
void trm_master_counters(const trm_master *self, trm_counters *out);
const trm_exact_total *trm_master_totals(const trm_master *self);
/* For the tests' invariants, and for status. */
/* Whether the rank has registered or is still expected, and is not known to be gone. */
bool trm_master_rank_lives(const trm_master *self, uint32_t rank);
/* Whether the job's end is decided and durable, so that the master only has to notify the ranks. */
bool trm_master_is_over(const trm_master *self);
const trm_table *trm_master_table(const trm_master *self);
uint64_t trm_master_epoch(const trm_master *self);

#endif
