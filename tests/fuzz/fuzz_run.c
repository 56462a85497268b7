/* A run from outside: raw bytes, or bytes made a file with good checksums so that
 * what is behind them is reached: the index, blocks, records, compressed blocks. Whatever is
 * read must end, in order or with TRM_ECORRUPT, and within its memory. */
#include "runtime/base/codec.h"
#include "runtime/base/crc32c.h"
#include "tests/support/fs_mem.h"
#include "workers/runs/run_format.h"
#include "workers/sort/merge.h"

#include <stdlib.h>

#define PATH "run"
#define BLOCK_BYTES_MAX 512u

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len);

static void check(bool holds)
{
    if (!holds)
        abort();
}

/* Makes a block one of columns, whose lengths fit its mask unless `wrong`. Returns the mask. */
static uint64_t make_columns(trm_block_header *header, const uint8_t *body, bool wrong)
{
    uint32_t width = 1 + body[7] % 64u, stored = header->stored_bytes;
    uint64_t mask = trm_load_u64(body) & UINT64_MAX >> (wrong ? 0 : 64 - width);
    uint32_t varying = (uint32_t)__builtin_popcountll(mask);
    header->codec = TRM_RUN_CODEC_COLUMNS;
    header->records = varying && stored > 8 + width ? (stored - 8 - width) / varying : 9;
    header->raw_bytes = header->records * width;
    if (!wrong && stored >= 8 + width + header->records * varying)
        header->stored_bytes = 8 + width + header->records * varying;
    return mask;
}

/* One block of whatever the input says, with the right checksum; its partition is mostly 0. */
static void put_block(trm_writer *file, trm_reader *in, trm_segment *segment)
{
    uint8_t shape = trm_get_u8(in);
    size_t raw = 1 + trm_get_u8(in) % 200, left = trm_reader_left(in);
    const uint8_t *body = trm_get_bytes(in, raw < left ? raw : left);
    trm_block_header header = {.partition = shape & 0x80 && shape & 0x40, .kind = (shape >> 2) % 4};
    size_t stored = raw < left ? raw : left;
    header.raw_bytes = (uint32_t)stored;
    header.codec = shape & 1 ? TRM_CODEC_ZLIB + stored % 2 : TRM_CODEC_NONE;
    header.records = shape >> 4 & 3;
    if (header.codec) /* claims to be compressed, and may be */
        header.raw_bytes = (uint32_t)(stored * 2 + (shape >> 1 & 1));
    header.stored_bytes = (uint32_t)stored;
    uint64_t mask = header.codec && shape & 0x40 && stored > 8 ? make_columns(&header, body, shape & 2) : 0;
    stored = header.stored_bytes;
    uint8_t *at = trm_writer_extend(file, TRM_RUN_BLOCK_HEADER_BYTES + stored);
    if (!at || !body)
        return;
    memcpy(at + TRM_RUN_BLOCK_HEADER_BYTES, body, stored);
    if (header.codec == TRM_RUN_CODEC_COLUMNS)
        trm_store_u64(at + TRM_RUN_BLOCK_HEADER_BYTES, mask);
    trm_block_header_store(at, &header);
    segment->stored_bytes += TRM_RUN_BLOCK_HEADER_BYTES + stored;
    segment->raw_bytes += header.raw_bytes;
    segment->records += header.codec == TRM_RUN_CODEC_COLUMNS && header.records ? header.records - 1 : 0;
    segment->blocks++;
    if (header.raw_bytes > segment->block_bytes_max)
        segment->block_bytes_max = header.raw_bytes;
}

/* A block of up to 15 good records, whose keys and list of bins are whatever the input says. */
static void put_bins(trm_writer *file, trm_reader *in, trm_segment *segment)
{
    uint8_t shape = trm_get_u8(in), block[BLOCK_BYTES_MAX] = {0}, *at = block + TRM_RUN_BLOCK_HEADER_BYTES;
    size_t key_len = shape & 0x40 ? 8 : 11, len = 2 + key_len + 8;
    trm_block_header header = {.records = shape % 16u, .bins = shape >> 4 & 3};
    for (uint32_t i = 0; i < header.records; i++, at += len) {
        at[0] = (uint8_t)key_len;
        at[1] = 8;
        at[2 + (shape & 0x80 ? key_len - 1 : 0)] = trm_get_u8(in);
    }
    for (uint16_t i = 0; i < header.bins; i++, at += TRM_RUN_BIN_ENTRY_BYTES) {
        uint8_t bin = trm_get_u8(in);
        trm_store_u32(at, (uint32_t)(bin % 8u * len) + (bin >= 0xf0));
        at[4] = bin >> 3 & 7;
    }
    header.raw_bytes = header.stored_bytes = (uint32_t)(at - block) - TRM_RUN_BLOCK_HEADER_BYTES;
    trm_block_header_store(block, &header);
    trm_put_bytes(file, block, (size_t)(at - block));
    segment->stored_bytes += (size_t)(at - block);
    segment->raw_bytes += header.raw_bytes;
    segment->records = header.records + (segment->blocks++ ? segment->records : 0);
    segment->bin_records_max = 6;
    if (header.raw_bytes > segment->block_bytes_max)
        segment->block_bytes_max = header.raw_bytes;
}

