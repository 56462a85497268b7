/* The rows of a column chunk that --where drops, by the statistics of its pages. Writers put those into the
 * pages' headers, or into a column index. */
#ifndef TRM_PARQUET_PAGE_BOUNDS_HPP
#define TRM_PARQUET_PAGE_BOUNDS_HPP

#include "parquet_bounds.hpp"
#include "parquet_pages.hpp"

#include <parquet/page_index.h>
#include <trireme_format.h>

namespace trm_parquet
{

class dropped_pages
{
  public:
    /* `chosen` is the leaf's index among the `count` chosen columns. Borrows the first two. */
    dropped_pages(const source &from, const trm_sieve &sieve, int leaf, size_t chosen, size_t count)
        : from(from), sieve(sieve), column(*from.footer->schema()->Column(leaf)), leaf(leaf), chosen(chosen),
          shown(count)
    {
    }

    /* Returns the first row from `row` on whose page may match, or the end of the row group. */
    int64_t pass(int group, int64_t row)
    {
        if (group != known_group)
            find(group);
        known_group = group;
        auto next = std::upper_bound(dropped.begin(), dropped.end(), row,
                                     [](int64_t at, const rows &some) { return at < some.end; });
        return next != dropped.end() && next->first <= row ? next->end : row;
    }

  private:
    static constexpr int32_t INDEX_BYTES_MAX = 1 << 20;

    struct rows {
        int64_t first, end;
    };

    void find(int group)
    {
        auto row_group = from.footer->RowGroup(group);
        auto chunk = row_group->ColumnChunk(leaf);
        dropped.clear();
        if (!declares_order(column) || has_wrong_bounds(*from.footer, column))
            return;
        try {
            if (chunk->is_stats_set()) /* libparquet knows which writers' statistics are wrong */
                walk(group, read_index(*chunk).get());
        } catch (const parquet::ParquetException &) { /* the rows may be readable without statistics */
            dropped.clear();
        }
    }

    std::unique_ptr<parquet::ColumnIndex> read_index(const parquet::ColumnChunkMetaData &chunk) const
    {
        auto at = chunk.GetColumnIndexLocation();
        if (!at || at->length <= 0 || at->length > INDEX_BYTES_MAX)
            return nullptr;
        if (at->offset < 0 || at->offset > from.bytes - at->length)
            return nullptr;
        std::vector<char> bytes(at->length);
        from.read(bytes.data(), at->offset, at->length);
        return parquet::ColumnIndex::Make(column, bytes.data(), at->length, from.properties);
    }

    void walk(int group, const parquet::ColumnIndex *index)
    {
        page_memory unused;
        size_t number = 0;
        chunk_pages pages(from, std::make_shared<chunk_stream>(from), unused, group, leaf);
        pages.visit_headers([&](const parquet::EncodedStatistics *own) {
            if (index ? drops_by_index(*index, number) : drops_by_header(own))
                drop({pages.first_row(), pages.end_row()});
            number++;
        });
        if (index && index->null_pages().size() != number) /* it describes other pages */
            dropped.clear();
    }

    bool drops_by_index(const parquet::ColumnIndex &index, size_t page)
    {
        if (page >= index.null_pages().size() || index.null_pages()[page])
            return false;
        return drops(index.encoded_min_values().at(page), index.encoded_max_values().at(page));
    }

    bool drops_by_header(const parquet::EncodedStatistics *own)
    {
        return own && own->has_min && own->has_max && drops(own->min(), own->max());
    }

    bool drops(const std::string &low, const std::string &high)
    {
        if (low.empty() || high.empty()) /* libparquet would leave them undefined */
            return false;
        parquet::EncodedStatistics encoded;
        encoded.set_min(low).set_max(high);
        const trm_column *both =
            bounds.of(parquet::Statistics::Make(&column, &encoded, 1, from.properties.memory_pool()), column);
        if (!both)
            return false;
        shown[chosen] = *both;
        return !sieve.any_matches(sieve.context, shown.data(), 0);
    }

    void drop(rows page)
    {
        if (!dropped.empty() && dropped.back().end == page.first)
            dropped.back().end = page.end;
        else
            dropped.push_back(page);
    }

    const source &from;
    const trm_sieve &sieve;
    const parquet::ColumnDescriptor &column;
    const int leaf;
    const size_t chosen;
    std::vector<trm_column> shown; /* to the sieve */
    int known_group = -1;
    std::vector<rows> dropped; /* ascending */
    value_bounds bounds;
};

} // namespace trm_parquet

#endif
