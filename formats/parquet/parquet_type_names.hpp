/* A column's stored type as its attribute "type", in the words of trm_output.columns. An output keeps it. */
#ifndef TRM_PARQUET_TYPE_NAMES_HPP
#define TRM_PARQUET_TYPE_NAMES_HPP

#include "parquet_types.hpp"

#include <map>

namespace trm_parquet
{

inline std::string type_name_of(const parquet::ColumnDescriptor &column)
{
    const parquet::LogicalType &logical = *column.logical_type();
    const column_type read = type_of(column);
    const std::string scale = std::to_string(read.scale) + ")";
    int bits = column.physical_type() == parquet::Type::INT32 ? 32 : 64;
    if (logical.is_int())
        bits = static_cast<const parquet::IntLogicalType &>(logical).bit_width();
    if (logical.is_decimal())
        return "decimal(" + std::to_string(column.type_precision()) + "," +
               std::to_string(column.type_scale()) + ")";
    if (logical.is_null() || logical.is_string() || logical.is_enum() || logical.is_JSON())
        return "text"; /* which holds whatever other files have in a column of nulls */
    switch (read.type) {
    case TRM_COLUMN_U64:
        return "uint" + std::to_string(bits);
    case TRM_COLUMN_I64:
        return "int" + std::to_string(bits);
    case TRM_COLUMN_F64:
        return column.physical_type() == parquet::Type::DOUBLE ? "double" : "float";
    case TRM_COLUMN_BOOL:
        return "bool";
    case TRM_COLUMN_DATE:
        return "date";
    case TRM_COLUMN_TIME:
        return "time(" + scale;
    case TRM_COLUMN_TIMESTAMP:
        return "timestamp(" + scale;
    case TRM_COLUMN_UTC:
        return "utc(" + scale;
    default:
        return logical.is_UUID() ? "uuid" : "binary";
    }
}

/* That attribute after those of content_of, and "zone" unless that is UTC. Columns of one type share the
 * result, which lasts for good. */
inline const char *const *attributes_of(const parquet::ColumnDescriptor &column, const std::string &zone)
{
    static std::map<std::tuple<std::string, std::string, const void *>, std::vector<const char *>> known;
    const char *const *content = content_of(column);
    auto &[key, list] = *known.try_emplace({type_name_of(column), zone, content}).first;
    if (list.empty()) {
        std::vector<const char *> made;
        while (content && *content)
            made.push_back(*content++);
        for (const char *word : {"type", std::get<0>(key).c_str()})
            made.push_back(word);
        if (!zone.empty() && zone != "UTC" && zone != "Etc/UTC" && zone != "+00:00")
            made.insert(made.end(), {"zone", std::get<1>(key).c_str()});
        made.push_back(nullptr);
        list.swap(made);
    }
    return list.data();
}

} // namespace trm_parquet

#endif
