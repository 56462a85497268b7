#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_values.h"

#include "cli/lists/farm_separators.h"
#include "cli/lists/farm_table.h"
#include "jobs/model/warnings/warning_policy.h"
#include "jobs/plan/input_file.h"
#include "jobs/plan/text_encoding.h"
#include "runtime/base/array.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VALUE_BYTES_MAX (128u << 10) /* Linux's limit for one argument */

/* ---- Reading the lists ----------------------------------------------------------------------------- */

static uint64_t values_count(const trm_farm_values *self)
{
    return self->starts.len / sizeof(uint32_t);
}

static const char *value_at(const trm_farm_values *self, uint64_t value)
{
    return (const char *)self->text.data + trm_load_u32(self->starts.data + value * sizeof(uint32_t));
}

/* Returns the place of its last zero byte. */
static const char *value_end(const trm_farm_values *self, uint64_t value)
{
    if (value + 1 < values_count(self))
        return value_at(self, value + 1) - 1;
    return (const char *)self->text.data + self->text.len - 1;
}

static trm_status too_long(trm_err *err)
{
    return trm_err_set(err, TRM_EUSAGE,
                       "a farm takes up to %u commands and %lu MiB of values: split the list, or give "
                       "several values to each command with -N",
                       TRM_QUEUE_COMMANDS_MAX, TRM_FARM_LISTS_BYTES_MAX >> 20);
}

static bool is_blank(trm_span value)
{
    size_t blanks = 0;
    while (blanks < value.len && (value.at[blanks] == ' ' || value.at[blanks] == '\t'))
        blanks++;
    return blanks == value.len;
}

static bool ends_list(const trm_farm_options *options, trm_span value)
{
    return options->last_value && strlen(options->last_value) == value.len &&
           !memcmp(options->last_value, value.at, value.len);
}

/* TRM_EOF: this value ends its list. `number` counts from 1. */
static trm_status add_value(trm_farm_values *self, trm_span value, uint64_t number, trm_err *err)
{
    const trm_farm_options *options = self->options;
    if (ends_list(options, value))
        return TRM_EOF;
    if (!options->csv && memchr(value.at, 0, value.len))
        return trm_err_set(err, TRM_EUSAGE,
                           "value %" PRIu64 " contains a zero byte: give -0 for the output of find -print0",
                           number);
    if (value.len >= VALUE_BYTES_MAX)
        return trm_err_set(err, TRM_EUSAGE,
                           "value %" PRIu64 " has %zu bytes: a command takes no more than %u", number,
                           value.len, VALUE_BYTES_MAX - 1);
    if (options->skip_empty && is_blank(value))
        return TRM_OK;
    if (self->text.len + value.len >= TRM_FARM_LISTS_BYTES_MAX)
        return too_long(err);
    trm_put_u32(&self->starts, (uint32_t)self->text.len);
    trm_put_bytes(&self->text, value.at, value.len);
    trm_put_u8(&self->text, 0);
    return trm_writer_ok(&self->text) && trm_writer_ok(&self->starts)
               ? TRM_OK
               : trm_err_set(err, TRM_ENOMEM, "no memory for the values");
}

static trm_status read_file(trm_writer *out, const char *file, trm_err *err)
{
    char piece[65536];
    bool is_input = strcmp(file, "-") == 0;
    if (is_input && isatty(STDIN_FILENO))
        return trm_err_set(err, TRM_EUSAGE,
                           "no values: give them after ::: or on standard input, one per line");
    int fd = is_input ? STDIN_FILENO : open(file, O_RDONLY | O_CLOEXEC);
    ssize_t got = -1;
    while (fd >= 0 && out->len < TRM_FARM_LISTS_BYTES_MAX && trm_writer_ok(out) &&
           ((got = read(fd, piece, sizeof piece)) > 0 || (got < 0 && errno == EINTR)))
        trm_put_bytes(out, piece, got > 0 ? (size_t)got : 0);
    int error = errno;
    if (fd >= 0 && !is_input)
        close(fd);
    if (got < 0)
        return is_input ? trm_err_errno(err, TRM_EINPUT, error, "standard input cannot be read")
                        : trm_err_errno(err, TRM_EINPUT, error, "the list '%.400s' cannot be read", file);
    if (!trm_writer_ok(out))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the values");
    return got ? too_long(err) : TRM_OK;
}

