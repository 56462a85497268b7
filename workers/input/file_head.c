/* See file_head.h. */
#include "workers/input/file_head.h"

#include "jobs/plan/record_begins.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#define HEAD_BYTES (32u << 10)
#define HEAD_BYTES_MAX (16u << 20)
#define COUNTED_BYTES_MAX (1u << 30) /* how far lines are counted for a message */
#define TITLE_LINES_MAX 50u
#define SEPARATOR_ROWS 20u            /* rows that decide the separator */
#define NUMBER_ROWS TRM_SURVEYED_ROWS /* rows that are searched for decimal commas */

typedef struct lines {
    const char *at, *end;
    bool all; /* the file ends at `end` */
} lines;

/* Takes the next complete line, without its line end. */
static bool next_line(lines *self, trm_field *line)
{
    const char *newline = memchr(self->at, '\n', (size_t)(self->end - self->at));
    if (!newline && (!self->all || self->at == self->end))
        return false;
    *line = (trm_field){.data = self->at, .len = (size_t)((newline ? newline : self->end) - self->at)};
    while (line->len && line->data[line->len - 1] == '\r')
        line->len--;
    self->at = newline ? newline + 1 : self->end;
    return true;
}

/* Whether the line begins like a comment. A spreadsheet's errors, such as #N/A and #DIV/0!, are cells. */
static bool is_marked(const char *line, size_t len)
{
    size_t word = 1;
    if (!len || *line != '#')
        return len && *line == '%';
    while (word < len && (isupper((unsigned char)line[word]) || line[word] == '/' || line[word] == '0'))
        word++;
    return word < 4 ||
           !(memcmp(line, "#N/A", 4) == 0 || (word < len && (line[word] == '!' || line[word] == '?')));
}

bool trm_line_is_skipped(uint64_t reading, char separator, const char *line, size_t len)
{
    if (is_marked(line, len))
        return reading & TRM_READ_ANY_COMMENTS ||
               (reading & TRM_READ_COMMENTS && len > 1 && (line[1] == ' ' || line[1] == '%')) ||
               (reading & (TRM_READ_NOTES | TRM_READ_COMMENTS) && !memchr(line, separator, len));
    bool cells = false;
    for (size_t i = 0; i < len; i++) {
        if (line[i] != ' ' && line[i] != '\t' && line[i] != separator)
            return false;
        cells |= line[i] == separator && separator != ' ';
    }
    return reading & (cells ? TRM_READ_NOTES : TRM_READ_BLANKS);
}

/* ---- Rows of the sample -------------------------------------------------------------------------------- */

/* Splits the next row that is neither blank nor, perhaps, a comment. Returns TRM_SPLIT_UNCLOSED at the end.
 */
static trm_split_result next_row(lines *self, trm_dialect dialect, bool comments, trm_splitter *fields)
{
    trm_field first, last;
    do {
        if (!next_line(self, &first))
            return TRM_SPLIT_UNCLOSED;
    } while (!trm_field_trim(first).len || (comments && is_marked(first.data, first.len)));
    trm_split_result result = trm_splitter_split(fields, dialect, first.data, first.len);
    while (result == TRM_SPLIT_UNCLOSED && next_line(self, &last))
        if (memchr(last.data, '"', last.len))
            result =
                trm_splitter_split(fields, dialect, first.data, (size_t)(last.data - first.data) + last.len);
    return result;
}

/* NumPy writes "# x y" above rows of two fields. Returns the bytes before that header's first name, or 0. */
static size_t comment_mark_bytes(lines sample, const trm_text_rules *rules, trm_splitter *fields)
{
    trm_dialect dialect = {' ', rules->csv};
    const char *begin = sample.at;
    if (sample.end - begin < 2 || !is_marked(begin, 1) || (begin[1] != ' ' && begin[1] != '\t'))
        return 0;
    if (next_row(&sample, dialect, false, fields) != TRM_SPLIT_DONE)
        return 0;
    size_t words = fields->count;
    bool has_row = next_row(&sample, dialect, true, fields) == TRM_SPLIT_DONE;
    return !has_row || fields->count + 1 == words ? 2 : 0;
}

