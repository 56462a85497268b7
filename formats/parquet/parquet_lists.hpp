/* Lists that are not nested. Each leaf is a list of its own, so a list of structs Jet gives Jet.pt and
 * Jet.eta, and a map m gives m.key and m.value. A row may span pages, so the items are copied. */
#ifndef TRM_PARQUET_LISTS_HPP
#define TRM_PARQUET_LISTS_HPP

#include "parquet_pages.hpp"
#include "parquet_types.hpp"

namespace trm_parquet
{

inline bool is_collection(const parquet::schema::Node &node)
{
    return node.logical_type()->is_list() || node.logical_type()->is_map();
}

/* Whether it is the "list" or the "element" in Jet.list.element.pt. Old writers have only one of them, which
 * they call "array" or end with "_tuple" if it is a struct of one member. */
inline bool is_wrapper(const parquet::schema::Node &node)
{
    const auto &above = static_cast<const parquet::schema::GroupNode &>(*node.parent());
    if (node.is_repeated())
        return is_collection(above);
    if (!above.is_repeated() || !above.parent() || !above.parent()->logical_type()->is_list())
        return false;
    return above.field_count() == 1 && above.name() != "array" &&
           above.name() != above.parent()->name() + "_tuple";
}

inline std::vector<field> lists_of(const parquet::SchemaDescriptor &schema)
{
    std::vector<field> lists;
    for (int leaf = 0; leaf < schema.num_columns(); leaf++) {
        const parquet::schema::Node *node = schema.Column(leaf)->schema_node().get();
        std::string name;
        bool is_readable = schema.Column(leaf)->max_repetition_level() == 1;
        for (; is_readable && node->parent(); node = node->parent()) {
            is_readable = is_collection(*node) || !unreadable_value(*node);
            if (!is_wrapper(*node))
                name.insert(0, node->name()).insert(0, 1, '.');
        }
        if (is_readable && !name.empty())
            lists.push_back({name.substr(1), leaf, nullptr});
    }
    return lists;
}

class list_cursor
{
  public:
    list_cursor(const source &from, int leaf)
        : from(from), leaf(leaf), types(*from.footer->schema()->Column(leaf)),
          stream(std::make_shared<chunk_stream>(from)), item_level(types.column.max_definition_level())
    {
        for (const auto *node = types.column.schema_node().get(); !node->is_repeated(); node = node->parent())
            item_level -= node->is_optional();
    }

    /* Turns the description of the items into that of the list. */
    void describe(trm_column &column)
    {
        items = described = column;
        column = {};
        column.name = described.name;
        column.type = TRM_COLUMN_LIST;
        column.items = &described;
    }

    /* Pages do not tell their rows, so this decodes all before `to_row`. */
    void seek(int to_group, int64_t to_row)
    {
        if (to_group != group || to_row < row)
            open(to_group);
        while (row < to_row)
            read(std::min(to_row - row, rows_max));
    }

    /* Gives the next rows, valid until the next call. */
    void show(trm_column &column, int64_t rows)
    {
        read(rows);
        for (size_t i = 0, at = 0; i < kept.text.size(); at += kept.text[i++].len)
            kept.text[i].data = kept.spelled.data() + at;
        types.with_array([&](auto array, auto none) { (kept.*array).push_back(none); }); /* never NULL */
        kept.point(items, 0);
        items.missing = flags_of(missing_items);
        column.items = &items;
        column.u64 = start.data();
        column.missing = flags_of(missing_rows);
    }

    int64_t rows_max = 1; /* of a batch in this row group */

  private:
    static constexpr int64_t BATCH_ITEMS = 32 << 10, LEVELS_MAX = 2048;

    struct flag { /* a vector of bool has only bits */
        bool is_set;
    };

    static const bool *flags_of(const std::vector<flag> &flags)
    {
        return !flags.empty() && std::memchr(flags.data(), true, flags.size()) ? &flags[0].is_set : nullptr;
    }

    void open(int to_group)
    {
        auto row_group = from.footer->RowGroup(to_group);
        reader.reset();
        reader = parquet::ColumnReader::Make(
            &types.column, std::make_unique<chunk_pages>(from, stream, decompressed, to_group, leaf),
            from.properties.memory_pool());
        group = to_group;
        group_rows = row_group->num_rows();
        levels_left = row_group->ColumnChunk(leaf)->num_values();
        expect(levels_left >= group_rows, "a column and its row group differ in length");
        rows_max = BATCH_ITEMS / (levels_left / group_rows) + 1;
        row = level = levels = 0;
        types.with_array([&](auto array, auto) { (decoded.*array).resize(LEVELS_MAX); });
    }

    bool has_level()
    {
        if (level < levels || !levels_left)
            return level < levels;
        with_reader(*reader, [&](auto &typed) {
            static typename std::decay_t<decltype(typed)>::T raw[LEVELS_MAX];
            int64_t present = 0;
            levels = typed.ReadBatch(LEVELS_MAX, definition, repetition, raw, &present);
            expect(levels > 0 && present == std::count(definition, definition + levels,
                                                       types.column.max_definition_level()),
                   "a page ends early");
            types.convert(decoded, raw, present);
        });
        levels_left -= levels;
        level = value = 0;
        return true;
    }

    template <class Value> void read_row(std::vector<Value> &out, const std::vector<Value> &in, Value none)
    {
        expect(has_level() && repetition[level] == 0, "a list has fewer rows than its row group");
        missing_rows.push_back({definition[level] < item_level - 1});
        do {
            const int16_t defined = definition[level++];
            if (defined < item_level)
                continue;
            const bool is_missing = defined != types.column.max_definition_level();
            missing_items.push_back({is_missing});
            out.push_back(is_missing ? none : in[value++]);
            if constexpr (std::is_same_v<Value, trm_string>)
                kept.spelled.append(out.back().data, out.back().len);
        } while (has_level() && repetition[level] != 0);
        start.push_back(out.size());
    }

    void read(int64_t rows)
    {
        start.assign(1, 0);
        missing_rows.clear();
        missing_items.clear();
        kept.spelled.clear();
        types.with_array([&](auto array, auto none) {
            (kept.*array).clear();
            for (int64_t i = 0; i < rows; i++)
                read_row(kept.*array, decoded.*array, none);
        });
        row += rows;
        expect(row < group_rows || !has_level(), "a list has more rows than its row group");
    }

    const source &from;
    const int leaf;
    const converter types;
    std::shared_ptr<chunk_stream> stream;
    int item_level; /* the least definition level of an item; one less is an empty list */
    page_memory decompressed;

    int group = -1;
    std::shared_ptr<parquet::ColumnReader> reader;
    int64_t group_rows = 0, row = 0, levels_left = 0;

    int16_t definition[LEVELS_MAX] = {}, repetition[LEVELS_MAX] = {};
    values decoded;
    int64_t levels = 0, level = 0, value = 0; /* how many these have; the next of each */

    values kept;
    std::vector<uint64_t> start;
    std::vector<flag> missing_rows, missing_items;
    trm_column described = {}, items = {};
};

} // namespace trm_parquet

#endif
