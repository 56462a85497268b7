#include "config.h"

#include "cli/describe/text_guesses.h"

#include "workers/input/file_head.h"

#define LINES_MAX 100u /* that vote on the separator */

typedef struct row_shape {
    size_t width;   /* 0 if its quotes do not close */
    size_t filled;  /* up to the last cell with a value */
    size_t numbers; /* or dates */
    bool is_note;   /* blank, or it begins like a comment */
} row_shape;

typedef struct walk {
    const char *at, *end;
    char separator;
    trm_splitter *fields;
} walk;

size_t trm_line_bytes(const char *text, size_t len)
{
    const char *newline = memchr(text, '\n', len);
    return newline ? (size_t)(newline - text) + 1 : len;
}

static bool next_row(walk *self, row_shape *out)
{
    const char *line = self->at;
    size_t len = trm_line_bytes(line, (size_t)(self->end - line));
    self->at += len;
    while (len && (line[len - 1] == '\n' || line[len - 1] == '\r'))
        len--;
    *out = (row_shape){
        .is_note = trm_line_is_skipped(TRM_READ_BLANKS | TRM_READ_ANY_COMMENTS, self->separator, line, len)};
    if (trm_splitter_split(self->fields, (trm_dialect){self->separator, true}, line, len) == TRM_SPLIT_DONE)
        out->width = self->fields->count;
    for (size_t i = 0; i < out->width; i++) {
        trm_cell cell = trm_cell_of(self->fields->field[i]);
        out->numbers += cell == TRM_CELL_NUMBER || cell == TRM_CELL_DATE;
        if (self->fields->field[i].len)
            out->filled = i + 1;
    }
    return self->at > line;
}

/* Returns how many rows have the most common width above 1, or 0 unless half of them do. Prose has blanks
 * too, so between those only rows with numbers count. */
static size_t count_votes(walk text, size_t *width)
{
    size_t widths[LINES_MAX], rows = 0, most = 0;
    row_shape row;
    while (rows < LINES_MAX && next_row(&text, &row))
        if (!row.is_note && row.width)
            widths[rows++] = text.separator != ' ' || 2 * row.numbers >= row.width ? row.width : 1;
    for (size_t i = 0; i < rows; i++) {
        size_t votes = 0;
        for (size_t k = i; k < rows && widths[i] > 1; k++)
            votes += widths[k] == widths[i];
        if (votes > most) {
            most = votes;
            *width = widths[i];
        }
    }
    return 2 * most >= rows ? most : 0;
}

/* A short line could also be a row, so unless it is a comment or has one field, a line of names must follow.
 */
static uint32_t count_titles(walk text, size_t width)
{
    uint32_t lines = 0, comments = 0, titles = 0;
    row_shape row;
    while (next_row(&text, &row) && row.width) {
        bool is_comment = row.is_note && (row.width != width || text.separator == ' ');
        if (!is_comment && row.width >= width && row.filled > 1)
            break;
        lines++;
        if (row.is_note && !row.filled)
            continue;
        if ((row.is_note || (row.width == 1 && !row.numbers)) && comments == titles)
            comments = lines;
        titles = lines;
    }
    return row.width >= width && !row.numbers ? titles : comments;
}

trm_table_guess trm_guess_table(const char *text, size_t len, const char *separators)
{
    trm_splitter fields = {0};
    trm_table_guess guess = {0};
    size_t most = 0;
    for (const char *candidate = separators; *candidate; candidate++) {
        const walk lines = {text, text + len, *candidate, &fields};
        if (!memchr(text, *candidate, len) || (*candidate == ' ' && most))
            continue;
        size_t width = 0, votes = count_votes(lines, &width);
        if (votes <= most)
            continue;
        most = votes;
        guess = (trm_table_guess){*candidate, count_titles(lines, width)};
    }
    trm_splitter_close(&fields);
    return guess;
}
