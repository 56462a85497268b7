/* Cuts row groups into pieces, so that a file with few of them still keeps all cores busy. */
#ifndef TRM_PARQUET_PIECES_HPP
#define TRM_PARQUET_PIECES_HPP

#include "parquet_refusal.hpp"

#include <parquet/metadata.h>

#include <algorithm>

namespace trm_parquet
{

constexpr int64_t PIECE_ROWS = 128 << 10;
constexpr int64_t PIECE_BYTES = 8 << 20; /* of the largest column, uncompressed */
constexpr int64_t GROUP_PIECES_MAX = 1024;

struct piece {
    int group;
    int64_t rows_before; /* in earlier row groups */
    int64_t first, end;  /* rows of this one */
};

/* Returns 0 if the writer does not say. */
inline int64_t data_pages_of(const parquet::ColumnChunkMetaData &chunk)
{
    int64_t pages = 0;
    for (const parquet::PageEncodingStats &kind : chunk.encoding_stats())
        if (kind.page_type != parquet::PageType::DICTIONARY_PAGE)
            pages += kind.count;
    return pages;
}

inline int64_t count_pieces(const parquet::RowGroupMetaData &group, const std::vector<int> &leaves)
{
    int64_t bytes = 0, pages = 0;
    for (int leaf : leaves) {
        auto chunk = group.ColumnChunk(leaf);
        if (chunk->total_uncompressed_size() > bytes) {
            bytes = chunk->total_uncompressed_size();
            pages = data_pages_of(*chunk);
        }
    }
    int64_t count = 1 + std::max((group.num_rows() - 1) / PIECE_ROWS, bytes / PIECE_BYTES);
    if (pages > 0) /* every task that starts within a page decompresses all of it */
        count = std::min(count, pages);
    return std::min({count, group.num_rows(), GROUP_PIECES_MAX});
}

/* None is empty. */
inline std::vector<piece> pieces_of(const parquet::FileMetaData &footer, const std::vector<int> &leaves)
{
    std::vector<piece> pieces;
    int64_t before = 0;
    for (int index = 0; index < footer.num_row_groups(); index++) {
        auto group = footer.RowGroup(index);
        int64_t rows = group->num_rows();
        expect(rows >= 0 && rows < INT64_MAX / GROUP_PIECES_MAX - before,
               "a row group has an impossible length");
        int64_t count = count_pieces(*group, leaves);
        for (int64_t i = 0; i < count; i++)
            pieces.push_back({index, before, rows * i / count, rows * (i + 1) / count});
        before += rows;
    }
    /* Early versions of parquet-rs left the total at 0. */
    expect(footer.num_rows() == before || footer.num_rows() == 0,
           "its row groups do not add up to its length");
    return pieces;
}

} // namespace trm_parquet

#endif
