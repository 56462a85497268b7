/* Decompresses input. A table of formats puts each format's library behind one call.
 *
 * A file may hold any number of consecutive members (frames, streams), followed by the padding that its
 * format allows: zeros in gzip, zeros in multiples of four in xz, skippable frames in zstd. Damage,
 * truncation and other trailing bytes give TRM_EINPUT with name and offset. So does a file that needs too
 * much memory to decompress, as those from `xz -9` and `zstd --ultra --long` may.
 */
#ifndef TRM_WORKERS_DECODER_H
#define TRM_WORKERS_DECODER_H

#include "jobs/input_file.h"

/* Every decoder may take as much, beyond the share of its executor: enough for what gzip, bzip2, `xz -6` and
 * `zstd -19` write. */
#define TRM_DECODER_BYTES_MIN (10u << 20)

/* Where compressed bytes come from. `read` is as trm_input_stream_read. */
typedef struct trm_decoder_source {
    const char *path;       /* for messages */
    uint64_t offset;        /* of the first of them in the file, where a member begins */
    uint64_t next;          /* where another reader begins, if there is one, and … */
    uint64_t next_unpacked; /* … how much is unpacked before it */
    trm_status (*read)(void *context, void *out, size_t room, size_t *got, trm_err *err);
    void *context;
} trm_decoder_source;

typedef struct trm_decoder trm_decoder;

/* Begins a file. *self is NULL or a decoder of any format, whose memory is used again; it is the caller's,
 * also after a failure. `memory_bytes`: what it may take, if that is more than TRM_DECODER_BYTES_MIN.
 * TRM_ENOMEM. */
trm_status trm_decoder_begin(trm_decoder **self, trm_compression format, const trm_decoder_source *source,
                             uint64_t memory_bytes, trm_err *err);
/* Up to `room` unpacked bytes; *got is less only at the end, where it is 0 at last. */
trm_status trm_decoder_read(trm_decoder *self, void *out, size_t room, size_t *got, trm_err *err);
/* When all up to source->next has been read, and a byte behind it: TRM_EINPUT unless a member begins there,
 * behind as much as is said. Then nothing is lost or read twice where the two readers meet, whatever the file
 * says of itself. */
trm_status trm_decoder_check(const trm_decoder *self, trm_err *err);
void trm_decoder_destroy(trm_decoder *self); /* NULL: nothing */

#endif