static size_t read_delimiter(const trm_farm_options *options, char out[TRM_FARM_SEPARATOR_BYTES])
{
    if (options->null)
        return trm_farm_delimiter_read(out, "\\0");
    return trm_farm_delimiter_read(out, options->delimiter ? options->delimiter : "\\n");
}

static bool has_lines(const trm_farm_options *options)
{
    return !options->null && !options->delimiter;
}

/* Whether a value's place in its list decides what it goes with. */
static bool pairs_by_place(const trm_farm_options *options, const trm_list_source *list)
{
    bool is_last = list == &options->source[options->sources - 1];
    if (list->linked || (!is_last && list[1].linked) || (options->link && options->sources > 1))
        return true;
    bool takes_several = options->per_command > 1 && options->per_command != UINT32_MAX;
    return takes_several && options->command && strstr(options->command, "{2");
}

/* Lines may end with CRLF, and blank ones are no values. Other delimiters are taken as they are. */
static trm_status split_values(trm_farm_values *self, const char *at, const char *end, bool is_paired,
                               trm_err *err)
{
    const trm_farm_options *options = self->options;
    char delimiter[TRM_FARM_SEPARATOR_BYTES];
    size_t len = read_delimiter(options, delimiter);
    bool lines = has_lines(options);
    if (!len)
        return trm_err_set(err, TRM_EUSAGE, "the delimiter is empty");
    trm_status status = TRM_OK;
    for (uint64_t number = 1, blank = 0; at < end && status == TRM_OK; number++) {
        const char *next = memmem(at, (size_t)(end - at), delimiter, len);
        trm_span value = {at, (size_t)((next ? next : end) - at)};
        value.len -= lines && value.len && at[value.len - 1] == '\r';
        at = next ? next + len : end;
        if (lines && is_blank(value) && !ends_list(options, value)) {
            blank = number;
            continue;
        }
        if (blank && !options->skip_empty && !ends_list(options, value) && is_paired)
            return trm_err_set(
                err, TRM_EINPUT,
                "line %" PRIu64 " of a list is blank, so the values after it might go with the "
                "wrong ones: give -r to skip blank lines, or -d '\\n' to make them empty values",
                blank);
        status = add_value(self, value, number, err);
    }
    return status;
}

/* An argument is one value, unless -d is given and there is no file that it could be meant for. */
static trm_status add_argument(trm_farm_values *self, const char *word, uint64_t number, trm_err *err)
{
    char delimiter[TRM_FARM_SEPARATOR_BYTES];
    size_t len = strlen(word), delimiter_len = read_delimiter(self->options, delimiter);
    if (delimiter_len && memmem(word, len, delimiter, delimiter_len)) {
        bool splits = self->options->delimiter;
        for (unsigned i = 0; i < self->options->sources; i++)
            splits &= !self->options->source[i].file;
        if (splits) {
            self->doubts.splits_argument = true;
            return split_values(self, word, word + len, false, err);
        }
        self->doubts.keeps_argument = true;
    }
    return add_value(self, (trm_span){word, len}, number, err);
}

static trm_status add_row(void *context, const char *cells, size_t len, uint64_t line, trm_err *err)
{
    return add_value(context, (trm_span){cells, len}, line, err);
}

static trm_status read_table(trm_farm_values *self, const char *name, const trm_writer *file, trm_err *err)
{
    trm_farm_table table = {.name = name,
                            .encoding = self->options->encoding,
                            .separator = self->csv_separator,
                            .has_header = self->options->header,
                            .visit = add_row,
                            .context = self};
    trm_status status = trm_farm_table_read(&table, file->data, file->len, err);
    self->doubts.drops_empty_row |= table.had_empty_row && !self->options->skip_empty;
    self->doubts.drops_header |= table.had_second_header;
    return status;
}

static trm_status read_values(trm_farm_values *self, const trm_list_source *source, const char *name,
                              trm_writer *file, trm_err *err)
{
    const trm_farm_options *options = self->options;
    char *text = (char *)file->data;
    size_t len = file->len;
    *file = (trm_writer){0};
    trm_status status = TRM_OK;
    if (has_lines(options) || options->encoding)
        status = trm_text_convert(&text, &len, options->encoding, name, err);
    if (status == TRM_OK && has_lines(options))
        status = trm_text_check_lines(text, len, name, err);
    if (status == TRM_OK)
        status = split_values(self, text, text + len, pairs_by_place(options, source), err);
    free(text);
    return status;
}

