/* Messages between the rank, the supervisor and the executors of one pool. They never leave the host or
 * outlive the launch. Each is one datagram or one ring record.
 *
 *     rank → executor    SETUP   u8 kind · plan and split points · epoch · hosts ·
 *                                ranks · varint count · ranges of ranks · an update (update.h)
 *                        ORDERS  u8 kind · u64 generation · varint count · orders
 *                        RETIRE  u8 kind
 *     executor → rank    READY   u8 kind · u64 generation · varint status · text · metadata
 *     (in its ring)      REPORT  u8 kind · u64 generation · report
 *     supervisor → rank  DIED    u8 kind · varint executor · u64 generation · varint status ·
 *                                text · end of stderr
 *     rank → supervisor  RESPAWN, KILL, STOP   u8 kind · varint executor · u64 number · text
 *
 * Decoders must handle arbitrary bytes, because executors run user code. */
#ifndef TRM_WORKERS_POOL_WIRE_H
#define TRM_WORKERS_POOL_WIRE_H

#include "jobs/protocol/wire.h"
#include "workers/executor/pool.h"

#define TRM_POOL_DATAGRAM_BYTES_MAX (144u * 1024u) /* Linux accepts up to 208 KiB */
#define TRM_LAST_WORDS_BYTES 2560u                 /* must fit in TRM_TEXT_BYTES_MAX with an error message */

typedef enum trm_pool_kind {
    TRM_POOL_KIND_SETUP = 1,
    TRM_POOL_KIND_ORDERS,
    TRM_POOL_KIND_READY,
    TRM_POOL_KIND_REPORT,
    TRM_POOL_KIND_DIED,
    TRM_POOL_KIND_RESPAWN,  /* number: the generation to start */
    TRM_POOL_KIND_KILL,     /* number: the generation to kill; text: the reason */
    TRM_POOL_KIND_DISPLACE, /* the same, but a command gets no time to clean up */
    TRM_POOL_KIND_LEASE,    /* number: when the commands must pause */
    TRM_POOL_KIND_STOP,     /* number: milliseconds of grace */
    TRM_POOL_KIND_RETIRE
} trm_pool_kind;

#define TRM_POOL_NEAR_MAX 256u /* rank ranges sent; any further ranks count as remote */

typedef struct trm_pool_ranks { /* [first, end) */
    uint32_t first, end;
} trm_pool_ranks;

typedef struct trm_pool_setup_msg {
    uint32_t plan_crc;
    uint32_t rules;
    uint32_t split_points_crc;
    uint64_t epoch, mark;
    trm_stages stages;
    trm_calls calls;
    trm_update_mark received; /* set by decoding */
    uint32_t hosts;
    uint32_t ranks;      /* of the job */
    uint32_t near_count; /* ranges of this host's ranks; ascending, with gaps */
    trm_pool_ranks near[TRM_POOL_NEAR_MAX];
    char host_store[TRM_STORE_PATH_BYTES]; /* the run store of the first of them, or "" */
} trm_pool_setup_msg;

typedef struct trm_pool_ready {
    uint64_t generation;
    trm_status status;
    trm_err err;
    trm_metadata metadata; /* when status is TRM_OK */
    bool awaits_model;     /* it only describes the job; another READY follows (model_loader.h) */
} trm_pool_ready;

typedef struct trm_pool_died {
    uint32_t executor;
    uint64_t generation;
    trm_status status;
    trm_err err;
    char words[TRM_LAST_WORDS_BYTES];
} trm_pool_died;

typedef struct trm_pool_command { /* RESPAWN, KILL, STOP */
    trm_pool_kind kind;
    uint32_t executor;
    uint64_t number;
    char text[256];
} trm_pool_command;

/* Encoders write the kind byte; decoders expect the caller to have read it. */
/* Encodes the next update after *sent, and advances it. */
void trm_pool_setup_encode(const trm_pool_setup_msg *self, trm_update_mark *sent, trm_writer *out);
/* Updates `self`, which is zeroed or holds the earlier messages and owns its lists. Errors: those of
 * trm_update_decode, which change nothing. */
trm_status trm_pool_setup_decode(trm_pool_setup_msg *self, trm_reader *in);
void trm_pool_orders_encode(uint64_t generation, const trm_order *orders, unsigned count, trm_writer *out);
/* Decodes up to `max` orders. Marks `in` as failed if there are more or the message is malformed. */
void trm_pool_orders_decode(uint64_t *generation, trm_order *orders, unsigned max, unsigned *count,
                            trm_reader *in);
void trm_pool_ready_encode(const trm_pool_ready *self, trm_writer *out);
void trm_pool_ready_decode(trm_pool_ready *self, trm_reader *in);
void trm_pool_report_encode(uint64_t generation, const trm_report *report, trm_writer *out);
void trm_pool_report_decode(uint64_t *generation, trm_report *report, trm_reader *in);
void trm_pool_died_encode(const trm_pool_died *self, trm_writer *out);
void trm_pool_died_decode(trm_pool_died *self, trm_reader *in);
void trm_pool_command_encode(const trm_pool_command *self, trm_writer *out);
void trm_pool_command_decode(trm_pool_command *self, trm_pool_kind kind, trm_reader *in);

#endif
