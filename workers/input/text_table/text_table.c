/* See text_table.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/text_table/text_table.h"

#include "workers/input/reader.h"
#include "workers/input/text_table/text_column.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

#define ROWS_MAX 1024u
#define CELLS_MAX 16384u /* of a batch, so that it stays in the cache */
#define BLOCK_ROWS_MIN 4u
#define HEADER_BUFFER_BYTES 4096u

typedef struct text_table {
    trm_record_reader reader;
    uint32_t source;
    trm_file_head head;
    trm_row_block block; /* has the file's dialect and width */
    trm_variable *variable;
    size_t count; /* of chosen columns */
    trm_text_column *own;
    trm_column *column; /* of the schema, then of the batch */
    trm_string *cells;  /* rows_max for each */
    size_t rows, rows_max;
    size_t run_rows; /* regular ones in a row, so that a block is seldom searched in vain */
    uint64_t offset[ROWS_MAX];
    trm_splitter split;
    trm_writer unquoted;
    trm_err fault;
} text_table;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of an input");
}

static trm_status split_record(text_table *self, trm_err *err)
{
    const trm_record *record = &self->reader.record;
    trm_split_result result =
        trm_splitter_split(&self->split, self->block.dialect, record->data, record->len);
    if (result == TRM_SPLIT_NO_MEMORY)
        return no_memory(err);
    if (result == TRM_SPLIT_DONE)
        return TRM_OK;
    return trm_err_set(err, TRM_EREFUSED, "field %zu has a stray quote: \"%.80s\"; %s", self->split.count + 1,
                       record->data,
                       trm_line_advice(record->data, record->len, "close the quote or double it"));
}

static trm_status blame(text_table *self, uint64_t offset, trm_err *err)
{
    trm_record_reader_point(&self->reader, offset, 1);
    trm_record_reader_say_record(&self->reader, err);
    return TRM_ETEXT;
}

/* ---- The header ---- */

/* R and pandas leave the column of row names without a name. */
static trm_status take_names(text_table *self, trm_err *err)
{
    self->variable = calloc(self->split.count, sizeof *self->variable);
    if (!self->variable)
        return no_memory(err);
    self->block.width = self->split.count;
    for (size_t i = 0; i < self->block.width; i++) {
        char numbered[TRM_NUMBER_BYTES];
        trm_field name = trm_field_trim(self->split.field[i]);
        snprintf(numbered, sizeof numbered, "column%zu", i + 1);
        self->variable[i].name = name.len ? strndup(name.data, name.len) : strdup(numbered);
        if (!self->variable[i].name)
            return no_memory(err);
    }
    return TRM_OK;
}

static trm_status read_header(text_table *self, trm_err *err)
{
    trm_status status = trm_record_reader_next(&self->reader, err);
    if (status != TRM_OK)
        return status == TRM_EOF ? TRM_OK : status;
    self->head = self->reader.head;
    self->block.dialect = (trm_dialect){self->head.separator, self->reader.quotes || self->head.quotes};
    if (self->head.rival)
        return trm_file_head_refuse_rival(&self->head, self->reader.record.path, err);
    status = split_record(self, err);
    if (status == TRM_EREFUSED)
        return blame(self, self->reader.record.offset, err);
    return status == TRM_OK ? take_names(self, err) : status;
}

static void renew_reader(text_table *self, const trm_record_reader *like)
{
    trm_record_reader_close(&self->reader);
    trm_record_reader_init(&self->reader, like->line_bytes_max, like->record_bytes_max, like->room_max);
    self->reader.rules[self->source] = like->cell_rules[self->source];
}

static trm_status open_table(trm_format_file *file, trm_err *err)
{
    const trm_plan *plan = file->context->plan;
    text_table *self = file->state = calloc(1, sizeof *self);
    if (!self)
        return no_memory(err);
    self->source = trm_plan_source_of_file(plan, (uint32_t)(file->file - plan->files));
    renew_reader(self, file->context->reader);
    self->reader.buffer_bytes = HEADER_BUFFER_BYTES;
    trm_record_reader_begin_cells(&self->reader, plan, self->source,
                                  &(trm_piece){.file = file->file, .bytes = file->file->bytes});
    trm_status status = read_header(self, err);
    renew_reader(self, file->context->reader);
    file->contents = (trm_contents){.variable = self->variable, .count = self->block.width};
    file->own_variables = file->contents.count;
    return status;
}

