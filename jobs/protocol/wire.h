/* The messages of the control plane: the one place where scheduler/ and workers/ meet.
 *
 *     worker                         master
 *       │ ── HELLO ─────────────────▶ │   the rank's identity, and the job metadata from its executors
 *       │ ◀───────────────── BEGIN ── │   from the coordinator: the launch's epoch and voters
 *       │ ◀───────────────── SETUP ── │   the plan is in the state directory (checksum)
 *       │ ── RESYNC ────────────────▶ │   the attempts that the rank still holds
 *       │ ◀──────────────── UPDATE ── │   the tail of a SETUP: what a loop has added and dropped since
 *       │ ◀───────────────── ORDER ── │   run these attempts
 *       │ ◀──────────────── CANCEL ── │   stop these: another attempt finished first
 *       │ ◀──────────────── RECALL ── │   return these if they have not started: an executor is idle
 *       │ ◀────────────────── KILL ── │   kill these commands at once: they were replaced; task 0: all
 *       │ ◀───────────────── LEASE ── │   commands may run for another TRM_RANK_LEASE_MS
 *       │ ── REPORT ────────────────▶ │   outcomes of attempts (batched)
 *       │ ◀─────────────────── ACK ── │   these outcomes are decided: discard their reports
 *       │ ◀─────────────── OUTPUTS ── │   these map outputs are committed, on these ranks
 *       │ ── LOST ──────────────────▶ │   a committed map output is no longer readable
 *       │ ── PULSE ─────────────────▶ │   heartbeat: progress, running attempts' ages (every TRM_PULSE_MS)
 *       │ ◀───────────────── LEADS ── │   heartbeat: term and voters (every TRM_MASTER_PULSE_MS)
 *       │ ── DRAINING ──────────────▶ │   this rank got a signal and is leaving (no body)
 *       │ ── GONE ──────────────────▶ │   the sender believes that this rank (u32) has died
 *       │ ◀──────────────── RETIRE ── │   all tasks are done: let the executors run their exit handlers
 *       │ ── RETIRED ───────────────▶ │   they have; a string says what went wrong, if anything
 *       │ ◀─────────────────── END ── │   the job has ended: clean up
 *       │ ── BYE ───────────────────▶ │   cleaned up
 *       │ ◀───────── ROLL ──────────▶ │   afterwards: whether all ranks are there to finalize MPI (u8)
 *       │ ◀─────────────── RECOVER ── │   take over the runs of these stores on your host
 *       │ ── RECOVERED ─────────────▶ │   the runs that the rank has taken over
 *       │ ◀────────────────── COPY ── │   copy these runs of other hosts to yours (--replicas 2)
 *       │ ── COPIED ────────────────▶ │   success, or the reason for failure
 *       │ ◀────────────── TRANSFER ── │   copy these runs to or from the checkpoint (transfer.h)
 *       │ ── TRANSFERRED ───────────▶ │   success, or the reason for failure
 *     worker ── FETCH ─▶ worker ── BLOCK ─▶ worker    a range of a run, with credit
 *
 * If a master dies, another rank takes over in the same launch with a higher term, and assigned tasks keep
 * running. The worker sends HELLO to the new master, receives SETUP, lists its held attempts in RESYNC,
 * and resends every report that has had no ACK. It holds an attempt from its ORDER until it is
 * acknowledged, so a failover loses neither orders nor reports. A master sends a rank no orders between
 * SETUP and that rank's last RESYNC.
 *
 * Frame (little-endian): u32 magic "TRMW" · u16 version · u8 type · u8 updates · u64 epoch ·
 * u64 term · u32 CRC-32C of everything but itself · body. The CRC of a BLOCK ends after
 * TRM_BLOCK_HEAD_BYTES, because every byte of a run has a checksum that its reader verifies. A frame that
 * does not decode to the last byte is dropped and counted, never obeyed; so is one of another epoch, or of an
 * older term. Bodies are bounded by TRM_MESSAGE_BYTES_MAX; lists are split over several frames. */
