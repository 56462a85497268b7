/* See hidden_columns.h. */
#include "workers/input/filter/hidden_columns.h"

#include <assert.h>

/* Returns the column that has this very pointer as its name, which is added if need be. */
static uint32_t column_for(trm_typed_names *names, const char *name)
{
    for (uint32_t i = 0; i < names->count; i++)
        if (names->all.field[i].data == name)
            return i;
    assert(names->count < names->all.room);
    names->all.field[names->count] = (trm_field){.data = name, .len = strlen(name)};
    return (uint32_t)names->count++;
}

static void add_list(trm_typed_names *names, trm_field name)
{
    if (names->derived_count == TRM_DERIVED_MAX || name.len >= TRM_DERIVED_NAME_BYTES)
        return; /* the table misses it */
    memcpy(names->derived[names->derived_count++].name, name.data, name.len);
}

static void add_derived(trm_typed_names *names, const trm_format_file *file, const trm_hive_path *hive,
                        const trm_naming *naming)
{
    trm_splitter list = {0};
    trm_err ignored; /* the table reports it */
    if (trm_names_split(&list, naming->fields, &ignored) != TRM_OK)
        list.count = 0;
    for (size_t i = 0; i < list.count; i++)
        if (naming->takes_lists && trm_find_list(&file->contents, list.field[i]) != TRM_NOT_FOUND)
            add_list(names, list.field[i]);
        else if (!trm_find_spelling(names, file, hive, list.field[i]))
            trm_typed_names_derive(names, file, hive, list.field[i]);
    trm_splitter_close(&list);
    for (trm_derived *one = names->derived; one < names->derived + names->derived_count; one++) {
        trm_field base = {.data = one->name, .len = strlen(one->name)};
        trm_date_part_take(&base);
        one->base = one->column = column_for(names, one->name);
        if (one->part)
            one->base = column_for(names, trm_find_spelling(names, file, hive, base));
    }
}

static const char *find_name_or_position(const trm_typed_names *names, const trm_format_file *file,
                                         const trm_hive_path *hive, trm_field name)
{
    uint64_t position;
    const char *found = trm_find_spelling(names, file, hive, name);
    if (!found && trm_read_u64(name.data, name.len, &position) && position - 1 < names->all.count)
        return names->all.field[position - 1].data;
    return found;
}

static bool find_subject(trm_typed_names *names, trm_subject *out, const trm_format_file *file,
                         const trm_hive_path *hive, trm_field name)
{
    const char *found = find_name_or_position(names, file, hive, name);
    *out = (trm_subject){.column = TRM_NOT_FOUND};
    for (size_t i = 0; i < names->derived_count; i++) {
        if (found != names->derived[i].name)
            continue;
        out->part = names->derived[i].part;
        found = names->all.field[names->derived[i].base].data;
    }
    if (!found) {
        out->part = trm_date_part_take(&name);
        found = find_name_or_position(names, file, hive, name);
    }
    if (!found)
        return false;
    for (size_t a = 0; names->lead && a < names->lead->axes; a++)
        if (strcmp(names->axis_name[a], found) == 0)
            out->axes |= 1ull << a;
    for (size_t i = 0; i < hive->count; i++)
        out->is_directory |= found == hive->name[i];
    if (!out->axes)
        out->column = column_for(names, found);
    return true;
}

trm_status trm_hidden_columns_add(trm_typed_names *names, const trm_format_file *file,
                                  const trm_hive_path *hive, const trm_naming *naming, trm_err *err)
{
    if (!trm_splitter_reserve(&names->all, names->count + 2 * (size_t)TRM_DERIVED_MAX + TRM_CONDITIONS_MAX))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of an input");
    add_derived(names, file, hive, naming);
    for (size_t i = 0; i < names->where.count; i++) {
        if (find_subject(names, &names->subject[i], file, hive, names->where.at[i].column))
            continue;
        trm_refuse_absent(file, names->where.at[i].column, err);
        return trm_conditions_blame(&names->where, i, err);
    }
    return TRM_OK;
}

void trm_hidden_columns_mark(const trm_typed_names *names, bool *marks, const trm_field *fields, size_t count)
{
    memset(marks, false, names->count);
    for (size_t i = 0; i < count; i++) {
        assert(fields[i].column < names->count);
        marks[fields[i].column] = true;
    }
    for (size_t i = 0; i < names->where.count; i++)
        if (!names->subject[i].axes)
            marks[names->subject[i].column] = true;
    for (uint32_t i = 0; i < names->count; i++) {
        const trm_derived *derived = trm_derived_of_column(names, i);
        if (derived && marks[i])
            marks[derived->base] = true;
    }
}
