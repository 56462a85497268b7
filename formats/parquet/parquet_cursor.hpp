/* A position in one chosen column. It holds one page, one dictionary, and a window of decoded rows. Text
 * points into the page, so a window ends with its page. Rows count from the start of the row group. */
#ifndef TRM_PARQUET_CURSOR_HPP
#define TRM_PARQUET_CURSOR_HPP

#include "parquet_pages.hpp"
#include "parquet_types.hpp"

#include <cassert>

namespace trm_parquet
{

class cursor
{
  public:
    cursor(const source &from, int leaf, size_t capacity)
        : from(from), leaf(leaf), capacity(capacity), types(*from.footer->schema()->Column(leaf)),
          stream(std::make_shared<chunk_stream>(from)), code(capacity), missing(new bool[capacity])
    {
        types.with_array([&](auto array, auto) { (window.*array).resize(capacity); });
    }

    /* Prepares a jump to `row`. Going on within a row group keeps the page and the dictionary. */
    void seek(int to_group, int64_t row)
    {
        if (to_group == group && row >= end)
            return;
        reader.reset();
        auto opened = std::make_unique<chunk_pages>(from, stream, decompressed, to_group, leaf);
        pages = opened.get();
        reader = parquet::ColumnReader::Make(&types.column, std::move(opened), from.properties.memory_pool());
        group = to_group;
        first = end = 0;
        codes = 0;
    }

    /* Points `column` at the rows from `row`, and returns where they end: at `limit`, or with their page. */
    int64_t show(trm_column &column, int64_t row, int64_t limit)
    {
        assert(first <= row && row < limit && limit - row <= capacity);
        while (end <= row) {
            if (end == pages->end_row()) {
                pages->want(row);
                expect(reader->HasNext(), "a column has fewer values than its row group has rows");
                end = pages->first_row();
            }
            int64_t stop = end < row ? row : limit;
            first = end;
            end = std::min({stop, pages->end_row(), first + capacity});
            is_passed = end <= row;
            decode();
        }
        point(column, row - first);
        return end;
    }

  private:
    void point(trm_column &column, size_t at) const
    {
        window.point(column, at);
        column.missing = present < end - first ? &missing[at] : nullptr;
        column.code = nullptr;
        column.codes = column.dictionary = 0;
        if (pages->uses_dictionary()) {
            column.code = &code[at];
            column.codes = codes;
            column.dictionary = static_cast<uint64_t>(group) * from.footer->num_columns() + leaf + 1;
        }
    }

    void decode()
    {
        with_reader(*reader, [&](auto &typed) {
            if (pages->uses_dictionary())
                read_codes(typed);
            else
                read_values(typed);
        });
        if (!is_passed)
            spread_values();
    }

    template <class Reader> void read_values(Reader &typed)
    {
        using Raw = typename Reader::T;
        auto read = [&](Raw *into) {
            mark_missing(typed.ReadBatch(end - first, levels, nullptr, into, &present));
        };
        if constexpr (std::is_same_v<Raw, int64_t>) {
            read(window.i64.data());
        } else if constexpr (std::is_same_v<Raw, double>) {
            read(window.f64.data());
        } else {
            static Raw raw[TRM_BATCH_ROWS_MAX];
            read(raw);
            types.convert(window, raw, present);
        }
    }

    template <class Reader> void read_codes(Reader &typed)
    {
        const typename Reader::T *raw = nullptr;
        int32_t entries = 0;
        auto *into = reinterpret_cast<int32_t *>(code.data());
        mark_missing(
            typed.ReadBatchWithDictionary(end - first, levels, nullptr, into, &present, &raw, &entries));
        if (is_passed)
            return;
        bool fresh = codes == 0;
        codes = entries + 1u; /* the last one stands for a missing value */
        check_codes();
        if constexpr (std::is_same_v<typename Reader::T, int64_t>) {
            look_up(window.i64.data(), raw);
        } else if constexpr (std::is_same_v<typename Reader::T, double>) {
            look_up(window.f64.data(), raw);
        } else {
            if (fresh) {
                size_dictionary(entries);
                types.convert(dictionary, raw, entries);
            }
            look_up_converted();
        }
        spread(code.data(), codes - 1);
    }

    void size_dictionary(size_t entries)
    {
        types.with_array([&](auto array, auto) {
            (dictionary.*array).reserve(entries);
            (dictionary.*array).resize(entries);
        });
    }

    void mark_missing(int64_t rows)
    {
        expect(rows == end - first, "a page ends early");
        if (present == rows)
            return;
        const int16_t defined = types.column.max_definition_level();
        bool *out = missing.get();
        int absent = 0;
        for (int64_t i = 0; i < rows; i++) {
            out[i] = levels[i] != defined;
            absent += out[i];
        }
        expect(defined > 0 && present + absent == rows, "a page ends early");
    }

    /* libparquet leaves no gaps for missing values. */
    template <class Value> void spread(Value *value, Value none) const
    {
        const bool *absent = missing.get();
        for (int64_t row = end - first, left = present; row > left;) {
            row--;
            left -= !absent[row];
            const Value *either[] = {&value[left], &none}; /* a branch would often be mispredicted */
            value[row] = *either[absent[row]];
        }
    }

    void spread_values()
    {
        types.with_array([&](auto array, auto none) { spread((window.*array).data(), none); });
    }

    void check_codes() const
    {
        const uint32_t *index = code.data();
        uint32_t outside = 0; /* libparquet does not check them */
        for (int64_t i = 0; i < present; i++)
            outside |= index[i] >= codes - 1;
        expect(!outside, "a value is not in its dictionary");
    }

    template <class Value> void look_up(Value *out, const Value *entry) const
    {
        const uint32_t *index = code.data();
        const int64_t count = present;
#pragma GCC unroll 4
        for (int64_t i = 0; i < count; i++)
            out[i] = entry[index[i]];
    }

    void look_up_converted()
    {
        types.with_array(
            [&](auto array, auto) { look_up((window.*array).data(), (dictionary.*array).data()); });
    }

    static inline int16_t levels[TRM_BATCH_ROWS_MAX];

    const source &from;
    const int leaf;
    const int64_t capacity;
    const converter types;
    std::shared_ptr<chunk_stream> stream;
    page_memory decompressed;

    int group = -1;
    std::shared_ptr<parquet::ColumnReader> reader;
    chunk_pages *pages = nullptr; /* the reader owns them */
    values dictionary;
    uint32_t codes = 0; /* 0 until the dictionary is read */

    int64_t first = 0, end = 0, present = 0; /* the window's rows, and how many of them have a value */
    bool is_passed = false;                  /* they lie before the wanted row, and need no values */
    values window;
    std::vector<uint32_t> code;
    std::unique_ptr<bool[]> missing;
};

} // namespace trm_parquet

#endif