#ifndef TRM_JOBS_PROTOCOL_WIRE_H
#define TRM_JOBS_PROTOCOL_WIRE_H

#include "jobs/model/stages/calls.h"
#include "jobs/model/results/counters.h"
#include "jobs/model/results/kept_files.h"
#include "jobs/model/warnings/warnings.h"
#include "jobs/model/metadata.h"
#include "jobs/model/commands/needs.h"
#include "jobs/model/identity/task_key.h"
#include "jobs/model/stages/loss.h"
#include "jobs/model/stages/stage.h"
#include "jobs/model/stages/stage_set.h"
#include "jobs/model/results/total.h"
#include "jobs/model/stages/update.h"
#include "jobs/protocol/partition_set.h"
#include "runtime/base/bytes.h"
#include "runtime/host/team.h"
#include "runtime/os/file_calls.h"
#include "runtime/base/status.h"

#define TRM_WIRE_MAGIC 0x574d5254u /* "TRMW" */
#define TRM_WIRE_VERSION 41u
#define TRM_WIRE_HEADER_BYTES 28u
#define TRM_PULSE_MS 200u
#define TRM_MASTER_PULSE_MS 1000u
#define TRM_RANK_LEASE_MS 6000u
#define TRM_STALE_FRAME_MS 3000u /* after so long a silence, the leader's next frames may be old */
#define TRM_HOST_NAME_BYTES 256u
#define TRM_STORE_PATH_BYTES 1024u
#define TRM_TEXT_BYTES_MAX 4096u      /* an error with the end of the kernel's stderr */
#define TRM_BINDINGS_BYTES_MAX 16384u /* the printed map of a rank's executors */
#define TRM_FETCH_BYTES_MAX (2u << 20)
#define TRM_FETCH_BLOCK_BYTES (256u * 1024u)   /* the payload of a BLOCK */
#define TRM_FETCH_MORE_MAX 63u                 /* further runs that a FETCH may name */
#define TRM_FETCH_NAME_BYTES 8u                /* of each: u32 task, u32 attempt */
#define TRM_BLOCK_HEAD_BYTES 128u              /* no less than a BLOCK frame without its payload */
#define TRM_RESYNC_FRAME_MAX 4096u             /* attempts in one RESYNC, or ACK */
#define TRM_COPIED_FRAME_MAX 4096u             /* replicas in one COPIED */
#define TRM_ASKED_BYTES_MAX (64u * 1024u)      /* calls and stages of one attempt of a driver */
#define TRM_UNREADABLE_BYTES_MAX (64u * 1024u) /* the list of inputs that a task could not read */

/* Beyond this many ranks, heartbeats slow down, so that the leader gets at most 20,000 per second. */
#define TRM_PULSE_RANKS 4000u
#define TRM_PULSE_MS_MAX (TRM_PULSE_MS * TRM_RANKS_MAX / TRM_PULSE_RANKS + 1)

/* Stretches TRM_PULSE_MS, or a time that must keep its proportion to it, for a launch of `ranks`. */
static inline uint32_t trm_stretched_ms(uint32_t ms, uint32_t ranks)
{
    if (ranks <= TRM_PULSE_RANKS)
        return ms;
    return (uint32_t)(((uint64_t)ms * ranks + TRM_PULSE_RANKS - 1) / TRM_PULSE_RANKS);
}

typedef enum trm_wire_type {
    TRM_WIRE_HELLO = 1,
    TRM_WIRE_SETUP,
    TRM_WIRE_ORDER,
    TRM_WIRE_REPORT,
    TRM_WIRE_OUTPUTS,
    TRM_WIRE_LOST,
    TRM_WIRE_PULSE,
    TRM_WIRE_END,
    TRM_WIRE_BYE,
    TRM_WIRE_FETCH,
    TRM_WIRE_BLOCK,
    TRM_WIRE_RECOVER,
    TRM_WIRE_RECOVERED,
    TRM_WIRE_BEGIN,
    TRM_WIRE_RESYNC,
    TRM_WIRE_ACK,
    TRM_WIRE_LEADS,
    TRM_WIRE_DRAINING,
    TRM_WIRE_CANCEL,
    TRM_WIRE_RECALL,
    TRM_WIRE_COPY,
    TRM_WIRE_COPIED,
    TRM_WIRE_GONE,
    TRM_WIRE_TRANSFER,
    TRM_WIRE_TRANSFERRED,
    TRM_WIRE_KILL,
    TRM_WIRE_LEASE,
    TRM_WIRE_ROLL,
    TRM_WIRE_UPDATE,
    TRM_WIRE_RETIRE,
    TRM_WIRE_RETIRED
} trm_wire_type;
#define TRM_WIRE_TYPE_MAX TRM_WIRE_RETIRED