/* A run of a few segments with a good index. */
static void make_run(trm_writer *file, const uint8_t *bytes, size_t len)
{
    trm_segment segments[8];
    uint32_t count = 0;
    trm_reader in;
    trm_reader_init(&in, bytes, len);
    while (count < 8 && trm_reader_left(&in) > 4) {
        trm_segment *s = &segments[count];
        uint8_t shape = trm_get_u8(&in);
        *s = (trm_segment){.spill = count++, .offset = file->len};
        s->records = 1 + shape % 4;
        s->record_bytes_max = 2 + (shape >> 4);
        for (unsigned i = 0; i <= (shape >> 2) % 4u && trm_reader_left(&in) > 2; i++)
            (len % 4 == 3 ? put_bins : put_block)(file, &in, s);
        if (shape == 0xff)
            s->raw_bytes = trm_get_varint(&in);
    }
    trm_run_index_encode(file, segments,
                         (trm_run_footer){len % 2 ? 1 : TRM_RUN_PACK, 0, 2, 0, 2, count, 0, 0, false});
}

typedef enum key_kind { PLAIN, FOLDED, ORDERED, KINDS } key_kind;

/* What is known of the keys: nothing, that their values are folded, or that they have numbers and tails, and
 * come from two sources, of which one is folded. */
static trm_merge_options describe(key_kind kind)
{
    static trm_shape shapes[KINDS];
    static trm_key_order orders[KINDS];
    static trm_fold fold;
    trm_shape *shape = &shapes[kind];
    trm_err err;
    check(trm_row_parse(&shape->key, kind == ORDERED ? "<us" : "s", &err) == TRM_OK &&
          trm_row_parse(&shape->value[0], "u", &err) == TRM_OK &&
          trm_row_parse(&shape->value[1], "<us", &err) == TRM_OK);
    shape->sources = kind == ORDERED ? 2 : 1;
    trm_key_order_init(&orders[kind], shape, true);
    trm_fold_init(&fold, trm_sum, &shape->value[0]);
    return (trm_merge_options){.order = &orders[kind], .fold = {kind == PLAIN ? NULL : &fold}};
}

static void merge(trm_fs *fs, trm_arena arena, key_kind kind)
{
    static uint8_t key[TRM_KEY_BYTES_MAX];
    trm_run_index index;
    trm_segment_at segments[8];
    trm_merge *self;
    trm_group *group;
    trm_err err;
    const void *value;
    size_t len;
    trm_status status = trm_run_index_load(&index, fs, PATH, 0, 1, &err);
    if (status != TRM_OK) {
        check(status == TRM_ECORRUPT || status == TRM_EVERSION);
        return;
    }
    size_t count = trm_run_index_segments(&index, PATH, 0, 1, 0, segments, 8);
    trm_run_index_close(&index);
    trm_merge_options options = describe(kind);
    options.fs = fs;
    options.arena = arena;
    options.scratch_dir = ".";
    options.value_bytes_max = 1 << 20;
    check(trm_merge_create(&self, &options, &err) == TRM_OK);
    status = trm_merge_open(self, "f", segments, count < 8 ? count : 8, &err);
    while (status == TRM_OK && (status = trm_merge_next(self, &group, &err)) == TRM_OK) {
        if (!options.order->plain)
            check(trm_key_decode(options.order, group->key, group->key_len, key) <= group->key_len);
        while ((status = trm_group_next(group, &value, &len, &err)) == TRM_OK)
            check(group->source < TRM_SOURCES_MAX);
        if (status == TRM_EOF)
            status = TRM_OK;
    }
    check(status == TRM_EOF || status == TRM_ECORRUPT || status == TRM_ELIMIT);
    trm_merge_destroy(self);
}

static void use(trm_fs *fs, trm_arena arena, const uint8_t *bytes, size_t len)
{
    trm_file *file;
    check(fs->ops->open(fs, PATH, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE, &file, NULL) == TRM_OK);
    check(len == 0 || fs->ops->write_at(file, 0, bytes, len, NULL) == TRM_OK);
    fs->ops->close(file);
    for (key_kind kind = PLAIN; kind < KINDS; kind++)
        merge(fs, arena, kind);
}

/* A page of any bytes, with the right checksum. */
static void read_page(const uint8_t *bytes, size_t len)
{
    trm_run_footer footer = {len % 2 ? 1 : TRM_RUN_PACK, 0, 9, 2, 7, 0, 3, 0, len % 3 == 0};
    trm_writer page = {0};
    trm_run_page reader;
    trm_put_bytes(&page, bytes, len);
    trm_put_u32(&page, trm_crc32c(TRM_RUN_MAGIC + 1, bytes, len));
    check(trm_run_page_open(&reader, &footer, 1, page.data, page.len, 1000));
    while (trm_run_page_next(&reader) == TRM_OK)
        check(reader.segment.partition >= 5 && reader.segment.partition < 7 &&
              reader.segment.offset <= 1000 && reader.segment.stored_bytes <= 1000 - reader.segment.offset);
    trm_writer_close(&page);
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t len)
{
    static trm_arena arena;
    trm_err err;
    if (!arena.base)
        check(trm_arena_open(&arena, TRM_MERGE_ARENA_BYTES_MIN, &err) == TRM_OK);
    if (len == 0)
        return 0;
    read_page(bytes, len);
    trm_fs *fs = trm_fs_mem_create(1);
    check(fs != NULL);
    if (bytes[0] == 0) {
        use(fs, arena, bytes + 1, len - 1);
    } else {
        trm_writer file;
        trm_writer_init(&file);
        make_run(&file, bytes + 1, len - 1);
        use(fs, arena, file.data, file.len);
        trm_writer_close(&file);
    }
    trm_fs_mem_destroy(fs);
    return 0;
}