static void close_table(void *state)
{
    text_table *self = state;
    if (!self)
        return;
    for (size_t i = 0; i < self->count; i++)
        trm_text_column_close(&self->own[i]);
    for (size_t i = 0; i < self->block.width; i++)
        free((void *)(uintptr_t)self->variable[i].name);
    trm_record_reader_close(&self->reader);
    trm_splitter_close(&self->split);
    trm_writer_close(&self->unquoted);
    free(self->variable);
    free(self->own);
    free(self->column);
    free(self->cells);
    free(self->block.ends);
    free(self);
}

/* Sets an entry for each column of the file that --column-types names. */
static void find_types(trm_listed_column *out, const trm_format_file *file)
{
    trm_listed_column listed;
    for (const char *list = file->context->spec->column_types;
         list && trm_column_list_next(&listed, &list, NULL) == TRM_OK;) {
        uint32_t found = trm_find_variable(&file->contents,
                                           (trm_field){.data = listed.name.data, .len = listed.name.len}, 0);
        if (found != TRM_NOT_FOUND)
            out[found] = listed;
    }
}

static trm_status choose(trm_format_file *file, const uint32_t *variables, size_t count, trm_err *err)
{
    text_table *self = file->state;
    self->rows_max = MIN(CELLS_MAX / (self->block.width + 1) + BLOCK_ROWS_MIN, ROWS_MAX);
    self->block.vectors = trm_text_vectors_best();
    self->block.ends = calloc(self->rows_max * self->block.width + TRM_BLOCK_SPARE_ENDS, sizeof(int32_t));
    self->own = calloc(count + 1, sizeof *self->own);
    self->column = calloc(2 * count + 1, sizeof *self->column);
    self->cells = calloc(count * self->rows_max + 1, sizeof *self->cells);
    if (!self->block.ends || !self->own || !self->column || !self->cells)
        return no_memory(err);
    trm_listed_column *types = calloc(self->block.width + 1, sizeof *types);
    if (!types)
        return no_memory(err);
    find_types(types, file);
    for (size_t i = 0; i < count; i++) {
        const trm_listed_column *listed = &types[variables[i]];
        self->own[i].in_file = variables[i];
        self->column[i].name = self->variable[variables[i]].name;
        trm_text_column_init(&self->own[i], &self->column[i], listed->has_type ? &listed->type : NULL,
                             &self->head, file->context->spec->decimal[0]);
    }
    free(types);
    self->count = file->own_columns = count;
    file->schema = (trm_batch){.column = self->column, .count = count};
    file->pieces = 1;
    file->chosen = true;
    return TRM_OK;
}

/* ---- Rows ---- */

static void begin(trm_format_file *file, const trm_piece *bytes)
{
    text_table *self = file->state;
    trm_record_reader_begin_cells(&self->reader, file->context->plan, self->source, bytes);
    self->reader.header = true;
    self->reader.user = file->context->reader->user;
    file->text_rows = (trm_text_rows){0};
}

/* A batch comes from one buffer, and has as much room for cells that had doubled quotes. */
static char *keep(text_table *self, size_t len)
{
    assert(self->unquoted.len + len + TRM_PAD_BYTES <= self->unquoted.capacity);
    return (char *)trm_writer_extend(&self->unquoted, len);
}

/* Spreadsheets omit empty cells at the end of a row, or add some. */
static trm_status take_record(text_table *self, trm_err *err)
{
    const trm_record *record = &self->reader.record;
    self->offset[self->rows] = record->offset;
    trm_status status = split_record(self, err);
    if (status != TRM_OK)
        return status;
    for (size_t i = self->block.width; i < self->split.count; i++)
        if (self->split.field[i].len)
            return trm_err_set(err, TRM_EREFUSED,
                               "the row has %zu fields, but the header has %zu: \"%.80s\"; use --skip-lines "
                               "N if a title is above the header, set --separator, quote the field, or name "
                               "R's column of row names",
                               self->split.count, self->block.width, record->data);
    for (size_t i = 0; i < self->count; i++) {
        trm_field cell = {.data = record->data + record->len};
        if (self->own[i].in_file < self->split.count)
            cell = self->split.field[self->own[i].in_file];
        if ((uintptr_t)cell.data - (uintptr_t)record->data > record->len)
            cell.data = memcpy(keep(self, cell.len), cell.data, cell.len);
        self->cells[i * self->rows_max + self->rows] = (trm_string){cell.data, cell.len};
    }
    self->rows++;
    return TRM_OK;
}

