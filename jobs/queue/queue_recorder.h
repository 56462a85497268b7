/* Saves what one executor's commands print, and their results, in two files of its own.
 *
 *     output/ALLOCATION/FILE     pieces: u32 CRC-32C · u32 twice the length, plus 1 for stderr · bytes
 *     journals/ALLOCATION/FILE   frames of TRM_QUEUE_RECORD_BYTES: a result, and zeros
 *
 * A piece's CRC covers the rest of the piece, and starts from FILE plus its offset.
 * FILE has 16 bits of the launch's epoch, 16 of the rank, and 32 random ones.
 *
 *     a command:  print … ─▶ finish ─▶ note in the journal, or discard
 *
 * After an error the files are abandoned; the results that they already hold stay readable. */
#ifndef TRM_JOBS_QUEUE_QUEUE_RECORDER_H
#define TRM_JOBS_QUEUE_QUEUE_RECORDER_H

#include "jobs/queue/queue_dir.h"
#include "jobs/queue/queue_result.h"

#include <inttypes.h>

#define TRM_QUEUE_PIECE_BYTES 65536u
#define TRM_QUEUE_PIECE_HEAD_BYTES 8u
#define TRM_QUEUE_RECORD_BYTES 320u
#define TRM_QUEUE_OUTPUT_NAME "output/%016" PRIx64 "/%016" PRIx64
#define TRM_QUEUE_JOURNALS_NAME "journals/%016" PRIx64

static inline uint32_t trm_queue_file_owner(uint64_t epoch, uint32_t rank)
{
    return (uint32_t)epoch << 16 | rank;
}

typedef struct trm_queue_recorder {
    const trm_queue_dir *dir;
    uint64_t allocation;
    uint32_t owner; /* trm_queue_file_owner */

    /* Private; zeros at first. */
    uint64_t file;
    trm_file *output, *journal;            /* created when first needed */
    uint64_t kept, written, journal_bytes; /* `kept` bytes of the output belong to results */
    uint64_t len[2];
    trm_writer pending;
} trm_queue_recorder;

/* Adds to the running command's standard output (0) or error (1). */
trm_status trm_queue_recorder_print(trm_queue_recorder *self, unsigned stream, const void *bytes, size_t len,
                                    trm_err *err);
/* Forgets what the running command has printed, and frees its space. */
void trm_queue_recorder_discard(trm_queue_recorder *self);
/* Ends the command's output, and notes in `result` where it is. It is not synced yet. */
trm_status trm_queue_recorder_finish(trm_queue_recorder *self, trm_queue_result *result, trm_err *err);
/* Adds a finished result to the journal, from which it is salvaged if its report is lost. */
trm_status trm_queue_recorder_note(trm_queue_recorder *self, const trm_queue_result *result, trm_err *err);
/* Also call this after any error: the next command then gets new files. */
void trm_queue_recorder_close(trm_queue_recorder *self);

/* Makes an output file durable, from any process on the host that wrote it. */
trm_status trm_queue_output_sync(const trm_queue_dir *dir, uint64_t allocation, uint64_t file, trm_err *err);

#endif
