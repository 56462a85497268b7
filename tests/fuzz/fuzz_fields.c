/* Text that anybody may have saved. All ways of splitting a row agree, and joining its fields gives a row
 * with the same fields. The head of a file and other encodings are read within their bounds. */
#include "workers/input/file_head.h"
#include "workers/input/plain_row.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Drawn bytes are seldom a table: these are what small numbers stand for. */
static const char letters[] = "\"\",,;;\t \n\n\r#%a1.-e5sep=";

static void check(bool holds)
{
    if (!holds)
        abort();
}

static void check_same(const trm_splitter *one, const trm_splitter *other)
{
    check(one->count == other->count);
    for (size_t i = 0; i < one->count; i++)
        check(one->field[i].column == i && one->field[i].len == other->field[i].len &&
              memcmp(one->field[i].data, other->field[i].data, one->field[i].len) == 0);
}

static void split(trm_dialect dialect, const char *text, size_t len)
{
    trm_splitter fast = {0}, slow = {0};
    trm_writer joined = {0};
    trm_split_result result = trm_splitter_split(&slow, dialect, text, len);
    check(trm_splitter_split_padded(&fast, dialect, text, len) == result);
    if (result == TRM_SPLIT_DONE)
        check_same(&fast, &slow);
    if (trm_splitter_split_plain(&fast, dialect, text, len)) {
        check(result == TRM_SPLIT_DONE);
        check_same(&fast, &slow);
    }
    if (result == TRM_SPLIT_DONE && dialect.separator != ' ') {
        check(trm_dialect_join(dialect, slow.field, slow.count, &joined));
        check(trm_splitter_split(&fast, dialect, (char *)joined.data, joined.len) == TRM_SPLIT_DONE);
        check_same(&fast, &slow);
    }
    trm_splitter_close(&fast);
    trm_splitter_close(&slow);
    trm_writer_close(&joined);
}

static void examine(const char *text, size_t len, uint8_t how)
{
    const trm_text_rules rules = {.reading = TRM_READ_TABLE | (how & 0x70) |
                                             (how & 0x80 ? TRM_READ_MARKED_ROWS : TRM_READ_TABLE_NOTES),
                                  .surveys = how & 0x80,
                                  .separators = ",;\t ",
                                  .csv = how & 1,
                                  .header = how & 2,
                                  .skip_lines = how >> 2 & 1};
    trm_file_head head;
    trm_status status = trm_file_head_examine(&head, &rules, text, len, how & 8);
    check(status == TRM_OK || (status == TRM_AGAIN && !(how & 8)));
    bool may_end_with_mark = rules.header && head.separator == ' '; /* as NumPy's "# x y" has */
    check(head.preamble == 0 || head.preamble == len ||
          (head.preamble < len && (may_end_with_mark || text[head.preamble - 1] == '\n')));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(size + TRM_PAD_BYTES, 1);
    double number;
    check(text);
    for (size_t i = 0; i < size; i++)
        text[i] = (char)(data[i] < 200 && data[0] & 1 ? letters[data[i] % (sizeof letters - 1)] : data[i]);
    for (const char *separator = ",\t "; *separator; separator++) {
        split((trm_dialect){*separator, true}, text, size);
        split((trm_dialect){*separator, false}, text, size);
    }
    examine(text, size, size ? data[size - 1] : 0);
    trm_read_f64(text, size, &number);
    trm_cell_of((trm_field){.data = text, .len = size});
    trm_line_advice(text, size, "");
    trm_text_line_ends((uint8_t *)text, size);
    static const char *const encodings[] = {NULL, "UTF-8", "UTF-16BE", "CP1258", "ISO-2022-JP"};
    const char *given = encodings[size % (sizeof encodings / sizeof *encodings)];
    trm_status status = trm_text_clean(&text, &size, given, "", NULL);
    check(status == TRM_ETEXT || (status == TRM_OK && !text[size]));
    free(text);
    return 0;
}
