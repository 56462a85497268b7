/* The least and the greatest value of a column chunk or a page, by its statistics. Truncated text is still a
 * bound. */
#ifndef TRM_PARQUET_BOUNDS_HPP
#define TRM_PARQUET_BOUNDS_HPP

#include "parquet_types.hpp"

#include <parquet/metadata.h>
#include <parquet/statistics.h>

namespace trm_parquet
{

/* Old writers declare none, and compared decimals and text as signed bytes. */
inline bool declares_order(const parquet::ColumnDescriptor &column)
{
    return column.column_order().get_order() == parquet::ColumnOrder::TYPE_DEFINED_ORDER;
}

/* Polars compares unsigned numbers as signed ones, and a NaN makes it overlook other values. That spoils the
 * bounds of chunks, and in 0.20 those of pages too. Its files do not name their version. */
inline bool has_wrong_bounds(const parquet::FileMetaData &footer, const parquet::ColumnDescriptor &column)
{
    if (footer.created_by().rfind("Polars", 0) != 0)
        return false;
    const parquet::Type::type type = column.physical_type();
    if (type == parquet::Type::INT32 || type == parquet::Type::INT64)
        return column.sort_order() == parquet::SortOrder::UNSIGNED;
    return type == parquet::Type::FLOAT || type == parquet::Type::DOUBLE;
}

class value_bounds
{
  public:
    /* Returns both as two rows, valid until the next call; or NULL if there are none to rely on. */
    const trm_column *of(std::shared_ptr<parquet::Statistics> found, const parquet::ColumnDescriptor &stored)
    {
        statistics = std::move(found);
        column = {};
        if (statistics && statistics->HasMinMax())
            take(converter(stored));
        return column.text ? &column : nullptr;
    }

  private:
    void take(const converter &types)
    {
        const parquet::LogicalType &logical = *types.column.logical_type();
        switch (statistics->physical_type()) {
        case parquet::Type::BOOLEAN:
            return take_as<parquet::BoolStatistics>(types);
        case parquet::Type::INT32:
            return take_as<parquet::Int32Statistics>(types);
        case parquet::Type::INT64:
            return take_as<parquet::Int64Statistics>(types);
        case parquet::Type::FLOAT:
            return take_as<parquet::FloatStatistics>(types);
        case parquet::Type::DOUBLE:
            return take_as<parquet::DoubleStatistics>(types);
        case parquet::Type::BYTE_ARRAY:
            if (!logical.is_decimal())
                take_as<parquet::ByteArrayStatistics>(types);
            return;
        case parquet::Type::FIXED_LEN_BYTE_ARRAY:
            if (types.to.type == TRM_COLUMN_DECIMAL)
                take_as<parquet::FLBAStatistics>(types);
            return;
        default:
            return;
        }
    }

    template <class Typed> void take_as(const converter &types)
    {
        const Typed &typed = static_cast<const Typed &>(*statistics);
        const typename Typed::T raw[] = {typed.min(), typed.max()};
        types.with_array([&](auto array, auto) { (both.*array).resize(2); });
        types.convert(both, raw, 2);
        column.type = types.to.type;
        column.scale = types.to.scale;
        both.point(column, 0);
    }

    std::shared_ptr<parquet::Statistics> statistics; /* it holds the text */
    values both;
    trm_column column = {};
};

class chunk_bounds
{
  public:
    /* Sets `out` as trm_file_format.bounds does, valid until the next call. */
    void show(trm_batch &out, const parquet::FileMetaData &footer, int group, int leaf)
    {
        static const trm_column none = {};
        if (group != known_group)
            find(footer, group, leaf);
        known_group = group;
        out.column = both ? both : &none;
        out.count = is_null || both;
        out.rows = both ? 2 : 0;
    }

  private:
    void find(const parquet::FileMetaData &footer, int group, int leaf)
    {
        auto row_group = footer.RowGroup(group);
        auto chunk = row_group->ColumnChunk(leaf);
        both = nullptr;
        is_null = false;
        try {
            auto statistics = chunk->statistics();
            both = bounds.of(statistics, *footer.schema()->Column(leaf));
            if (statistics && !statistics->HasMinMax() && statistics->HasNullCount())
                is_null = statistics->null_count() == row_group->num_rows();
        } catch (const parquet::ParquetException &error) {  /* the rows are readable without statistics */
            if (std::strstr(error.what(), "Out of memory")) /* but all hosts must skip the same */
                throw;
        }
    }

    int known_group = -1;
    value_bounds bounds;
    const trm_column *both = nullptr;
    bool is_null = false;
};

} // namespace trm_parquet

#endif
