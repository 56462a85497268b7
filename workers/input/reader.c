#include "config.h"

#include "workers/input/reader_self.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

void trm_record_reader_init(trm_record_reader *self, uint64_t line_bytes_max, uint64_t record_bytes_max,
                            uint64_t memory_bytes)
{
    *self = (trm_record_reader){
        .line_bytes_max = line_bytes_max,
        .record_bytes_max = record_bytes_max,
        .buffer_bytes = TRM_READER_BUFFER_BYTES,
        .room_max = memory_bytes > TRM_READER_BUFFER_BYTES ? memory_bytes : TRM_READER_BUFFER_BYTES,
    };
    self->stream.memory_bytes = self->room_max / 2;
    self->board = &self->no_board;
}

void trm_record_reader_close(trm_record_reader *self)
{
    trm_input_stream_destroy(&self->stream);
    trm_text_stream_close(&self->text);
    trm_repeated_header_close(&self->repeated);
    trm_splitter_close(&self->comment);
    trm_record_reader_close_tables(self);
    trm_writer_close(&self->made);
    free(self->buffer);
    for (unsigned i = 0; i < TRM_SOURCES_MAX + TRM_SIDES_MAX; i++)
        free(self->headers[i].text);
    *self = (trm_record_reader){0};
}

void trm_record_reader_unpark(trm_record_reader *self)
{
    if (self->parked.at)
        trm_input_stream_close(&self->stream);
    self->parked.at = NULL;
}

static void drop_buffer(trm_record_reader *self)
{
    trm_record_reader_unpark(self);
    free(self->buffer);
    self->buffer = self->at = self->end = self->limit = NULL;
    self->room = 0;
}

static void begin(trm_record_reader *self, const trm_plan *plan, uint32_t source, uint32_t task,
                  trm_board *board)
{
    trm_record_reader_end(self);
    /* Batches end with the buffer, and must not depend on earlier tasks. */
    if (self->room > (self->rules[source].batches ? 1 : 4) * self->buffer_bytes)
        drop_buffer(self);
    self->plan = plan;
    self->source = source;
    self->form = &plan->source[source].form;
    static const trm_record_form of_lines = {.form = TRM_FORM_LINE};
    if (self->reads_cells && self->form->form == TRM_FORM_BLOCK)
        self->form = &of_lines;
    self->task = task;
    self->board = board ? board : &self->no_board;
    self->quotes = self->form->form == TRM_FORM_CSV;
    self->lines = self->form->form == TRM_FORM_LINE || self->quotes;
    self->picky = self->quotes || self->rules[source].reading &
                                      ~(uint64_t)(TRM_READ_UTF16 | TRM_READ_MARKS | TRM_READ_RAGGED);
    self->needs_filter = self->rules[source].needs_filter;
    self->drops_cr = self->rules[source].reading & TRM_READ_CRLF;
    self->head = (trm_file_head){0};
    memset(self->nothing, 0, sizeof self->nothing);
    self->lent = NULL;
    self->record = (trm_record){.data = self->nothing, .path = "", .source = source};
    self->at = self->end = self->limit = self->buffer;
    self->records_in = self->bytes_before = self->base = self->from = 0;
    self->piece = self->pieces = self->pieces_before = 0;
    self->stride = 0;
    self->cut = TRM_CUT_NONE;
    self->guesses = 0;
    self->opened = self->given = self->pinpointed = self->one_line = self->header = false;
    self->board->place[0] = 0;
    __atomic_store_n(&self->board->place_offset, 0, __ATOMIC_RELAXED);
}

void trm_record_reader_begin(trm_record_reader *self, const trm_plan *plan, uint32_t task, trm_board *board)
{
    begin(self, plan, trm_plan_source_of_task(plan, task), task, board);
}

void trm_record_reader_begin_side(trm_record_reader *self, const trm_plan *plan, uint32_t source)
{
    begin(self, plan, source, TRM_READER_ALL, NULL);
}

void trm_record_reader_begin_cells(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                   const trm_piece *piece)
{
    self->reads_cells = true;
    begin(self, plan, source, TRM_READER_ALL, NULL);
    self->ahead[self->pieces++] = *piece;
}