typedef struct fit {
    size_t first;       /* fields of the first row */
    bool everywhere;    /* every row has several fields */
    bool even;          /* and as many as the first */
    bool within_digits; /* it only occurs between digits */
} fit;

static fit try_separator(lines sample, const trm_text_rules *rules, char separator, trm_splitter *fields)
{
    if (rules->header && separator == ' ')
        sample.at += comment_mark_bytes(sample, rules, fields);
    fit found = {.everywhere = true, .even = true, .within_digits = true};
    for (unsigned row = 0; row < SEPARATOR_ROWS; row++) {
        bool comments = rules->reading & TRM_READ_NOTES && !(rules->header && rules->csv && !row);
        trm_split_result result = next_row(&sample, (trm_dialect){separator, rules->csv}, comments, fields);
        if (result == TRM_SPLIT_UNCLOSED)
            break;
        size_t count = result == TRM_SPLIT_DONE ? fields->count : 0;
        found.first = row ? found.first : count;
        found.everywhere &= count > 1;
        found.even &= count == found.first;
        for (size_t i = 1; i < count; i++) {
            const trm_field *left = &fields->field[i - 1], *right = left + 1;
            found.within_digits &= left->len && right->len && isdigit((unsigned char)*right->data) &&
                                   isdigit((unsigned char)left->data[left->len - 1]);
        }
    }
    found.everywhere &= found.first > 1;
    found.even &= found.everywhere;
    return found;
}

/* Prefers a separator that is in every row, in CSV equally often, to one that is only in the first. */
static void find_separator(trm_file_head *self, const trm_text_rules *rules, lines sample,
                           trm_splitter *fields)
{
    unsigned best = 0;
    fit chosen = {0};
    self->separator = rules->separators[0];
    for (const char *candidate = rules->separators; rules->separators[1] && *candidate; candidate++) {
        fit found = try_separator(sample, rules, *candidate, fields);
        unsigned score = (found.first > 1) + found.everywhere + (found.even && rules->csv);
        if (*candidate == ' ' && rules->names && (best || !found.even)) /* text has blanks too */
            continue;
        bool rivals = score == best && chosen.even && found.even && self->separator == ',';
        if (rivals && (chosen.within_digits || (rules->header && found.first > chosen.first)))
            self->rival = *candidate;
        if (score > best) {
            best = score;
            chosen = found;
            self->separator = *candidate;
            self->fits = found.everywhere;
        }
    }
}

/* The columns that have a number of each spelling. */
typedef struct spellings {
    uint64_t comma, point; /* 12,5 and 12.5 */
    uint64_t either;       /* 1.125 */
    uint64_t padded;       /* 1.250 */
    uint64_t whole;        /* 900 */
    bool grouped;          /* some column has 1.002,50, which is hardly a list */
} spellings;

static void add_spelling(spellings *self, trm_field number, uint64_t bit)
{
    int64_t whole;
    trm_marked point = trm_number_marked(number, '.');
    if (point == TRM_MARKED_FRACTION) {
        self->point |= bit;
    } else if (point == TRM_MARKED_EITHER) {
        self->either |= bit;
        if (number.data[number.len - 1] == '0')
            self->padded |= bit;
    } else if (trm_read_i64(number.data, number.len, &whole)) {
        self->whole |= bit;
    } else if (trm_cell_has_decimal_comma(number)) {
        self->comma |= bit;
        self->grouped |= memchr(number.data, '.', number.len) != NULL;
    }
}

