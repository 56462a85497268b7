/* A run: one file with the output of one map attempt, which the reduces read.
 *
 * Sorted segments, one per spill and partition, each a sequence of blocks; each block
 * holds whole records, stored as they are, by columns (run_columns.h) or in zlib's format,
 * with its own checksum.
 * The index says where each segment lies; empty segments are not listed.
 *
 *   segment (spill 0, partition 0) │ (0, 1) │ … │ (1, 0) │ … │ page │ page │ … │ directory │ footer
 *
 * The index is ordered by partition, then spill, and cut into pages of TRM_RUN_PAGE_SEGMENTS with
 * checksums of their own: a reduce reads the footer, the directory and the page or two that name its
 * partition, whatever the number of partitions. A slice, which is sent to another host, is a run with only
 * some partitions; its blocks are exact copies of the original's.
 *
 *   page       per segment {u32 partition · u32 spill · u64 offset · u64 stored bytes ·
 *              u64 raw bytes · u64 records · u64 largest record · u32 largest block, raw ·
 *              u32 blocks} · u32 CRC-32C of the page before it
 *   directory  per page u32 the partition of its first segment
 *   footer     u32 segments · u32 map task · u32 attempt · u32 partitions · u32 CRC-32C of the
 *              directory · u16 version · u16 0 · u32 CRC-32C of the 24 bytes before · u32 magic "TRMR"
 *   block      u32 raw bytes · u32 stored bytes · u32 records · u32 partition · u8 codec ·
 *              u8 kind · u16 0 · u32 CRC-32C of the 20 bytes before and the stored bytes ·
 *              stored bytes
 *   record     varint key length · varint value length · key · value
 *
 * Block kinds: 0 whole records · 1 the head of a record that is larger than a block (both
 * lengths and the key) · 2 the next piece of its value, of up to TRM_RUN_BLOCK_BYTES. So no
 * block is larger than TRM_RUN_BLOCK_BYTES raw, whatever the record. `stored bytes` of a
 * segment count block headers, `raw bytes` do not.
 *
 * Keys within a segment are sorted, except in a sample. One writer; any number of concurrent readers. Only
 * pread and pwrite: a file that shrinks under a reader is an error, not a signal.
 */
#ifndef TRM_WORKERS_RUN_H
#define TRM_WORKERS_RUN_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_RUN_MAGIC 0x524d5254u /* "TRMR" */
#define TRM_RUN_VERSION 2u
#define TRM_RUN_FOOTER_BYTES 32u
#define TRM_RUN_INDEX_ENTRY_BYTES 56u
#define TRM_RUN_PAGE_SEGMENTS 64u
#define TRM_RUN_BLOCK_HEADER_BYTES 24u
#define TRM_RUN_BLOCK_RECORDS 0u
#define TRM_RUN_BLOCK_HEAD 1u
#define TRM_RUN_BLOCK_VALUE 2u
#define TRM_RUN_CODEC_COLUMNS 16u /* the other codecs are those of codec.h */

#define TRM_RUN_BLOCK_BYTES (128u * 1024u) /* raw, at most */
#define TRM_RUN_RECORD_HEAD_BYTES_MAX 9    /* two varints: of a key, and of a value below 4 TiB */
#define TRM_RUN_SEGMENTS_MAX (1u << 24)

typedef struct trm_segment {
    uint32_t partition;
    uint32_t spill;
    uint64_t offset; /* in the file */
    uint64_t stored_bytes;
    uint64_t raw_bytes;
    uint64_t records;
    uint64_t record_bytes_max; /* of its largest record */
    uint32_t block_bytes_max;  /* raw bytes of its largest block */
    uint32_t blocks;
} trm_segment;

/* The location of one sorted segment, as input for a merge. */
typedef struct trm_segment_at {
    const char *path; /* of a run or a slice */
    trm_segment segment;
    uint32_t task, attempt; /* of the map that made it, for messages */
    uint8_t data;           /* for a data set, 1 + the source it is read as; otherwise 0 */
} trm_segment_at;

#endif
