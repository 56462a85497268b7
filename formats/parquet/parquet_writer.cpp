/* Writes Parquet through libparquet's column writers. A row group stays in memory, encoded and compressed,
 * until it is full. The first batch chooses each column's encoding: plain or a dictionary, because some
 * readers silently misread the others. */
#include "parquet_refusal.hpp"
#include "parquet_stored.hpp"

#include <arrow/memory_pool.h>
#include <parquet/column_writer.h>
#include <parquet/file_writer.h>

#include <algorithm>

namespace trm_parquet
{

constexpr int64_t GROUP_ROWS_MAX = 1 << 20, PAGE_BYTES_MIN = 1 << 10, PAGE_BYTES_MAX = 256 << 10;
constexpr size_t FALLS_MIN = 256, FALLS_SHARE = 3; /* of first bytes, in text that counts as scattered */
constexpr size_t REPEATS_SHARE = 10; /* a dictionary pays if this fraction of the first batch are repeats */

class part_stream : public arrow::io::OutputStream
{
  public:
    explicit part_stream(const trm_stored_table &table) : table(table) {}

    /* Later bytes are dropped: libparquet's destructors would finish a file that has failed. */
    arrow::Status Close() override
    {
        is_closed = true;
        return arrow::Status::OK();
    }
    bool closed() const override { return is_closed; }
    arrow::Result<int64_t> Tell() const override { return written; }
    using arrow::io::OutputStream::Write;
    arrow::Status Write(const void *bytes, int64_t len) override
    {
        written += len;
        if (is_closed || table.append(table.context, bytes, len))
            return arrow::Status::OK();
        return arrow::Status::IOError("the part");
    }

  private:
    const trm_stored_table table;
    int64_t written = 0;
    bool is_closed = false;
};

static bool wants_dictionary(const trm_column &column, size_t rows)
{
    std::vector<int64_t> seen;
    for (size_t i = 0; i < rows; i++) {
        if (column.missing && column.missing[i])
            continue;
        if (column.type == TRM_COLUMN_TEXT)
            seen.push_back(static_cast<int64_t>(
                std::hash<std::string_view>{}({column.text[i].data, column.text[i].len})));
        else
            seen.push_back(column.i64[i]);
    }
    if (seen.empty())
        return true;
    std::sort(seen.begin(), seen.end());
    const size_t different = std::unique(seen.begin(), seen.end()) - seen.begin();
    return (seen.size() - different) * REPEATS_SHARE >= seen.size();
}

/* The least and largest of such texts let no reader skip a row group, and cost two comparisons per row. */
static bool is_scattered_text(const trm_column &column, size_t rows)
{
    size_t falls = 0;
    for (size_t i = 1; column.type == TRM_COLUMN_TEXT && i < rows; i++)
        if (column.text[i - 1].len && column.text[i].len)
            falls += *column.text[i].data < *column.text[i - 1].data;
    return falls >= FALLS_MIN && falls * FALLS_SHARE > rows;
}

class written_table
{
  public:
    explicit written_table(const trm_stored_table &table)
        : table(table), stream(std::make_shared<part_stream>(table))
    {
    }
    ~written_table() { (void)stream->Close(); }

    void write(const trm_column *columns, size_t count)
    {
        rows = count;
        if (!file)
            open(columns);
        if (!rows)
            return;
        if (!group || group_bytes >= table.memory_bytes || group->num_rows() >= GROUP_ROWS_MAX) {
            group = file->AppendBufferedRowGroup();
            group_bytes = 0;
        }
        for (size_t i = 0; i < table.count; i++)
            write_column(*group->column(static_cast<int>(i)), table.column[i], columns[i]);
    }

    void finish() { file->Close(); }

  private:
    void open(const trm_column *columns)
    {
        parquet::WriterProperties::Builder options;
        parquet::schema::NodeVector nodes;
        const int64_t page_bytes =
            std::clamp<int64_t>(table.memory_bytes / table.count / 8, PAGE_BYTES_MIN, PAGE_BYTES_MAX);
        options.memory_pool(arrow::system_memory_pool())->version(parquet::ParquetVersion::PARQUET_2_6);
        options.data_pagesize(page_bytes)->dictionary_pagesize_limit(page_bytes)->enable_page_checksum();
        options.disable_write_page_index(); /* it has offsets outside the footer, which joining would break */
        options.compression(parquet::Compression::SNAPPY);
        if (table.codec)
            options.compression(std::strcmp(table.codec, "gzip") ? parquet::Compression::ZSTD
                                                                 : parquet::Compression::GZIP);
        for (size_t i = 0; i < table.count; i++) {
            const trm_stored_column &column = table.column[i];
            nodes.push_back(node_of(column));
            if (is_scattered_text(columns[i], rows))
                options.disable_statistics(column.name);
            if (!wants_dictionary(columns[i], rows))
                options.disable_dictionary(column.name);
        }
        auto root = parquet::schema::GroupNode::Make("schema", parquet::Repetition::REQUIRED, nodes);
        file = parquet::ParquetFileWriter::Open(
            stream, std::static_pointer_cast<parquet::schema::GroupNode>(root), options.build());
    }