typedef struct trm_wire_header {
    uint8_t type;
    uint64_t epoch;  /* which launch of the job */
    uint64_t term;   /* which master of the launch */
    uint8_t updates; /* ORDER: the UPDATEs since the last SETUP, modulo 256; a rank that has missed one sends
                        HELLO */
} trm_wire_header;

/* The ranks whose executors a patron runs (runtime/host/team.h). */
typedef struct trm_lenders {
    uint32_t count, rank[TRM_TEAM_RANKS_MAX];
    uint64_t pid[TRM_TEAM_RANKS_MAX];
} trm_lenders;

/* `status` is TRM_OK, or the error that stops the worker's executor pool; `text` explains it. */
typedef struct trm_hello {
    uint32_t status;
    char text[TRM_TEXT_BYTES_MAX];
    char host[TRM_HOST_NAME_BYTES];
    uint64_t pid, boot, processes; /* `pid` is valid only where the other two match (machine.h) */
    uint32_t executors;
    uint64_t executor_memory_bytes;
    trm_needs capacity; /* for the commands of a queue */
    char *bindings;     /* borrowed from the frame or the caller; not terminated */
    uint32_t bindings_len;
    char run_store[TRM_STORE_PATH_BYTES]; /* the directory of this rank's runs, for ranks of its host */
    trm_metadata metadata;                /* TRM_OK only */
    trm_lenders lenders;
} trm_hello;

typedef struct trm_peer { /* in SETUP: a rank of the receiver's host, which may be the receiver */
    uint32_t rank;
    char run_store[TRM_STORE_PATH_BYTES]; /* "": it has none */
    uint32_t seat_shift, lenders;         /* it has 1 + lenders seats from rank + seat_shift on, modulo 2^32
                                             (jobs/model/stages/placement.h) */
} trm_peer;

/* A frame carries one update of the stages and calls (update.h). A rank answers only the last. */
typedef struct trm_setup {
    uint64_t mark; /* jobs/model/identity/launch_mark.h */
    uint32_t plan_crc;
    uint32_t rules;            /* jobs/model/options/job_rules.h */
    uint32_t split_points_crc; /* of state_dir/split-points-CRC; 0: no split points (yet) */
    trm_stages stages;
    trm_calls calls;       /* of a driver; from malloc after decoding */
    uint32_t ranks, hosts; /* of the launch */
    uint32_t peers_count;
    trm_peer *peers; /* after decoding: by rank, and from malloc; trm_setup_close */
    bool drops_runs; /* the runs of all stages that are not `kept` may be removed */
    trm_stage_set kept;
    trm_update_mark received; /* set by decoding */
} trm_setup;

/* Sent by the rank that prepared the job, in a frame of the new epoch. While it prepares, that rank
 * identifies itself to the ranks on its host with a BEGIN of epoch 0 without members. */
#define TRM_BEGIN_MEMBERS_BYTES 1024u
#define TRM_BEGIN_NEIGHBOURS_MAX 1024u
typedef struct trm_begin {
    uint64_t mark; /* jobs/model/identity/launch_mark.h */
    uint32_t voters_wanted;
    uint32_t members_len;
    uint8_t members[TRM_BEGIN_MEMBERS_BYTES]; /* the initial voters: an encoded trm_raft_members */
    uint32_t neighbours;                      /* the other ranks on the receiver's host */
    struct {
        uint32_t rank;
        uint64_t pid;
    } neighbour[TRM_BEGIN_NEIGHBOURS_MAX];
    const uint8_t *patrons; /* by rank, as u16: the rank that runs its executors; not copied */
    uint32_t patrons_count; /* 0: each runs its own */
} trm_begin;

