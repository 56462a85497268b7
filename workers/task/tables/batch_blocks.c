/* Fills a batch with the rows of text that need no decision, a block at a time (row_block.h).
 *
 *     regular rows at the reader's position ─▶ up to a comment or a header ─▶ lines ─▶ chosen cells
 *
 * It never reads the file, fails for a row or warns: it stops before any other row, and leaves that to the
 * reader and trm_fields. So it changes neither the rows of a batch nor any message. */
#include "workers/task/tables/batch_state.h"

#include "jobs/plan/record_begins.h"
#include "runtime/base/min_max.h"
#include "workers/task/filter/text_filter.h"

#include <assert.h>

#define BLOCK_ENDS 2048u /* they and their text stay in the first-level cache */
#define BLOCK_ROWS_MIN 4u
#define BLOCK_ROWS_MAX (BLOCK_ENDS + BLOCK_ROWS_MIN)
#define PAUSE_ROWS_MAX 64u

/* ---- Rows that may be no data -------------------------------------------------------------------------- */

static void suspect(trm_batch_blocks *self, unsigned char first, size_t len)
{
    self->suspects[first] |= 1ull << len % 64;
}

/* Whether quotes are special or not, the line's first field ends at one of the places that this marks. */
static void suspect_line(trm_batch_blocks *self, const trm_writer *line)
{
    bool is_open = false;
    for (size_t at = 0; at < line->len; at++) {
        is_open ^= line->data[at] == '"';
        if ((char)line->data[at] != self->block.dialect.separator)
            continue;
        suspect(self, *line->data, at);
        if (!is_open)
            return;
    }
    for (size_t cr = 0; line->len && cr < 2; cr++)
        suspect(self, *line->data, line->len + cr);
}

static void list_suspects(trm_batch_blocks *self, const trm_record_reader *reader, const trm_layout *layout)
{
    for (unsigned first = 0; first < 256; first++)
        self->suspects[first] = trm_record_reader_begins_plainly(reader, (char)first) ? 0 : UINT64_MAX;
    for (unsigned i = 0; reader->repeated.known && i < 2; i++)
        suspect_line(self, &reader->repeated.spelling[i]);
    for (size_t i = 0; i < layout->names.count; i++) {
        const trm_field *name = &layout->names.field[i];
        if (!trm_layout_may_name(layout, name))
            continue;
        suspect(self, (unsigned char)*name->data, name->len);
        suspect(self, (unsigned char)*name->data ^ 0x20u, name->len); /* in the other case */
        suspect(self, '"', name->len + 2);
    }
}

static inline bool may_name(const trm_layout *layout, const char *begin, const char *end)
{
    trm_string cell = {begin, (size_t)(end - begin) - (end > begin && end[-1] == '\r')};
    if (layout->dialect.quotes)
        cell = trm_cell_unquoted(cell);
    return trm_layout_may_name(layout, &(trm_field){.data = cell.data, .len = cell.len});
}

__attribute__((noinline)) static bool is_data(const trm_attempt *self, trm_string line, const int32_t *ends)
{
    const trm_record_reader *reader = &self->reader;
    const trm_layout *layout = &self->tables->of[self->task.source].own;
    if (!trm_record_reader_begins_plainly(reader, *line.data) &&
        (trm_text_mark_bytes(line.data, line.len) ||
         trm_line_is_skipped(UINT64_MAX, reader->head.separator, line.data, line.len)))
        return false;
    if (trm_repeated_header_may_match(&reader->repeated, line.data))
        return false;
    return layout->names.count < 2 || !may_name(layout, line.data, reader->at + ends[1]) ||
           !may_name(layout, reader->at + ends[1] + 1, reader->at + ends[2]);
}

/* ---- A block ------------------------------------------------------------------------------------------- */

/* Returns how many of the block's rows it has taken. */
__attribute__((always_inline)) static inline size_t take_lines(const trm_attempt *self, trm_batches *batches,
                                                               size_t first, size_t rows, bool has_crs)
{
    const size_t width = batches->blocks.block.width;
    const int32_t *ends = batches->blocks.block.ends;
    const char *text = self->reader.at, *begin = text;
    trm_string *const lines = batches->line + first, *line = lines;
    for (; line < lines + rows; line++, ends += width) {
        const char *newline = text + ends[width];
        size_t len = (size_t)(newline - begin), first_len = (size_t)(text + ends[1] - begin);
        len -= has_crs && len && newline[-1] == '\r';
        *line = (trm_string){begin, len};
        bool is_suspect = batches->blocks.suspects[(unsigned char)*begin] >> first_len % 64 & 1;
        if (__builtin_expect(is_suspect, 0) && !is_data(self, *line, ends))
            break;
        begin = newline + 1;
    }
    return (size_t)(line - lines);
}

static void take_cells(trm_attempt *self, trm_batches *batches, trm_string *cells, size_t rows, size_t column)
{
    const trm_row_block block = batches->blocks.block;
    trm_row_block_cells(block, cells, self->reader.at, rows, column);
    for (size_t i = 0; block.has_doubled_quotes && i < rows; i++)
        if (memchr(cells[i].data, '"', cells[i].len))
            cells[i] = trm_cell_undouble(trm_batches_keep(batches, self, cells[i].len), cells[i]);
}

/* These two return the number of rows before the first that needs a decision. */
static size_t judge_rows(trm_attempt *self, trm_batches *batches, bool *keep, size_t rows)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    static trm_string cells[BLOCK_ROWS_MAX];
    memset(keep, true, rows);
    for (size_t i = 0; i < table->filter->where.count; i++) {
        size_t column = trm_input_table_in_file(table, table->filter->column[i]);
        if (column >= batches->blocks.block.width)
            return 0;
        take_cells(self, batches, cells, rows, column);
        rows = trm_attempt_judge_cells(self, keep, i, cells, rows);
    }
    return rows;
}

