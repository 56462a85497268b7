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
    at[18] = (uint8_t)header->bins;
    at[19] = (uint8_t)(header->bins >> 8);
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
        .bins = (uint16_t)(at[18] | at[19] << 8),
    };
    if (header->raw_bytes == 0 || header->raw_bytes > TRM_RUN_BLOCK_BYTES || header->stored_bytes == 0)
        return false;
    bool packed = header->codec == TRM_CODEC_ZLIB || header->codec == TRM_CODEC_ZSTD ||
                  header->codec == TRM_RUN_CODEC_COLUMNS;
    if (packed ? header->stored_bytes >= header->raw_bytes
               : header->codec != TRM_CODEC_NONE || header->stored_bytes != header->raw_bytes)
        return false;
    if (header->kind != TRM_RUN_BLOCK_RECORDS)
        return header->kind <= TRM_RUN_BLOCK_VALUE && !header->bins;
    return header->bins * TRM_RUN_BIN_ENTRY_BYTES < header->stored_bytes;
}

bool trm_block_check(const uint8_t *header_at, const uint8_t *stored, size_t stored_bytes)
{
    uint32_t crc = trm_crc32c(0, header_at, BLOCK_CRC_AT);
    return trm_crc32c(crc, stored, stored_bytes) == trm_load_u32(header_at + BLOCK_CRC_AT);
}

/* ---- The index -------------------------------------------------------------------- */

static uint64_t block_bound(uint64_t raw_bytes)
{
    return raw_bytes < TRM_RUN_BLOCK_BYTES ? raw_bytes : TRM_RUN_BLOCK_BYTES;
}

static uint64_t uncompressed_bytes(const trm_segment *s)
{
    return s->raw_bytes + (uint64_t)s->blocks * TRM_RUN_BLOCK_HEADER_BYTES;
}

static void put_segment(trm_writer *out, const trm_segment *s, const trm_segment *before, bool pack)
{
    uint8_t entry[12 * TRM_VARINT_BYTES_MAX], *at = trm_varint_store(entry, s->partition - before->partition);
    uint64_t gap = s->offset - before->offset - before->stored_bytes;
    if (pack)
        at = trm_varint_store(trm_varint_store(at, s->task), s->attempt ^ before->attempt);
    at = trm_varint_store(at, s->spill);
    at = trm_varint_store(at, gap << 1 ^ -(gap >> 63));
    at = trm_varint_store(at, s->blocks);
    at = trm_varint_store(at, s->raw_bytes);
    at = trm_varint_store(at, uncompressed_bytes(s) - s->stored_bytes);
    at = trm_varint_store(at, s->records);
    at = trm_varint_store(at, s->record_bytes_max);
    at = trm_varint_store(at, block_bound(s->raw_bytes) - s->block_bytes_max);
    at = trm_varint_store(at, s->bin_records_max);
    trm_put_bytes(out, entry, (size_t)(at - entry));
}

static uint32_t crc_from(const trm_writer *out, uint32_t seed, size_t begin)
{
    return trm_writer_ok(out) && out->len > begin ? trm_crc32c(seed, out->data + begin, out->len - begin)
                                                  : seed;
}

static void put_end(trm_writer *out, const trm_run_footer *about)
{
    size_t layout = out->len, footer = layout + TRM_RUN_LAYOUT_BYTES;
    trm_put_u32(out, about->first);
    trm_put_u32(out, about->last);
    trm_put_u32(out, about->page_partitions);
    trm_put_u32(out, about->pages_bytes);
    uint32_t layout_crc = crc_from(out, 0, layout);
    trm_put_u32(out, about->segments);
    trm_put_u32(out, about->task);
    trm_put_u32(out, about->attempt);
    trm_put_u32(out, about->partitions);
    trm_put_u32(out, layout_crc);
    trm_put_u16(out, TRM_RUN_VERSION);
    trm_put_u16(out, 0);
    trm_put_u32(out, crc_from(out, 0, footer));
    trm_put_u32(out, TRM_RUN_MAGIC);
}

void trm_run_index_encode(trm_writer *out, const trm_segment *segments, trm_run_footer about)
{
    uint32_t wanted = about.segments / TRM_RUN_PAGE_SEGMENTS + 1, next = 0;
    size_t begin = out->len;
    trm_writer directory = {0};
    about.page_partitions = (about.last - about.first + wanted - 1) / wanted;
    for (uint32_t page = 0; page < trm_run_pages(&about); page++) {
        size_t page_begin = out->len;
        bool is_last = page + 1 == trm_run_pages(&about);
        trm_segment before = {.partition = about.first + page * about.page_partitions};
        while (next < about.segments &&
               (is_last || trm_run_page_of(&about, segments[next].partition) <= page)) {
            put_segment(out, &segments[next], &before, about.task == TRM_RUN_PACK);
            before = segments[next++];
        }
        trm_put_u32(out, crc_from(out, TRM_RUN_MAGIC + page, page_begin));
        trm_put_u32(&directory, (uint32_t)(out->len - begin));
    }
    about.pages_bytes = (uint32_t)(out->len - begin);
    trm_put_bytes(out, directory.data, directory.len);
    out->failed |= !trm_writer_ok(&directory);
    trm_writer_close(&directory);
    put_end(out, &about);
}