/* The current voters. Ranks without a log use the list to judge whether a leader can still be elected. */
#define TRM_LEADS_VOTERS_MAX 64u
typedef struct trm_leads {
    uint32_t voters;                      /* 0: not given */
    uint32_t voter[TRM_LEADS_VOTERS_MAX]; /* ranks, ascending */
    bool is_saving;                       /* the job is stopping, and needs its ranks for a checkpoint */
} trm_leads;

/* In a launch with a queue, the task numbers from here on are orders to run a command. The attempt is the
 * term of the master that gave the order. */
#define TRM_COMMAND_TASKS_FIRST (1u << 29)
#define TRM_RESULT_BYTES_MAX 512u

typedef struct trm_command_order {
    uint64_t ref, list; /* as in jobs/queue */
    trm_needs needs;
    uint32_t attempt, failures; /* its number, from 1; of the earlier attempts */
    uint16_t rank;
    bool may_move;    /* another host may do better if it cannot start, or fails */
    uint8_t halts_on; /* such a result may halt its submission, so the rank then starts nothing that waits */
    uint64_t places[TRM_NEEDS_CORES_MAX / 64], gpus; /* sets of executors and of GPUs, which the rank picks */
} trm_command_order;

/* Records are numbered from 0 within the map task. A trial run (`probe`) maps some of them to see whether the
 * kernel survives. It writes no output and is never committed. */
#define TRM_ORDER_SKIPS_MAX 16u /* in the order itself */
#define TRM_PIN_MS_MAX 2000000u
#define TRM_ORDER_BYTES_MAX 120u /* encoded */
typedef struct trm_order {
    bool probe;          /* of a map: records [first, end) only */
    bool only_ends;      /* of a trial run: just the first and the last of those */
    uint8_t skips_count; /* of a map */
    bool has_command;
    bool has_key;            /* of a map with --reuse, which is no trial run and skips nothing */
    bool has_loss;           /* of a driver */
    bool is_capped;          /* allocations fail at the memory limit; only a rank tells its executor so */
    bool lacks_inputs;       /* no run has pairs for it, so it has no list; likewise */
    bool needs_new_executor; /* one in which no task has run */
    bool is_second;          /* another attempt or share runs, so this one must write no shared file */
    bool skips_empty_rows; /* map has failed at a row of only separators; only a rank tells its executor so */
    uint8_t cache_risks;   /* for which its rank has repeated it; never sent */
    uint16_t executor;     /* of an order that its rank repeats: where; never sent */
    uint32_t task;         /* as numbered through all stages */
    uint32_t attempt;      /* from 0; unique per task across all launches */
    uint32_t first, end;
    uint32_t pin_ms; /* of a loop's map: for so long, other executors stay idle and leave it to its cache */
    /* trm_versions_add over the attempts of all its sources that have a run; only a rank tells its executor
     */
    uint32_t read_attempts;
    /* Further records to skip. In ORDER they follow, each as a varint of its distance from the one before. */
    uint32_t listed_skips;
    union {
        uint32_t skip[TRM_ORDER_SKIPS_MAX]; /* ascending: records that are left out */
        trm_command_order command;
        trm_keyed_order keyed;
        trm_loss loss;
    };
} trm_order;

static inline trm_loss trm_order_loss(const trm_order *self)
{
    return self->has_loss ? self->loss : (trm_loss){0};
}

/* The header of a RESYNC, followed by attempts encoded as in ORDER. The list may span several frames; the
 * last one sets `last`, even if it is empty. ACK, CANCEL and RECALL are such lists without a header. The
 * worker reports a cancelled attempt with TRM_EFENCED, or with its outcome if it has already ended, and a
 * recalled one with TRM_AGAIN. */
