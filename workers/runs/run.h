/* A run: one file with the output of one map attempt, which the reduces read.
 *
 * Sorted segments, one per spill and partition, each a sequence of blocks; each block
 * holds whole records, stored as they are, by columns (run_columns.h) or compressed (codec.h),
 * with its own checksum.
 * The index says where each segment lies; empty segments are not listed.
 *
 *   segment (spill 0, partition 0) │ (0, 1) │ … │ (1, 0) │ … │ page │ page │ … │ directory │ layout │ footer
 *
 * The index is ordered by partition, map task and spill. Each page lists the segments of the same number of
 * partitions, TRM_RUN_PAGE_SEGMENTS on average, so a reduce reads the footer, two entries of the directory
 * and one page, whatever the number of partitions.
 *
 * Two other kinds of file have this format, with exact copies of the original blocks. A *slice* has only some
 * partitions of a run. A *pack* (run_pack.h) has the same partitions of several runs.
 *
 *   page       per segment, as varints: partition, less that of the segment before or the page's first ·
 *              in a pack: map task · its attempt XOR that of the segment before ·
 *              spill · offset, less the end of the segment before (zigzag) · blocks · raw bytes ·
 *              bytes saved by compression · records · largest record · what the largest block lacks of a full
 *              one or of the raw bytes · records of the largest bin;
 *              then u32 CRC-32C, begun with the magic plus the page's number
 *   directory  per page u32 where it ends, from the first page's start
 *   layout     u32 first partition · u32 last, exclusive · u32 partitions per page · u32 bytes of all pages
 *   footer     u32 segments · u32 map task, or TRM_RUN_PACK · u32 attempt · u32 partitions · u32 CRC-32C of
 *              the layout · u16 version · u16 0 · u32 CRC-32C of the 24 bytes before · u32 magic "TRMR"
 *   block      u32 raw bytes · u32 stored bytes · u32 records · u32 partition · u8 codec ·
 *              u8 kind · u16 bins · u32 CRC-32C of the 20 bytes before and the stored bytes ·
 *              stored bytes: the records in the codec's form, then the bins, which count as raw bytes too
 *   bin        u32 offset of its first record · u16 records
 *   record     varint key length · varint value length · key · value
 *
 * Block kinds: 0 whole records · 1 the head of a record that is larger than a block (both
 * lengths and the key) · 2 the next piece of its value, of up to TRM_RUN_BLOCK_BYTES. So no
 * block is larger than TRM_RUN_BLOCK_BYTES raw, whatever the record. `stored bytes` of a
 * segment count block headers, `raw bytes` do not.
 *
 * Keys within a segment are sorted, except in a sample and within a *bin*: consecutive records that hold a
 * range of keys in the order in which they were emitted. The merge sorts them.
 *
 * One writer; any number of concurrent readers. Only pread and pwrite: a file that shrinks under a reader is
 * an error, not a signal.
 */
#ifndef TRM_WORKERS_RUN_H
#define TRM_WORKERS_RUN_H

#include "jobs/model/spec.h"
#include "runtime/os/fs.h"

#define TRM_RUN_MAGIC 0x524d5254u /* "TRMR" */
#define TRM_RUN_VERSION 4u
#define TRM_RUN_VERSION_SORTED 3u /* is only read: it has no bins, and its index does not mention them */
#define TRM_RUN_PACK UINT32_MAX
#define TRM_RUN_FOOTER_BYTES 32u
#define TRM_RUN_LAYOUT_BYTES 16u
#define TRM_RUN_INDEX_ENTRY_BYTES 72u /* of a segment in memory; in a file of under 4 GiB it takes less */
#define TRM_RUN_PAGE_SEGMENTS 16u
#define TRM_RUN_BLOCK_HEADER_BYTES 24u
#define TRM_RUN_BLOCK_RECORDS 0u
#define TRM_RUN_BLOCK_HEAD 1u
#define TRM_RUN_BLOCK_VALUE 2u
#define TRM_RUN_CODEC_COLUMNS 16u /* the other codecs are those of codec.h */

#define TRM_RUN_BLOCK_BYTES (128u * 1024u) /* raw, at most */
#define TRM_RUN_RECORD_HEAD_BYTES_MAX 9    /* two varints: of a key, and of a value below 4 TiB */
#define TRM_RUN_BIN_ENTRY_BYTES 6u
#define TRM_RUN_BIN_RECORDS_MAX 2048u
#define TRM_RUN_BIN_BYTES_MAX (96u * 1024u)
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
    uint32_t task, attempt;   /* of its map; set when an index is read */
    uint64_t bin_records_max; /* of its largest bin; 0: it is sorted */
} trm_segment;

/* The location of one sorted segment, as input for a merge. */
typedef struct trm_segment_at {
    const char *path; /* of a run or a slice */
    trm_segment segment;
    uint32_t task, attempt; /* of the map that made it, for messages */
    uint8_t data;           /* for a data set, 1 + the source it is read as; otherwise 0 */
} trm_segment_at;

#endif
