#include "join_pairs.h"

void join_list_keys(const key_columns *self, buffer *list, const trm_parsed *row)
{
    for (size_t i = 0; i < self->count; i++)
        append(list, &row->all[self->at[i]], sizeof(trm_field));
}

void join_list_others(const key_columns *self, buffer *list, const trm_parsed *row)
{
    for (size_t i = 0; i < row->width; i++)
        if (!is_key_column(self, i))
            append(list, &row->all[i], sizeof(trm_field));
}

trm_field join_list(trm_task *task, const buffer *list)
{
    return trm_join(task, (const trm_field *)(const void *)list->data, list->len / sizeof(trm_field));
}

void join_expect_header(const join_layout *self, trm_task *task, unsigned side, const char *path)
{
    if (self->lacks_header[side])
        trm_refuse_input(task,
                         "input '%s' needs names for its columns, like the other input: use --header, and "
                         "for CSV --records csv",
                         path);
}

static trm_string spell_key(const key_columns *keys, trm_task *task, const trm_parsed *row)
{
    static buffer made;
    made.len = 0;
    join_list_keys(keys, &made, row);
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

static bool keeps_separators(const join_layout *self, const trm_parsed *row)
{
    return row->separator == self->between && self->between != ' ';
}

int join_divide(const join_layout *self, trm_task *task, join_pair *pair, unsigned side,
                const trm_parsed *row)
{
    const key_columns *keys = &self->keys[side];
    for (size_t i = 0; i < keys->count; i++)
        if (keys->at[i] >= row->width)
            return trm_fail(task, "no field %u in \"%.80s\"", keys->at[i] + 1, row->line);
    if (keys->count > 1)
        pair->key = spell_key(keys, task, row);
    else
        pair->key = (trm_string){row->all[keys->at[0]].data, row->all[keys->at[0]].len};
    bool as_written = keys->count == 1 && !row->quoted && keeps_separators(self, row) &&
                      row->all[0].data == row->line && !row->all[row->width - 1].missing;
    if (as_written)
        pair->others = cut_key_out(row, pair->key);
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

const trm_string *join_plain_lines(const join_layout *self, trm_task *task)
{
    const key_columns *keys = &self->keys[task->source];
    const trm_parsed *columns = trm_columns(task, task->source);
    if (keys->count > 1 || keys->at[0] != columns->field->column || !keeps_separators(self, columns))
        return NULL;
    return trm_batch_lines(task);
}