typedef struct trm_resync {
    bool last;
} trm_resync;

/* An output file of an attempt. */
typedef struct trm_output_file {
    uint64_t bytes; /* 0: there is no file, because nothing was to be written */
    uint64_t records;
    /* Of a part, or split points. A run's blocks carry their own, so it has instead the data sets whose side
     * files this attempt has saved, as bits. */
    uint32_t crc;
    /* Only in the first file of a report or commit, even without bytes: TRM_CHECKSUM_MARK, with the checksum
     * of the run if there is one. 0: the task is never compared (jobs/table/table_repeats.c). */
    uint32_t checksum;
} trm_output_file;
#define TRM_CHECKSUM_MARK (1u << 31)

/* Adds a task's attempt or checksum to a sum over tasks. Such sums are stored, so the hash must stay. */
static inline uint32_t trm_versions_add(uint32_t sum, uint32_t task, uint32_t version)
{
    uint64_t hash = ((uint64_t)task << 32 | version) * 0x9e3779b97f4a7c15u + 1;
    return sum + (uint32_t)((hash ^ hash >> 32) * 0xd1342543de82ef95u >> 32);
}

/* A breakdown of an attempt's time, for the event log. The remainder is computation or, beyond the CPU time
 * used, waiting. */
#define TRM_KEY_TEXT_BYTES 80u
typedef struct trm_effort {
    uint32_t cpu_ms;                     /* of the executor and its exited children */
    uint32_t queued_ms;                  /* waiting for a CPU */
    uint32_t read_ms, write_ms, sync_ms; /* waiting for the file system */
    uint32_t sort_ms, compress_ms;       /* of runs; includes decompression */
    uint64_t key_records;                /* records of a reduce's most frequent key; 0: none stands out */
    char key[TRM_KEY_TEXT_BYTES];        /* that key, formatted for messages */
} trm_effort;

/* The outcome of an attempt, and its output: a run, parts, or split points. */
typedef struct trm_report {
    uint32_t task;
    uint32_t attempt;
    uint32_t status;       /* trm_status; TRM_OK: prepared, ready to be committed */
    bool probe;            /* a trial run, which has no output */
    bool is_over_quota;    /* with TRM_ENOSPACE: it was EDQUOT */
    bool ran_after_others; /* of a failure: earlier tasks had run user code in the same process */
    bool has_advanced;     /* of a failure: it had saved a newer state than the one that it began with */
    bool would_write;      /* with TRM_EFENCED: a second attempt was stopped before it could write a file */
    bool is_unstored;      /* of a map that has succeeded: the job has a store, but that lacks this result */
    bool has_costly_process; /* of a case: its executor spends most of its time on forks and exits */
    uint16_t failed_exit;    /* of a case: the wait status of its process, if an exit handler has failed */
    /* with --skip-bad-records: 1 + the last record given to the failed map; 0: unknown or none */
    uint32_t record;
    uint32_t executor;
    uint64_t started_ms, ended_ms; /* wall clock, for the event record */
    trm_effort effort;
    trm_output_file output[TRM_OUTPUTS_MAX]; /* the run, or the part in each of the job's outputs */
    trm_counters counters;
    const uint8_t *totals; /* as trm_totals_encode writes them; not copied */
    uint32_t totals_len;   /* 0: all totals are zero */
    const char *text;      /* failure reason, if any, and end of stderr; not copied */
    uint32_t text_len;
    const uint8_t *unreadable; /* inputs it could not read, as trm_output_at; not copied */
    uint32_t unreadable_len;
    const uint8_t *asked; /* a driver's request, for trm_asked_decode; not copied */
    uint32_t asked_len;
    const uint8_t *warnings; /* of a successful attempt, as in warnings.h; not copied */
    uint32_t warnings_len;
    const uint8_t *result; /* of a command, as in jobs/queue/queue_result.h; not copied */
    uint32_t result_len;
    trm_partition_set partitions; /* of its run */
    const uint8_t *values;        /* its entries for jobs/model/stages/values.h; not copied */
    uint32_t values_len;
    const uint8_t *kept; /* its list for jobs/model/results/kept_files.h; not copied */
    uint32_t kept_len;
    uint32_t read_attempts; /* of its order; travels only with a checksum */
} trm_report;

