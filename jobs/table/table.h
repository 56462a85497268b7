/* The job table: the replicated state machine, identical on every replica.
 *
 * Only trm_table_apply changes it, with the log's commands in order. Applying does not depend on clocks,
 * pointers or randomness. Every replica ignores the same stale commands (an older epoch, a fenced attempt,
 * an already committed task).
 *
 *   a task:  PENDING ──COMMIT──▶ COMMITTED ──PUBLISHED──▶ PUBLISHED   (parts)
 *               ▲                    │
 *               └───────LOST─────────┘                                (runs)
 *
 * A task that writes a part or split points stays committed across launches. A run is useful only while it
 * is readable: it is `live` if it was committed or taken over in the current epoch. Lost output is
 * recomputed only if a needed stage with unfinished tasks reads it.
 *
 * Ranks delete the runs of a driver's stage once it is not active. The command that makes it so also marks
 * those runs as `dropped`, and they are no longer live. A dropped run that is needed again is restored
 * (MOVE) if it is `saved`, and otherwise LOST.
 *
 * A driver's commit adds the stages it requested. Each call's totals accumulate separately until all its
 * tasks have finished once. That fixes the call's result, whatever is lost later.
 *
 * FORGET frees the rows of an inactive stage. The command that makes it active again brings them back, as
 * dropped runs (table_history.c).
 *
 * A repeat whose run differs from the lost one makes all tasks that derive from it PENDING again, even
 * PUBLISHED ones (table_repeats.c).
 *
 * A side task that is not needed is committed without an attempt (table_sides.c).
 *
 * The table also lists skipped bad records, so all later attempts skip the same ones under any master.
 *
 * A task's kept files are those of its last commit before all parts were committed (table_kept.c).
 *
 * Memory: 16 bytes per task, 24 more per output where a task leaves parts; 8 per skipped record; about 80 and
 * the list for a task that keeps files; 4 for a task with a checksum, and about 70 if it adds to totals. */
#ifndef TRM_JOBS_TABLE_TABLE_H
#define TRM_JOBS_TABLE_TABLE_H

#include "jobs/table/command.h"
#include "jobs/model/spec.h"

#define TRM_TABLE_VERSION_MIN 8u /* the oldest in frame.c: it has no warnings or marks of runs */
/* Attempt numbers per task that one master may use: see trm_table_first_attempt. */
#define TRM_MASTER_ATTEMPTS 1024u
#define TRM_SKIPPING_ATTEMPTS 100u /* of those, after which a SKIP adds a range for the next search */
#define TRM_FIRST_SKIPS 16u
#define TRM_TABLE_MASTERS_MAX (UINT32_MAX / TRM_MASTER_ATTEMPTS)
#define TRM_TABLE_MASTERS_UNKNOWN 1024u /* upper bound on masters in missing logs */
#define TRM_TABLE_JOBS_MAX 4096u
#define TRM_TABLE_MEMBERS_MAX (4u * TRM_RANKS_MAX)

typedef enum trm_table_task_state {
    TRM_TASK_FORGOTTEN = 0, /* finished in a past round; its whole row is zero */
    TRM_TASK_PENDING,
    TRM_TASK_COMMITTED,
    TRM_TASK_PUBLISHED
} trm_table_task_state;

typedef struct trm_table_task {
    uint32_t attempt;         /* PENDING: attempts below it are fenced; else the committed one */
    uint32_t epoch;           /* epoch of the commit or adoption */
    uint32_t failed_high;     /* 1 + the highest attempt whose failure was counted, saturating */
    uint16_t rank;            /* rank of the commit or adoption; until `counted`, of the latest failure */
    uint8_t failures;         /* counted attempts of this epoch, saturating */
    uint8_t state : 2;        /* trm_table_task_state */
    uint8_t empty : 1;        /* nothing was written */
    uint8_t counted : 1;      /* its counters and totals were added; a recomputation adds none */
    uint8_t dropped : 1;      /* ranks may have deleted its run and any replica */
    uint8_t saved : 1;        /* the checkpoint has its run */
    uint8_t is_logged : 1;    /* the table has its run, and no rank does (jobs/protocol/partition_set.h) */
    uint8_t has_counters : 1; /* they stayed when it was withdrawn, and only its totals were taken back */
} trm_table_task;

