/* Which columns of its two inputs join compares. */
#ifndef TRM_KERNELS_JOIN_KEYS_H
#define TRM_KERNELS_JOIN_KEYS_H

#include "../fields.h"
#include "join_pairs.h"

static const char *const side_names[] = {[RIGHT] = "right", [LEFT] = "left"};

static inline bool has_numbers(trm_task *task, unsigned side, uint32_t column)
{
    return trm_column_content(task, side, column) == TRM_CONTENT_NUMBERS;
}

static inline bool meets_key(trm_task *task, unsigned side, uint32_t column)
{
    uint32_t both[2];
    both[side] = column;
    both[!side] = trm_columns(task, !side)->field->column;
    return trm_private_columns_meet(task, both);
}

static inline bool prefers_named(trm_task *task, unsigned side, uint32_t named)
{
    bool numbers = has_numbers(task, !side, trm_columns(task, !side)->field->column);
    if (has_numbers(task, side, 0) == numbers || has_numbers(task, side, named) != numbers)
        return false;
    /* A column with numbers may have text too, as chromosomes 1 and X. */
    return !meets_key(task, side, 0) || meets_key(task, side, named);
}

/* For a side without a parameter, if the other names one column. The first column stays the key, since
 * `parent` of one table often refers to `id` of the other, unless it cannot match, and the column of that
 * name can. */
static inline void follow_name(trm_task *task, key_columns *self, unsigned side)
{
    const trm_parsed *own = trm_columns(task, side), *other = trm_columns(task, !side);
    const trm_field *named = find_named(own, *other->field);
    if (!named || named->column == 0)
        return;
    const trm_field *taken = named, *passed = own->all;
    if (!prefers_named(task, side, named->column)) {
        taken = own->all;
        passed = named;
    }
    self->at[0] = taken->column;
    trm_warning(
        task, "%s was joined by its column '%.*s', not by '%.*s': choose with -p %s-field [join-column]",
        side_names[side], (int)taken->len, taken->data, (int)passed->len, passed->data, side_names[side]);
}

/* The same, if the other has several: takes the same names, or without a header the same positions. */
static inline int follow_list(trm_task *task, key_columns *self, unsigned side, const char *list)
{
    const trm_parsed *own = trm_columns(task, side), *other = trm_columns(task, !side);
    self->count = other->count;
    for (size_t i = 0; i < other->count; i++) {
        trm_field name = other->field[i];
        if (!other->line) { /* an empty input has no header that could repeat the names */
            name.data = list;
            name.len = strcspn(list, ",");
            list += name.len + (list[name.len] != 0);
        }
        const trm_field *same = own->line ? find_named(own, name) : &name;
        if (!same && !other->line && strspn(name.data, "0123456789") == name.len && name.column < own->width)
            same = &name;
        if (!same)
            return trm_fail(task, "%s has no column '%.*s': name its key with -p %s-field", side_names[side],
                            (int)name.len, name.data, side_names[side]);
        self->at[i] = same->column;
    }
    return 0;
}

/* `given`: each side's parameter, or NULL. Returns as trm_fail does if the keys do not fit together. */
static inline int choose_keys(trm_task *task, key_columns keys[2], const char *const given[2])
{
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        const trm_parsed *columns = trm_columns(task, side);
        if (columns->count < 1 || columns->count > KEY_COLUMNS_MAX)
            return trm_fail(task, "-p %s-field takes 1 to %u fields", side_names[side], KEY_COLUMNS_MAX);
        keys[side].count = columns->count;
        for (size_t i = 0; i < columns->count; i++)
            keys[side].at[i] = columns->field[i].column;
    }
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        const char *other = given[!side];
        if (given[side] || !other)
            continue;
        if (keys[!side].count > 1)
            return follow_list(task, &keys[side], side, other);
        if (other[strspn(other, "0123456789")])
            follow_name(task, &keys[side], side);
    }
    if (keys[LEFT].count != keys[RIGHT].count)
        return trm_fail(task,
                        "-p left-field and -p right-field must have equally many fields, not %zu and %zu",
                        keys[LEFT].count, keys[RIGHT].count);
    return 0;
}

#endif
