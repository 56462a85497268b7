#include "workers/runs/compress_policy.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define AVERAGE_WEIGHT 0.125 /* of a new measurement */
/* Estimates used before the first measurement: zlib's fastest level on a slow core. */
#define COMPRESS_BYTES_S_GUESS 150e6
#define DECOMPRESS_BYTES_S_GUESS 450e6
#define ZSTD_FASTER_GUESS 2.5
#define RATIO_GUESS 2.0
/* Do not probe if the disk is this many times faster than the codec: even a perfect ratio would save less
 * than compression costs. */
#define DISK_MUCH_FASTER 3.0
#define WRITE_BYTES_MIN (64u * 1024u) /* smaller writes do not reflect the bandwidth */
/* The average begins with the fastest of these: one that waits for a core or a page is no slow disk. */
#define FIRST_WRITES 3u

void trm_compress_policy_init(trm_compress_policy *self, trm_compress_mode mode, int level,
                              double link_bytes_s)
{
    *self = (trm_compress_policy){
        .mode = mode,
        .level = level,
        .link_bytes_s = link_bytes_s,
        .probe_interval = TRM_COMPRESS_PROBE_MIN,
        .probe_in = 1, /* probe the first block that might benefit */
    };
}

void trm_compress_policy_set_link(trm_compress_policy *self, double link_bytes_s)
{
    self->link_bytes_s = link_bytes_s;
}

static double known_or(double average, double guess)
{
    return average > 0 ? average : guess;
}

static void average(double *self, double sample)
{
    *self = *self > 0 ? *self + AVERAGE_WEIGHT * (sample - *self) : sample;
}

static double bytes_s(size_t bytes, uint64_t ns)
{
    return (double)bytes * 1e9 / (double)ns;
}

static trm_codec_figures *figures(trm_compress_policy *self, trm_codec_id codec)
{
    return codec == TRM_CODEC_ZSTD ? &self->zstd : &self->zlib;
}

/* A process that loses its core during a block measures almost no speed. As the first measurement, that would
 * rule the codec out for good, so the first counts as at least half of the guess. */
static void average_speed(double *self, double sample, double guess)
{
    if (*self == 0 && sample < guess / 2)
        sample = guess / 2;
    average(self, sample);
}

static trm_codec_figures expected(trm_compress_policy *self, trm_codec_id codec)
{
    const trm_codec_figures *known = figures(self, codec);
    double faster = codec == TRM_CODEC_ZSTD ? ZSTD_FASTER_GUESS : 1;
    return (trm_codec_figures){known_or(known->ratio, RATIO_GUESS),
                               known_or(known->compress_bytes_s, faster * COMPRESS_BYTES_S_GUESS),
                               known_or(known->decompress_bytes_s, faster * DECOMPRESS_BYTES_S_GUESS)};
}

/* The seconds per raw byte that a codec saves, against moving the raw bytes at `bandwidth`. */
static double saving(trm_codec_figures codec, double bandwidth)
{
    return (1 - 1 / codec.ratio) / bandwidth - 1 / codec.compress_bytes_s - 1 / codec.decompress_bytes_s;
}

static bool is_wanted(trm_compress_policy *self, trm_codec_figures best, double bandwidth)
{
    if (saving(best, bandwidth) > 0) {
        self->probe_interval = self->probe_in = TRM_COMPRESS_PROBE_MIN;
        return true;
    }
    if (bandwidth > DISK_MUCH_FASTER * best.compress_bytes_s)
        return false;
    if (--self->probe_in)
        return false;
    if (self->probe_interval < TRM_COMPRESS_PROBE_MAX)
        self->probe_interval *= 2;
    self->probe_in = self->probe_interval;
    return true;
}

static trm_codec_id auto_wants(trm_compress_policy *self, bool remote)
{
    if (self->lacks_space)
        return TRM_CODEC_ZSTD;
    double bandwidth = remote && self->link_bytes_s > 0 ? self->link_bytes_s : self->disk_bytes_s;
    if (bandwidth == 0)
        return TRM_CODEC_NONE; /* no write measured yet: do not compress */
    trm_codec_figures by_zlib = expected(self, TRM_CODEC_ZLIB), by_zstd = expected(self, TRM_CODEC_ZSTD);
    bool zstd = saving(by_zstd, bandwidth) > saving(by_zlib, bandwidth);
    if (!is_wanted(self, zstd ? by_zstd : by_zlib, bandwidth))
        return TRM_CODEC_NONE;
    bool other = self->blocks_wanted++ % TRM_COMPRESS_OTHER_EVERY == TRM_COMPRESS_OTHER_EVERY / 4;
    return zstd != other ? TRM_CODEC_ZSTD : TRM_CODEC_ZLIB;
}

trm_codec_id trm_compress_policy_wants(trm_compress_policy *self, bool remote)
{
    return self->mode == TRM_COMPRESS_AUTO   ? auto_wants(self, remote)
           : self->mode == TRM_COMPRESS_ZLIB ? TRM_CODEC_ZLIB
           : self->mode == TRM_COMPRESS_ZSTD ? TRM_CODEC_ZSTD
                                             : TRM_CODEC_NONE;
}

void trm_compress_policy_compressed(trm_compress_policy *self, trm_codec_id codec, size_t raw_bytes,
                                    size_t stored_bytes, uint64_t ns)
{
    assert(stored_bytes <= raw_bytes);
    self->blocks_no_gain += stored_bytes == 0;
    if (raw_bytes == 0 || ns == 0)
        return;
    average(&figures(self, codec)->ratio, stored_bytes ? (double)raw_bytes / (double)stored_bytes : 1.0);
    average_speed(&figures(self, codec)->compress_bytes_s, bytes_s(raw_bytes, ns), COMPRESS_BYTES_S_GUESS);
}

void trm_compress_policy_decompressed(trm_compress_policy *self, trm_codec_id codec, size_t raw_bytes,
                                      uint64_t ns)
{
    if (raw_bytes && ns)
        average_speed(&figures(self, codec)->decompress_bytes_s, bytes_s(raw_bytes, ns),
                      DECOMPRESS_BYTES_S_GUESS);
}

void trm_compress_policy_wrote(trm_compress_policy *self, size_t bytes, uint64_t ns)
{
    if (bytes < WRITE_BYTES_MIN || !ns)
        return;
    if (self->first_writes == FIRST_WRITES) {
        average(&self->disk_bytes_s, bytes_s(bytes, ns));
        return;
    }
    self->first_bytes_s = fmax(self->first_bytes_s, bytes_s(bytes, ns));
    if (++self->first_writes == FIRST_WRITES)
        self->disk_bytes_s = self->first_bytes_s;
}
