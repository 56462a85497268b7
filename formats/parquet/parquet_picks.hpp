/* Copies of a few rows of one column. Its cursor lives only meanwhile, so all columns use the same memory. */
#ifndef TRM_PARQUET_PICKS_HPP
#define TRM_PARQUET_PICKS_HPP

#include "parquet_cursor.hpp"

namespace trm_parquet
{

struct row_place {
    int group;
    int64_t row; /* in that group */
};

class picked_column
{
  public:
    /* The places ascend. Sets the values of `column`, which has its type, and no codes. */
    void read(trm_column &column, const source &from, int leaf, const std::vector<row_place> &places)
    {
        cursor at(from, leaf, TRM_BATCH_ROWS_MAX);
        kept = {};
        texts.resize(places.size());
        missing.reset(new bool[places.size()]);
        for (size_t i = 0; i < places.size(); i++) {
            trm_column one = column;
            at.seek(places[i].group, places[i].row);
            at.show(one, places[i].row, places[i].row + 1);
            missing[i] = one.missing && *one.missing;
            if (one.type == TRM_COLUMN_TEXT)
                kept.text.push_back({texts[i].assign(one.text->data, one.text->len).data(), one.text->len});
            else if (one.type == TRM_COLUMN_F64)
                kept.f64.push_back(*one.f64);
            else
                kept.i64.push_back(*one.i64);
        }
        kept.point(column, 0);
        column.missing = missing.get();
    }

  private:
    values kept;
    std::vector<std::string> texts;
    std::unique_ptr<bool[]> missing;
};

} // namespace trm_parquet

#endif
