/* Which blocks are worth compressing (--compress auto|none|zstd|zlib[:LEVEL]).
 *
 * Compression pays when what it saves is more than what it costs:
 *
 *     (1 - 1/ratio) / (1/C + 1/D) > B
 *
 * C and D are one core's compression and decompression speeds in bytes per second. B is the bandwidth
 * available to the data: the link for a partition that is reduced on another host, otherwise the disk.
 * `auto` keeps moving averages: ratio and C on sampled blocks, D on block reads, the disk on run writes. The
 * rank measures the link (workers/shuffle/fetch_window.h). While compression is off, it samples single blocks
 * at intervals that double up to TRM_COMPRESS_PROBE_MAX, or never if the disk is faster than any codec.
 *
 * With two codecs, it takes the one that saves more time, and gives the other every
 * TRM_COMPRESS_OTHER_EVERY-th block, so that its figures follow the data too.
 *
 * Each executor keeps one policy for its lifetime, so measurements carry over between tasks. A rank has one
 * for the blocks that it sends (workers/shuffle/fetch_serve.h). The policy reads no clock; callers pass in
 * nanoseconds.
 */
#ifndef TRM_WORKERS_COMPRESS_POLICY_H
#define TRM_WORKERS_COMPRESS_POLICY_H

#include "jobs/model/spec.h"
#include "runtime/base/codec.h"

#include <stdbool.h>
#include <stdint.h>

#define TRM_COMPRESS_PROBE_MIN 16u   /* blocks between probes, at first */
#define TRM_COMPRESS_PROBE_MAX 1024u /* blocks between probes, at most */

#define TRM_COMPRESS_OTHER_EVERY 32u

typedef struct trm_codec_figures {
    double ratio, compress_bytes_s, decompress_bytes_s; /* averages; 0: not known */
} trm_codec_figures;

typedef struct trm_compress_policy {
    trm_compress_mode mode;
    int level;
    bool lacks_space;      /* `auto` then always compresses; set this after trm_compress_policy_init */
    double link_bytes_s;   /* 0: not known */
    double disk_bytes_s;   /* an average; 0: not known */
    double first_bytes_s;  /* until then: the fastest … */
    uint32_t first_writes; /* … of so many writes */
    trm_codec_figures zlib, zstd;
    uint32_t probe_interval, probe_in; /* blocks */
    uint32_t blocks_wanted;
    uint64_t blocks_no_gain;
} trm_compress_policy;

/* `link_bytes_s` is the caller's share of the bandwidth to other hosts, or 0 while none is measured. */
void trm_compress_policy_init(trm_compress_policy *self, trm_compress_mode mode, int level,
                              double link_bytes_s);
void trm_compress_policy_set_link(trm_compress_policy *self, double link_bytes_s);

/* The codec to try, if any, on the next block of a segment whose partition is read on another
 * host (`remote`) or on this one. */
trm_codec_id trm_compress_policy_wants(trm_compress_policy *self, bool remote);
/* A block was compressed in `ns`; stored_bytes 0: it did not shrink. */
void trm_compress_policy_compressed(trm_compress_policy *self, trm_codec_id codec, size_t raw_bytes,
                                    size_t stored_bytes, uint64_t ns);
void trm_compress_policy_decompressed(trm_compress_policy *self, trm_codec_id codec, size_t raw_bytes,
                                      uint64_t ns);
/* A write of a run took `ns`. */
void trm_compress_policy_wrote(trm_compress_policy *self, size_t bytes, uint64_t ns);

#endif
