#include "config.h"

#include "cli/describe/describe_text.h"

#include "cli/describe/cell_types.h"
#include "cli/describe/description.h"
#include "cli/describe/text_guesses.h"
#include "runtime/base/json.h"
#include "workers/input/reader.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define SAMPLE_BYTES TRM_READER_BUFFER_BYTES
#define MEMORY_BYTES (1u << 30) /* at most, for a record and a decompressor */
#define BYTES_PER_CONTROL 64u   /* text may have a stray zero byte, but not more often */
#define DETECTED ",;\t"         /* by --records csv, with or without a header */

typedef struct text_column {
    char *first; /* its cell in the first row */
    trm_cell first_kind;
    bool has[TRM_CELL_KINDS]; /* below that */
    uint32_t cells;
} text_column;

typedef struct describing {
    trm_writer *out;
    const trm_spec *spec;
    trm_plan *plan;
    const char *text; /* the sample, without a byte order mark */
    size_t len;
    double total_bytes; /* as UTF-8, roughly; NaN if the file is compressed */
    trm_text_rules rules;
    char separator[2];
    trm_file_head head;
    TRM_VEC(text_column) columns;
    bool has_wide_row, has_stray_quote, has_points, has_grouped_digits;
} describing;

static void say(const describing *self, const char *name, const char *value)
{
    trm_description_say(self->out, TRM_ENTRY_FACT, name, value);
}

static void note(const describing *self, const char *text)
{
    trm_description_say(self->out, TRM_ENTRY_NOTE, NULL, text);
}

static void add_option(const describing *self, const char *option, const char *value)
{
    trm_description_say(self->out, TRM_ENTRY_OPTION, NULL, option);
    if (value)
        trm_description_say(self->out, TRM_ENTRY_OPTION, NULL, value);
}

/* ---- The sample ---------------------------------------------------------------------------------------- */

static const char *encoding_of(const describing *self, const trm_text_stream *text, bool has_mark)
{
    if (trm_text_stream_converts(text))
        return text->converter.encoding;
    for (size_t at = 0; at < self->len && at + 4 < SAMPLE_BYTES;) {
        size_t bytes = 1;
        if (self->text[at] & 0x80)
            bytes = trm_utf8_bytes((const uint8_t *)self->text + at, self->len - at);
        if (!bytes) {
            note(self, "To convert it to UTF-8, name its encoding, as in --encoding windows-1252.");
            return "not UTF-8";
        }
        at += bytes;
    }
    return has_mark ? "UTF-8 with BOM" : "UTF-8";
}

static const char *newline_of(const describing *self)
{
    size_t len = trm_line_bytes(self->text, self->len);
    return len > 1 && self->text[len - 2] == '\r' ? "CRLF" : "LF";
}

static bool is_binary(const describing *self)
{
    size_t controls = 0;
    if (!memchr(self->text, 0, self->len))
        return false;
    for (size_t i = 0; i < self->len; i++)
        controls += (unsigned char)self->text[i] < '\t';
    return controls > self->len / BYTES_PER_CONTROL;
}

static void say_storage(describing *self, const trm_text_stream *text, trm_compression compression)
{
    static const char *const names[] = {"none", "gzip", "BGZF", "zstd", "xz", "bzip2"};
    size_t mark_bytes = trm_text_mark_bytes(self->text, self->len);
    self->text += mark_bytes;
    self->len -= mark_bytes;
    self->total_bytes = (double)self->plan->files->bytes;
    if (text->converter.bytes_in)
        self->total_bytes *= (double)text->converter.bytes_out / (double)text->converter.bytes_in;
    if (compression)
        self->total_bytes = NAN;
    say(self, "format", is_binary(self) ? "binary" : "text");
    say(self, "compression", names[compression]);
    if (is_binary(self))
        return;
    say(self, "encoding", encoding_of(self, text, mark_bytes));
    say(self, "newline", newline_of(self));
}

