/* The commands of the job table: the only way in which it changes. They travel through
 * the replicated log, which delivers each committed one to every replica, in one order.
 *
 *   u8 version · u8 type, plus 128 if it runs ahead · varint job · body (below), to the last byte
 *
 *   SUBMIT     adds a job: its identity (trm_identity) and stages
 *   EPOCH      a launch starts and owns the table; attempt counts restart at 0
 *   MASTER     a master starts: the launch's first, or the successor of a lost one
 *   MEMBER     a rank of this epoch: its host and its run store
 *   COMMIT     accepts these attempts, with their output, kept files and counters;
 *              a driver's commit also adds the stages that it requested,
 *              and a repeat with another checksum withdraws its readers
 *   FAIL       an attempt failed, and the failure counts against its task
 *   LOST       these committed map outputs are gone: their tasks must run again
 *   MOVE       these map outputs, made elsewhere, are now in this rank's store
 *   FOUND      undoes LOST: the rank that has these runs was only silent
 *   HOLD       the runs of these stages, and of no others, stay in scratch even if no task needs them
 *   SAVED      these runs have a durable copy in the state directory
 *   CHECKPOINT the copies of all stages but these may be removed
 *   FORGET     these stages of past rounds need no row for each task
 *   PUBLISHED  these parts are in place
 *   SKIP       from now on, a map task skips this record, which crashes the kernel
 *   WARN       the result gets these warnings: a list as in jobs/model/warnings/warnings.h
 *   OWN_FILES  an attempt has written files of its own, so others may too; no body
 *   FINISH     the job has ended
 *
 * `job` is the number that SUBMIT assigned (0 for the first). EPOCH, MASTER, MEMBER, WARN and OWN_FILES apply
 * to the whole table and carry 0. Lists hold at most TRM_COMMAND_ITEMS_MAX items. An item's task number
 * (across all stages) is stored as a zigzag delta from the previous item, so consecutive small tasks cost
 * about six bytes each in the log.
 */
#ifndef TRM_JOBS_TABLE_COMMAND_H
#define TRM_JOBS_TABLE_COMMAND_H

#include "jobs/model/results/counters.h"
#include "jobs/model/metadata.h"
#include "jobs/protocol/wire.h"

#define TRM_ASKED_TASKS (1ull << 62)
#define TRM_COMMAND_VERSION 11u
#define TRM_COMMAND_VERSION_MIN 7u /* is only read: it has the types up to SKIP */
#define TRM_COMMAND_ITEMS_MAX 65536u
#define TRM_IDENTITY_PATH_BYTES 4096u

typedef enum trm_command_type {
    TRM_COMMAND_SUBMIT = 1,
    TRM_COMMAND_EPOCH,
    TRM_COMMAND_MEMBER,
    TRM_COMMAND_COMMIT,
    TRM_COMMAND_FAIL,
    TRM_COMMAND_LOST,
    TRM_COMMAND_MOVE,
    TRM_COMMAND_PUBLISHED,
    TRM_COMMAND_FINISH,
    TRM_COMMAND_MASTER,
    TRM_COMMAND_SKIP,
    TRM_COMMAND_FOUND,
    TRM_COMMAND_HOLD,
    TRM_COMMAND_SAVED,
    TRM_COMMAND_CHECKPOINT,
    TRM_COMMAND_WARN,
    TRM_COMMAND_FORGET,
    TRM_COMMAND_OWN_FILES
} trm_command_type;
#define TRM_COMMAND_TYPE_MAX TRM_COMMAND_OWN_FILES

/* Identifies a job across launches. */
typedef struct trm_identity {
    char kernel[TRM_IDENTITY_PATH_BYTES]; /* the path, or "" for a standalone job */
    char name[TRM_JOB_NAME_BYTES];
    uint32_t kernel_crc;        /* as in trm_metadata */
    uint64_t params_hash;       /* names and converted values */
    uint32_t plan_crc;          /* of state_dir/plan: input paths, sizes, times, splits, partitions */
    uint32_t tasks;             /* maps, of all sources */
    uint32_t partitions;        /* reduces; 0: map-only */
    uint32_t asked_partitions;  /* as given by the user; 0: automatic */
    uint64_t asked_split_bytes; /* --split-size, or TRM_ASKED_TASKS + the --tasks of a job with input */
    uint32_t metadata_crc;      /* of the kernel's declared inputs, records, outputs and totals */
    uint32_t outputs;           /* maximum number of output files per task */
    uint32_t totals;            /* number of user-defined totals */
    bool without_input;         /* --tasks gives the number of tasks */
    bool sorted;
    trm_pack pack;
} trm_identity;

typedef struct trm_epoch {
    uint64_t epoch; /* grows with every launch; from 1 */
    uint32_t ranks;
    uint64_t wall_ms;
} trm_epoch;

/* A master's first proposal. Once it is applied, the table holds everything that earlier masters committed,
 * and gives this master its number within the launch. */
typedef struct trm_mastership {
    uint64_t epoch;
    uint64_t term; /* of the replicated log; grows from one master to the next */
} trm_mastership;