/* Stops before a line that may be a comment or a header. Returns how many rows it has taken. */
static size_t take_block(text_table *self, size_t most)
{
    trm_record_reader *reader = &self->reader;
    const trm_row_block *block = &self->block;
    size_t found = trm_record_reader_find_rows(reader, &self->block, most), rows = 0;
    char *line = reader->at;
    for (; rows < found; line = reader->at + block->ends[++rows * block->width] + 1) {
        if (!trm_record_reader_begins_plainly(reader, *line) ||
            trm_repeated_header_may_match(&reader->repeated, line))
            break;
        self->offset[self->rows + rows] = trm_record_reader_offset(reader, line);
    }
    for (size_t i = 0; i < self->count; i++) {
        trm_string *cells = self->cells + i * self->rows_max + self->rows;
        trm_row_block_cells(*block, cells, reader->at, rows, self->own[i].in_file);
        for (size_t row = 0; block->has_doubled_quotes && row < rows; row++)
            if (memchr(cells[row].data, '"', cells[row].len))
                cells[row] = trm_cell_undouble(keep(self, cells[row].len), cells[row]);
    }
    reader->at = line;
    self->rows += rows;
    return rows;
}

static void take_blocks(text_table *self, size_t rows_max)
{
    while (self->rows < rows_max && trm_row_block_reads(self->block.dialect)) {
        size_t wanted = MIN(self->run_rows + BLOCK_ROWS_MIN, rows_max - self->rows);
        if (take_block(self, wanted) < wanted) {
            self->run_rows /= 2;
            return;
        }
        self->run_rows = MIN(self->run_rows + wanted, rows_max);
    }
}

/* After TRM_EREFUSED, self->rows is the bad row. */
static trm_status read_rows(text_table *self, trm_task *user, size_t rows_max, trm_err *err)
{
    trm_record_reader *reader = &self->reader;
    self->rows = 0;
    trm_status status = trm_record_reader_next(reader, err);
    trm_writer_reset(&self->unquoted);
    if (!trm_writer_extend(&self->unquoted, reader->room + TRM_PAD_BYTES))
        return no_memory(err);
    self->unquoted.len = 0;
    reader->held = true;
    while (status == TRM_OK && (status = take_record(self, err)) == TRM_OK) {
        take_blocks(self, rows_max);
        status = self->rows < rows_max ? trm_record_reader_next(reader, err) : TRM_AGAIN;
    }
    reader->held = false;
    if (status == TRM_AGAIN || status == TRM_EOF)
        status = TRM_OK;
    for (size_t i = 0; i < self->count && self->rows && status == TRM_OK; i++) {
        trm_column *column = &self->column[self->count + i];
        *column = self->column[i];
        status =
            trm_text_column_read(&self->own[i], column, self->cells + i * self->rows_max, &self->rows, err);
        if (user)
            trm_type_cast_warn(&self->own[i].cast, user, column->name, false);
    }
    return status;
}

static trm_status read_batch(trm_format_file *file, trm_batch *batch, trm_err *err)
{
    text_table *self = file->state;
    const trm_record_reader *job = file->context->reader;
    bool passes_bad_rows =
        job->stride && file->context->spec->skips_max; /* a sample leaves them to the maps */
    trm_status status;
    do
        status = read_rows(self, job->user, job->one_line || passes_bad_rows ? 1 : self->rows_max, err);
    while (status == TRM_EREFUSED && passes_bad_rows);
    *batch = (trm_batch){.rows = self->rows, .column = self->column + self->count, .count = self->count};
    file->text_rows =
        (trm_text_rows){.offset = self->offset, .bytes_in = trm_record_reader_bytes_in(&self->reader)};
    if (status != TRM_EREFUSED)
        return status;
    if (!job->one_line)
        return blame(self, self->offset[self->rows], err);
    self->fault = *err;
    file->text_rows.fault = self->fault.text;
    file->text_rows.bad_line = (trm_string){self->reader.record.data, self->reader.record.len};
    return status;
}

const trm_text_module trm_text_table = {open_table, choose, begin, read_batch, {.close = close_table}};