static void find_commas(trm_file_head *self, const trm_text_rules *rules, lines sample, trm_splitter *fields)
{
    spellings seen = {0};
    trm_dialect dialect = {self->separator, rules->csv || self->quotes};
    for (unsigned row = 0; row < NUMBER_ROWS && next_row(&sample, dialect, false, fields) == TRM_SPLIT_DONE;
         row++)
        for (size_t i = 0; i < fields->count; i++)
            add_spelling(&seen, trm_field_trim(fields->field[i]), trm_column_bit(i));
    if (self->separator != ',')
        self->commas = seen.comma & ~seen.point;
    /* Spreadsheets write semicolons where the decimal mark is a comma, and there 1.250 is a whole number. */
    bool semicolons = self->separator == ';';
    bool only_commas = seen.comma && !seen.point;
    if (semicolons && ((rules->csv && rules->separators[1]) || only_commas))
        self->unsure = ~seen.point;
    else if (only_commas) /* 1,2 may also be a list, so the column itself must look like whole numbers */
        self->unsure = seen.comma | (seen.whole & (seen.padded | ~seen.either));
    self->either = seen.either & ~seen.point;
    self->doubtful = self->either & ~self->unsure;
    if (only_commas && !semicolons && !seen.grouped)
        self->tolerated = self->unsure & ~seen.comma;
    if (!semicolons && !seen.comma)
        self->doubtful &= seen.padded & seen.whole; /* a program that writes 1.250 would write 900.000 */
}

static bool are_equal(const trm_splitter *one, const trm_splitter *other)
{
    if (one->count != other->count)
        return false;
    for (size_t i = 1; i < one->count; i++) /* the first may have a byte order mark */
        if (one->field[i].len != other->field[i].len ||
            memcmp(one->field[i].data, other->field[i].data, one->field[i].len) != 0)
            return false;
    return one->count > 1;
}

static void survey(trm_file_head *self, const trm_text_rules *rules, lines sample, trm_splitter *fields)
{
    trm_dialect dialect = {self->separator, rules->csv || self->quotes};
    trm_splitter names = {0};
    if (rules->header)
        next_row(&sample, dialect, false, &names);
    self->width = names.count;
    for (unsigned row = 0; row < NUMBER_ROWS && next_row(&sample, dialect, true, fields) == TRM_SPLIT_DONE;
         row++) {
        if (are_equal(fields, &names))
            continue;
        if (!self->width)
            self->width = fields->count;
        for (size_t i = rules->surveyed_from; i < fields->count; i++)
            self->cells[trm_cell_of(fields->field[i])] |= trm_column_bit(i - rules->surveyed_from);
    }
    trm_splitter_close(&names);
}

static uint64_t numeric_columns(const trm_file_head *self)
{
    return self->cells[TRM_CELL_NUMBER] & ~self->cells[TRM_CELL_TEXT] & ~self->cells[TRM_CELL_DATE];
}

bool trm_file_head_has_row(const trm_file_head *self, trm_field line, trm_splitter *fields)
{
    trm_dialect dialect = {self->separator, self->quotes};
    if (self->separator == ' ' || !is_marked(line.data, line.len))
        return false;
    if (trm_splitter_split(fields, dialect, line.data, line.len) != TRM_SPLIT_DONE || fields->count < 2)
        return false;
    if (!self->width) /* there is no other row to compare it with */
        return trm_cell_of(fields->field[fields->count - 1]) == TRM_CELL_NUMBER;
    for (size_t i = 0; i < fields->count; i++)
        if (numeric_columns(self) & trm_column_bit(i) && trm_cell_of(fields->field[i]) != TRM_CELL_NUMBER)
            return false;
    return fields->count == self->width;
}

/* ---- The preamble -------------------------------------------------------------------------------------- */

/* Takes Excel's line "sep=;", which may be quoted or padded with separators. Returns its separator, or 0. */
static char take_declaration(lines *self)
{
    lines rest = *self;
    trm_field line;
    if (!next_line(&rest, &line) || line.len < 5)
        return 0;
    size_t quoted = line.len >= 7 && line.data[0] == '"' && line.data[6] == '"';
    char separator = line.data[quoted + 4];
    for (size_t i = 5 + 2 * quoted; i < line.len; i++)
        if (line.data[i] != separator)
            return 0;
    if (strncasecmp(line.data + quoted, "sep=", 4) != 0 || isalnum((unsigned char)separator) ||
        separator == '"')
        return 0;
    *self = rest;
    return separator;
}