static trm_status read_list(trm_farm_values *self, const trm_list_source *source, trm_err *err)
{
    trm_writer file = {0};
    const char *name = source->file && strcmp(source->file, "-") == 0 ? "standard input" : source->file;
    trm_status status = source->file ? read_file(&file, source->file, err) : TRM_OK;
    if (status == TRM_OK && trm_compression_of(file.data, file.len) != TRM_PLAIN)
        status =
            trm_err_set(err, TRM_ETEXT, "'%s' is compressed: give the list decompressed, as from zcat", name);
    if (status == TRM_OK && source->file && self->options->csv)
        status = read_table(self, name, &file, err);
    else if (status == TRM_OK && file.len)
        status = read_values(self, source, name, &file, err);
    for (unsigned i = 0; i < source->words_count && status == TRM_OK; i++)
        status = add_argument(self, source->words[i], i + 1, err);
    trm_writer_close(&file);
    return status == TRM_EOF ? TRM_OK : status;
}

/* ---- Combinations ------------------------------------------------------------------------------------- */

static bool add_column(trm_farm_row *row, const char *at, size_t len)
{
    if (!TRM_RESERVE(row->at, row->room, row->count + 1))
        return false;
    row->at[row->count++] = (trm_span){at, len};
    return true;
}

static bool add_cells(const trm_farm_values *self, uint64_t value, trm_farm_row *row)
{
    for (const char *at = value_at(self, value); at <= value_end(self, value); at += strlen(at) + 1)
        if (!add_column(row, at, strlen(at)))
            return false;
    return true;
}

/* With --colsep, columns lose the blanks around them, as in GNU parallel. */
static bool add_columns(const trm_farm_values *self, uint64_t value, trm_farm_row *row)
{
    const char *at = value_at(self, value);
    if (!self->splits)
        return add_cells(self, value, row);
    for (bool more = true; more;) {
        regmatch_t found = {0};
        more = regexec(&self->colsep, at, 1, &found, 0) == 0 && found.rm_eo > found.rm_so;
        const char *begin = at, *end = more ? at + found.rm_so : at + strlen(at);
        while (self->options->colsep && begin < end && strchr(" \t", *begin))
            begin++;
        while (self->options->colsep && begin < end && strchr(" \t", end[-1]))
            end--;
        if (!add_column(row, begin, (size_t)(end - begin)))
            return false;
        at += more ? found.rm_eo : 0;
    }
    return true;
}

/* The last list changes fastest. Lists joined by '+' end with the shortest, those of --link with the longest.
 */
static trm_status count_combinations(trm_farm_values *self, trm_err *err)
{
    const trm_farm_options *options = self->options;
    uint64_t per_command =
        options->per_command && options->per_command != UINT32_MAX ? options->per_command : 1;
    self->combinations = 1;
    for (unsigned end = options->sources, begin; end > 0; end = begin) {
        uint64_t steps = self->list[end - 1].count;
        for (begin = end - 1; begin > 0 && (options->link || options->source[begin].linked); begin--) {
            uint64_t count = self->list[begin - 1].count;
            self->doubts.drops_values |= count != steps && !options->link;
            steps = !count || !steps ? 0 : options->link == (count > steps) ? count : steps;
        }
        for (unsigned i = begin; i < end; i++) {
            self->list[i].period = self->combinations;
            self->list[i].steps = steps;
        }
        if (ckd_mul(&self->combinations, self->combinations, steps))
            return too_long(err);
    }
    self->commands = self->combinations / per_command + (self->combinations % per_command != 0);
    return self->commands > TRM_QUEUE_COMMANDS_MAX ? too_long(err) : TRM_OK;
}

static trm_status take_colsep(trm_farm_values *self, const char *text, trm_err *err)
{
    trm_status status = trm_farm_colsep_compile(&self->colsep, text, err);
    self->splits = status == TRM_OK;
    return status;
}

static trm_status take_csv(trm_farm_values *self, trm_err *err)
{
    const trm_farm_options *options = self->options;
    char separator[TRM_FARM_SEPARATOR_BYTES];
    bool has_file = false;
    for (unsigned i = 0; i < options->sources; i++)
        has_file |= options->source[i].file != NULL;
    if (!has_file)
        return trm_err_set(err, TRM_EUSAGE, "--csv needs a table: give it after :::: or on standard input");
    if (options->null || options->delimiter || options->last_value)
        return trm_err_set(err, TRM_EUSAGE, "--csv finds the rows by itself: leave out -0, -d and -E");
    if (!options->colsep)
        return TRM_OK;
    if (trm_farm_delimiter_read(separator, options->colsep) != 1 || strchr("\"\r\n", separator[0]))
        return trm_err_set(err, TRM_EUSAGE,
                           "with --csv, --colsep takes one character such as ';' or '\\t', not '%.40s'",
                           options->colsep);
    self->csv_separator = separator[0];
    return TRM_OK;
}