typedef struct trm_output_at { /* a committed run */
    uint32_t task;
    uint32_t attempt;
    uint32_t rank;
    uint32_t empty; /* 1: it emitted nothing, there is no run */
} trm_output_at;

/* A run store of another rank or an earlier launch, on the receiver's host. RECOVER is a list of these. The
 * directory must belong to the worker's user and have mode 0700; the worker follows no links. It adds the
 * finished runs "m<task>.e<epoch>.a<attempt>.run" to its own store, named with this frame's epoch and the
 * same attempt. It answers with RECOVERED frames: a trm_recovered, then the runs it took (trm_output_at, with
 * its own rank). The last frame sets `last`. For a missing store it sends one empty RECOVERED. */
typedef struct trm_store {
    uint64_t epoch; /* in the names of its runs */
    char path[TRM_STORE_PATH_BYTES];
} trm_store;

typedef struct trm_recovered {
    trm_store store;
    bool last;
} trm_recovered;

/* A replica of a committed map output, on another host than the original. COPY lists the outputs to replicate
 * into the receiver's store, and COPIED lists the results. A rank reports its replicas to each new master,
 * after SETUP and before the last RESYNC. It reports replicas in a store that it takes over before the last
 * RECOVERED. These belong to another launch: once the original has been taken over too, the master asks the
 * rank to keep them under the current epoch. */
typedef struct trm_copy {
    uint32_t task, attempt;
    uint32_t rank;  /* the rank to copy from */
    uint64_t epoch; /* 0, or the epoch of the replica that the receiver reported */
} trm_copy;

typedef struct trm_copied {
    uint32_t task, attempt;
    uint64_t epoch;  /* launch that made the replica and committed (task, attempt) */
    uint32_t status; /* TRM_OK: stored here; else TRM_ELOST, TRM_ECORRUPT, TRM_ENOSPACE … */
    uint64_t bytes;
} trm_copied;

typedef struct trm_pulse {
    uint32_t running;  /* attempts in executors */
    uint32_t queued;   /* attempts waiting for one */
    uint64_t bytes_in; /* read by running attempts so far */
    uint64_t records_in;
    uint64_t fetched_bytes; /* by this rank, since it began */
    uint64_t link_full_ms;  /* for how long its blocks have queued in the network */
    uint64_t link_bytes_s;  /* the rate at which they arrive; 0: not measured yet */
    uint64_t dropped;       /* messages discarded */
    bool blocked;           /* a trm_blocked follows */
} trm_pulse;

/* A file call of the rank or of an executor that has hung for trm_spec_io_notice_ms. Every PULSE repeats it
 * for as long as the call hangs. */
typedef struct trm_blocked {
    uint32_t task;   /* whose attempt made the call; UINT32_MAX: the rank itself */
    bool may_return; /* it has not yet hung for trm_spec_io_timeout_ms */
    char text[TRM_FILE_CALL_TEXT_BYTES];
} trm_blocked;

/* One of these ends a PULSE for each running attempt, up to TRM_EXECUTORS_MAX. Held attempts that are
 * not listed are waiting. */
typedef struct trm_begun {
    uint32_t task, attempt;
    uint32_t ms; /* since it began, saturating */
    uint32_t executor;
    uint64_t run_bytes; /* stored bytes of the runs that it reads; 0: none, or not known yet */
    uint32_t idle_ms;   /* for how long it and its children are known to have used no CPU time */
    bool has_saved;     /* with trm_save */
    bool has_own_files; /* it has opened one for writing outside its own directory, or is unwatched */
} trm_begun;

typedef struct trm_end {
    uint32_t exit_code;
    bool keep_runs; /* the job is not done: leave finished runs for the launch that resumes */
    char text[TRM_TEXT_BYTES_MAX];
    bool received; /* set by decoding: another rank has announced it */
} trm_end;

