#include "workers/runs/run_format.h"

#include "runtime/base/codec.h"
#include "runtime/base/crc32c.h"

#define BLOCK_CRC_AT 20u
#define FOOTER_CRC_AT 24u

void trm_block_header_store(uint8_t *at, const trm_block_header *header)
{
    trm_store_u32(at, header->raw_bytes);
    trm_store_u32(at + 4, header->stored_bytes);
    trm_store_u32(at + 8, header->records);
    trm_store_u32(at + 12, header->partition);
    at[16] = header->codec;
    at[17] = header->kind;
    at[18] = at[19] = 0;
    uint32_t crc = trm_crc32c(0, at, BLOCK_CRC_AT);
    trm_store_u32(at + BLOCK_CRC_AT, trm_crc32c(crc, at + TRM_RUN_BLOCK_HEADER_BYTES, header->stored_bytes));
}

bool trm_block_header_load(trm_block_header *header, const uint8_t *at)
{
    *header = (trm_block_header){
        .raw_bytes = trm_load_u32(at),
        .stored_bytes = trm_load_u32(at + 4),
        .records = trm_load_u32(at + 8),
        .partition = trm_load_u32(at + 12),
        .codec = at[16],
        .kind = at[17],
    };
    if (header->raw_bytes == 0 || header->raw_bytes > TRM_RUN_BLOCK_BYTES || header->stored_bytes == 0)
        return false;
    bool packed = header->codec == TRM_CODEC_ZLIB || header->codec == TRM_RUN_CODEC_COLUMNS;
    if (packed ? header->stored_bytes >= header->raw_bytes
               : header->codec != TRM_CODEC_NONE || header->stored_bytes != header->raw_bytes)
        return false;
    return header->kind <= TRM_RUN_BLOCK_VALUE && at[18] == 0 && at[19] == 0;
}

bool trm_block_check(const uint8_t *header_at, const uint8_t *stored, size_t stored_bytes)
{
    uint32_t crc = trm_crc32c(0, header_at, BLOCK_CRC_AT);
    return trm_crc32c(crc, stored, stored_bytes) == trm_load_u32(header_at + BLOCK_CRC_AT);
}

/* ---- The index -------------------------------------------------------------------- */

static void encode_page(trm_writer *out, const trm_segment *segments, uint32_t count)
{
    size_t begin = out->len;
    for (uint32_t i = 0; i < count; i++) {
        const trm_segment *s = &segments[i];
        trm_put_u32(out, s->partition);
        trm_put_u32(out, s->spill);
        trm_put_u64(out, s->offset);
        trm_put_u64(out, s->stored_bytes);
        trm_put_u64(out, s->raw_bytes);
        trm_put_u64(out, s->records);
        trm_put_u64(out, s->record_bytes_max);
        trm_put_u32(out, s->block_bytes_max);
        trm_put_u32(out, s->blocks);
    }
    if (trm_writer_ok(out))
        trm_put_u32(out, trm_crc32c(0, out->data + begin, out->len - begin));
}

void trm_run_index_encode(trm_writer *out, const trm_segment *segments, uint32_t count, uint32_t task,
                          uint32_t attempt, uint32_t partitions)
{
    for (uint32_t i = 0; i < count; i += TRM_RUN_PAGE_SEGMENTS)
        encode_page(out, segments + i, count - i < TRM_RUN_PAGE_SEGMENTS ? count - i : TRM_RUN_PAGE_SEGMENTS);
    size_t directory = out->len;
    for (uint32_t i = 0; i < count; i += TRM_RUN_PAGE_SEGMENTS)
        trm_put_u32(out, segments[i].partition);
    size_t footer = out->len;
    trm_put_u32(out, count);
    trm_put_u32(out, task);
    trm_put_u32(out, attempt);
    trm_put_u32(out, partitions);
    trm_put_u32(out, trm_writer_ok(out) ? trm_crc32c(0, out->data + directory, footer - directory) : 0);
    trm_put_u16(out, TRM_RUN_VERSION);
    trm_put_u16(out, 0);
    trm_put_u32(out, trm_writer_ok(out) ? trm_crc32c(0, out->data + footer, FOOTER_CRC_AT) : 0);
    trm_put_u32(out, TRM_RUN_MAGIC);
}

trm_status trm_run_footer_load(const uint8_t *at, trm_run_footer *footer)
{
    if (trm_load_u32(at + FOOTER_CRC_AT + 4) != TRM_RUN_MAGIC ||
        trm_load_u32(at + FOOTER_CRC_AT) != trm_crc32c(0, at, FOOTER_CRC_AT))
        return TRM_ECORRUPT;
    if (trm_load_u32(at + 20) != TRM_RUN_VERSION)
        return TRM_EVERSION;
    *footer = (trm_run_footer){.segments = trm_load_u32(at),
                               .task = trm_load_u32(at + 4),
                               .attempt = trm_load_u32(at + 8),
                               .partitions = trm_load_u32(at + 12),
                               .directory_crc = trm_load_u32(at + 16)};
    return footer->segments <= TRM_RUN_SEGMENTS_MAX ? TRM_OK : TRM_ECORRUPT;
}

static void segment_load(trm_segment *s, const uint8_t *at)
{
    *s = (trm_segment){
        .partition = trm_load_u32(at),
        .spill = trm_load_u32(at + 4),
        .offset = trm_load_u64(at + 8),
        .stored_bytes = trm_load_u64(at + 16),
        .raw_bytes = trm_load_u64(at + 24),
        .records = trm_load_u64(at + 32),
        .record_bytes_max = trm_load_u64(at + 40),
        .block_bytes_max = trm_load_u32(at + 48),
        .blocks = trm_load_u32(at + 52),
    };
}

/* A segment's sizes and counts must be consistent, because readers size their buffers from them. */
static bool segment_possible(const trm_segment *s)
{
    uint64_t headers = (uint64_t)s->blocks * TRM_RUN_BLOCK_HEADER_BYTES;
    return s->blocks > 0 && s->records > 0 && s->block_bytes_max > 0 &&
           s->block_bytes_max <= TRM_RUN_BLOCK_BYTES && s->stored_bytes > headers &&
           s->stored_bytes - headers <= s->raw_bytes &&
           s->raw_bytes <= (uint64_t)s->blocks * s->block_bytes_max && s->block_bytes_max <= s->raw_bytes &&
           s->record_bytes_max >= 2 && s->record_bytes_max <= s->raw_bytes && s->records <= s->raw_bytes / 2;
}

bool trm_run_page_decode(const uint8_t *at, uint32_t count, uint32_t partitions, uint64_t end, uint64_t *last,
                         trm_segment *segments)
{
    size_t len = (size_t)count * TRM_RUN_INDEX_ENTRY_BYTES;
    if (trm_crc32c(0, at, len) != trm_load_u32(at + len))
        return false;
    for (uint32_t i = 0; i < count; i++) {
        trm_segment *s = &segments[i];
        segment_load(s, at + (size_t)i * TRM_RUN_INDEX_ENTRY_BYTES);
        uint64_t number = (uint64_t)s->partition << 32 | s->spill;
        if (!segment_possible(s) || s->partition >= partitions || s->offset > end ||
            s->stored_bytes > end - s->offset || (*last != UINT64_MAX && number <= *last))
            return false;
        *last = number;
    }
    return true;
}
