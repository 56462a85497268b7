#include "join_pairs.h"

#include "join_numbers.h"

void join_list_keys(const key_columns *self, buffer *list, const trm_parsed *row)
{
    for (size_t i = 0; i < self->count; i++)
        append(list, &row->all[self->at[i]], sizeof(trm_field));
}

void join_list_others(const key_columns *self, buffer *list, const trm_parsed *row)
{
    trm_field *to = (trm_field *)(void *)extend(list, row->width * sizeof *to);
    for (size_t i = 0; i < row->width; i++)
        if (!is_key_column(self, i))
            *to++ = row->all[i];
    list->len = (size_t)((char *)to - list->data);
}

trm_field join_list(trm_task *task, const buffer *list)
{
    return trm_join(task, (const trm_field *)(const void *)list->data, list->len / sizeof(trm_field));
}

static bool is_null_number(const join_layout *self, size_t field, const char *text, size_t len)
{
    return self->by_value >> field & 1 && trm_field_is_null(&(trm_field){.data = text, .len = len});
}

bool join_has_null_field(const join_layout *self, trm_string key)
{
    if (self->keys[LEFT].count == 1)
        return is_null_number(self, 0, key.data, key.len);
    bool is_quoted = false;
    size_t field = 0;
    for (const char *at = key.data, *begin = at, *end = at + key.len; at <= end; at++) {
        if (at < end && (*at != self->between || is_quoted)) {
            is_quoted ^= *at == '"' && *begin == '"';
            continue;
        }
        if (at == begin || (at == begin + 2 && memcmp(begin, "\"\"", 2) == 0))
            return true;
        if (field < self->keys[LEFT].count && is_null_number(self, field++, begin, (size_t)(at - begin)))
            return true;
        begin = at + 1;
    }
    return false;
}

void join_expect_header(const join_layout *self, trm_task *task, unsigned side, const char *path)
{
    if (self->lacks_header[side])
        trm_refuse_input(task,
                         "input '%s' needs names for its columns, like the other input: use --header, and "
                         "for CSV --records csv",
                         path);
}

static void note_respelling(trm_task *task)
{
    static bool has_noted;
    if (!has_noted)
        trm_warning(task, "keys that are numbers match by value, and 1.10 is written as 1.1: for text, give "
                          "--records csv --header --column-types NAME:text [note]");
    has_noted = true;
}

static trm_string spell_key(const key_columns *keys, uint64_t by_value, trm_task *task, const trm_parsed *row)
{
    static buffer made;
    static char numbers[KEY_COLUMNS_MAX][JOIN_NUMBER_BYTES];
    made.len = 0;
    for (size_t i = 0; i < keys->count; i++) {
        trm_field cell = row->all[keys->at[i]];
        trm_string text = {cell.data, cell.len};
        if (by_value >> i & 1)
            text = join_respell(numbers[i], text);
        if (text.data != cell.data)
            note_respelling(task);
        if (keys->count == 1)
            return text;
        cell.data = text.data;
        cell.len = text.len;
        append(&made, &cell, sizeof cell);
    }
    trm_field key = join_list(task, &made);
    made.len = 0;
    append(&made, key.data, key.len);
    return (trm_string){made.data, made.len};
}

static trm_string spell_others(const key_columns *keys, trm_task *task, const trm_parsed *row)
{
    static buffer list;
    trm_field others = {.data = ""};
    list.len = 0;
    append(&list, &others, sizeof others);
    join_list_others(keys, &list, row);
    if (list.len > sizeof others)
        others = join_list(task, &list);
    return (trm_string){others.data, others.len};
}

/* For a row that the output spells as it is. */
static trm_string cut_key_out(const trm_parsed *row, trm_string key)
{
    static buffer made;
    size_t before = (size_t)(key.data - row->line);
    trm_string behind = {key.data + key.len, row->len - before - key.len};
    if (!before)
        return behind;
    made.len = 0;
    append(&made, &row->separator, 1);
    append(&made, row->line, before - 1);
    append(&made, behind.data, behind.len);
    return (trm_string){made.data, made.len};
}

/* Whether a row that is separated by blanks has single spaces, and no field that may need quotes. */
static bool has_single_spaces(const trm_parsed *row)
{
    size_t len = row->width - 1;
    for (size_t i = 0; i < row->width; i++)
        len += row->all[i].len;
    return len == row->len && strcspn(row->line, "\t\"\r\n") == len;
}

/* Whether the output spells the row's fields and separators as they are. */
static bool is_plain(const join_layout *self, const trm_parsed *row)
{
    if (row->quoted || row->separator != self->between || row->all[0].data != row->line ||
        row->all[row->width - 1].missing)
        return false;
    return self->between != ' ' || has_single_spaces(row);
}

int join_divide(const join_layout *self, trm_task *task, join_pair *pair, unsigned side,
                const trm_parsed *row)
{
    const key_columns *keys = &self->keys[side];
    for (size_t i = 0; i < keys->count; i++)
        if (keys->at[i] >= row->width && !trm_columns(task, side)->line) /* else a part of a date */
            return trm_fail(task, "no field %u in \"%.80s\"", keys->at[i] + 1, row->line);
    const trm_field *first = &row->all[keys->at[0]];
    pair->key = spell_key(keys, self->by_value, task, row);
    if (keys->count == 1 && keys->at[0] < row->width && is_plain(self, row))
        pair->others = cut_key_out(row, (trm_string){first->data, first->len});
    else
        pair->others = spell_others(keys, task, row);
    return 0;
}

void join_append_key(const join_layout *self, trm_task *task, buffer *row, trm_string key)
{
    char *to = extend(row, key.len);
    bool may_need_quotes = false;
    for (size_t i = 0; i < key.len; i++) {
        char byte = to[i] = key.data[i];
        may_need_quotes |= ((unsigned char)byte <= '"') | (byte == self->between);
    }
    if (!may_need_quotes || self->keys[LEFT].count > 1)
        return;
    trm_field spelled = trm_join(task, (trm_field[]){{.data = key.data, .len = key.len}, {.data = ""}}, 2);
    row->len -= key.len;
    append(row, spelled.data, spelled.len - 1); /* without the separator */
}

bool join_take_plain(const join_layout *self, trm_task *task, join_plain *out, const trm_batch *batch)
{
    const key_columns *keys = &self->keys[task->source];
    const trm_parsed *columns = trm_columns(task, task->source);
    out->lines = trm_batch_lines(task);
    out->count = keys->count;
    if (!out->lines || keys->count != batch->count || columns->separator != self->between ||
        self->between == ' ')
        return false;
    for (size_t i = 0; i < keys->count; i++) {
        size_t before = 0, same = 0;
        for (size_t k = 0; k < keys->count; k++) {
            before += keys->at[k] < keys->at[i];
            same += keys->at[k] == keys->at[i];
        }
        if (same > 1 || keys->at[i] != columns->field[i].column)
            return false;
        out->cells[before] = batch->column[i].text;
        for (size_t row = 0; self->by_value >> i & 1 && row < batch->rows; row++)
            if (join_may_respell(batch->column[i].text[row]))
                return false;
    }
    out->keys = batch->column->text;
    if (keys->count == 1)
        return true;
    for (size_t i = 0; i < batch->rows; i++) /* a quote may be text in this input, but not in the output */
        if (memchr(out->lines[i].data, '"', out->lines[i].len))
            return false;
    out->keys = trm_batch_join(task, batch->column, keys->count);
    return true;
}