static trm_status read_sample(describing *self, trm_err *err)
{
    static char sample[SAMPLE_BYTES];
    const trm_piece piece = {.file = self->plan->files, .bytes = self->plan->files->bytes};
    trm_input_stream input = {.memory_bytes = MEMORY_BYTES};
    trm_text_stream text = {0};
    self->text = sample;
    trm_status status = trm_input_stream_open(&input, &piece, 0, false, err);
    if (status == TRM_OK) /* a binary file may have any line ends, so those are checked with the rows */
        status = trm_text_stream_begin(&text, &input, &piece, TRM_READ_UTF16, self->spec->encoding, err);
    for (size_t got = 1; status == TRM_OK && got && self->len < sizeof sample; self->len += got)
        status =
            trm_text_stream_read(&text, &input, sample + self->len, sizeof sample - self->len, &got, err);
    const char *last = self->len == sizeof sample ? memrchr(sample, '\n', self->len) : NULL;
    if (last)
        self->len = (size_t)(last - sample) + 1;
    if (status == TRM_OK)
        say_storage(self, &text, input.compression);
    trm_text_stream_close(&text);
    trm_input_stream_destroy(&input);
    return status;
}

/* ---- The rules ----------------------------------------------------------------------------------------- */

static bool is_json(const describing *self)
{
    size_t len = trm_line_bytes(self->text, self->len);
    while (len && strchr("\r\n", self->text[len - 1]))
        len--;
    return trm_line_is_json(self->text, len);
}

/* Between tabs and blanks, quotes are mostly text. */
static bool needs_csv(const describing *self, char separator)
{
    const char opening[] = {separator, '"'};
    if (separator != '\t')
        return separator != ' ';
    return (self->len && *self->text == '"') || memmem(self->text, self->len, "\n\"", 2) ||
           memmem(self->text, self->len, opening, 2);
}

/* The guess begins below what every table's reader skips, such as "sep=;". */
static trm_table_guess guess_table(describing *self)
{
    trm_file_head head = {0};
    trm_file_head_examine(&head, &self->rules, self->text, self->len, true);
    const char *given = self->spec->separator;
    trm_table_guess guess =
        trm_guess_table(self->text + head.preamble, self->len - head.preamble, *given ? given : "\t;,| ");
    for (size_t at = 0; guess.title_lines && at < head.preamble; at++)
        guess.title_lines += self->text[at] == '\n';
    if (!guess.separator && head.fits)
        guess.separator = head.separator;
    if (*given)
        guess.separator = *given;
    return guess;
}

static void choose_rules(describing *self)
{
    trm_text_rules *rules = &self->rules;
    trm_file_head head = {0};
    bool guesses_titles = self->spec->skip_lines == TRM_SKIP_GUESSED;
    *rules = (trm_text_rules){
        .reading = TRM_READ_TABLE, .separators = DETECTED, .fields = "", .csv = true, .header = true};
    rules->encoding = self->spec->encoding;
    if (!guesses_titles)
        rules->skip_lines = self->spec->skip_lines;
    trm_table_guess guess = {0};
    if (is_json(self))
        note(self, "It looks like JSON Lines: choose its fields with --map, such as with jq -r.");
    else
        guess = guess_table(self);
    if (guesses_titles)
        rules->skip_lines = guess.title_lines;
    *self->separator = guess.separator;
    rules->csv = guess.separator && needs_csv(self, guess.separator);
    if (!guess.separator)
        rules->reading = TRM_READ_TEXT;
    if (!rules->csv)
        rules->separators = "\t";
    trm_file_head_examine(&head, rules, self->text, self->len, true);
    if (head.rival && !*self->spec->separator)
        note(self, "Two separators fit: check --separator.");
    if (guess.separator && (head.separator != guess.separator || head.rival || *self->spec->separator))
        rules->separators = self->separator;
}

/* ---- The first rows ------------------------------------------------------------------------------------ */