trm_status trm_run_footer_load(const uint8_t *layout, trm_run_footer *footer)
{
    const uint8_t *at = layout + TRM_RUN_LAYOUT_BYTES;
    if (trm_load_u32(at + FOOTER_CRC_AT + 4) != TRM_RUN_MAGIC ||
        trm_load_u32(at + FOOTER_CRC_AT) != trm_crc32c(0, at, FOOTER_CRC_AT))
        return TRM_ECORRUPT;
    uint32_t version = trm_load_u32(at + 20);
    if (version != TRM_RUN_VERSION && version != TRM_RUN_VERSION_SORTED)
        return TRM_EVERSION;
    *footer = (trm_run_footer){.first = trm_load_u32(layout),
                               .last = trm_load_u32(layout + 4),
                               .page_partitions = trm_load_u32(layout + 8),
                               .pages_bytes = trm_load_u32(layout + 12),
                               .segments = trm_load_u32(at),
                               .task = trm_load_u32(at + 4),
                               .attempt = trm_load_u32(at + 8),
                               .partitions = trm_load_u32(at + 12),
                               .is_sorted = version == TRM_RUN_VERSION_SORTED};
    return trm_load_u32(at + 16) == trm_crc32c(0, layout, TRM_RUN_LAYOUT_BYTES) &&
                   footer->segments <= TRM_RUN_SEGMENTS_MAX && footer->first < footer->last &&
                   footer->last <= footer->partitions && footer->page_partitions
               ? TRM_OK
               : TRM_ECORRUPT;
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

bool trm_run_page_open(trm_run_page *self, const trm_run_footer *footer, uint32_t number, const uint8_t *at,
                       size_t len, uint64_t data_bytes)
{
    if (len < 4 || trm_crc32c(TRM_RUN_MAGIC + number, at, len - 4) != trm_load_u32(at + len - 4))
        return false;
    uint64_t first = footer->first + (uint64_t)number * footer->page_partitions;
    uint64_t end = first + footer->page_partitions;
    *self = (trm_run_page){.footer = footer,
                           .data_bytes = data_bytes,
                           .partitions_end = end < footer->last ? end : footer->last,
                           .segment = {.partition = (uint32_t)first}};
    trm_reader_init(&self->in, at, len - 4);
    return true;
}

static bool follows(const trm_segment *s, const trm_segment *before)
{
    return !before->blocks || s->partition > before->partition || s->task > before->task ||
           (s->task == before->task && s->spill > before->spill);
}

trm_status trm_run_page_next(trm_run_page *self)
{
    trm_reader *in = &self->in;
    const trm_segment *before = &self->segment;
    trm_segment s = {.task = self->footer->task, .attempt = self->footer->attempt};
    if (trm_reader_done(in))
        return TRM_EOF;
    s.partition =
        before->partition + (uint32_t)trm_get_varint_max(in, self->partitions_end - 1 - before->partition);
    if (s.task == TRM_RUN_PACK) {
        s.task = trm_get_varint32(in);
        s.attempt = trm_get_varint32(in) ^ before->attempt;
    }
    s.spill = trm_get_varint32(in);
    uint64_t gap = trm_get_varint(in);
    s.offset = before->offset + before->stored_bytes + (gap >> 1 ^ -(gap & 1));
    s.blocks = trm_get_varint32(in);
    s.raw_bytes = trm_get_varint_max(in, UINT64_MAX / 2);
    s.stored_bytes = uncompressed_bytes(&s) - trm_get_varint_max(in, s.raw_bytes);
    s.records = trm_get_varint(in);
    s.record_bytes_max = trm_get_varint(in);
    s.block_bytes_max =
        (uint32_t)(block_bound(s.raw_bytes) - trm_get_varint_max(in, block_bound(s.raw_bytes)));
    if (!self->footer->is_sorted)
        s.bin_records_max = trm_get_varint_max(in, TRM_RUN_BIN_RECORDS_MAX);
    if (!trm_reader_ok(in) || !segment_possible(&s) || !follows(&s, before) || s.offset > self->data_bytes ||
        s.stored_bytes > self->data_bytes - s.offset)
        return TRM_ECORRUPT;
    self->segment = s;
    return TRM_OK;
}