/* Whether the command has a placeholder with one of the names between the header's TABs, or with a number
 * that does not just choose among several whole lines. */
static bool asks_for_column(const trm_farm_options *options, const char *header)
{
    long long lines = options->sources;
    if (options->per_command != UINT32_MAX)
        lines *= options->per_command;
    for (const char *at = options->command; (at = strchr(at, '{'));) {
        size_t len = strspn(++at, "-0123456789");
        long long number = strtoll(at, NULL, 10);
        if (len && strspn(at + len, "}./") && (lines == 1 || number > lines || number < -lines))
            return true;
        for (const char *name = header; *name; name += len + (name[len] != 0)) {
            len = strcspn(name, "\t");
            if (len && strncmp(at, name, len) == 0 && strspn(at + len, "}./"))
                return true;
        }
    }
    return false;
}

/* Without --colsep, a header with TABs makes them the separator. A command that takes only {} gets whole
 * lines. */
static trm_status split_at_tabs(trm_farm_values *self, trm_err *err)
{
    bool has_tabs = false;
    for (unsigned i = 0; i < self->options->sources; i++) {
        if (!self->list[i].count || !strchr(value_at(self, self->list[i].first), '\t'))
            continue;
        if (asks_for_column(self->options, value_at(self, self->list[i].first)))
            return take_colsep(self, "\t", err);
        has_tabs = true;
    }
    if (has_tabs)
        self->doubts.keeps_line = true;
    return TRM_OK;
}

static bool leaves_quote_open(trm_span column)
{
    size_t quotes = 0;
    for (size_t i = 0; i < column.len; i++)
        quotes += column.at[i] == '"';
    return quotes % 2 && column.at[0] == '"';
}

/* A quoted column that holds the separator falls apart, and shifts the columns after it. */
static bool cuts_quotes(const trm_farm_values *self)
{
    trm_farm_row row = {.count = 0};
    bool cuts = false;
    for (uint64_t value = 0; value < values_count(self) && !cuts; value++) {
        row.count = 0;
        if (!strchr(value_at(self, value), '"') || !add_columns(self, value, &row))
            continue;
        for (const trm_span *column = row.at; column + 1 < row.at + row.count; column++)
            cuts |= leaves_quote_open(*column);
    }
    free(row.at);
    return cuts;
}

static bool is_empty(const trm_farm_row *row)
{
    for (size_t i = 0; i < row->count; i++)
        if (strspn(row->at[i].at, " \t") < row->at[i].len)
            return false;
    return true;
}

/* Call it while the list still has its header. Without one, rows may differ in width on purpose, unless the
 * command picks columns. */
static void count_short_rows(trm_farm_values *self, unsigned list)
{
    bool needs_width = self->options->header || asks_for_column(self->options, "");
    trm_farm_row row = {.count = 0};
    size_t width = 0;
    for (uint64_t i = 0; i < self->list[list].count; i++) {
        row.count = 0;
        if (!add_columns(self, self->list[list].first + i, &row))
            break;
        if (!i && needs_width)
            width = row.count;
        if ((row.count < width || is_empty(&row)) && !self->doubts.short_rows++)
            self->doubts.first_short_row = i + 1;
    }
    free(row.at);
}