static void take_first_row(describing *self, const trm_splitter *row)
{
    for (size_t i = 0; i < row->count && !self->columns.failed; i++) {
        trm_field name = trm_field_trim(row->field[i]);
        text_column column = {.first = strndup(name.data, name.len), .first_kind = trm_cell_of(name)};
        if (column.first && TRM_PUSH(&self->columns, column))
            continue;
        free(column.first);
        self->columns.failed = true;
    }
}

static void take_row(describing *self, const trm_splitter *row)
{
    for (size_t i = 0; i < row->count; i++) {
        trm_field cell = trm_cell_bare(row->field[i]);
        trm_cell kind = trm_cell_of(cell);
        double number;
        if (i < self->columns.count) {
            text_column *column = &self->columns.at[i];
            column->has[kind] = true;
            column->cells |= trm_cell_type_bit(cell);
        } else if (cell.len) {
            self->has_wide_row = true;
        }
        self->has_points |= trm_number_marked(cell, '.') == TRM_MARKED_FRACTION;
        self->has_grouped_digits |= kind == TRM_CELL_NUMBER && !trm_read_f64(cell.data, cell.len, &number);
    }
}

static void take_record(describing *self, const trm_record_reader *reader, trm_splitter *row)
{
    trm_dialect dialect = {reader->head.separator, self->rules.csv};
    self->head = reader->head;
    if (trm_splitter_split(row, dialect, reader->record.data, reader->record.len) != TRM_SPLIT_DONE)
        self->has_stray_quote = true;
    else if (self->columns.count)
        take_row(self, row);
    else
        take_first_row(self, row);
}

/* Returns TRM_EOF if *records is exact, and TRM_OK if it is an estimate. */
static trm_status read_records(describing *self, double *records, trm_err *err)
{
    trm_record_reader reader;
    trm_splitter row = {0};
    trm_status status;
    uint64_t count = 0;
    self->plan->source[0].form.form = self->rules.csv ? TRM_FORM_CSV : TRM_FORM_LINE;
    trm_record_reader_init(&reader, TRM_LINE_BYTES_DEFAULT, TRM_RECORD_BYTES_DEFAULT, MEMORY_BYTES);
    reader.rules[0] = self->rules;
    reader.rules[0].header = false;
    reader.formats = (trm_format_context){.spec = self->spec, .plan = self->plan};
    trm_record_reader_begin_side(&reader, self->plan, 0);
    while ((status = trm_record_reader_next(&reader, err)) == TRM_OK &&
           (count < 2 || reader.record.offset < SAMPLE_BYTES))
        if (count++ <= TRM_SURVEYED_ROWS)
            take_record(self, &reader, &row);
    *records = (double)count;
    if (status == TRM_OK)
        *records *= (self->total_bytes - (double)self->head.preamble) /
                    (double)(reader.record.offset - self->head.preamble);
    trm_record_reader_end(&reader);
    trm_record_reader_close(&reader);
    trm_splitter_close(&row);
    if (self->columns.failed)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of '%s'", self->plan->files->path);
    return status;
}

/* ---- What they show ------------------------------------------------------------------------------------ */

static bool guess_header(const describing *self)
{
    bool has_value = false, has_name = false;
    for (size_t i = 0; i < self->columns.count; i++) {
        const text_column *column = &self->columns.at[i];
        bool has_numbers = column->has[TRM_CELL_NUMBER] || column->has[TRM_CELL_DATE];
        if (column->first_kind == TRM_CELL_TEXT && has_numbers && !column->has[TRM_CELL_TEXT])
            return true;
        has_value |= column->first_kind == TRM_CELL_NUMBER || column->first_kind == TRM_CELL_DATE;
        has_name |= column->first_kind == TRM_CELL_TEXT;
    }
    if (*self->separator && !has_name && has_value && !*self->columns.at->first)
        note(self, "The first row begins with an empty cell, as a header of pandas does: if it is one, add "
                   "--header.");
    if (!*self->separator || !has_name)
        return false;
    if (has_value)
        note(self, "The first row looks like the others: add --header if it has the names of columns.");
    else
        note(self, "The first row may be data: if so, leave out --header.");
    return !has_value;
}