static bool is_matrix_market(lines text)
{
    static const char banner[] = "%%MatrixMarket";
    return (size_t)(text.end - text.at) >= sizeof banner && memcmp(text.at, banner, sizeof banner - 1) == 0;
}

/* The last word of Matrix Market's banner is general, symmetric, skew-symmetric or hermitian. */
static bool is_mirrored(lines text)
{
    static const char *const words[] = {"symmetric", "hermitian"};
    trm_field line;
    if (!is_matrix_market(text) || !next_line(&text, &line))
        return false;
    line = trm_field_trim(line);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (strncasecmp(line.data + line.len - strlen(words[i]), words[i], strlen(words[i])) == 0)
            return true;
    return false;
}

/* Skips what `reading` leaves out, and Matrix Market's line of sizes. A header may look like a comment. */
static bool find_first_record(lines *self, const trm_text_rules *rules, char separator)
{
    uint64_t reading = rules->reading;
    bool sizes = reading & TRM_READ_COMMENTS && is_matrix_market(*self);
    trm_field line;
    if (rules->header && !sizes)
        reading &= ~(uint64_t)(TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS);
    for (lines rest = *self; next_line(&rest, &line); *self = rest) {
        if (trm_line_is_skipped(reading, separator, line.data, line.len))
            continue;
        if (!sizes)
            return true;
        sizes = false;
    }
    return self->all;
}

/* Returns the first line of `comments` that is a row, or their end. Up here only a number proves that,
 * because such a line often names the columns. */
static const char *find_marked_row(trm_file_head *self, lines comments, trm_splitter *fields)
{
    trm_field line;
    while (next_line(&comments, &line)) {
        if (!trm_file_head_has_row(self, line, fields))
            continue;
        if (numeric_columns(self) || !self->width)
            return line.data;
        self->hides_row = true;
    }
    return comments.end;
}

/* Counts the cells of the next row that are not empty. Sets *has_name if the job names one of them. */
static size_t count_cells(lines text, const trm_text_rules *rules, char separator, trm_splitter *fields,
                          bool *has_name)
{
    size_t count = 0;
    if (next_row(&text, (trm_dialect){separator, true}, false, fields) != TRM_SPLIT_DONE)
        return 0;
    for (size_t i = 0; i < fields->count; i++) {
        trm_field cell = trm_field_trim(fields->field[i]);
        count += cell.len > 0;
        for (const char *name = rules->names; cell.len && *name; name += *name != 0) {
            size_t len = strcspn(name, ",");
            *has_name |=
                len == cell.len && !isdigit((unsigned char)*name) && !strncasecmp(name, cell.data, len);
            name += len;
        }
    }
    return count;
}

/* The header is the first line with a column that the job names, if all lines above it are comments or have
 * fewer cells. Otherwise nothing is skipped. */
static void skip_title(lines *self, const trm_text_rules *rules, trm_splitter *fields)
{
    lines rest = *self;
    trm_field line;
    for (unsigned i = 0; i < TITLE_LINES_MAX; i++) {
        trm_file_head head = {0};
        bool has_name = false, ignored = false;
        find_separator(&head, rules, rest, fields);
        size_t width = count_cells(rest, rules, head.separator, fields, &has_name);
        for (lines above = {self->at, rest.at, true}; has_name && next_line(&above, &line);) {
            lines one = {line.data, line.data + line.len, true};
            bool is_title = is_marked(line.data, line.len) ||
                            count_cells(one, rules, head.separator, fields, &ignored) < width;
            if (!is_title)
                return;
        }
        if (has_name)
            *self = rest;
        if (has_name || !next_line(&rest, &line))
            return;
    }
}

