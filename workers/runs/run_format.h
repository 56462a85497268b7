/* The bytes of run.h, encoded and decoded: shared by run_writer.c and run_reader.c. */
#ifndef TRM_WORKERS_RUN_FORMAT_H
#define TRM_WORKERS_RUN_FORMAT_H

#include "runtime/base/bytes.h"
#include "workers/runs/run.h"

typedef struct trm_block_header {
    uint32_t raw_bytes, stored_bytes, records, partition;
    uint8_t codec, kind;
    uint16_t bins;
} trm_block_header;

/* Stores the header in front of the stored bytes, which must follow it in memory, and the
 * checksum over both. */
void trm_block_header_store(uint8_t *at, const trm_block_header *header);
/* Loads TRM_RUN_BLOCK_HEADER_BYTES and checks their shape: sizes within bounds, a known codec and
 * kind. The checksum is checked by trm_block_check, when the stored bytes are there. */
bool trm_block_header_load(trm_block_header *header, const uint8_t *at);
bool trm_block_check(const uint8_t *header_at, const uint8_t *stored, size_t stored_bytes);

/* The layout and the footer, decoded. */
typedef struct trm_run_footer {
    uint32_t task, attempt, partitions;
    uint32_t first, last; /* the partitions that the file holds */
    uint32_t segments, page_partitions, pages_bytes;
    bool is_sorted; /* it has TRM_RUN_VERSION_SORTED */
} trm_run_footer;
#define TRM_RUN_END_BYTES (TRM_RUN_LAYOUT_BYTES + TRM_RUN_FOOTER_BYTES)

/* Appends pages, directory, layout and footer. Takes the fields up to `segments` from `about`. The segments
 * must be in the order of the index, and first < last. */
void trm_run_index_encode(trm_writer *out, const trm_segment *segments, trm_run_footer about);

/* Decodes TRM_RUN_END_BYTES. Errors: TRM_ECORRUPT or TRM_EVERSION, without a message. */
trm_status trm_run_footer_load(const uint8_t *at, trm_run_footer *footer);
/* The page that lists a partition of the file, and the number of pages. */
static inline uint32_t trm_run_page_of(const trm_run_footer *footer, uint32_t partition)
{
    return (partition - footer->first) / footer->page_partitions;
}
static inline uint32_t trm_run_pages(const trm_run_footer *footer)
{
    return trm_run_page_of(footer, footer->last - 1) + 1;
}

/* Reads the segments of one page. */
typedef struct trm_run_page {
    trm_reader in;
    const trm_run_footer *footer;
    uint64_t data_bytes, partitions_end;
    trm_segment segment; /* the last one read */
} trm_run_page;
/* Returns false if the checksum is wrong. The segments must lie within the file's first `data_bytes`. */
bool trm_run_page_open(trm_run_page *self, const trm_run_footer *footer, uint32_t number, const uint8_t *at,
                       size_t len, uint64_t data_bytes);
/* TRM_EOF after the last segment; TRM_ECORRUPT if one is out of order or has impossible sizes. */
trm_status trm_run_page_next(trm_run_page *self);

#endif
