/* The bytes of one input file, in order, unpacked if it is compressed (decoder.h).
 *
 * The stream stops at the file's planned size, so a growing log gives every attempt the same records. A
 * file that is missing or otherwise changed gives TRM_EINPUT with its name (jobs/plan/input_file.h); this is
 * checked on opening and after the last read. It uses only pread into the caller's memory, so a file that
 * shrinks causes an error rather than a signal. */
#ifndef TRM_WORKERS_INPUT_STREAM_H
#define TRM_WORKERS_INPUT_STREAM_H

#include "workers/input/decoder.h"

typedef struct trm_input_stream {
    const trm_plan_file *file; /* NULL: closed */
    int fd;
    trm_compression compression; /* detected from the first bytes, not the name */
    uint64_t at;                 /* file offset of the next stored byte */
    uint64_t end; /* where reading stops: the planned size, unless the caller lowers it after opening */
    trm_decoder *decoder;  /* NULL until it is needed, kept until destroy */
    uint64_t memory_bytes; /* the decoder's memory limit; set by the caller */
} trm_input_stream;

/* Opens the file of `piece` (borrowed) at `offset`, which for a compressed file must be the start of the
 * piece. `whole_files`: each file is one record. A zeroed stream counts as closed. On TRM_EINPUT, TRM_EIO or
 * TRM_ENOMEM the stream stays closed. */
trm_status trm_input_stream_open(trm_input_stream *self, const trm_piece *piece, uint64_t offset,
                                 bool whole_files, trm_err *err);
/* Checks that the file still matches the plan, and that the data read lines up with the next piece. Call it
 * after reading all records of the piece, before accepting them. Can fail with TRM_EINPUT or TRM_EIO. */
trm_status trm_input_stream_check(const trm_input_stream *self, trm_err *err);
/* Reads up to `room` uncompressed bytes into `out`. *got is short only at the end of the input, and 0 after
 * that. */
trm_status trm_input_stream_read(trm_input_stream *self, void *out, size_t room, size_t *got, trm_err *err);
void trm_input_stream_close(trm_input_stream *self); /* keeps memory for the next file */
void trm_input_stream_destroy(trm_input_stream *self);

#endif