void trm_record_reader_end(trm_record_reader *self)
{
    if (!self->parked.at)
        trm_input_stream_close(&self->stream);
    if (self->plan) {
        if (self->typed_tables[self->source])
            self->typed_tables[self->source]->defers = false;
        self->bytes_before = trm_record_reader_bytes_in(self);
        __atomic_store_n(&self->board->read_offset, 0, __ATOMIC_RELAXED);
        __atomic_store_n(&self->board->bytes_in, self->bytes_before, __ATOMIC_RELAXED);
        __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
    }
    self->opened = false;
    self->lines = false;
    self->fixed_bytes = 0;
    self->held = false;
    self->typed = NULL;
    self->plan = NULL;
    self->file = NULL;
    self->examined = self->repeated.known = false;
    self->at = self->end = self->limit = self->buffer;
    self->board = &self->no_board;
}

/* ---- Pieces ------------------------------------------------------------------------ */

static void say_place(trm_record_reader *self, const char *path, uint64_t offset, trm_place_unit unit)
{
    trm_board_set_place(self->board->place, path);
    self->board->place_unit = unit;
    __atomic_store_n(&self->board->read_offset, 0, __ATOMIC_RELAXED);
    self->batch_rows = 1;
    __atomic_store_n(&self->board->place_offset, offset, __ATOMIC_RELAXED);
}

void trm_record_reader_stand_at(trm_record_reader *self, const trm_plan_file *file, const trm_file_head *head,
                                uint64_t records_in, uint64_t bytes_in)
{
    assert(!self->opened);
    if (file && file != self->file) {
        say_place(self, file->path, 0, file->typed ? TRM_PLACE_ROW : TRM_PLACE_BYTE);
        self->file = file;
        self->head = *head;
        self->record.path = file->path;
    }
    self->records_in = records_in;
    self->bytes_before = bytes_in;
    __atomic_store_n(&self->board->bytes_in, bytes_in, __ATOMIC_RELAXED);
    __atomic_store_n(&self->board->records_in, records_in, __ATOMIC_RELAXED);
}

static void close_piece(trm_record_reader *self)
{
    trm_piece *piece = &self->ahead[self->piece];
    self->bytes_before = trm_record_reader_bytes_in(self);
    if (piece->window_end) {
        self->parked.at = self->at;
        self->parked.end = self->end;
        self->parked.base = self->base;
        self->parked.ended = self->ended;
    } else if (!self->parked.at) {
        trm_input_stream_close(&self->stream);
    }
    self->opened = false;
    self->typed = NULL;
    self->lent = NULL;
    self->at = self->end = self->limit = self->buffer;
    if (is_read_in_places(self) && piece->bytes > self->stride) {
        piece->offset += self->stride;
        piece->bytes -= self->stride;
    } else {
        self->piece++;
    }
}

void trm_record_reader_spread(trm_record_reader *self, uint32_t places)
{
    const trm_plan *plan = self->plan;
    uint32_t form = self->form->form;
    uint64_t unit = form == TRM_FORM_BYTES ? self->form->size : 1;
    if (form == TRM_FORM_NONE || trm_form_is_per_file(form) || form == TRM_FORM_LINES ||
        form == TRM_FORM_SCIENCE)
        return;
    uint64_t stride = (plan->begin[self->task + 1] - plan->begin[self->task]) / places;
    self->stride = (stride / unit + 1) * unit;
}

void trm_record_reader_leave_place(trm_record_reader *self)
{
    if (self->typed && self->stride)
        trm_record_reader_leave_typed_place(self);
    else if (self->opened && is_read_in_places(self))
        close_piece(self);
}

static trm_status read_head(trm_record_reader *self, const trm_plan_file *file, trm_err *err)
{
    const trm_text_rules *rules = &self->rules[self->source];
    if (self->head.typed)
        self->head = (trm_file_head){0};
    if (self->form->form == TRM_FORM_BYTES)
        self->head.preamble = self->plan->skip_bytes;
    if (file == self->file || (!rules->separators && !rules->skip_lines))
        return TRM_OK;
    bool examines =
        rules->skip_lines || rules->separators[1] || rules->reading & (TRM_READ_BLANKS | TRM_READ_NOTES);
    if (examines && (has_lines(self) || self->quotes))
        return trm_file_head_read(&self->head, rules, file, self->stream.memory_bytes, err);
    self->head.separator = (char)(rules->separators ? rules->separators[0] : 0);
    return TRM_OK;
}

static trm_status skip_to(trm_record_reader *self, uint64_t offset, trm_err *err)
{
    trm_status status = TRM_OK;
    while (status == TRM_OK && position(self, self->end) < offset && !self->ended) {
        self->at = self->end;
        status = trm_record_reader_refill(self, err);
    }
    if (position(self, self->at) < offset && position(self, self->end) >= offset)
        self->at = self->buffer + (offset - self->base);
    return status;
}