typedef struct trm_member {
    uint64_t epoch;
    uint32_t rank;
    uint64_t pid;
    char host[TRM_HOST_NAME_BYTES];
    char run_store[TRM_STORE_PATH_BYTES];
    /* Kept by the table, so that a new master knows where tasks fail. MEMBER does not carry them. */
    uint8_t failures; /* since its last commit, saturating */
    bool has_committed;
} trm_member;

/* One attempt of a COMMIT. */
typedef struct trm_commit {
    uint32_t task;
    uint32_t attempt;
    uint32_t rank;
    trm_output_file output[TRM_OUTPUTS_MAX];
    trm_counters counters;
    const uint8_t *totals; /* not copied; as in trm_report */
    uint32_t totals_len;
    const uint8_t *asked; /* not copied; as in trm_report */
    uint32_t asked_len;
    trm_partition_set partitions; /* of its run */
    const uint8_t *values;        /* its entries for jobs/model/stages/values.h; not copied */
    uint32_t values_len;
    const uint8_t *kept; /* not copied; as in trm_report */
    uint32_t kept_len;
    uint32_t read_attempts; /* as in trm_report */
} trm_commit;

typedef struct trm_failure {
    uint64_t epoch;
    uint32_t task;
    uint32_t attempt;
    uint32_t rank;
    uint32_t status; /* trm_status */
} trm_failure;

/* Attempts of the task numbered below `fence` did not skip the record, and no longer count. */
typedef struct trm_skip {
    uint64_t epoch;
    uint32_t task; /* a map task */
    uint32_t record;
    uint32_t fence;
} trm_skip;

/* One output of a LOST, MOVE, FOUND or SAVED: as committed in `epoch`. */
typedef struct trm_output_ref {
    uint64_t epoch;
    uint32_t task;
    uint32_t attempt;
} trm_output_ref;

typedef enum trm_job_state {
    TRM_JOB_RUNNING = 0,
    TRM_JOB_DONE = 1,
    TRM_JOB_FAILED = 2 /* a later launch may retry uncommitted tasks */
} trm_job_state;

typedef struct trm_finish {
    uint64_t epoch;
    uint32_t state; /* trm_job_state, not RUNNING */
    uint32_t exit_code;
    uint64_t wall_ms;
    char text[TRM_TEXT_BYTES_MAX];
} trm_finish;

/* Writes the header of a command. */
void trm_command_begin(trm_writer *out, trm_command_type type, uint32_t job); /* resets out first */
/* A command that runs ahead may be applied before it is on disk, so nothing that cannot be undone may rest on
 * it. */
void trm_command_let_run_ahead(uint8_t *command);
bool trm_command_runs_ahead(const void *command, size_t len);

/* Reads the header and points `body` at the rest. Errors: TRM_EVERSION, TRM_ECORRUPT. */
trm_status trm_command_open(const void *bytes, size_t len, trm_command_type *type, uint32_t *job,
                            trm_reader *body);

/* Bodies. Decoders mark the reader failed on anything that encode does not write. */
void trm_identity_encode(const trm_identity *self, trm_writer *out); /* SUBMIT */
void trm_identity_decode(trm_identity *self, trm_reader *in);
void trm_epoch_encode(const trm_epoch *self, trm_writer *out); /* EPOCH */
void trm_epoch_decode(trm_epoch *self, trm_reader *in);
void trm_mastership_encode(const trm_mastership *self, trm_writer *out); /* MASTER */
void trm_mastership_decode(trm_mastership *self, trm_reader *in);
void trm_member_encode(const trm_member *self, trm_writer *out); /* MEMBER */
void trm_member_decode(trm_member *self, trm_reader *in);
void trm_failure_encode(const trm_failure *self, trm_writer *out); /* FAIL */
void trm_failure_decode(trm_failure *self, trm_reader *in);
void trm_skip_encode(const trm_skip *self, trm_writer *out); /* SKIP */
void trm_skip_decode(trm_skip *self, trm_reader *in);
void trm_finish_encode(const trm_finish *self, trm_writer *out); /* FINISH */
void trm_finish_decode(trm_finish *self, trm_reader *in);

/* HOLD, CHECKPOINT and FORGET have the epoch and a set of stages (stage_set.h).
 *
 * Lists: a head (COMMIT, LOST, SAVED, PUBLISHED: the epoch; MOVE, FOUND: the epoch and the rank),
 * then items until the end of the command. `previous` is the task of the item
 * before, 0 for the first; both sides keep it. */
void trm_commit_encode(const trm_commit *self, uint32_t *previous, trm_writer *out);
void trm_commit_decode(trm_commit *self, uint32_t *previous, trm_reader *in);
void trm_output_ref_encode(const trm_output_ref *self, uint32_t *previous, trm_writer *out);
void trm_output_ref_decode(trm_output_ref *self, uint32_t *previous, trm_reader *in);
void trm_task_number_encode(uint32_t task, uint32_t *previous, trm_writer *out); /* PUBLISHED */
uint32_t trm_task_number_decode(uint32_t *previous, trm_reader *in);

#endif