/* For a committed task that leaves a run: whether it needs a rank's store. */
static inline bool trm_table_has_file(const trm_table_task *task)
{
    return !task->empty && !task->is_logged;
}

/* Whether the task is committed and launch `epoch` can read its output where the table says. */
static inline bool trm_table_is_live(const trm_table_task *task, uint64_t epoch)
{
    return task->state != TRM_TASK_PENDING && task->epoch == epoch && !task->dropped;
}

/* For a task that leaves a run: whether only scratch has it. */
static inline bool trm_table_is_unsaved(const trm_table_task *task)
{
    return task->state == TRM_TASK_COMMITTED && trm_table_has_file(task) && !task->saved;
}

/* Of a stage: see table_versions.c. */
typedef struct trm_table_versions {
    uint32_t known;   /* tasks that have a checksum */
    uint32_t past;    /* the sum of the checksums that were forgotten; 0: none */
    bool has_changed; /* a repeat has replaced one of its outputs, or an output that it derives from */
} trm_table_versions;

/* Progress of one stage, or the sum of several. */
typedef struct trm_table_stage {
    uint32_t tasks;
    uint32_t committed; /* COMMITTED or PUBLISHED */
    uint32_t live;      /* committed or adopted in the current epoch, and not dropped */
    uint32_t published;
    uint32_t counted;    /* tasks whose counters were added to the job's */
    uint32_t shared;     /* data sets whose side files its only task saved before its first commit, as bits */
    uint64_t data_bytes; /* of all data sets that it writes, at its first commits */
    uint64_t failures;   /* all launches */
    uint64_t lost;       /* lost outputs, all launches */
    bool is_forgotten;   /* then these two stand for its tasks: */
    bool is_void;        /* all their runs were empty */
    uint32_t last_attempt; /* the highest that was committed */
    trm_table_versions versions;
} trm_table_stage;

typedef struct trm_table_skip {
    uint32_t task, record;
} trm_table_skip;

typedef struct trm_table_job {
    trm_identity identity;
    uint32_t state; /* trm_job_state */
    uint32_t exit_code;
    uint64_t submitted_epoch;
    uint64_t finished_ms;
    uint32_t split_points_crc; /* 0: none yet */
    char *text;                /* of FINISH; NULL: none */
    trm_stages stages;
    trm_table_stage *stage;  /* one per stage */
    uint8_t *use;            /* TRM_USE_* flags of each stage's output */
    uint32_t stages_made;    /* entries of `stage` and `use` */
    trm_stage_set active;    /* see trm_table_next_active */
    trm_stage_set stored;    /* includes all stages with runs that are not dropped */
    trm_stage_set held;      /* of the last HOLD */
    trm_stage_set saved;     /* includes all stages with saved runs */
    uint64_t checkpoints;    /* CHECKPOINT commands so far */
    trm_calls calls;         /* the driver's calls */
    trm_exact_total **added; /* partial totals per call; NULL: none yet, or call done */
    uint32_t added_room;
    trm_table_task *task; /* of all stages: `tasks` of them, in a sparse array */
    uint32_t *checksum;   /* likewise, up to the last stage that has checksums; 0: none */
    uint32_t tasks;
    uint32_t parts_begin;  /* the first task that writes parts */
    trm_output_file *part; /* all parts: see trm_table_parts */
    trm_table_skip *skips; /* in ascending order of (task, record) */
    uint32_t skips_count, skips_room;
    trm_partition_sets partitions; /* of the runs that have never been dropped */
    trm_int_map kept;   /* by 1 + task: the address of a trm_kept_list, from malloc with its bytes */
    trm_int_map shares; /* likewise: what the task has added to the totals (table_versions.c) */
    trm_counters counters;
    trm_exact_total *totals; /* identity.totals entries; with a driver, from each job's last finished run */
} trm_table_job;