/* The advice for the string of a RETIRED. */
#define TRM_EXIT_ADVICE                                                                                      \
    "%s; the tasks' results stand, but check the files that the kernel or its libraries complete at exit"

/* A range of the run of (task, attempt): the stored bytes of partitions
 * [first, last), from `offset` within that range on. A FETCH is a credit for one
 * BLOCK of at most `bytes`. At offset 0 it may name more runs. The BLOCK may then be a whole pack
 * (workers/runs/run_pack.h) of this run and the first few of those.
 *
 * A FETCH of more than TRM_FETCH_BLOCK_BYTES says that its rank has a room for an attachment
 * (runtime/mpi/transport.h). The bytes of the BLOCK may then be that attachment. */
typedef struct trm_fetch {
    uint32_t task, attempt;
    uint32_t first, last;
    uint64_t offset;
    uint32_t bytes;
    uint32_t more;
    const uint8_t *names;  /* of `more` runs; not copied */
    uint64_t link_bytes_s; /* as the fetcher has measured it; 0: not yet */
} trm_fetch;

typedef struct trm_block {
    uint32_t task, attempt;
    uint32_t first, last;
    uint32_t status;  /* TRM_OK, TRM_ELOST, TRM_ECORRUPT */
    uint32_t held_us; /* from the arrival of the FETCH to this reply, saturating */
    uint64_t offset;
    uint64_t total_bytes; /* of the whole range, with its index in front (see run.h) */
    const uint8_t *bytes; /* not copied */
    uint32_t bytes_len;
    uint32_t more;      /* further runs in it */
    uint32_t names_crc; /* of their names: the reply may be to an earlier FETCH, which named others */
    uint32_t sent_us;   /* by the sender's clock, modulo 2^32 */
    uint32_t codec;     /* a trm_codec_id: how `bytes` are compressed for the way */
    uint32_t raw_len;   /* of the bytes before that; 0 without a codec */
} trm_block;

/* How much of its range a BLOCK has. */
static inline uint32_t trm_block_covers(const trm_block *self)
{
    return self->codec ? self->raw_len : self->bytes_len;
}

/* trm_wire_begin resets `out` and writes a frame header. Append the body, then call trm_wire_seal to fill in
 * the checksum. */
void trm_wire_begin(trm_writer *out, const trm_wire_header *header);
void trm_wire_set_updates(trm_writer *out, uint8_t updates);
void trm_wire_seal(trm_writer *out);
void trm_wire_seal_bytes(uint8_t *frame, size_t len); /* for a frame that was put together elsewhere */
/* Checks magic, version, type and checksum, and points `body` at the rest, whose fields it does not validate.
 * Errors: TRM_ECORRUPT, TRM_EVERSION. */
trm_status trm_wire_open(const void *bytes, size_t len, trm_wire_header *header, trm_reader *body);

/* One encoder and one decoder per body. Decoders mark the reader failed on any bad value; check
 * trm_reader_done afterwards. Decode lists until trm_reader_left is 0. */
void trm_hello_encode(const trm_hello *self, trm_writer *out);
void trm_hello_decode(trm_hello *self, trm_reader *in);
void trm_begin_encode(const trm_begin *self, trm_writer *out);
void trm_begin_decode(trm_begin *self, trm_reader *in);
void trm_setup_encode(const trm_setup *self, trm_writer *out);
/* Encodes a SETUP without an array of peers: write the head, then peers_count peers. */
void trm_setup_encode_head(const trm_setup *self, trm_writer *out);
void trm_setup_encode_peer(uint32_t rank, uint32_t seat, uint32_t lenders, const char *run_store,
                           trm_writer *out);
/* Ends a frame after the head and the peers, and advances *sent. trm_setup_encode begins at the zero mark. */
void trm_setup_encode_tail(const trm_setup *self, trm_update_mark *sent, trm_writer *out);
/* Updates `self`, which is zeroed or holds the earlier frames, from the rest of `in`. Errors: those of
 * trm_update_decode; a frame of another plan is TRM_EJOB. Call trm_setup_close even after an error. */
