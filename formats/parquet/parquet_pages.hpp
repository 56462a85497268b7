/* The pages of one column chunk. libparquet parses and checks them. This adds what its column
 * readers lack: skipping pages without reading them, and telling which page uses the dictionary. */
#ifndef TRM_PARQUET_PAGES_HPP
#define TRM_PARQUET_PAGES_HPP

#include "parquet_snappy.hpp"

#include <arrow/io/interfaces.h>
#include <arrow/memory_pool.h>
#include <parquet/column_page.h>
#include <parquet/column_reader.h>

#include <algorithm>
#include <utility>

namespace trm_parquet
{

struct source {
    std::shared_ptr<arrow::io::RandomAccessFile> file;
    int64_t bytes = 0;
    /* The default pool reserves 1 GiB, which an executor's limit counts. */
    parquet::ReaderProperties properties{arrow::system_memory_pool()};
    std::shared_ptr<parquet::FileMetaData> footer;

    void read(void *into, int64_t offset, int64_t count) const
    {
        arrow::Result<int64_t> got = file->ReadAt(offset, count, into);
        if (!got.ok())
            throw refusal(got.status().ToString());
        expect(*got == count, "it ends early");
    }
};

/* A range of the file, through one buffer: what it returns is valid until its next call. */
class chunk_stream final : public arrow::io::InputStream
{
  public:
    explicit chunk_stream(const source &from) : from(from) {}

    void start(int64_t first, int64_t bytes)
    {
        at = held_from = held_to = first;
        end = first + bytes;
    }

    /* libparquet passes over a page by reading it and dropping the result. */
    void skip_next_read() { skipping = true; }

    arrow::Result<std::string_view> Peek(int64_t count) override { return hold(count); }

    arrow::Result<std::shared_ptr<arrow::Buffer>> Read(int64_t count) override
    {
        std::string_view bytes;
        if (!std::exchange(skipping, false))
            bytes = hold(count);
        at += std::min(count, end - at);
        return std::make_shared<arrow::Buffer>(bytes);
    }

    arrow::Result<int64_t> Read(int64_t count, void *into) override
    {
        count = std::min(count, end - at);
        from.read(into, at, count);
        at += count;
        skipping = false;
        return count;
    }

    arrow::Result<int64_t> Tell() const override { return at; }
    arrow::Status Close() override { return arrow::Status::OK(); }
    bool closed() const override { return false; }

  private:
    static constexpr int64_t AHEAD_BYTES = parquet::kDefaultPageHeaderSize; /* saves a read per page */

    std::string_view hold(int64_t count)
    {
        expect(count >= 0, "a page has a negative size");
        count = std::min(count, end - at);
        if (count == 0)
            return "";
        if (at + count > held_to) {
            int64_t bytes = std::min(count + AHEAD_BYTES, end - at);
            buffer.reserve(bytes);
            from.read(buffer.data(), at, bytes);
            held_from = at;
            held_to = at + bytes;
        }
        return {reinterpret_cast<char *>(buffer.data()) + (at - held_from), static_cast<size_t>(count)};
    }