typedef struct trm_table {
    uint64_t epoch; /* 0: no launch yet */
    uint32_t epoch_ranks;
    uint64_t epoch_ms;
    uint32_t epoch_masters;    /* masters of this launch so far */
    uint32_t masters;          /* of all launches, plus an allowance for missing logs */
    uint64_t master_term;      /* of the latest master; 0: none yet */
    uint64_t failovers;        /* master changes within a launch, over all launches */
    uint64_t applied, refused; /* commands and items; statistics only */
    trm_table_job **jobs;
    uint32_t jobs_count;
    trm_member *members; /* of this epoch, and of earlier ones whose map outputs still count */
    uint32_t members_count, members_capacity;
    trm_warnings warnings;
    bool has_own_files; /* tasks of this job write files that a repeat could destroy */
} trm_table;

/* Callbacks that report each effect of a command as it is applied, for the leader's soft state. Any may be
 * NULL. */
typedef struct trm_table_watch {
    void (*committed)(void *context, uint32_t job, const trm_commit *commit, bool accepted);
    void (*failed)(void *context, uint32_t job, const trm_failure *fail, bool accepted);
    void (*lost)(void *context, uint32_t job, const trm_output_ref *ref, bool accepted);
    void (*adopted)(void *context, uint32_t job, uint32_t rank, const trm_output_ref *ref, bool accepted);
    void (*skipped)(void *context, uint32_t job, const trm_skip *skip, bool accepted);
    /* The commit of `cause`, which is still being applied, has made `task` pending again. */
    void (*withdrawn)(void *context, uint32_t task, uint32_t cause);
    void *context;
} trm_table_watch;

void trm_table_init(trm_table *self);
/* Allocates the tasks of a job whose identity, stages and calls are set, or those of newly added stages.
 * Returns false if out of memory. */
bool trm_table_job_make(trm_table_job *job);
trm_exact_total *trm_table_added(trm_table_job *job,
                                 uint32_t call); /* the call's partial totals; NULL: no memory */
void trm_table_find_use(trm_table_job *job);     /* call after changing the job without a command */
void trm_table_close(trm_table *self);

/* Applies one command of the log. `watch` may be NULL. Returns TRM_OK even if the rules refuse all or part of
 * it, which counts in `refused`. TRM_ECORRUPT, TRM_EVERSION: not a command of this version. TRM_ENOMEM:
 * nothing has changed, and the replica must stop. */
trm_status trm_table_apply(trm_table *self, const void *command, size_t len, const trm_table_watch *watch,
                           trm_err *err);

typedef enum trm_table_verdict {
    TRM_COMMIT_FITS,
    TRM_COMMIT_REPLACES,   /* its run differs from the lost one, whose readers it withdraws */
    TRM_COMMIT_STALE,      /* refused: it may have read a run that has been replaced */
    TRM_COMMIT_NEEDLESS,   /* refused: its run differs, and no task waits for it */
    TRM_COMMIT_CONTRADICTS /* refused: its run differs, and a driver or side data set rests on the lost one */
} trm_table_verdict;
/* How the commit of a pending task fits the versions that count. */
trm_table_verdict trm_table_judge(const trm_table_job *job, const trm_commit *commit);

/* Returns a task's identity.outputs parts, or NULL if it writes none. */
static inline trm_output_file *trm_table_parts(const trm_table_job *job, uint32_t task)
{
    return task < job->parts_begin ? NULL
                                   : &job->part[(size_t)(task - job->parts_begin) * job->identity.outputs];
}
static inline trm_partition_set trm_table_partitions(const trm_table_job *job, uint32_t task)
{
    return trm_partition_sets_get(&job->partitions, trm_stages_find(&job->stages, task), task);
}
/* Sum the progress of all stages of a kind, or of all that write parts. A driver's future calls count as one
 * extra task. */
trm_table_stage trm_table_kind(const trm_table_job *job, trm_stage_kind kind);
trm_table_stage trm_table_output(const trm_table_job *job);
/* Whether all inputs of a stage are available. */
bool trm_table_has_inputs(const trm_table_job *job, uint32_t stage);
static inline bool trm_table_has_driver(const trm_table_job *job)
{
    return job->stages.at[0].kind == TRM_STAGE_DRIVER;
}
static inline bool trm_table_has_checkpoint(const trm_table_job *job)
{
    return trm_stage_set_next(&job->saved, 0, job->stages.count) < job->stages.count;
}
enum { TRM_USE_NOW = 1, TRM_USE_ONCE = 2, TRM_USE_CURRENT = 4 /* a driver may request its data sets */ };
/* Whether the stage's output is needed now: it is still to be read, is the job's final output, or is a data
 * set that a waiting driver requested and that has never been complete. */