static const char *type_of(const bool has[TRM_CELL_KINDS])
{
    if (has[TRM_CELL_NUMBER])
        return has[TRM_CELL_TEXT] || has[TRM_CELL_DATE] ? "mixed" : "number";
    if (has[TRM_CELL_TEXT])
        return "text";
    return has[TRM_CELL_DATE] ? "date-like" : "empty";
}

static void add_columns(const describing *self, bool has_header)
{
    for (size_t i = 0; i < self->columns.count; i++) {
        text_column column = self->columns.at[i];
        char position[TRM_NUMBER_BYTES];
        trm_write_u64(position, i + 1);
        column.has[column.first_kind] |= !has_header;
        trm_description_add(self->out, (trm_file_entry){.kind = TRM_ENTRY_COLUMN,
                                                        .name = has_header ? column.first : position,
                                                        .value = type_of(column.has),
                                                        .extent.cells = has_header ? column.cells : 0});
    }
}

static void add_options(const describing *self, bool has_header)
{
    const trm_file_head *head = &self->head;
    char lines[TRM_NUMBER_BYTES];
    trm_write_u64(lines, self->rules.skip_lines);
    if (self->rules.encoding)
        add_option(self, "--encoding", self->rules.encoding);
    if (self->rules.csv)
        add_option(self, "--records", "csv");
    if (self->rules.separators == self->separator)
        add_option(self, "--separator", self->separator);
    if (self->rules.skip_lines)
        add_option(self, "--skip-lines", lines);
    if (has_header)
        add_option(self, "--header", NULL);
    bool has_doubtful_points = head->doubtful || head->either & head->unsure;
    if (head->commas && !self->has_points && !has_doubtful_points)
        add_option(self, "--decimal", ",");
    else if (has_doubtful_points || (self->has_grouped_digits && !head->commas))
        note(self,
             "A point or a comma in some numbers could be read in two ways: give --decimal . or --decimal ,");
}

static trm_status add_rows(describing *self, trm_err *err)
{
    double records;
    choose_rules(self);
    trm_status status = read_records(self, &records, err);
    if (status != TRM_OK && status != TRM_EOF)
        return status;
    bool has_header = self->columns.count && (self->spec->header || guess_header(self));
    if (*self->separator) {
        say(self, "separator", self->separator);
        trm_description_say(self->out, TRM_ENTRY_FLAG, "quotes", self->rules.csv ? "yes" : "no");
    }
    trm_description_say(self->out, TRM_ENTRY_FLAG, "header", has_header ? "yes" : "no");
    trm_description_rows(self->out, round(records) - has_header, status == TRM_OK);
    add_options(self, has_header);
    add_columns(self, has_header);
    if (self->has_wide_row && *self->separator)
        note(self, "Some rows have more fields than the first: check --skip-lines and --separator.");
    if (self->has_stray_quote)
        note(self,
             "Some rows have a stray quote: correct them, or use --separator in place of --records csv.");
    return TRM_OK;
}

trm_status trm_describe_text(trm_writer *out, trm_plan *plan, const trm_spec *spec, trm_err *err)
{
    describing self = {.out = out, .spec = spec, .plan = plan};
    trm_status status = read_sample(&self, err);
    if (status == TRM_OK && is_binary(&self))
        note(&self, "It has zero bytes, and no known format: choose --records, or give --file-format.");
    else if (status == TRM_OK)
        status = add_rows(&self, err);
    for (size_t i = 0; i < self.columns.count; i++)
        free(self.columns.at[i].first);
    TRM_VEC_CLOSE(&self.columns);
    return status;
}
