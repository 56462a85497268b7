/* Parquet, through libparquet's column readers: no Arrow arrays, no threads and no copies of text. The module
 * is one translation unit, because libparquet's headers take most of the time to compile it. */
#include "parquet_durations.hpp"
#include "parquet_lists.hpp"
#include "parquet_page_bounds.hpp"
#include "parquet_picks.hpp"
#include "parquet_pieces.hpp"
#include "parquet_type_names.hpp"

#include <arrow/io/file.h>
#include <parquet/file_reader.h>
#include <trireme_format.h>

#include <map>

namespace trm_parquet
{

/* A wide table gets shorter batches, which stay in the cache. */
constexpr int64_t BATCH_VALUES = 32 << 10, BATCH_ROWS_MIN = 64, BATCH_ROWS_MAX = 2048;
static_assert(BATCH_ROWS_MAX <= TRM_BATCH_ROWS_MAX);

static void open_source(source &from, const char *path)
{
    static const char encrypted[] = "it is encrypted: write a decrypted copy";
    auto opened = arrow::io::ReadableFile::Open(path, from.properties.memory_pool());
    if (!opened.ok())
        throw refusal(opened.status().ToString());
    from.file = *opened;
    PARQUET_ASSIGN_OR_THROW(from.bytes, from.file->GetSize());
    char magic[5] = "";
    if (from.bytes >= 8)
        from.read(magic, from.bytes - 4, 4);
    if (std::strcmp(magic, "PARE") == 0)
        throw refusal(encrypted);
    if (std::strcmp(magic, "PAR1") != 0)
        throw refusal("it has no footer, so it is truncated or still being written: copy or write it again");
    from.properties.set_page_checksum_verification(true);
    from.footer = parquet::ParquetFileReader::Open(from.file, from.properties)->metadata();
    if (from.footer->is_encryption_algorithm_set())
        throw refusal(encrypted);
}

class table
{
  public:
    table(const char *path, trm_contents &contents)
    {
        open_source(from, path);
        fields = fields_of(*from.footer->schema());
        contents.count = fields.size();
        for (field &list : lists_of(*from.footer->schema()))
            fields.push_back(std::move(list));
        variables.resize(fields.size());
        for (size_t i = 0; i < fields.size(); i++) {
            variables[i].name = fields[i].name.c_str();
            variables[i].unreadable = fields[i].unreadable;
        }
        contents.variable = variables.data();
        contents.lists = variables.size() - contents.count;
    }

    /* Returns the number of pieces. */
    uint64_t choose(const trm_choice &choice, trm_batch &schema)
    {
        deferred = choice.deferred;
        sieve = choice.sieve;
        assert(!sieve || choice.sieve_takes_bounds);
        units_by_name units = durations_of(*from.footer);
        described.resize(choice.count);
        for (size_t i = 0; i < choice.count; i++) {
            const field &chosen = fields[choice.variable[i]];
            assert(!chosen.unreadable);
            leaves.push_back(chosen.leaf);
            const parquet::ColumnDescriptor &stored = *from.footer->schema()->Column(chosen.leaf);
            described[i].is_float32 = stored.physical_type() == parquet::Type::FLOAT;
            described[i].name = chosen.name.c_str();
            described[i].type = type_of(stored).type;
            described[i].scale = type_of(stored).scale;
            described[i].units = units[chosen.name].duration;
            described[i].attributes = attributes_of(stored, units[chosen.name].zone);
            if (stored.max_repetition_level())
                lists.try_emplace(i, from, chosen.leaf).first->second.describe(described[i]);
        }
        schema.column = described.data();
        schema.count = described.size();
        pieces = pieces_of(*from.footer, leaves);
        return pieces.size();
    }

    /* A batch ends at each multiple of batch_rows and with any column's page, whatever was read before. */
    void read(uint64_t index, bool begin, trm_batch &batch)
    {
        assert(index < pieces.size());
        const piece &part = pieces[index];
        if (begin) {
            row = part.first;
            make_cursors();
            for (auto &column : cursors)
                column->seek(part.group, row);
        }
        skip_unwanted(part);
        batch.first = part.rows_before + row;
        batch.rows = 0;
        if (row == part.end)
            return;
        for (auto &[i, list] : lists)
            list.seek(part.group, row);
        const int64_t limit = limit_in(part);
        int64_t end = limit;
        for (size_t i = 0; i < cursors.size(); i++)
            end = std::min(end, cursors[i]->show(columns[active[i]], row, limit));
        for (auto &[i, list] : lists)
            end = std::min(end, row + list.rows_max);
        for (auto &[i, list] : lists)
            list.show(columns[i], end - row);
        batch.rows = end - row;
        batch.column = columns.data();
        batch.count = columns.size();
        row = end;
    }