trm_status trm_farm_values_read(trm_farm_values *self, const trm_farm_options *options, trm_err *err)
{
    *self = (trm_farm_values){.options = options};
    trm_status status = TRM_OK;
    if (options->csv)
        status = take_csv(self, err);
    else if (options->colsep)
        status = take_colsep(self, options->colsep, err);
    for (unsigned i = 0; i < options->sources && status == TRM_OK; i++) {
        self->list[i].first = values_count(self);
        status = read_list(self, &options->source[i], err);
        self->list[i].count = values_count(self) - self->list[i].first;
    }
    if (status == TRM_OK && options->header && !options->colsep && !options->csv)
        status = split_at_tabs(self, err);
    bool is_split_table = !options->csv && (self->splits || options->header);
    for (unsigned i = 0; i < options->sources && status == TRM_OK && is_split_table; i++)
        if (options->source[i].file)
            count_short_rows(self, i);
    for (unsigned i = 0; i < options->sources && status == TRM_OK && options->header; i++) {
        if (!self->list[i].count)
            continue;
        self->list[i].count--;
        if (!add_columns(self, self->list[i].first++, &self->names))
            status = trm_err_set(err, TRM_ENOMEM, "no memory for the values");
    }
    if (status == TRM_OK)
        status = count_combinations(self, err);
    if (status == TRM_OK && self->splits && cuts_quotes(self))
        self->doubts.cuts_quotes = true;
    if (!self->commands && options->sources > 1 && values_count(self))
        self->doubts.has_empty_list = true;
    return status;
}

void trm_farm_values_warn(const trm_farm_values *self)
{
    if (self->doubts.splits_argument)
        trm_warn_named("-d splits an argument after ::: into several values: leave out -d to keep it whole "
                       "[note]");
    if (self->doubts.keeps_argument)
        trm_warn_named("an argument after ::: contains a newline or the delimiter, but is one value: to "
                       "split it, give it on standard input [note]");
    if (self->doubts.keeps_line)
        trm_warn_named("the command names no column of the header, so each line is one value: --colsep '\\t' "
                       "splits it [note]");
    if (self->doubts.cuts_quotes)
        trm_warn_named("a value in quotes has the separator, which would shift the later columns: read "
                       "the table with --csv [split-quotes]");
    if (self->doubts.short_rows)
        trm_warn_named("row %" PRIu64 " of the table is empty or lacks columns (%" PRIu64
                       " in all), so its command would get empty values: correct it [short-row]",
                       self->doubts.first_short_row, self->doubts.short_rows);
    if (self->doubts.drops_empty_row)
        trm_warn_named("rows whose cells are all empty get no command: -r accepts that [note]");
    if (self->doubts.drops_header)
        trm_warn_named("rows that repeat the header get no command [note]");
    if (self->doubts.has_empty_list)
        trm_warn_named(
            "one of the lists is empty, so no command runs: write ::: '' for one empty value [note]");
    else if (self->doubts.drops_values)
        trm_warn_named("the lists that :::+ pairs have different lengths, so the last values of the longer "
                       "one would be left out [uneven-lists]");
}

void trm_farm_values_close(trm_farm_values *self)
{
    if (self->splits)
        regfree(&self->colsep);
    trm_writer_close(&self->text);
    trm_writer_close(&self->starts);
    free(self->names.at);
}

bool trm_farm_values_have_column(const trm_farm_values *self, uint64_t column)
{
    uint64_t rows = self->options->per_command == UINT32_MAX ? 1 : self->options->per_command, columns = 0;
    trm_farm_row row = {.count = 0};
    for (unsigned i = 0; i < self->options->sources; i++) {
        uint64_t widest = 1; /* lines may differ in their number of columns */
        for (uint64_t k = 0; (self->splits || self->options->csv) && k < self->list[i].count &&
                             (columns + widest) * rows < column;
             k++) {
            row.count = 0;
            uint64_t count = add_columns(self, self->list[i].first + k, &row) ? row.count : column;
            widest = count > widest ? count : widest;
        }
        columns += widest;
    }
    free(row.at);
    return columns * rows >= column || !self->commands;
}

const char *trm_farm_values_find(const trm_farm_values *self, bool (*holds)(const char *value, void *context),
                                 void *context)
{
    for (unsigned i = 0; i < self->options->sources; i++) {
        if (!self->list[i].count)
            continue;
        const char *end = value_end(self, self->list[i].first + self->list[i].count - 1);
        for (const char *at = value_at(self, self->list[i].first); at <= end; at += strlen(at) + 1)
            if (holds(at, context))
                return at;
    }
    return NULL;
}

bool trm_farm_values_row(const trm_farm_values *self, uint64_t command, trm_farm_row *row)
{
    uint64_t count = self->options->per_command == UINT32_MAX ? 1 : self->options->per_command;
    row->count = 0;
    for (uint64_t at = command * count; at < (command + 1) * count && at < self->combinations; at++)
        for (unsigned i = 0; i < self->options->sources; i++) {
            uint64_t step = at / self->list[i].period % self->list[i].steps;
            if (!add_columns(self, self->list[i].first + step % self->list[i].count, row))
                return false;
        }
    return true;
}