static size_t take_parts(trm_string *cells, size_t rows, trm_date_part part)
{
    for (size_t i = 0; i < rows; i++) {
        int64_t value = trm_date_part_of_text(part, (trm_field){.data = cells[i].data, .len = cells[i].len});
        if (value == TRM_DATE_INVALID)
            return i;
        cells[i] = trm_date_part_text(part, value);
    }
    return rows;
}

static size_t close_gaps(trm_string *cells, const bool *keep, size_t rows)
{
    size_t kept = 0;
    for (size_t i = 0; i < rows; kept += keep[i++])
        cells[kept] = cells[i];
    return kept;
}

/* Applies --where and makes the parts of dates. Shortens *rows likewise, and returns how many remain. */
static size_t refine(trm_attempt *self, trm_batches *batches, size_t first, size_t *rows)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    bool keep[BLOCK_ROWS_MAX];
    for (size_t i = 0; table->hidden && i < batches->batch.count; i++) {
        const trm_derived *derived = trm_input_table_derived(table, batches->own[i].like.column);
        if (derived)
            *rows = take_parts(batches->cells + i * batches->rows_max + first, *rows, derived->part);
    }
    if (!table->filter)
        return *rows;
    *rows = judge_rows(self, batches, keep, *rows);
    for (size_t i = 0; i < batches->batch.count; i++)
        close_gaps(batches->cells + i * batches->rows_max + first, keep, *rows);
    return close_gaps(batches->line + first, keep, *rows);
}

/* Appends to the *count rows of the batch. Returns how many rows it has read. */
static size_t take_block(trm_attempt *self, trm_batches *batches, size_t *count, size_t rows)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    const size_t first = *count;
    trm_record_reader *reader = &self->reader;
    trm_row_block *block = &batches->blocks.block;
    rows = trm_record_reader_find_rows(reader, block, rows);
    if (!rows)
        return 0;
    if (block->has_doubled_quotes && (table->filter || table->hidden)) /* there is room to copy a cell once */
        return 0;
    if (block->has_crs) /* a constant gives each case a loop of its own */
        rows = take_lines(self, batches, first, rows, true);
    else
        rows = take_lines(self, batches, first, rows, false);
    for (size_t i = 0; i < batches->batch.count; i++) {
        const trm_batch_column *own = &batches->own[i];
        trm_string *cells = batches->cells + first;
        if (own->same == i)
            take_cells(self, batches, cells + i * batches->rows_max, rows, own->in_file);
        else
            memcpy(cells + i * batches->rows_max, cells + own->same * batches->rows_max,
                   rows * sizeof *cells);
    }
    *count += refine(self, batches, first, &rows);
    batches->is_verbatim &= !block->has_quotes;
    reader->at += block->ends[rows * block->width] + 1;
    reader->records_in += *count - first;
    return rows;
}

/* ---- A batch ------------------------------------------------------------------------------------------- */

static size_t block_rows_max(const trm_row_block *block)
{
    return BLOCK_ENDS / block->width + BLOCK_ROWS_MIN;
}

/* Expects rows like the one that trm_fields has just split. Returns false if blocks cannot read those. */
static bool prepare(trm_attempt *self, trm_batches *batches)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    trm_batch_blocks *blocks = &batches->blocks;
    trm_row_block *block = &blocks->block;
    block->width = table->split.count;
    block->dialect = table->own.dialect;
    block->vectors = batches->vectors;
    if (block->width < table->needed || block->width > table->allowed || !trm_row_block_reads(block->dialect))
        return false;
    if (blocks->file != self->reader.file || blocks->knows_header != self->reader.repeated.known)
        list_suspects(blocks, &self->reader, &table->own);
    blocks->file = self->reader.file;
    blocks->knows_header = self->reader.repeated.known;
    size_t ends = BLOCK_ENDS + BLOCK_ROWS_MIN * block->width + TRM_BLOCK_SPARE_ENDS;
    trm_writer_reset(&blocks->ends);
    block->ends = (int32_t *)(void *)trm_writer_extend(&blocks->ends, ends * sizeof *block->ends);
    if (!block->ends)
        trm_attempt_lack_memory(self);
    return true;
}

void trm_batch_blocks_begin(trm_batch_blocks *self)
{
    *self = (trm_batch_blocks){.ends = self->ends};
}

/* The text after an irregular row is searched again. So blocks are only as long as recent runs of regular
 * rows, and pause for ever longer while there are none. */
size_t trm_batches_take_blocks(trm_batches *self, trm_attempt *attempt, size_t first)
{
    trm_batch_blocks *blocks = &self->blocks;
    assert(first && first <= self->rows_max && !attempt->reader.lent);
    if (blocks->paused_rows) {
        blocks->paused_rows--;
        return first;
    }
    size_t row = first, read = 0;
    for (bool goes_on = prepare(attempt, self); goes_on && row < self->rows_max;) {
        size_t wanted = trm_smaller(blocks->run_rows + read + BLOCK_ROWS_MIN, self->rows_max - row);
        wanted = trm_smaller(wanted, block_rows_max(&blocks->block));
        size_t taken = take_block(attempt, self, &row, wanted);
        read += taken;
        goes_on = taken == wanted;
    }
    blocks->run_rows = (blocks->run_rows + read) / 2;
    if (read >= BLOCK_ROWS_MIN || row == self->rows_max) {
        blocks->next_pause_rows = 0;
    } else {
        blocks->paused_rows = blocks->next_pause_rows;
        blocks->next_pause_rows = trm_smaller(2 * blocks->next_pause_rows + 1, PAUSE_ROWS_MAX);
    }
    return row;
}
