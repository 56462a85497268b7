/* The bytes of run.h, encoded and decoded: shared by run_writer.c and run_reader.c. */
#ifndef TRM_WORKERS_RUN_FORMAT_H
#define TRM_WORKERS_RUN_FORMAT_H

#include "runtime/base/bytes.h"
#include "workers/runs/run.h"

typedef struct trm_block_header {
    uint32_t raw_bytes, stored_bytes, records, partition;
    uint8_t codec, kind;
} trm_block_header;

/* Stores the header in front of the stored bytes, which must follow it in memory, and the
 * checksum over both. */
void trm_block_header_store(uint8_t *at, const trm_block_header *header);
/* Loads TRM_RUN_BLOCK_HEADER_BYTES and checks their shape: sizes within bounds, a known codec and
 * kind. The checksum is checked by trm_block_check, when the stored bytes are there. */
bool trm_block_header_load(trm_block_header *header, const uint8_t *at);
bool trm_block_check(const uint8_t *header_at, const uint8_t *stored, size_t stored_bytes);

/* The decoded footer of a run. */
typedef struct trm_run_footer {
    uint32_t segments, task, attempt, partitions;
    uint32_t directory_crc;
} trm_run_footer;

/* Appends pages, directory and footer. `segments` are ordered by (partition, spill). */
void trm_run_index_encode(trm_writer *out, const trm_segment *segments, uint32_t count, uint32_t task,
                          uint32_t attempt, uint32_t partitions);

/* Decodes TRM_RUN_FOOTER_BYTES. Errors: TRM_ECORRUPT or TRM_EVERSION, without a message. */
trm_status trm_run_footer_load(const uint8_t *at, trm_run_footer *footer);
static inline uint32_t trm_run_pages(uint32_t segments)
{
    return (segments + TRM_RUN_PAGE_SEGMENTS - 1) / TRM_RUN_PAGE_SEGMENTS;
}
/* The total size of all index pages. */
static inline uint64_t trm_run_pages_bytes(uint32_t segments)
{
    return (uint64_t)segments * TRM_RUN_INDEX_ENTRY_BYTES + (uint64_t)trm_run_pages(segments) * 4;
}
/* Decodes a page of `count` segments. They must sort after *last (partition << 32 | spill; UINT64_MAX for the
 * first page), lie within [0, end) of the file and have consistent sizes. */
bool trm_run_page_decode(const uint8_t *at, uint32_t count, uint32_t partitions, uint64_t end, uint64_t *last,
                         trm_segment *segments);

#endif
