/* Writes the rows on standard input as Parquet.
 *
 *     write_parquet FILE [OPTION=VALUE]… NAME:TYPE…
 *
 * '|' separates the values, which are given as they are stored: numbers, text, or bytes after "0x". An empty
 * one is null. A line "--" ends a row group. A column "a.b" is a member of a struct. */
#include <arrow/io/file.h>
#include <arrow/ipc/writer.h>
#include <arrow/type.h>
#include <arrow/util/base64.h>
#include <arrow/util/key_value_metadata.h>
#include <parquet/column_writer.h>
#include <parquet/file_writer.h>

#include <cstring>
#include <iostream>

using namespace parquet;

static schema::NodePtr node_of(const std::string &name, const std::string &type)
{
    using L = LogicalType;
    constexpr Type::type FIXED = Type::FIXED_LEN_BYTE_ARRAY;
    if (size_t dot = name.find('.'); dot != name.npos)
        return schema::GroupNode::Make(name.substr(0, dot), Repetition::OPTIONAL,
                                       {node_of(name.substr(dot + 1), type)});
    if (type == "list")
        return schema::GroupNode::Make(name, Repetition::OPTIONAL,
                                       {schema::Int32("item", Repetition::REPEATED)}, L::List());
    if (type == "required")
        return schema::Int64(name, Repetition::REQUIRED);
    const struct {
        const char *name;
        std::shared_ptr<const L> logical;
        Type::type physical;
        int bytes = -1;
    } kinds[] = {
        {"text", L::String(), Type::BYTE_ARRAY},
        {"bool", L::None(), Type::BOOLEAN},
        {"i32", L::None(), Type::INT32},
        {"i64", L::None(), Type::INT64},
        {"u32", L::Int(32, false), Type::INT32},
        {"u64", L::Int(64, false), Type::INT64},
        {"f16", L::Float16(), FIXED, 2},
        {"f32", L::None(), Type::FLOAT},
        {"f64", L::None(), Type::DOUBLE},
        {"cents", L::Decimal(9, 2), Type::INT32},
        {"narrow", L::Decimal(6, 3), FIXED, 3},
        {"wide", L::Decimal(38, 4), Type::BYTE_ARRAY},
        {"date", L::Date(), Type::INT32},
        {"time", L::Time(false, L::TimeUnit::MILLIS), Type::INT32},
        {"local", L::Timestamp(false, L::TimeUnit::NANOS), Type::INT64},
        {"utc", L::Timestamp(true, L::TimeUnit::MICROS), Type::INT64},
        {"int96", L::None(), Type::INT96},
        {"uuid", L::UUID(), FIXED, 16},
        {"null", L::Null(), Type::INT32},
    };
    for (const auto &kind : kinds)
        if (type == kind.name)
            return schema::PrimitiveNode::Make(name, Repetition::OPTIONAL, kind.logical, kind.physical,
                                               kind.bytes);
    throw std::invalid_argument(type);
}

static void set_option(WriterProperties::Builder &options, const std::string &name, const std::string &value)
{
    if (name == "codec")
        options.compression(*::arrow::util::Codec::GetCompressionType(value));
    else if (name == "page_bytes")
        options.data_pagesize(std::stol(value));
    else if (name == "dictionary_bytes" && value == "0")
        options.disable_dictionary();
    else if (name == "dictionary_bytes")
        options.dictionary_pagesize_limit(std::stol(value));
    else if (name == "version" && value == "2")
        options.data_page_version(ParquetDataPageVersion::V2);
    else if (name == "checksums")
        options.enable_page_checksum();
    else
        throw std::invalid_argument(name);
}

static std::string bytes_of(const std::string &cell)
{
    if (cell.compare(0, 2, "0x") != 0)
        return cell;
    std::string bytes;
    for (size_t at = 2; at < cell.size(); at += 2)
        bytes += static_cast<char>(std::stoi(cell.substr(at, 2), nullptr, 16));
    return bytes;
}

static void write_cell(ColumnWriter *column, const std::string &cell)
{
    const int16_t defined = cell.empty() ? 0 : column->descr()->max_definition_level(), repeated = 0;
    auto put = [&](auto kind, typename decltype(kind)::c_type value) {
        static_cast<TypedColumnWriter<decltype(kind)> *>(column)->WriteBatch(1, &defined, &repeated, &value);
    };
    std::string bytes = bytes_of(cell);
    uint64_t integer = std::strtoull(cell.c_str(), nullptr, 10);
    Int96 stamp = {};
    switch (column->type()) {
    case Type::BOOLEAN:
        return put(BooleanType(), integer);
    case Type::INT32:
        return put(Int32Type(), integer);
    case Type::INT64:
        return put(Int64Type(), integer);
    case Type::FLOAT:
        return put(FloatType(), std::strtof(cell.c_str(), nullptr));
    case Type::DOUBLE:
        return put(DoubleType(), std::strtod(cell.c_str(), nullptr));
    case Type::INT96:
        bytes.copy(reinterpret_cast<char *>(&stamp), sizeof stamp);
        return put(Int96Type(), stamp);
    case Type::BYTE_ARRAY:
        return put(ByteArrayType(), ByteArray(bytes));
    default:
        return put(FLBAType(), FLBA(ByteArray(bytes).ptr));
    }
}

static void write_rows(ParquetFileWriter &file)
{
    RowGroupWriter *group = file.AppendBufferedRowGroup();
    std::ios::sync_with_stdio(false);
    for (std::string line; std::getline(std::cin, line);) {
        if (line == "--") {
            group = file.AppendBufferedRowGroup();
            continue;
        }
        size_t at = 0;
        for (int i = 0; i < file.num_columns(); i++) {
            size_t end = std::min(line.find('|', at), line.size());
            write_cell(group->column(i), line.substr(at, end - at));
            at = end + 1;
        }
    }
    file.Close();
}

/* Arrow's schema for a file whose only column is a duration, in seconds * 1000^-unit. */
static std::shared_ptr<const KeyValueMetadata> as_duration(const std::string &name, int unit)
{
    ::arrow::Schema fields({::arrow::field(name, ::arrow::duration(::arrow::TimeUnit::values().at(unit)))});
    std::string bytes = (*::arrow::ipc::SerializeSchema(fields))->ToString();
    return ::arrow::key_value_metadata({"ARROW:schema"},
                                       {*::arrow::Result<std::string>(::arrow::util::base64_encode(bytes))});
}

int main(int argc, char **argv)
try {
    WriterProperties::Builder options;
    options.compression(Compression::SNAPPY)->disable_statistics();
    schema::NodeVector nodes;
    std::shared_ptr<const KeyValueMetadata> more;
    for (int i = 2; i < argc; i++) {
        std::string word = argv[i];
        size_t mark = word.find_first_of(":=");
        if (word.at(mark) == ':')
            nodes.push_back(node_of(word.substr(0, mark), word.substr(mark + 1)));
        else if (word.substr(0, mark) == "duration")
            more = as_duration(nodes.at(0)->name(), std::stoi(word.substr(mark + 1)));
        else
            set_option(options, word.substr(0, mark), word.substr(mark + 1));
    }
    auto root = std::static_pointer_cast<schema::GroupNode>(
        schema::GroupNode::Make("schema", Repetition::REQUIRED, nodes));
    write_rows(
        *ParquetFileWriter::Open(*::arrow::io::FileOutputStream::Open(argv[1]), root, options.build(), more));
    return 0;
} catch (const std::exception &error) {
    std::cerr << "write_parquet: " << error.what() << '\n';
    return 1;
}
