/* Which columns of its two inputs join compares. */
#ifndef TRM_KERNELS_JOIN_KEYS_H
#define TRM_KERNELS_JOIN_KEYS_H

#include "../fields.h"
#include "join_pairs.h"

static const char *const side_names[] = {[RIGHT] = "right", [LEFT] = "left"};

/* `boss` of one table may refer to the first column of the other, `id`, although that has a `boss` too. */
static inline void refuse_two_keys(trm_task *task, unsigned side)
{
    const trm_parsed *own = trm_columns(task, side);
    const trm_field *named = own->field, *first = own->all;
    if (!own->line || own->count != 1 || named->column == 0)
        return;
    if (trm_column_content(task, side, 0) == trm_column_content(task, side, named->column))
        trm_refuse_input(task, "the key of %s may be its column '%.*s' or '%.*s': choose with -p %s-field",
                         side_names[side], (int)named->len, named->data, (int)first->len, first->data,
                         side_names[side]);
}

/* For a side without a parameter, if the other has several numbers: takes the same names, or without a header
 * the same positions. */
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
        if (!given[side] && other)
            refuse_two_keys(task, side);
        if (!given[side] && other && keys[side].count < keys[!side].count)
            return follow_list(task, &keys[side], side, other);
    }
    if (keys[LEFT].count != keys[RIGHT].count)
        return trm_fail(task,
                        "-p left-field and -p right-field must have equally many fields, not %zu and %zu",
                        keys[LEFT].count, keys[RIGHT].count);
    return 0;
}

#endif
