/* Saves what one executor's commands print, and their results, in two files of its own.
 *
 *     output/ALLOCATION/FILE     pieces: u32 CRC-32C · u32 twice the length, plus 1 for stderr · bytes
 *     journals/ALLOCATION/FILE   frames of TRM_QUEUE_RECORD_BYTES: a result, and zeros
 *
 * The last pieces of a watched command have TRM_QUEUE_PIECE_USES added, and hold its list of uses.
 * A piece's CRC covers the rest of the piece, and starts from FILE plus its offset.
 * FILE has 16 bits of the launch's epoch, 16 of the rank, and 32 random ones.
 *
 *     a command:  print, share, announce … ─▶ finish ─▶ note in the journal, or discard
 *
 * A *began record* has TRM_CAUSE_RUNNING. Its output goes on past `output.bytes`, up to the first place that
 * holds no piece, so the next command leaves a gap. If it is still empty, `output.bytes` is 1, because an
 * empty place is not encoded, and the file may be missing.
 *
 * NFS reports a full disk only when it sends the bytes, and then drops them. So the running command's last
 * few MiB stay in memory until the file system has confirmed them.
 *
 * After an error the files are abandoned; the results that they already hold stay readable. */
#ifndef TRM_JOBS_QUEUE_QUEUE_RECORDER_H
#define TRM_JOBS_QUEUE_QUEUE_RECORDER_H

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"

#include <inttypes.h>

#define TRM_QUEUE_PIECE_BYTES 65536u
#define TRM_QUEUE_PIECE_HEAD_BYTES 8u
#define TRM_QUEUE_PIECE_USES (1u << 30) /* so that earlier releases never take it for output */
#define TRM_QUEUE_RECORD_BYTES 320u
#define TRM_QUEUE_OUTPUT_NAME "output/%016" PRIx64 "/%016" PRIx64
#define TRM_QUEUE_JOURNALS_NAME "journals/%016" PRIx64

static inline uint32_t trm_queue_file_owner(uint64_t epoch, uint32_t rank)
{
    return (uint32_t)epoch << 16 | rank;
}

typedef enum trm_queue_remedy { TRM_FULL_GIVE_UP, TRM_FULL_RETRY, TRM_FULL_FAIL_COMMAND } trm_queue_remedy;

/* Called when the recorder cannot go on for lack of space; it may block. The running command's output takes
 * `own_bytes` of the disk; with 0 it must not fail. `saved` changes when the disk has had room again. */
typedef trm_queue_remedy trm_queue_full_handler(void *context, uint64_t own_bytes, uint64_t saved);

typedef struct trm_queue_recorder {
    const trm_queue_dir *dir;
    uint64_t allocation;
    uint32_t owner;                  /* trm_queue_file_owner */
    trm_queue_full_handler *on_full; /* NULL: give up */
    void *context;
    bool has_overflowed; /* read only: the command has filled the disk; its output is dropped, and it fails */

    /* Private; zeros at first. */
    uint64_t file;
    trm_file *output, *journal;            /* created when first needed */
    uint64_t kept, written, journal_bytes; /* `kept` bytes of the output belong to results */
    uint64_t len[2];
    uint32_t uses_bytes;
    uint64_t confirmed, saved;
    trm_writer pending, record; /* the output from `confirmed` on; for the journal */
    bool is_announced;          /* the running command has a began record */
    bool is_full, was_full;     /* `pending` must be written again; at any time during this command */
} trm_queue_recorder;

/* Adds to the running command's standard output (0) or error (1). */
trm_status trm_queue_recorder_print(trm_queue_recorder *self, unsigned stream, const void *bytes, size_t len,
                                    trm_err *err);
/* Adds its list (jobs/reuse/uses.h), after all that it prints. */
trm_status trm_queue_recorder_put_uses(trm_queue_recorder *self, const trm_writer *list, trm_err *err);
/* Writes what the running command has printed, for readers on this host. With `to_all_hosts` it also makes a
 * network file system send it, and only then minds a full disk. Without new output it makes no call. */
trm_status trm_queue_recorder_share(trm_queue_recorder *self, bool to_all_hosts, trm_err *err);
/* Adds a began record to the journal, for readers on any host, without a sync. The recorder sets its cause
 * and output. Returns false if it cannot, which harms nothing. */
bool trm_queue_recorder_announce(trm_queue_recorder *self, const trm_queue_result *so_far);
/* Forgets what the running command has printed, and frees its space. */
void trm_queue_recorder_discard(trm_queue_recorder *self);
/* Ends the command's output, and notes in `result` where it is. It is synced only after a long command. */
trm_status trm_queue_recorder_finish(trm_queue_recorder *self, trm_queue_result *result, trm_err *err);
/* Adds a finished result to the journal, from which it is salvaged if its report is lost. */
trm_status trm_queue_recorder_note(trm_queue_recorder *self, const trm_queue_result *result, trm_err *err);
/* Also call this after any error: the next command then gets new files. */
void trm_queue_recorder_close(trm_queue_recorder *self);

/* Makes an output file durable, from any process on the host that wrote it. */
trm_status trm_queue_output_sync(const trm_queue_dir *dir, uint64_t allocation, uint64_t file, trm_err *err);

#endif