static inline bool trm_table_wants(const trm_table_job *job, uint32_t stage)
{
    return job->use[stage] & TRM_USE_NOW;
}
/* Whether the stage's runs are needed now or may be later: runs computed from them may be lost while still
 * needed, a driver may request any data set, and the master may hold the stage. */
static inline bool trm_table_may_want(const trm_table_job *job, uint32_t stage)
{
    return job->use[stage] & TRM_USE_ONCE;
}
/* Returns the first active stage from `stage` on, or the number of stages. A stage is active if its runs may
 * be wanted, or if it leaves none and has unfinished tasks. Only active stages get tasks assigned, and a loop
 * has few of them however many rounds it has run. */
static inline uint32_t trm_table_next_active(const trm_table_job *job, uint32_t stage)
{
    return trm_stage_set_next(&job->active, stage, job->stages.count);
}
/* Whether FORGET would free the stage's rows. */
bool trm_table_may_forget(const trm_table_job *job, uint32_t stage);

/* Sets *out to the stages whose runs all remaining work starts from. With their committed runs, no finished
 * task has to run again. */
void trm_table_frontier(const trm_table_job *job, trm_stage_set *out);
/* A lost data set is computed again only when a job reads it, so the frontier lacks its sources. Adds the
 * saved stages that it would be computed from to *out. Returns whether there is such a data set. */
bool trm_table_add_origins(const trm_table_job *job, trm_stage_set *out);
/* Validates a driver's request, which comes from a process that runs user code. Errors: TRM_ECORRUPT. */
trm_status trm_table_check_asked(const trm_table_job *job, const uint8_t *asked, uint32_t len);
/* The records of a map task that are skipped, ascending; returns how many. *out is valid until the next
 * command. */
uint32_t trm_table_skips(const trm_table_job *job, uint32_t task, const trm_table_skip **out);
/* Returns the task's kept files, valid until the next command, or NULL if it has none. */
const trm_kept_list *trm_table_kept(const trm_table_job *job, uint32_t task);
/* Iterates over all such lists in no particular order, from *at = 0. Returns NULL after the last. */
const trm_kept_list *trm_table_next_kept(const trm_table_job *job, size_t *at);
/* Appends a varint count and those lists, by ascending task, as trm_kept_list_encode writes them. */
void trm_table_kept_encode(const trm_table_job *job, trm_writer *out);
/* Whether a SKIP of this task may add attempt numbers. Logs of 0.4.0 have no such task, so they mean the
 * same. */
static inline bool trm_table_renews_attempts(const trm_table_job *job, uint32_t task)
{
    const trm_table_skip *skips;
    return trm_table_skips(job, task, &skips) > TRM_FIRST_SKIPS;
}
/* Returns the first of the newest master's TRM_MASTER_ATTEMPTS attempt numbers, the same for every task. No
 * other master of any launch uses this range. All attempts fenced or committed earlier have lower numbers,
 * and two runs with the same name come from the same attempt, wherever they are stored. A SKIP may give the
 * master the next range too. */
uint32_t trm_table_first_attempt(const trm_table *self);
/* Skips the attempt numbers of later masters that only missing logs may record. This changes the launch's
 * initial snapshot instead of using a command, because the launch may die before it logs one. */
void trm_table_masters_unknown(trm_table *self);
/* The member of (epoch, rank), or NULL. */
const trm_member *trm_table_member(const trm_table *self, uint64_t epoch, uint32_t rank);

/* The whole state, for a snapshot: equal tables have equal images, byte by byte.
 *   u32 magic "TRMT" · u32 version · … · u32 CRC-32C of all before it */
void trm_table_encode(const trm_table *self, trm_writer *out);
/* `self` must be freshly initialised or closed, and is set only on TRM_OK. Errors: TRM_ECORRUPT,
 * TRM_EVERSION, TRM_ENOMEM. */
trm_status trm_table_decode(trm_table *self, const void *bytes, size_t len, trm_err *err);

#endif
