/* A format whose files only describe a table: "ROWS ROWS_PER_PIECE NAME…". A column's name decides its
 * values:
 *
 *     word    texts that need quotes, and a missing one        list     cannot be read
 *     day     the row's number, as a date                      crash, fail, grow    do that at row 5
 *     any other: the row's number                              swap     gives another column */
#include <trireme_format.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS 8
#define BATCH_ROWS 7

typedef struct toy {
    const char *path;
    char text[256];
    uint64_t rows, piece_rows, next;
    trm_variable variable[COLUMNS];
    trm_column column[COLUMNS];
    size_t count;
    int64_t numbers[BATCH_ROWS];
    trm_string words[BATCH_ROWS];
    uint32_t codes[BATCH_ROWS];
    bool missing[BATCH_ROWS];
} toy;

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    toy *self = *file = calloc(1, sizeof *self);
    FILE *in = fopen(path, "r");
    char *rest = fgets(self->text, sizeof self->text, in);
    fclose(in);
    self->path = path;
    self->rows = strtoull(rest, &rest, 10);
    self->piece_rows = strtoull(rest, &rest, 10);
    contents->variable = self->variable;
    for (char *name = strtok(rest, " \n"); name; name = strtok(NULL, " \n"))
        self->variable[contents->count++] =
            (trm_variable){.name = name, .unreadable = strcmp(name, "list") == 0 ? "a list" : NULL};
    return NULL;
}

static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    toy *self = file;
    for (size_t i = 0; i < choice->count; i++) {
        const char *name = self->variable[choice->variable[i]].name;
        self->column[i] = (trm_column){.name = name, .type = TRM_COLUMN_I64, .i64 = self->numbers};
        if (strcmp(name, "word") == 0)
            self->column[i] = (trm_column){.name = name,
                                           .text = self->words,
                                           .missing = self->missing,
                                           .code = self->codes,
                                           .codes = 6,
                                           .dictionary = 1};
        if (strcmp(name, "swap") == 0)
            self->column[i].name = "other";
        if (strcmp(name, "day") == 0)
            self->column[i].type = TRM_COLUMN_DATE;
    }
    schema->column = self->column;
    schema->count = self->count = choice->count;
    *pieces = (self->rows + self->piece_rows - 1) / self->piece_rows;
    return NULL;
}

static const char *misbehave(const toy *self)
{
    for (const trm_column *column = self->column; column < self->column + self->count; column++) {
        if (strcmp(column->name, "crash") == 0)
            abort();
        if (strcmp(column->name, "fail") == 0)
            return "a page is damaged";
        if (strcmp(column->name, "grow") == 0) {
            FILE *out = fopen(self->path, "a");
            fputc('\n', out);
            fclose(out);
        }
    }
    return NULL;
}

static const char *read_batch(void *file, uint64_t piece, bool begin, trm_batch *batch)
{
    static const char *const words[] = {"word", "a,b", "", "#tag", "say \"hi\"", "two\nlines"};
    toy *self = file;
    const char *wrong = NULL;
    if (begin)
        self->next = piece * self->piece_rows;
    *batch = (trm_batch){.column = self->column, .count = self->count, .first = self->next};
    for (; batch->rows < BATCH_ROWS && self->next < self->rows && self->next / self->piece_rows == piece;
         self->next++) {
        const char *word = words[self->next % 6];
        self->numbers[batch->rows] = (int64_t)self->next;
        self->codes[batch->rows] = self->next % 6;
        self->missing[batch->rows] = !*word;
        self->words[batch->rows++] = (trm_string){word, strlen(word)};
        if (self->next == 5)
            wrong = misbehave(self);
    }
    return wrong;
}

TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_batch, .close = free);
