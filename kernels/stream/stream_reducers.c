#include "stream_reducers.h"

#include "csv_cells.h"

#include <string.h>

const struct ready_made ready_made[] = {{"count", "u", trm_sum},
                                        {"sum", "f", trm_sum},
                                        {"min", "f", trm_min},
                                        {"max", "f", trm_max},
                                        {"mean", "fu", trm_sum}};

const struct ready_made *ready;
bool warned_of_null;

static void emit_number(trm_task *task, const trm_field *key, const trm_field *value)
{
    double number;
    if (!trm_field_try_f64(task, value, &number)) {
        if (!trm_field_is_null(value))
            trm_field_f64(task, value); /* fails, and says why */
        if (!warned_of_null)
            trm_warning(task,
                        "--reduce %s left out lines with a missing value, such as one with the key \"%.*s\" "
                        "(for NaN, see --rule nan=number) [note]",
                        ready->name, (int)(key->len < 80 ? key->len : 80), key->data);
        warned_of_null = true;
        return;
    }
    if ((number >= 0x1p53 || number <= -0x1p53) && !ready->value[1] &&
        value->len == strspn(value->data, "-0123456789"))
        trm_warning(
            task, "--reduce %s would round the integer %.*s: use the job group, which is exact [not-numbers]",
            ready->name, (int)(value->len < 80 ? value->len : 80), value->data);
    struct {
        double sum;
        uint64_t count;
    } one = {number, 1};
    trm_emit(task, key->data, key->len, &one, ready->value[1] ? sizeof one : sizeof number);
}

int write_mean(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const void *all = trm_next(values)->value;
    double mean = *(const double *)all / (double)((const uint64_t *)all)[1];
    trm_emit(task, key, key_len, &mean, sizeof mean);
    return 0;
}

void fold_line(trm_task *task, const char *line, size_t len)
{
    size_t mark = len >= 3 && memcmp(line, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    line += mark;
    len -= mark;
    while (len && line[len - 1] == '\r')
        len--;
    const char *tab = memchr(line, '\t', len);
    if (strspn(line, " \t\r") >= len || (!tab && (*line == '#' || *line == '%')))
        return;
    if (!tab) {
        trm_fail(task, "no number after a tab, for --reduce %s: \"%.200s\"", ready->name, line);
        return;
    }
    trm_field key = {.data = line, .len = (size_t)(tab - line)};
    emit_number(task, &key, &(trm_field){.data = tab + 1, .len = len - key.len - 1, .column = 1});
}

int map_row(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count == 1)
        trm_emit_u64(task, row->field->data, row->field->len, 1);
    else
        emit_number(task, row->field, &row->field[1]);
    return 0;
}

int fold_rows(trm_task *task, const trm_record *block, size_t width)
{
    if (ready != ready_made && width < 2)
        trm_refuse_input(task, "--reduce %s needs a key and a number, but input '%s' has one column",
                         ready->name, block->path);
    for (char *at = block->data; at < block->data + block->len;) {
        trm_field key = next_cell(&at, 0);
        if (ready == ready_made)
            trm_emit_u64(task, key.data, key.len, 1);
        for (uint32_t column = 1; column < width; column++) {
            trm_field cell = next_cell(&at, column);
            if (column == 1 && ready != ready_made)
                emit_number(task, &key, &cell);
        }
    }
    return 0;
}