    template <class Writer, class Get> void write_as(parquet::ColumnWriter &to, const bool *missing, Get get)
    {
        static typename Writer::T values[TRM_BATCH_ROWS_MAX];
        const size_t end = rows;
        size_t count = 0;
        std::fill_n(levels, end, 1);
        for (size_t i = 0; !missing && i < end; i++)
            values[i] = get(i);
        for (size_t i = 0; missing && i < end; i++) {
            levels[i] = !missing[i];
            if (levels[i])
                values[count++] = get(i);
        }
        group_bytes += end * sizeof(uint64_t);
        static_cast<Writer &>(to).WriteBatch(static_cast<int64_t>(end), levels, nullptr, values);
    }

    void write_spelled(parquet::ColumnWriter &to, const trm_stored_column &stored, const trm_column &from)
    {
        const int bytes = to.descr()->type_length();
        std::vector<uint8_t> all(rows * bytes);
        group_bytes += all.size();
        write_as<parquet::FixedLenByteArrayWriter>(to, from.missing, [&](size_t i) {
            const std::string_view text(from.text[i].data, from.text[i].len);
            uint8_t *out = &all[i * bytes];
            if (!(stored.spelling == TRM_SPELLS_UUID ? store_uuid(out, text)
                                                     : store_decimal(out, bytes, stored, text)))
                throw refusal("its column '" + std::string(stored.name) + "' is " +
                              to.descr()->logical_type()->ToString() + ", which cannot hold \"" +
                              std::string(text.substr(0, 80)) + "\": give it a wider type, or write CSV");
            return parquet::FLBA(out);
        });
    }

    void write_column(parquet::ColumnWriter &to, const trm_stored_column &stored, const trm_column &from)
    {
        const auto integer = [values = from.i64](size_t i) { return values[i]; };
        const auto real = [values = from.f64](size_t i) { return values[i]; };
        switch (to.type()) {
        case parquet::Type::BOOLEAN:
            return write_as<parquet::BoolWriter>(to, from.missing, integer);
        case parquet::Type::INT32:
            return write_as<parquet::Int32Writer>(to, from.missing, integer);
        case parquet::Type::INT64:
            return write_as<parquet::Int64Writer>(to, from.missing, integer);
        case parquet::Type::FLOAT:
            return write_as<parquet::FloatWriter>(to, from.missing, real);
        case parquet::Type::DOUBLE:
            return write_as<parquet::DoubleWriter>(to, from.missing, real);
        case parquet::Type::BYTE_ARRAY:
            return write_as<parquet::ByteArrayWriter>(to, from.missing, [&](size_t i) {
                group_bytes += from.text[i].len;
                return parquet::ByteArray(std::string_view(from.text[i].data, from.text[i].len));
            });
        default:
            return write_spelled(to, stored, from);
        }
    }

    const trm_stored_table table;
    std::shared_ptr<part_stream> stream;
    std::unique_ptr<parquet::ParquetFileWriter> file;
    parquet::RowGroupWriter *group = nullptr;
    uint64_t group_bytes = 0; /* before encoding */
    size_t rows = 0;          /* of the batch */
    int16_t levels[TRM_BATCH_ROWS_MAX] = {};
};

template <class Action> static const char *attempt_writing(Action action) noexcept
{
    static char message[1024];
    try {
        action();
        return nullptr;
    } catch (const std::exception &error) {
        if (std::strstr(error.what(), "bad_alloc") || std::strstr(error.what(), "Out of memory"))
            return "a row group does not fit into memory: raise --memory, or choose fewer columns";
        std::snprintf(message, sizeof message, "%s", error.what());
        return message;
    }
}

static const char *create(void **file, const trm_stored_table *table)
{
    return attempt_writing([&] { *file = new written_table(*table); });
}

static const char *write_rows(void *file, const trm_column *columns, size_t rows)
{
    return attempt_writing([&] { static_cast<written_table *>(file)->write(columns, rows); });
}

static const char *finish(void *file)
{
    return attempt_writing([&] { static_cast<written_table *>(file)->finish(); });
}

static void destroy(void *file)
{
    delete static_cast<written_table *>(file);
}

} // namespace trm_parquet

const trm_table_writer trm_module_table_writer = {trm_parquet::create, trm_parquet::write_rows,
                                                  trm_parquet::finish, trm_parquet::destroy};