static trm_status skip_preamble(trm_record_reader *self, trm_err *err)
{
    trm_status status = skip_to(self, self->head.preamble, err);
    if (status == TRM_OK && self->form->form == TRM_FORM_BYTES &&
        position(self, self->at) < self->head.preamble)
        return trm_err_set(err, TRM_EINPUT, TRM_SHORT_OF_SKIPPED, self->record.path);
    return status;
}

static void enter_piece(trm_record_reader *self, uint64_t from)
{
    const trm_plan_file *file = piece_of(self)->file;
    if (self->file != file)
        self->examined = self->repeated.known = false;
    self->file = file;
    self->record.path = file->path;
    self->base = self->from = from;
    self->at = self->end = self->limit = self->buffer;
    self->opened = true;
    self->ended = self->given = false;
    self->crs_before = self->crs_passed = 0;
}

/* For a file whose bytes a module or the kernel reads. */
static trm_status open_without_stream(trm_record_reader *self, trm_err *err)
{
    const trm_plan_file *file = piece_of(self)->file;
    say_place(self, file->path, 0, file->typed ? TRM_PLACE_ROW : TRM_PLACE_FILE);
    if (file->as_table)
        self->board->place_unit = TRM_PLACE_BYTE;
    trm_status status = has_columns(self, file) ? TRM_OK : read_head(self, file, err);
    enter_piece(self, 0);
    return has_columns(self, file) ? trm_record_reader_open_typed(self, err) : status;
}

/* A plain file's header need not be read, and a sample's places must count from its end. */
static void leave_out_skipped_bytes(trm_record_reader *self)
{
    trm_piece *piece = &self->ahead[self->piece];
    uint64_t skipped = self->plan->skip_bytes;
    if (self->form->form != TRM_FORM_BYTES || piece->file->whole || piece->offset || piece->bytes < skipped)
        return;
    piece->offset = skipped;
    piece->bytes -= skipped;
    self->bytes_before += self->stride ? 0 : skipped;
}

/* Returns whether the parked stream now serves the piece. */
static bool resume_parked(trm_record_reader *self)
{
    const trm_piece *piece = piece_of(self);
    bool is_before = self->parked.at && self->stream.file == piece->file &&
                     self->parked.base + (uint64_t)(self->parked.at - self->buffer) <= piece->window;
    if (!is_before) {
        trm_record_reader_unpark(self);
        return false;
    }
    enter_piece(self, self->parked.base);
    self->at = self->parked.at;
    self->end = self->parked.end;
    self->ended = self->parked.ended;
    self->parked.at = NULL;
    return true;
}

/* Batches and blocks end with the buffer, so a window begins with a full one, whatever was read before. */
static trm_status enter_window(trm_record_reader *self, trm_err *err)
{
    self->from = piece_of(self)->window;
    trm_status status = skip_to(self, self->from, err);
    while (status == TRM_OK && !self->ended && (size_t)(self->end - self->at) < self->room &&
           position(self, self->end) < piece_end(self))
        status = trm_record_reader_refill(self, err);
    trm_record_reader_set_limit(self);
    return status;
}

static trm_status open_piece(trm_record_reader *self, trm_err *err)
{
    const trm_piece *piece = piece_of(self);
    bool begins = self->form->form == TRM_FORM_BEGIN || self->form->form == TRM_FORM_END;
    bool lines = has_lines(self) || self->form->form == TRM_FORM_LINES;
    bool blocks = piece->file->blocks, skip = (lines || begins) && piece->offset > 0;
    uint64_t at = piece->offset - (skip && !blocks), from = blocks ? piece->unpacked : at;
    say_place(self, piece->file->path, from + skip, TRM_PLACE_BYTE);
    trm_status status = read_head(self, piece->file, err);
    if (status == TRM_OK && resume_parked(self))
        return enter_window(self, err);
    if (status == TRM_OK)
        status = trm_input_stream_open(&self->stream, piece, at, self->form->form == TRM_FORM_FILE, err);
    if (status == TRM_OK)
        status = trm_text_stream_begin(&self->text, &self->stream, piece, reading_of(self),
                                       self->rules[self->source].encoding, err);
    if (status != TRM_OK)
        return status;
    if (self->room > room_max(self))
        drop_buffer(self);
    enter_piece(self, from);
    if (!self->buffer)
        status = trm_record_reader_grow(self, self->buffer_bytes, err);
    if (status == TRM_OK && piece->file->whole && !piece->offset && trm_form_is_text(self->form->form))
        status = trm_record_reader_check_text(self, err);
    if (status == TRM_OK && piece->file->whole && !piece->offset)
        status = trm_record_reader_check_mark(self, err);
    if (status == TRM_OK && skip) {
        status = trm_record_reader_skip_to_record(self, err);
        self->from = position(self, self->at);
    }
    if (status == TRM_OK)
        status = piece->window ? enter_window(self, err) : skip_preamble(self, err);
    trm_record_reader_set_limit(self);
    trm_record_reader_show_progress(self);
    return status;
}

