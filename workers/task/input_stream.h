/* The bytes of one input file, in order, unpacked if it is compressed (decoder.h).
 *
 * The stream stops at the file's planned size, so a growing log gives every attempt the same records. A
 * file that is missing or otherwise changed gives TRM_EINPUT with its name (jobs/input_file.h); this is
 * checked on opening and after the last read. It uses only pread into the caller's memory, so a file that
 * shrinks causes an error rather than a signal. */
#ifndef TRM_WORKERS_INPUT_STREAM_H
#define TRM_WORKERS_INPUT_STREAM_H

#include "workers/task/decoder.h"

typedef struct trm_input_stream {
    const trm_plan_file *file; /* NULL: closed */
    int fd;
    trm_compression compression; /* by its first bytes, not by its name */
    uint64_t at;                 /* the next byte of the file, as it is on disk */
    trm_decoder *decoder;        /* NULL until it is needed, kept until destroy */
    uint64_t memory_bytes;       /* what the decoder may take; the caller's to set */
} trm_input_stream;

/* Opens the file of a piece, which is borrowed, at `offset` (where the piece begins, if the file is
 * compressed); `whole_files`: such are its records. A zeroed source is closed. TRM_EINPUT, TRM_EIO,
 * TRM_ENOMEM; it stays closed then. */
trm_status trm_input_stream_open(trm_input_stream *self, const trm_piece *piece, uint64_t offset,
                                 bool whole_files, trm_err *err);
/* Whether what was read is of the file that was planned, and meets the next piece: when all records of the
 * piece are read, before they count. TRM_EINPUT, TRM_EIO. */
trm_status trm_input_stream_check(const trm_input_stream *self, trm_err *err);
/* Up to `room` uncompressed bytes into `out`; *got is less only at the end, where it is 0 at
 * last. */
trm_status trm_input_stream_read(trm_input_stream *self, void *out, size_t room, size_t *got, trm_err *err);
void trm_input_stream_close(trm_input_stream *self); /* keeps memory for the next */
void trm_input_stream_destroy(trm_input_stream *self);

#endif
