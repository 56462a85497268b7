/* Parquet stores a duration as a bare integer, and a local time in UTC. The unit and the zone are only in the
 * schema that Arrow adds to the footer.
 */
#ifndef TRM_PARQUET_DURATIONS_HPP
#define TRM_PARQUET_DURATIONS_HPP

#include <arrow/type.h>
#include <parquet/arrow/schema.h>
#include <parquet/metadata.h>

#include <map>

namespace trm_parquet
{

struct time_units {
    const char *duration = nullptr;
    std::string zone;
};
using units_by_name = std::map<std::string, time_units>;

inline void find_durations(units_by_name &found, const arrow::FieldVector &fields, const std::string &prefix)
{
    static const char *const names[] = {"seconds", "milliseconds", "microseconds", "nanoseconds"};
    for (const auto &field : fields) {
        const arrow::DataType &type = *field->type();
        if (type.id() == arrow::Type::DURATION)
            found[prefix + field->name()].duration =
                names[static_cast<const arrow::DurationType &>(type).unit()];
        else if (type.id() == arrow::Type::TIMESTAMP)
            found[prefix + field->name()].zone = static_cast<const arrow::TimestampType &>(type).timezone();
        else if (type.id() == arrow::Type::STRUCT)
            find_durations(found, type.fields(), prefix + field->name() + '.');
    }
}

/* A schema that this libarrow cannot read gives no units, so the file fits no other that has them. */
inline units_by_name durations_of(const parquet::FileMetaData &footer)
{
    units_by_name found;
    std::shared_ptr<arrow::Schema> schema;
    if (footer.key_value_metadata() &&
        parquet::arrow::FromParquetSchema(footer.schema(), parquet::default_arrow_reader_properties(),
                                          footer.key_value_metadata(), &schema)
            .ok())
        find_durations(found, schema->fields(), "");
    return found;
}

} // namespace trm_parquet

#endif
