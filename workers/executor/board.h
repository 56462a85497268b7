/* The memory that a rank, its supervisor and its executors share: one channel per executor.
 *
 *     channel ┬ board   the progress record (progress_record.h); written by the executor
 *             ├ fault   details from its last signal handler; written by the executor
 *             ├ calls   the file calls that it is in; written by the executor
 *             ├ words   the last bytes that its kernels printed; written by the supervisor,
 *             │         which reads their pipe
 *             └ ring    its messages (READY, REPORT); executor → rank
 *
 * Mapped before the forks. An executor unmaps the others' channels. User
 * code may write anywhere in that, so readers check bounds, copy data before validating it, and verify the
 * ring's checksums.
 *
 * A ring record: u32 length · u32 CRC-32C of the payload · payload, padded to a multiple of 8 bytes;
 * positions only grow, and are taken modulo TRM_RING_BYTES. A record counts once `head` has moved past it,
 * so a process that dies in the middle leaves none.
 */
#ifndef TRM_WORKERS_BOARD_H
#define TRM_WORKERS_BOARD_H

#include "runtime/os/file_calls.h"
#include "workers/task/attempt.h"

#include <stdbool.h>

#define TRM_RING_BYTES (512u * 1024u)
/* The longest record: a report with a full text and sample. */
#define TRM_RING_RECORD_BYTES_MAX                                                                            \
    (TRM_TEXT_BYTES_MAX + TRM_UNREADABLE_BYTES_MAX + TRM_WARNINGS_BYTES_MAX + TRM_NEW_VALUES_BYTES_MAX +     \
     TRM_KEPT_LIST_BYTES_MAX + 4096u)
#define TRM_WORDS_BYTES 8192u
#define TRM_IDLE UINT64_MAX /* value of board.task when idle */
#define TRM_LEFT_BEHIND_BYTES 1024u

typedef struct trm_fault {
    uint32_t signal;      /* 0: none was seen */
    uint32_t called_exit; /* 1: exit() ran */
    uint32_t refused;     /* 1: errno was ENOMEM */
    uint32_t shortage;    /* trm_shortage */
    uint64_t address;     /* of the fault */
    uint64_t data_bytes;  /* mapped memory, as RLIMIT_DATA counts it */
    uint64_t used_bytes;  /* resident memory, excluding mapped files */
    uint64_t stack_bytes; /* the size of its stack, if that has overflowed */
} trm_fault;

/* Written by the supervisor (activity_watch.h). */
typedef struct trm_activity {
    uint64_t began_ns; /* of the attempt that it describes */
    uint32_t idle_ms;
} trm_activity;

typedef struct trm_channel {
    trm_board board;
    trm_fault fault;
    uint64_t pid;          /* the executor's; the supervisor sets 0 when it dies */
    uint64_t memory_bytes; /* that it used at the supervisor's last look */
    uint64_t words_end;    /* total bytes written to `words` in this generation */
    uint64_t words_since;  /* words_end when the attempt started; set by the executor */
    uint32_t words_busy;   /* 1: the supervisor is copying from the pipe to `words` */
    char words[TRM_WORDS_BYTES];
    trm_file_calls calls;
    trm_activity activity;
    uint64_t head __attribute__((aligned(64))); /* moved by the executor */
    uint64_t tail __attribute__((aligned(64))); /* moved by the rank */
    uint8_t ring[TRM_RING_BYTES] __attribute__((aligned(64)));
} __attribute__((aligned(4096))) trm_channel;

typedef struct trm_channels {
    trm_channel *channel;
    unsigned count;
    uint32_t *keep_scratch;         /* shared, after the channels; not mapped in executors */
    char *left_behind;              /* likewise; TRM_LEFT_BEHIND_BYTES, see trm_pool_leaves */
    struct trm_shared_lists *lists; /* last; read only in executors */
    size_t bytes;
    int segment_id; /* for trm_channels_attach; -1: only forks can have them */
} trm_channels;

/* Errors: TRM_ENOMEM. Each process that exits normally calls trm_channels_close. */
trm_status trm_channels_init(trm_channels *self, unsigned count, trm_err *err);
/* The same, but with a segment_id if the system allows. */
trm_status trm_channels_init_attachable(trm_channels *self, unsigned count, trm_err *err);
/* Maps such channels again after exec. Returns false if that fails. */
bool trm_channels_attach(trm_channels *self, unsigned count, int segment_id);
void trm_channels_close(trm_channels *self);
/* Unmaps everything but channel number `index` and the lists. */
void trm_channels_keep_only(trm_channels *self, unsigned index);

/* Prepares a dead executor's channel for its replacement: empties the ring and the captured output, and marks
 * the board idle. The rank calls it while no other process uses the channel. */
void trm_channel_reset(trm_channel *self, uint64_t generation);

/* Executor: appends a record. TRM_AGAIN: no room now. `len` at most TRM_RING_RECORD_BYTES_MAX. */
trm_status trm_channel_put(trm_channel *self, const void *bytes, size_t len);
/* Bytes that the rank has not taken yet. */
uint64_t trm_channel_filled(const trm_channel *self);
/* Rank: takes the next record into `out` of TRM_RING_RECORD_BYTES_MAX. TRM_AGAIN: none;
 * TRM_ECORRUPT: the ring was overwritten, nothing in it can be trusted. */
trm_status trm_channel_take(trm_channel *self, uint8_t *out, size_t *len);

/* Supervisor: appends output read from the executor's pipe. */
void trm_channel_words_add(trm_channel *self, const char *bytes, size_t len);
/* Copies the captured output from byte `since` on to `out` as printable, NUL-terminated text. Drops the start
 * if it exceeds `out_bytes`, including the NUL. Returns the length. Any process may call it. */
size_t trm_channel_words(const trm_channel *self, uint64_t since, char *out, size_t out_bytes);

#endif
