/* The entries of a results file: each is what one map task has done.
 *
 *     the head:  u32 magic "TRME" · u32 CRC-32C of the rest of the head · u64 key, low and high · u64 place ·
 *                u64 job · u64 wall_ms · u32 took_ms · u32 flags · u32 bytes of the body · u32 its CRC-32C
 *     the body:  varint records · varint bytes read · varint partitions · blob warnings · blob kept files ·
 *                calls up to the end
 *     a call:    u8 kind · varint number · blob key · blob value
 *
 * Other entries have a list of uses as their body (uses.h). A task's list directly precedes its result.
 *
 * Several processes append to a file, so sound entries may follow a torn one. All readers are safe on
 * arbitrary bytes. */
#ifndef TRM_JOBS_REUSE_ENTRIES_H
#define TRM_JOBS_REUSE_ENTRIES_H

#include "jobs/trireme.h"
#include "runtime/base/bytes.h"
#include "runtime/base/siphash.h"
#include "runtime/os/fs.h"

#define TRM_ENTRY_HEAD_BYTES 64u
#define TRM_ENTRY_CALLS_BYTES_MAX (1u << 30)
#define TRM_TOOK_UNKNOWN UINT32_MAX /* the task has gone on from a saved state */

enum {
    TRM_ENTRY_ADOPTED = 1,
    TRM_ENTRY_CHECK = 2,         /* no result, and no body: `job` has computed the task again … */
    TRM_ENTRY_DIFFERS = 4,       /* … and got another result */
    TRM_ENTRY_USES = 8,          /* the list of an attempt */
    TRM_ENTRY_SHARED = 16,       /* a list that others name as their parent, by the low half of its key */
    TRM_ENTRY_WATCHED = 32,      /* a result or a check that follows its list */
    TRM_ENTRY_READS_PLACE = 128, /* otherwise a place is there only in doubt */
    TRM_ENTRY_LEFT_OUT = 64,     /* no body: an adoption has left out the earlier results of this key */
    TRM_ENTRY_REDO =
        256, /* no body: the command with the token `job` has voided this key's results up to wall_ms */
    TRM_ENTRY_NOTES = 512 /* case_notes.h */
};

typedef struct trm_entry_head {
    trm_hash key;
    uint64_t place; /* 0: the result does not depend on it. Of a check: the number of its job */
    uint64_t job;   /* that has computed or adopted it */
    uint64_t wall_ms;
    uint32_t took_ms, flags, len, crc;
} trm_entry_head;

/* The strings are borrowed. */
typedef struct trm_entry_body {
    uint64_t records_in, bytes_in;
    uint32_t partitions; /* what trm_task_partitions has returned; 0: the task has not asked */
    trm_string warnings, kept, calls;
} trm_entry_body;

typedef enum trm_noted_kind {
    TRM_NOTED_PAIR = 0,
    TRM_NOTED_PAIR_TO, /* `number` is the output */
    TRM_NOTED_RECORD,
    TRM_NOTED_AMOUNT, /* `number` is the total, and the value a double */
    TRM_NOTED_VECTORS /* the pairs that follow were vectors */
} trm_noted_kind;

typedef struct trm_noted_call {
    trm_noted_kind kind;
    uint32_t number;
    trm_string key, value;
} trm_noted_call;

void trm_entry_head_encode(const trm_entry_head *self, uint8_t out[TRM_ENTRY_HEAD_BYTES]);
bool trm_entry_head_decode(trm_entry_head *out, const uint8_t bytes[TRM_ENTRY_HEAD_BYTES]);
/* Appends all but the calls. */
void trm_entry_body_begin(const trm_entry_body *self, trm_writer *out);

static inline size_t trm_noted_call_bytes_max(const trm_noted_call *self)
{
    return 1 + 3 * TRM_VARINT_BYTES_MAX + self->key.len + self->value.len;
}

/* Returns the byte after the call. */
uint8_t *trm_noted_call_store(const trm_noted_call *self, uint8_t *at);
/* Returns false at the end, and if it has marked `in` failed. */
bool trm_noted_call_next(trm_noted_call *out, trm_reader *in);

typedef struct trm_entry {
    trm_entry_head head;
    trm_entry_body body;
    trm_writer bytes; /* of the body; initially zero, and the caller closes it */
} trm_entry;

/* Reads and checks the entry at `offset`, and leaves `body` alone. Fails like the next. */
trm_status trm_entry_read_bytes(trm_entry *self, trm_file *file, uint64_t offset, trm_err *err);
/* Reads and checks the result at `offset`. TRM_ECORRUPT, TRM_ENOMEM, and the errors of fs.h. */
trm_status trm_entry_read(trm_entry *self, trm_file *file, uint64_t offset, trm_err *err);

/* How far a file is scanned. All zero at first. */
typedef struct trm_entry_cursor {
    uint64_t next;
    uint32_t rescans;
    bool has_damage; /* the last scan has passed over some bytes */
} trm_entry_cursor;

/* `body` is that of a list of uses or of notes, and otherwise NULL. */
typedef void trm_entry_visit(void *context, const trm_entry_head *head, uint64_t offset, const uint8_t *body);

/* Visits the entries from the cursor on, in their order, without reading large results. A writer on another
 * host may not have filled a gap yet, so the next few scans visit the entries after a gap again. */
trm_status trm_entries_scan(trm_entry_cursor *cursor, trm_file *file, trm_entry_visit *visit, void *context,
                            trm_err *err);

#endif