static unsigned list_pieces(trm_record_reader *self)
{
    const trm_plan *plan = self->plan;
    if (self->task != TRM_READER_ALL)
        return trm_plan_pieces_between(plan, self->task, self->starts, self->pieces_before, self->ahead,
                                       TRM_READER_PIECES);
    uint32_t file = trm_plan_first_file(plan, self->source) + self->pieces_before;
    unsigned count = 0;
    for (; file < plan->source[self->source].files_end && count < TRM_READER_PIECES; file++)
        self->ahead[count++] = (trm_piece){.file = &plan->files[file], .bytes = plan->files[file].bytes};
    return count;
}

static trm_status take_starts(trm_record_reader *self, trm_err *err)
{
    trm_piece piece;
    if (trm_plan_needs_scan(self->plan, self->task, &piece) ||
        trm_plan_needs_scan(self->plan, self->task + 1, &piece))
        return self->find_starts(self->starts_context, self->task, self->starts, err);
    self->starts[0] = trm_plan_start(self->plan, self->task);
    self->starts[1] = trm_plan_start(self->plan, self->task + 1);
    return TRM_OK;
}

/* Opens the next piece that can hold a record. Returns TRM_EOF if there is none. */
static trm_status next_piece(trm_record_reader *self, trm_err *err)
{
    bool is_first = self->task != TRM_READER_ALL && !self->pieces && !self->pieces_before;
    trm_status status = is_first ? take_starts(self, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    for (;;) {
        if (self->piece == self->pieces) {
            if (self->reads_cells && self->pieces)
                return TRM_EOF;
            self->pieces_before += self->pieces;
            self->pieces = list_pieces(self);
            self->piece = 0;
            if (self->pieces == 0)
                return TRM_EOF;
        }
        leave_out_skipped_bytes(self);
        if (piece_of(self)->bytes || trm_form_is_per_file(self->form->form))
            return piece_of(self)->file->fixed || has_columns(self, piece_of(self)->file)
                       ? open_without_stream(self, err)
                       : open_piece(self, err);
        self->piece++;
    }
}

/* ---- Records ----------------------------------------------------------------------- */

static void take_lent(trm_record_reader *self)
{
    if (self->lent)
        *self->lent = self->lent_byte;
    self->lent = NULL;
}

static trm_status keep_header(trm_record_reader *self, uint32_t source, const trm_plan_file *file,
                              const trm_record *record, trm_err *err)
{
    if (self->headers[source].file == file)
        return TRM_OK;
    /* a block includes its newline */
    size_t len = record->len - (record->len && record->data[record->len - 1] == '\n');
    char *text = realloc(self->headers[source].text, len + 1);
    if (!text)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of columns of input '%s'", record->path);
    self->headers[source].text = text;
    self->headers[source].file = file;
    memcpy(text, record->data, len);
    text[len] = 0;
    return TRM_OK;
}

/* Begins `other` at a file of `source`, and reads the first record there or in a later file. */
static trm_status read_first(trm_record_reader *other, const trm_record_reader *self, const trm_plan *plan,
                             uint32_t source, const trm_plan_file *file, trm_err *err)
{
    trm_record_reader_init(other, self->line_bytes_max, self->record_bytes_max, self->room_max);
    other->rules[source] = self->rules[source];
    other->formats = self->formats;
    other->reads_cells = self->reads_cells;
    other->buffer_bytes = LOOKAHEAD_BYTES;
    begin(other, plan, source, TRM_READER_ALL, NULL);
    other->pieces_before = (unsigned)(file - &plan->files[trm_plan_first_file(plan, source)]);
    other->one_line = true;
    return trm_record_reader_next(other, err);
}

trm_status trm_record_reader_header(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                    const char **out, trm_err *err)
{
    uint32_t first = trm_plan_first_file(plan, source), end = plan->source[source].files_end;
    const trm_plan_file *file = self->file && self->source == source ? self->file : &plan->files[first];
    trm_status status = TRM_OK;
    *out = NULL;
    if (first == end)
        return TRM_OK;
    if (has_columns(self, file)) {
        trm_typed_table *table;
        status = trm_record_reader_table(self, source, &table, err);
        if (status == TRM_OK)
            *out = (const char *)table->header.data;
        return status;
    }
    if (self->headers[source].file != file) {
        trm_record_reader other;
        status = read_first(&other, self, plan, source, file, err);
        if (status == TRM_OK)
            status = keep_header(self, source, file, &other.record, err);
        trm_record_reader_close(&other);
    }
    if (status == TRM_OK)
        *out = self->headers[source].text;
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_record_reader_look(trm_record_reader *self, const trm_plan *plan, uint32_t source,
                                  const trm_plan_file *file, trm_file_head *head, char **first, trm_err *err)
{
    trm_status status = TRM_OK;
    if (has_columns(self, file)) {
        trm_typed_table *table;
        status = trm_record_reader_table(self, source, &table, err);
        if (status == TRM_OK)
            *head = head_of_typed(table);
        if (status == TRM_OK && first)
            *first = strdup((const char *)table->header.data);
    } else if (file == self->file && (!first || self->headers[source].file == file)) {
        *head = self->head;
        if (first)
            *first = strdup(self->headers[source].text);
    } else {
        trm_record_reader other;
        status = file->bytes ? read_first(&other, self, plan, source, file, err) : TRM_EOF;
        if (status == TRM_OK && other.file != file)
            status = TRM_EOF;
        if (status == TRM_OK)
            *head = other.head;
        if (status == TRM_OK && first)
            *first = strdup(other.record.data);
        if (file->bytes)
            trm_record_reader_close(&other);
    }
    return status == TRM_OK && first && !*first
               ? trm_err_set(err, TRM_ENOMEM, "no memory for the names of columns of input '%s'", file->path)
               : status;
}

bool trm_record_reader_pinpoint(trm_record_reader *self, const char *at)
{
    if (self->typed)
        return false;
    if (self->form->form != TRM_FORM_BLOCK)
        return true;
    self->pinpointed = (uintptr_t)at - (uintptr_t)self->record.data <= self->record.len;
    if (self->pinpointed)
        self->record.offset = position(self, at);
    return self->pinpointed;
}

static bool is_left_out(trm_record_reader *self)
{
    const trm_record *record = &self->record;
    trm_field line = {.data = record->data, .len = record->len};
    uint64_t reading = reading_of(self);
    if (self->head.has_notes)
        reading |= TRM_READ_NOTES;
    if (!trm_line_is_skipped(reading, self->head.separator, line.data, line.len))
        return false;
    if (reading & TRM_READ_MARKED_ROWS && trm_file_head_has_row(&self->head, line, &self->comment)) {
        if (trm_record_reader_warns(self, TRM_GUESS_ROW))
            trm_warning(self->user,
                        "the line \"%.80s\" of input '%s' has the fields of a row, and was read as one: "
                        "if it is a comment, give --rule marked-rows=skip [note]",
                        line.data, record->path);
        return false;
    }
    const char *remedy = reading_of(self) & TRM_READ_NOTES ? "" : ": --rule empty-rows=keep counts them";
    if (reading & TRM_READ_TABLE_NOTES && line.len && trm_record_reader_warns(self, TRM_GUESS_NOTE))
        trm_warning(self->user,
                    "comments and empty rows, such as \"%.80s\" in input '%s', were left out%s [note]",
                    line.data, record->path, remedy);
    return true;
}

/* Reads the header of a table's open file, unless that is done. */
static trm_status learn_header(trm_record_reader *self, trm_err *err)
{
    const char *header;
    if (self->repeated.known || !self->header || !self->lines || !self->rules[self->source].separators)
        return TRM_OK;
    if (self->rules[self->source].of_job & TRM_RULE_KEEP_HEADERS)
        return TRM_OK;
    trm_status status = trm_record_reader_header(self, self->plan, self->source, &header, err);
    if (status == TRM_OK && header && !trm_repeated_header_set(&self->repeated, header, self->head.separator))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the header of input '%s'", self->record.path);
    return status;
}

static bool repeats_header(trm_record_reader *self)
{
    const trm_record *record = &self->record;
    if (!trm_repeated_header_matches(&self->repeated, record->data, record->len))
        return false;
    bool is_row = self->repeated.may_be_row;
    if (!trm_record_reader_warns(self, is_row ? TRM_GUESS_HEADER_KEPT : TRM_GUESS_HEADER))
        return !is_row;
    if (is_row)
        trm_warning(self->user,
                    "input '%s' repeats its header \"%.80s\" at byte %llu, but such a line may be data: "
                    "if cat joined several files, name those instead [header-as-data]",
                    record->path, record->data, (unsigned long long)record->offset);
    else
        trm_warning(self->user,
                    "input '%s' repeats its header \"%.80s\" at byte %llu; such lines were left out: "
                    "--rule repeated-header=keep makes them rows [note]",
                    record->path, record->data, (unsigned long long)record->offset);
    return !is_row;
}

/* Applies the source's trm_reading to the record. Returns false if it is to be left out. */
static bool clean(trm_record_reader *self)
{
    trm_record *record = &self->record;
    uint64_t reading = reading_of(self);
    /* Files that were joined with cat have marks in the middle. */
    bool marked = reading & TRM_READ_MARKS && (!record->offset || reading & TRM_READ_CRLF);
    size_t mark = marked ? trm_text_mark_bytes(record->data, record->len) : 0;
    record->data += mark;
    record->len -= mark;
    bool ends_line = reading & TRM_READ_CRLF && self->form->form != TRM_FORM_BLOCK;
    while (ends_line && record->len && record->data[record->len - 1] == '\r')
        record->data[--record->len] = 0;
    if (reading & TRM_READ_LF && !trm_record_reader_drop_crs(self))
        return false;
    if (mark && !record->len && (self->ended || self->form->form == TRM_FORM_BLOCK))
        return false;
    return (self->rules[self->source].header && record->offset == self->head.preamble) || !is_left_out(self);
}

static bool only_cuts_bytes(const trm_record_reader *self)
{
    return self->form->form == TRM_FORM_BYTES && !reading_of(self) && !self->header;
}

trm_status trm_record_reader_advance(trm_record_reader *self, trm_err *err)
{
    assert(self->plan);
    take_lent(self);
    self->fixed_bytes = 0;
    if (self->form->form == TRM_FORM_NONE) {
        if (self->given)
            return TRM_EOF;
        self->given = true;
        self->records_in++;
        return TRM_OK;
    }
    for (;;) {
        trm_status status = self->opened ? TRM_OK : next_piece(self, err);
        if (status != TRM_OK)
            return status;
        if (self->file->fixed || self->typed) {
            status = self->typed ? trm_record_reader_advance_typed(self, err)
                                 : trm_record_reader_advance_path(self, err);
            if (status != TRM_EOF)
                return status;
            close_piece(self);
            continue;
        }
        bool header = is_header(self);
        status = self->form->form == TRM_FORM_SCIENCE ? trm_record_reader_advance_science(self, err)
                                                      : trm_record_reader_advance_in_piece(self, err);
        if (status == TRM_OK && reading_of(self) && !clean(self)) {
            self->records_in--;
            take_lent(self);
            continue;
        }
        if (status == TRM_OK && header) {
            self->records_in--;
            status = keep_header(self, self->source, self->file, &self->record, err);
            take_lent(self);
            if (status == TRM_OK)
                continue;
        }
        if (status == TRM_OK)
            status = learn_header(self, err);
        if (status == TRM_OK && repeats_header(self)) {
            self->records_in--;
            take_lent(self);
            continue;
        }
        if (status == TRM_OK && only_cuts_bytes(self))
            self->fixed_bytes = self->form->size;
        if (status == TRM_EOF && self->held)
            return TRM_AGAIN;
        if (status == TRM_EOF)
            status = trm_input_stream_check(&self->stream, err);
        else
            return status;
        if (status != TRM_OK)
            return status;
        close_piece(self);
    }
}

trm_status trm_record_reader_next_batch(trm_record_reader *self, trm_err *err)
{
    for (;; close_piece(self)) {
        trm_status status = self->opened ? TRM_OK : next_piece(self, err);
        if (status != TRM_OK)
            return status;
        assert(self->typed);
        status = trm_record_reader_read_batch(self, err);
        const trm_batch *batch = &self->typed->own->batch;
        if (status == TRM_OK)
            self->records_in += batch->rows / trm_box_cells(batch, self->typed->names.whole);
        if (status != TRM_EOF)
            return status;
    }
}