static trm_status examine(trm_file_head *self, const trm_text_rules *rules, const char *text, size_t len,
                          bool all)
{
    const char *begin = text + trm_text_mark_bytes(text, len);
    lines rest = {.at = begin, .end = text + len, .all = all};
    trm_file_head head = {0};
    trm_splitter fields = {0};
    trm_field line;
    if (!trm_splitter_reserve(&fields, HEAD_BYTES / 64))
        return TRM_ENOMEM;
    bool declares = rules->separators && rules->reading & TRM_READ_BLANKS;
    char declared = (char)(declares && !rules->skip_lines ? take_declaration(&rest) : 0);
    uint32_t skipped = 0;
    while (skipped < rules->skip_lines && next_line(&rest, &line))
        skipped++;
    if (rules->names && rules->separators && !rules->skip_lines)
        skip_title(&rest, rules, &fields);
    if (rules->separators)
        find_separator(&head, rules, rest, &fields);
    if (declared)
        head = (trm_file_head){.separator = declared};
    head.mirrored = is_mirrored(rest);
    lines comments = rest;
    bool complete = (all || skipped == rules->skip_lines) && find_first_record(&rest, rules, head.separator);
    if (rules->header && head.separator == ' ')
        rest.at += comment_mark_bytes(rest, rules, &fields);
    /* Where the job finds the separator itself, it also finds quotes. Between tabs they are mostly text. */
    head.quotes = rules->separators && rules->separators[1] &&
                  (head.separator == ',' || head.separator == ';' || (rest.at < rest.end && *rest.at == '"'));
    comments.end = rest.at;
    if (rules->surveys)
        survey(&head, rules, rest, &fields);
    if (rules->reading & TRM_READ_MARKED_ROWS && !rules->header && !is_matrix_market(comments))
        rest.at = find_marked_row(&head, comments, &fields);
    if (rules->separators && (head.separator != ',' || memchr(text, '"', len)))
        find_commas(&head, rules, rest, &fields);
    lines first = rest;
    head.has_notes =
        rules->reading & TRM_READ_TABLE_NOTES && head.separator != ' ' &&
        next_row(&first, (trm_dialect){head.separator, rules->csv}, false, &fields) == TRM_SPLIT_DONE &&
        fields.count > 1;
    while (head.has_notes && !rules->header && !head.begins_with_note && next_line(&comments, &line))
        head.begins_with_note = is_marked(line.data, line.len);
    trm_splitter_close(&fields);
    head.preamble = rest.at == begin ? 0 : (uint64_t)(rest.at - text);
    *self = head;
    return complete ? TRM_OK : TRM_AGAIN;
}

trm_status trm_file_head_examine(trm_file_head *self, const trm_text_rules *rules, const char *text,
                                 size_t len, bool all)
{
    trm_text_rules tried = *rules;
    if (rules->reading & TRM_READ_TABLE_NOTES) {
        tried.reading |= TRM_READ_NOTES;
        trm_status status = examine(self, &tried, text, len, all);
        if (status == TRM_ENOMEM || self->has_notes)
            return status;
        tried.reading = rules->reading & ~(uint64_t)TRM_READ_TABLE_NOTES;
    }
    return examine(self, &tried, text, len, all);
}

/* After the magic comes a page's header or the footer, whose first field Thrift encodes as 0x15. */
static bool is_parquet(const trm_writer *bytes)
{
    return bytes->len >= 5 && memcmp(bytes->data, "PAR1\x15", 5) == 0;
}

/* Reads until `bytes` has `want`, or the input ends. */
static trm_status read_until(trm_text_stream *text, trm_input_stream *input, trm_writer *bytes, size_t want,
                             trm_err *err)
{
    size_t len = bytes->len, got = 1;
    trm_status status = TRM_OK;
    if (!trm_writer_extend(bytes, want - len))
        return TRM_ENOMEM;
    for (; status == TRM_OK && got && len < want; len += got)
        status = trm_text_stream_read(text, input, bytes->data + len, want - len, &got, err);
    bytes->len = len;
    return status;
}