    const source &from;
    page_memory buffer;
    int64_t at = 0, end = 0, held_from = 0, held_to = 0; /* offsets in the file */
    bool skipping = false;
};

struct byte_range {
    int64_t first, bytes;
};

/* Where a chunk's pages are, by libparquet's rules for old writers. */
inline byte_range range_of(const source &from, const parquet::ColumnChunkMetaData &chunk)
{
    constexpr int64_t UNCOUNTED_HEADER_BYTES = 100;
    byte_range range = {chunk.data_page_offset(), chunk.total_compressed_size()};
    if (chunk.has_dictionary_page() && chunk.dictionary_page_offset() > 0)
        range.first = std::min(range.first, chunk.dictionary_page_offset());
    int64_t data_end = from.bytes - from.footer->size();
    bool inside = range.first >= 0 && range.bytes >= 0 && range.bytes <= data_end - range.first;
    if (!inside && !chunk.file_path().empty())
        throw refusal("it only describes other files, such as '" + chunk.file_path() +
                      "': name those instead");
    expect(inside, "a column lies outside the file");
    if (from.footer->writer_version().VersionLt(parquet::ApplicationVersion::PARQUET_816_FIXED_VERSION()))
        range.bytes = std::min(range.bytes + UNCOUNTED_HEADER_BYTES, from.bytes - range.first);
    return range;
}

/* Calls `action` with the reader in its own type. */
template <class Action> void with_reader(parquet::ColumnReader &reader, Action action)
{
    switch (reader.type()) {
    case parquet::Type::BOOLEAN:
        return action(static_cast<parquet::BoolReader &>(reader));
    case parquet::Type::INT32:
        return action(static_cast<parquet::Int32Reader &>(reader));
    case parquet::Type::INT64:
        return action(static_cast<parquet::Int64Reader &>(reader));
    case parquet::Type::INT96:
        return action(static_cast<parquet::Int96Reader &>(reader));
    case parquet::Type::FLOAT:
        return action(static_cast<parquet::FloatReader &>(reader));
    case parquet::Type::DOUBLE:
        return action(static_cast<parquet::DoubleReader &>(reader));
    case parquet::Type::BYTE_ARRAY:
        return action(static_cast<parquet::ByteArrayReader &>(reader));
    default:
        return action(static_cast<parquet::FixedLenByteArrayReader &>(reader));
    }
}

/* Rows count from the start of the row group. In a list, each value counts as one. */
class chunk_pages final : public parquet::PageReader
{
  public:
    chunk_pages(const source &from, const std::shared_ptr<chunk_stream> &stream, page_memory &decompressed,
                int group, int leaf)
        : stream(*stream), decompressed(decompressed)
    {
        auto row_group = from.footer->RowGroup(group);
        auto chunk = row_group->ColumnChunk(leaf);
        const parquet::ColumnDescriptor &column = *from.footer->schema()->Column(leaf);
        rows = column.max_repetition_level() ? chunk->num_values() : row_group->num_rows();
        expect(chunk->num_values() == rows, "a column and its row group differ in length");
        expect(chunk->type() == column.physical_type(), "a column and the schema differ in type");
        parquet::Compression::type codec = chunk->compression();
        snappy = codec == parquet::Compression::SNAPPY;
        if (snappy)
            codec = parquet::Compression::UNCOMPRESSED;
        if (!parquet::IsCodecSupported(codec) || !arrow::util::Codec::IsAvailable(codec))
            throw refusal(
                "it is compressed with " + arrow::util::Codec::GetCodecAsString(codec) +
                ", which this libparquet lacks: write it with another codec, or install a libparquet "
                "that has this one");
        for (const parquet::PageEncodingStats &kind : chunk->encoding_stats())
            falls_back |= kind.page_type != parquet::PageType::DICTIONARY_PAGE && !is_coded(kind.encoding);
        byte_range range = range_of(from, *chunk);
        stream->start(range.first, range.bytes);
        bool always_compressed = from.footer->writer_version().VersionLt(
            parquet::ApplicationVersion::PARQUET_CPP_10353_FIXED_VERSION());
        pages = Open(stream, rows, codec, from.properties, column, always_compressed);
        pages->set_data_page_filter([this](const parquet::DataPageStats &page) { return skips(page); });
    }

    /* The next data page is the one with this row. */
    void want(int64_t row) { wanted = row; }

    /* In place of reading: calls `visit` for each data page, with the statistics in its header or NULL. */
    template <class Visit> void visit_headers(Visit visit)
    {
        want(rows);
        pages->set_data_page_filter([this, visit](const parquet::DataPageStats &page) {
            skips(page);
            visit(page.encoded_statistics);
            return true;
        });
        while (pages->NextPage()) /* the dictionary */
            continue;
    }

    /* Of the current data page. */
    int64_t first_row() const { return first; }
    int64_t end_row() const { return end; }
    bool uses_dictionary() const { return coded; }

    std::shared_ptr<parquet::Page> NextPage() override
    {
        std::shared_ptr<parquet::Page> page = following ? std::move(following) : pages->NextPage();
        if (page && page->type() == parquet::PageType::DICTIONARY_PAGE && wanted > 0 && falls_back) {
            set_aside(static_cast<const parquet::DictionaryPage &>(*page));
            page = pages->NextPage();
        }
        if (page && page->type() != parquet::PageType::DICTIONARY_PAGE)
            coded = is_coded(static_cast<const parquet::DataPage &>(*page).encoding());
        if (page && coded && dictionary)
            following = std::exchange(page, std::move(dictionary));
        if (page && snappy)
            return decompress(decompressed, page);
        return page;
    }

    void set_max_page_header_size(uint32_t bytes) override { pages->set_max_page_header_size(bytes); }

  private:
    static bool is_coded(parquet::Encoding::type encoding)
    {
        return encoding == parquet::Encoding::RLE_DICTIONARY ||
               encoding == parquet::Encoding::PLAIN_DICTIONARY;
    }

    /* Writers give up a dictionary that grows too large, so a jump often lands where no page needs it. */
    void set_aside(const parquet::DictionaryPage &page)
    {
        expect(!dictionary, "a column has two dictionaries");
        auto bytes = arrow::Buffer::FromString(page.buffer()->ToString());
        dictionary = std::make_shared<parquet::DictionaryPage>(bytes, page.num_values(), page.encoding());
    }

    bool skips(const parquet::DataPageStats &page)
    {
        first = end;
        end += page.num_values;
        expect(first <= end && end <= rows, "a column has more values than its row group has rows");
        if (end > wanted)
            return false;
        stream.skip_next_read();
        return true;
    }

    chunk_stream &stream;
    page_memory &decompressed;
    std::unique_ptr<parquet::PageReader> pages;
    std::shared_ptr<parquet::Page> dictionary, following; /* not yet given; the second needs the first */
    int64_t rows = 0, wanted = 0, first = 0, end = 0;
    bool falls_back = false; /* by the footer, some data pages do without the dictionary */
    bool snappy = false, coded = false;
};

} // namespace trm_parquet

#endif
