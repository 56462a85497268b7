/* Decompresses pages in Snappy, which libparquet has parsed and checked as if they were not compressed. */
#ifndef TRM_PARQUET_SNAPPY_HPP
#define TRM_PARQUET_SNAPPY_HPP

#include "parquet_refusal.hpp"
#include "snappy_block.h"

#include <arrow/buffer.h>
#include <parquet/column_page.h>

namespace trm_parquet
{

/* Memory for one page after the other, because fresh memory costs more than filling it. */
class page_memory
{
  public:
    /* The contents are lost. It also shrinks, because a dictionary's page is often by far the largest. */
    void reserve(int64_t bytes)
    {
        constexpr int64_t PAD_BYTES = 64; /* as in Arrow's own buffers */
        constexpr int64_t SPARE_BYTES = 64 << 10;
        if (bytes <= capacity && capacity <= 4 * bytes + SPARE_BYTES)
            return;
        capacity = bytes + bytes / 16;
        memory.reset();
        memory.reset(new uint8_t[capacity + PAD_BYTES]);
    }

    uint8_t *data() const { return memory.get(); }

  private:
    std::unique_ptr<uint8_t[]> memory;
    int64_t capacity = -1;
};

/* The first `plain` bytes of the page are not compressed. */
inline std::shared_ptr<arrow::Buffer> decompress_bytes(page_memory &into, const parquet::Page &page,
                                                       int64_t plain)
{
    static const char damage[] = "a page is not valid Snappy";
    expect(plain >= 0 && plain <= page.size(), damage);
    const uint8_t *block = page.data() + plain;
    size_t block_bytes = page.size() - plain;
    int64_t bytes = block_bytes ? trm_snappy_length(block, block_bytes) : 0;
    expect(bytes >= 0 && plain + bytes <= INT32_MAX, damage);
    if (page.type() != parquet::PageType::DICTIONARY_PAGE)
        expect(plain + bytes == static_cast<const parquet::DataPage &>(page).uncompressed_size(), damage);
    into.reserve(plain + bytes);
    std::memcpy(into.data(), page.data(), plain);
    expect(!block_bytes || trm_snappy_decode(into.data() + plain, bytes, block, block_bytes), damage);
    return std::make_shared<arrow::Buffer>(into.data(), plain + bytes);
}

/* The result is valid until `into` is used again. */
inline std::shared_ptr<parquet::Page> decompress(page_memory &into,
                                                 const std::shared_ptr<parquet::Page> &page)
{
    if (page->type() == parquet::PageType::DICTIONARY_PAGE) {
        const auto &old = static_cast<const parquet::DictionaryPage &>(*page);
        return std::make_shared<parquet::DictionaryPage>(decompress_bytes(into, old, 0), old.num_values(),
                                                         old.encoding());
    }
    if (page->type() == parquet::PageType::DATA_PAGE) {
        const auto &old = static_cast<const parquet::DataPageV1 &>(*page);
        return std::make_shared<parquet::DataPageV1>(
            decompress_bytes(into, old, 0), old.num_values(), old.encoding(), old.definition_level_encoding(),
            old.repetition_level_encoding(), old.uncompressed_size());
    }
    const auto &old = static_cast<const parquet::DataPageV2 &>(*page);
    if (!old.is_compressed())
        return page;
    int64_t definitions = old.definition_levels_byte_length(),
            repetitions = old.repetition_levels_byte_length();
    return std::make_shared<parquet::DataPageV2>(
        decompress_bytes(into, old, definitions + repetitions), old.num_values(), old.num_nulls(),
        old.num_rows(), old.encoding(), definitions, repetitions, old.uncompressed_size());
}

} // namespace trm_parquet

#endif