trm_status trm_file_head_read(trm_file_head *self, const trm_text_rules *rules, const trm_plan_file *file,
                              uint64_t memory_bytes, trm_err *err)
{
    const trm_piece piece = {.file = file, .bytes = file->bytes};
    trm_input_stream input = {.memory_bytes = memory_bytes};
    trm_text_stream text = {0};
    trm_writer bytes = {0};
    trm_status status = trm_input_stream_open(&input, &piece, 0, false, err);
    if (status == TRM_OK)
        status = trm_text_stream_begin(&text, &input, &piece, rules->reading, rules->encoding, err);
    for (size_t want = HEAD_BYTES; status == TRM_OK; want *= 2) {
        status = read_until(&text, &input, &bytes, want, err);
        if (status == TRM_OK && is_parquet(&bytes))
            status = trm_err_set(err, TRM_ETEXT,
                                 "input '%s' is a Parquet file, but counts as text: leave out inputs of "
                                 "other kinds, or export it as CSV",
                                 file->path);
        if (status == TRM_OK)
            status = trm_file_head_examine(self, rules, (char *)bytes.data, bytes.len,
                                           bytes.len < want || want == HEAD_BYTES_MAX);
        if (status == TRM_OK && self->preamble == HEAD_BYTES_MAX)
            status = trm_err_set(err, TRM_ETEXT,
                                 "input '%s' has no record in its first %u MiB: remove the lines before it",
                                 file->path, HEAD_BYTES_MAX >> 20);
        if (status != TRM_AGAIN)
            break;
        status = TRM_OK;
    }
    trm_writer_close(&bytes);
    trm_text_stream_close(&text);
    trm_input_stream_destroy(&input);
    return status == TRM_ENOMEM ? trm_err_set(err, status, "no memory to read input '%s'", file->path)
                                : status;
}

struct trm_line_counter {
    trm_piece piece;
    trm_input_stream input;
    trm_text_stream text;
    uint64_t offset, line; /* of bytes[at]; line 0: a call has failed */
    size_t at, len;
    uint8_t bytes[HEAD_BYTES];
};

trm_line_counter *trm_line_counter_open(const trm_plan_file *file, const trm_text_rules *rules,
                                        uint64_t memory_bytes)
{
    trm_line_counter *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    self->piece = (trm_piece){.file = file, .bytes = file->bytes};
    self->input.memory_bytes = memory_bytes;
    self->line = trm_input_stream_open(&self->input, &self->piece, 0, false, NULL) == TRM_OK &&
                 trm_text_stream_begin(&self->text, &self->input, &self->piece, rules->reading,
                                       rules->encoding, NULL) == TRM_OK;
    return self;
}

uint64_t trm_line_counter_at(trm_line_counter *self, uint64_t offset)
{
    while (self && self->line && self->offset < offset) {
        if (self->at == self->len) {
            self->at = self->len = 0;
            trm_status status = trm_text_stream_read(&self->text, &self->input, self->bytes,
                                                     sizeof self->bytes, &self->len, NULL);
            if (status != TRM_OK || !self->len)
                return self->line = 0;
        }
        size_t step =
            offset - self->offset < self->len - self->at ? offset - self->offset : self->len - self->at;
        self->line += trm_count_newlines(self->bytes + self->at, step);
        self->at += step;
        self->offset += step;
    }
    return self ? self->line : 0;
}

void trm_line_counter_close(trm_line_counter *self)
{
    if (!self)
        return;
    trm_text_stream_close(&self->text);
    trm_input_stream_destroy(&self->input);
    free(self);
}

uint64_t trm_file_line_at(const trm_plan_file *file, const trm_text_rules *rules, uint64_t offset,
                          uint64_t memory_bytes)
{
    if (offset > COUNTED_BYTES_MAX / (file->whole ? 8 : 1))
        return 0;
    trm_line_counter *counter = trm_line_counter_open(file, rules, memory_bytes);
    uint64_t line = trm_line_counter_at(counter, offset);
    trm_line_counter_close(counter);
    return line;
}

trm_status trm_file_head_refuse_rival(const trm_file_head *self, const char *path, trm_err *err)
{
    return trm_err_set(err, TRM_ETEXT,
                       "the fields of input '%s' may be separated by ',' or by '%s': choose with --separator",
                       path, self->rival == '\t' ? "\\t" : (char[]){self->rival, 0});
}