trm_status trm_setup_decode(trm_setup *self, trm_reader *in);
/* The same for an UPDATE. */
trm_status trm_setup_decode_tail(trm_setup *self, trm_reader *in);
void trm_setup_close(trm_setup *self);
void trm_order_encode(const trm_order *self, trm_writer *out); /* ORDER, RESYNC, ACK, CANCEL */
void trm_order_decode(trm_order *self, trm_reader *in);
void trm_resync_encode(const trm_resync *self, trm_writer *out);
void trm_resync_decode(trm_resync *self, trm_reader *in);
/* `files` has TRM_OUTPUTS_MAX entries. Trailing empty ones are neither counted nor encoded. */
uint32_t trm_output_files_count(const trm_output_file *files);
void trm_output_files_encode(const trm_output_file *files, trm_writer *out);
void trm_output_files_decode(trm_output_file *files, trm_reader *in);
/* Write and read an already encoded list of totals. The result points into the input; *len is 0 for an empty
 * list. */
void trm_totals_put(const uint8_t *totals, uint32_t len, trm_writer *out);
const uint8_t *trm_totals_get(uint32_t *len, trm_reader *in);
/* Encodes a driver attempt's request: its new calls, and the stages from `first` on. */
void trm_asked_encode(const trm_calls *calls, const trm_stages *stages, uint32_t first, trm_writer *out);
/* Decodes a driver attempt's request and appends its calls and stages, all or nothing. */
void trm_asked_decode(trm_calls *calls, trm_stages *stages, trm_reader *in);
void trm_report_encode(const trm_report *self, trm_writer *out);
void trm_report_decode(trm_report *self, trm_reader *in);
void trm_output_at_encode(const trm_output_at *self, trm_writer *out); /* LOST */
void trm_output_at_decode(trm_output_at *self, trm_reader *in);
/* An item of OUTPUTS: an output and its partitions, which it need not repeat if the run before has the same.
 * Both sides keep *latest, which is zero for a frame's first item; afterwards it is the set of this run. */
void trm_location_encode(const trm_output_at *at, trm_partition_set partitions, trm_partition_set *latest,
                         trm_writer *out);
void trm_location_decode(trm_output_at *at, trm_partition_set *latest, trm_reader *in);
void trm_store_encode(const trm_store *self, trm_writer *out); /* RECOVER */
void trm_store_decode(trm_store *self, trm_reader *in);
void trm_recovered_encode(const trm_recovered *self, trm_writer *out); /* RECOVERED */
void trm_recovered_decode(trm_recovered *self, trm_reader *in);
void trm_copy_encode(const trm_copy *self, trm_writer *out); /* COPY */
void trm_copy_decode(trm_copy *self, trm_reader *in);
void trm_copied_encode(const trm_copied *self, trm_writer *out); /* COPIED */
void trm_copied_decode(trm_copied *self, trm_reader *in);
void trm_pulse_encode(const trm_pulse *self, trm_writer *out);
void trm_pulse_decode(trm_pulse *self, trm_reader *in);
void trm_blocked_encode(const trm_blocked *self, trm_writer *out);
void trm_blocked_decode(trm_blocked *self, trm_reader *in);
void trm_begun_encode(const trm_begun *self, trm_writer *out);
void trm_begun_decode(trm_begun *self, trm_reader *in);
void trm_leads_encode(const trm_leads *self, trm_writer *out);
void trm_leads_decode(trm_leads *self, trm_reader *in);
void trm_end_encode(const trm_end *self, trm_writer *out);
void trm_end_decode(trm_end *self, trm_reader *in);
void trm_fetch_encode(const trm_fetch *self, trm_writer *out);
void trm_fetch_decode(trm_fetch *self, trm_reader *in);
void trm_block_encode(const trm_block *self, trm_writer *out);
void trm_block_encode_head(const trm_block *self, trm_writer *out); /* all but `bytes`, which must follow */
void trm_block_decode(trm_block *self, trm_reader *in);

#endif