    void bound(uint64_t index, size_t chosen, trm_batch &batch)
    {
        assert(index < pieces.size() && chosen < leaves.size());
        const parquet::ColumnDescriptor &stored = *from.footer->schema()->Column(leaves[chosen]);
        if (declares_order(stored) && !has_wrong_bounds(*from.footer, stored))
            bounds[chosen].show(batch, *from.footer, pieces[index].group, leaves[chosen]);
    }

    void pick(const uint64_t *rows, size_t count, trm_batch &batch)
    {
        assert(lists.empty());
        std::vector<row_place> places;
        for (const piece &part : pieces)
            for (; places.size() < count && static_cast<int64_t>(*rows) < part.rows_before + part.end; rows++)
                places.push_back({part.group, static_cast<int64_t>(*rows) - part.rows_before});
        expect(places.size() == count, "it has fewer rows than before");
        columns = described;
        picked.resize(leaves.size());
        for (size_t i = 0; i < leaves.size(); i++)
            picked[i].read(columns[i], from, leaves[i], places);
        batch.rows = count;
        batch.column = columns.data();
        batch.count = columns.size();
    }

  private:
    int64_t limit_in(const piece &part) const
    {
        return std::min(part.end, (row / batch_rows + 1) * batch_rows);
    }

    /* Returns the next row that the statistics of the tested columns' pages leave. */
    int64_t pass_dropped_pages(const piece &part)
    {
        int64_t next = row;
        for (const uint32_t *it = sieve->tested; it < sieve->tested + sieve->count; it++)
            next = dropped.try_emplace(*it, from, *sieve, leaves[*it], *it, leaves.size())
                       .first->second.pass(part.group, next);
        return std::min(next, part.end);
    }

    /* The other cursors stay behind, and later pass whole pages without reading them. */
    void skip_unwanted(const piece &part)
    {
        while (sieve && sieve->count && row < part.end) {
            row = pass_dropped_pages(part);
            if (row == part.end)
                return;
            int64_t end = limit_in(part);
            for (const uint32_t *it = sieve->tested; it < sieve->tested + sieve->count; it++) {
                const size_t i = std::lower_bound(active.begin(), active.end(), *it) - active.begin();
                assert(i < active.size() && active[i] == *it);
                end = std::min(end, cursors[i]->show(columns[*it], row, limit_in(part)));
            }
            if (sieve->any_matches(sieve->context, columns.data(), end - row))
                return;
            row = end;
        }
    }

    void make_cursors()
    {
        std::vector<size_t> wanted;
        for (size_t i = 0; i < leaves.size(); i++)
            if (!lists.count(i) && !(deferred && deferred[i]))
                wanted.push_back(i);
        columns = described;
        batch_rows = std::clamp<int64_t>(BATCH_VALUES / (wanted.size() + 1), BATCH_ROWS_MIN, BATCH_ROWS_MAX);
        if (wanted == active)
            return;
        active = wanted;
        cursors.clear();
        for (size_t i : active)
            cursors.push_back(std::make_unique<cursor>(from, leaves[i], batch_rows));
    }

    source from;
    std::vector<field> fields;
    std::vector<trm_variable> variables;
    std::vector<trm_column> described, columns; /* the chosen ones, without and with values */
    std::vector<int> leaves;
    std::map<size_t, list_cursor> lists;
    const bool *deferred = nullptr;
    std::vector<size_t> active; /* the others, each of which has a cursor */
    std::vector<std::unique_ptr<cursor>> cursors;
    std::map<size_t, chunk_bounds> bounds;
    std::map<size_t, dropped_pages> dropped;
    std::vector<picked_column> picked;
    const trm_sieve *sieve = nullptr;
    std::vector<piece> pieces;
    int64_t batch_rows = 0;
    int64_t row = 0; /* the next one, in its row group */
};

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    /* The first exception allocates its thread's state, and ends the process if there is no memory by then.
     */
    [[maybe_unused]] static const char *const rehearsed = attempt([] { throw std::bad_alloc(); });
    return attempt([&] { *file = new table(path, *contents); });
}

static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    return attempt([&] { *pieces = static_cast<table *>(file)->choose(*choice, *schema); });
}

static const char *read_batch(void *file, uint64_t piece, bool begin, trm_batch *batch)
{
    return attempt([&] { static_cast<table *>(file)->read(piece, begin, *batch); });
}

static const char *bound_piece(void *file, uint64_t piece, size_t chosen, trm_batch *bounds)
{
    return attempt([&] { static_cast<table *>(file)->bound(piece, chosen, *bounds); });
}

static const char *pick_rows(void *file, const uint64_t *rows, size_t count, trm_batch *batch)
{
    return attempt([&] { static_cast<table *>(file)->pick(rows, count, *batch); });
}

static void close_file(void *file)
{
    delete static_cast<table *>(file);
}

} // namespace trm_parquet

TRM_FILE_FORMAT(.open = trm_parquet::open_file, .choose = trm_parquet::choose,
                .read = trm_parquet::read_batch, .close = trm_parquet::close_file,
                .bounds = trm_parquet::bound_piece, .pick = trm_parquet::pick_rows);
