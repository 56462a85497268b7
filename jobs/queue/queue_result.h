/* How a command has ended, and where its output is. */
#ifndef TRM_JOBS_QUEUE_QUEUE_RESULT_H
#define TRM_JOBS_QUEUE_QUEUE_RESULT_H

#include "runtime/base/bytes.h"

#define TRM_QUEUE_COMMANDS_MAX 10000000u /* of a submission */
#define TRM_QUEUE_POSITION_BITS 24
#define TRM_QUEUE_STAMPS_BYTES 96u
#define TRM_QUEUE_RESULT_BYTES_MAX 300u /* encoded */

/* Names a command by its submission and its position in that one's list, and sorts by both. */
typedef uint64_t trm_queue_ref;

static inline trm_queue_ref trm_queue_ref_of(uint64_t submission, uint32_t position)
{
    return submission << TRM_QUEUE_POSITION_BITS | position;
}

static inline uint64_t trm_queue_ref_id(trm_queue_ref ref)
{
    return ref >> TRM_QUEUE_POSITION_BITS;
}

static inline uint32_t trm_queue_ref_position(trm_queue_ref ref)
{
    return ref & ((1u << TRM_QUEUE_POSITION_BITS) - 1);
}

/* A hash of 128 bits. It is stored, so it never changes. */
typedef struct trm_queue_key {
    uint64_t half[2];
} trm_queue_key;

static inline bool trm_queue_key_is_set(trm_queue_key key)
{
    return key.half[0] || key.half[1];
}

/* Adds bytes to a hash that began as zeros. */
void trm_queue_key_add(trm_queue_key *self, const void *bytes, size_t len);

/* A range of an executor's output file (queue_output.h). */
typedef struct trm_queue_place {
    uint64_t allocation, file;
    uint64_t offset, bytes;
} trm_queue_place;

enum {
    TRM_RESULT_BY_BASH = 1, /* bash stood in for /bin/sh */
    TRM_RESULT_LOST = 2,    /* it was interrupted too often, and has no output */
    TRM_RESULT_TAGGED = 4,  /* its saved output has the tag already */
    TRM_RESULT_FORGETS = 8, /* only in a remark: earlier results with this key no longer count; with a `ref`,
                               that submission's remarks do not */
    TRM_RESULT_FLAGS = 15
};

/* Why an attempt has given no result. These numbers are stored. */
typedef enum trm_queue_cause {
    TRM_CAUSE_NONE = 0,
    TRM_CAUSE_RUNNING,   /* only in a journal: it has begun */
    TRM_CAUSE_UNFIT,     /* its host could not start it, so it used no attempt's number */
    TRM_CAUSE_FAILED,    /* --retries goes on elsewhere */
    TRM_CAUSE_CANCELLED, /* this and all later causes are interruptions */
    TRM_CAUSE_DIED,      /* its executor or rank has died */
    TRM_CAUSE_SILENT,    /* its rank was given up */
    TRM_CAUSE_UNSAVED,   /* its output could not be saved */
    TRM_CAUSE_STOPPED,   /* its allocation has ended */
    TRM_CAUSE_EVICTED    /* its allocation was killed, or fell silent */
} trm_queue_cause;

/* With a `cause`, this is no result but the record of an attempt. Its `began_ms` is 0 if it may not have
 * begun. */
typedef struct trm_queue_result {
    trm_queue_ref ref;
    uint32_t number; /* in the order of the values, from 0 */
    uint8_t status, signal, flags;
    uint8_t cause;             /* trm_queue_cause */
    uint8_t lost_to;           /* with TRM_RESULT_LOST: the last cause; 0: unknown */
    bool has_timed_out;        /* --timeout has ended its last try */
    uint32_t attempt;          /* from 1; 0: unknown */
    uint64_t cpu_ms, peak_kib; /* 0: unknown */
    trm_queue_key key;         /* of its words */
    trm_queue_place output;
    uint32_t uses_bytes; /* at the end of `output`, with the list of a watched command; 0: it has none */
    uint64_t len[2];     /* of its standard output and error */
    uint64_t began_ms, took_us; /* since 1970; of its last try */
    char host[64];
    uint8_t stamps_len, stamps[TRM_QUEUE_STAMPS_BYTES]; /* of the files that it names */
} trm_queue_result;

static inline bool trm_queue_succeeded(const trm_queue_result *self)
{
    return !self->status && !self->signal;
}

/* Whether a success left processes in the background, which were killed. Version 1 has no flag for it,
 * so the mark is an odd byte after the stamps. If these are full, it costs the last one. */
static inline bool trm_queue_killed_rest(const trm_queue_result *self)
{
    return self->stamps_len % 2;
}

static inline void trm_queue_mark_killed_rest(trm_queue_result *self)
{
    if (self->stamps_len == sizeof self->stamps)
        self->stamps_len--;
    self->stamps_len |= 1;
}

void trm_queue_result_encode(const trm_queue_result *self, trm_writer *out);
/* Takes the next of a list. Returns false at its end, or if `in` has failed. */
bool trm_queue_result_next(trm_queue_result *self, trm_reader *in);

#endif
