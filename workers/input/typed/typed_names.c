/* See typed_names.h. */
#include "workers/input/typed/typed_names.h"

#include <strings.h>

#define LIST_BYTES 400u

/* ---- Finding names ------------------------------------------------------------------------------------- */

static_assert(offsetof(trm_variable, name) == 0 && offsetof(trm_field, data) == 0, "find takes either");

static const char *name_at(const void *items, size_t item_bytes, size_t index)
{
    return *(const char *const *)((const char *)items + index * item_bytes);
}

static bool is_called(const char *own, trm_field name)
{
    return strncmp(own, name.data, name.len) == 0 && !own[name.len];
}

static uint32_t find(const void *items, size_t item_bytes, size_t count, trm_field name)
{
    uint32_t found = TRM_NOT_FOUND, matches = 0;
    for (uint32_t i = 0; i < count; i++) {
        const char *own = name_at(items, item_bytes, i);
        if (strncasecmp(own, name.data, name.len) != 0 || own[name.len])
            continue;
        if (is_called(own, name))
            return i;
        found = i;
        matches++;
    }
    return matches == 1 ? found : TRM_NOT_FOUND;
}

/* HDF5's tools show names with a leading slash. */
static trm_field without_root(trm_field name)
{
    if (name.len && *name.data == '/')
        return (trm_field){.data = name.data + 1, .len = name.len - 1};
    return name;
}

static trm_field field_of(const char *name)
{
    return (trm_field){.data = name, .len = strlen(name)};
}

static bool is_array_called(const char *own, trm_field name)
{
    return is_called(own + (*own == '/'), without_root(name));
}

uint32_t trm_find_variable(const trm_contents *contents, trm_field name, size_t hint)
{
    if (hint < contents->count && is_called(contents->variable[hint].name, name))
        return (uint32_t)hint;
    if (!contents->arrays)
        return find(contents->variable, sizeof *contents->variable, contents->count, name);
    for (uint32_t i = 0; i < contents->count; i++) /* case counts: T is a temperature, and t a time */
        if (is_array_called(contents->variable[i].name, name))
            return i;
    return TRM_NOT_FOUND;
}

uint32_t trm_find_list(const trm_contents *contents, trm_field name)
{
    uint32_t found =
        find(contents->variable + contents->count, sizeof *contents->variable, contents->lists, name);
    return found == TRM_NOT_FOUND ? found : (uint32_t)contents->count + found;
}

/* Returns the length of the group that holds the first `len` bytes of a path, with its slash. */
static size_t group_above(const char *path, size_t len)
{
    len -= len > 0;
    while (len && path[len - 1] != '/')
        len--;
    return len;
}

uint32_t trm_find_beside(const trm_contents *contents, const char *owner, trm_field name)
{
    size_t group = group_above(owner, strlen(owner));
    for (; name.len > 3 && memcmp(name.data, "../", 3) == 0; name.data += 3, name.len -= 3)
        group = group_above(owner, group);
    for (; group > 0; group--) {
        for (uint32_t i = 0; owner[group - 1] == '/' && i < contents->count; i++) {
            const char *own = contents->variable[i].name;
            if (strncmp(own, owner, group) == 0 && is_called(own + group, name))
                return i;
        }
    }
    return trm_find_variable(contents, name, 0);
}

uint32_t trm_find_axis(const trm_variable *array, trm_field name)
{
    for (uint32_t i = 0; i < array->axes; i++)
        if (is_called(array->axis[i].name, name))
            return i;
    return TRM_NOT_FOUND;
}

uint32_t trm_find_directory(const trm_hive_path *hive, trm_field name)
{
    return find(hive->name, sizeof *hive->name, hive->count, name);
}

bool trm_is_directory(const trm_hive_path *hive, trm_field name)
{
    uint32_t found = trm_find_directory(hive, name);
    return found != TRM_NOT_FOUND && is_called(hive->name[found], name);
}

uint32_t trm_find_variable_in_path(const trm_contents *contents, const trm_hive_path *hive, trm_field name,
                                   size_t hint)
{
    uint32_t found = trm_find_variable(contents, name, hint);
    if (found == TRM_NOT_FOUND || is_called(contents->variable[found].name, name))
        return found;
    return trm_is_directory(hive, name) ? TRM_NOT_FOUND : found;
}

uint32_t trm_find_column(const trm_typed_names *self, trm_field name)
{
    return find(self->all.field, sizeof *self->all.field, self->all.count, name);
}

/* An array may have the same axis twice, so a column in the place of an axis is that one. */
uint32_t trm_axis_of_column(const trm_typed_names *names, uint32_t column)
{
    const char *name = names->all.field[column].data;
    if (!names->lead || trm_is_coordinate(names->lead))
        return TRM_NOT_FOUND;
    if (column < names->lead->axes && names->axis_name[column] == name)
        return column;
    for (uint32_t i = 0; i < names->lead->axes; i++)
        if (names->axis_name[i] == name)
            return i;
    return TRM_NOT_FOUND;
}

const trm_derived *trm_derived_of_column(const trm_typed_names *names, uint32_t column)
{
    for (size_t i = 0; i < names->derived_count; i++)
        if (names->derived[i].name == names->all.field[column].data)
            return &names->derived[i];
    return NULL;
}

bool trm_have_same_axes(const trm_variable *one, const trm_variable *other)
{
    if (one->axes != other->axes)
        return false;
    for (size_t i = 0; i < one->axes; i++)
        if (one->axis[i].size != other->axis[i].size || strcmp(one->axis[i].name, other->axis[i].name) != 0)
            return false;
    return true;
}

bool trm_is_coordinate(const trm_variable *array)
{
    return array->axes == 1 && strcmp(array->name, array->axis[0].name) == 0;
}

static size_t count_axes(const trm_variable *array, const char *name)
{
    size_t count = 0;
    for (size_t i = 0; i < array->axes; i++)
        count += strcmp(array->axis[i].name, name) == 0;
    return count;
}

/* Whether the array has one cell for each record, as labels have for the rows of a matrix. */
static bool follows_records(const trm_variable *lead, const trm_variable *array, uint64_t whole)
{
    trm_variable leading = {.axis = lead->axis, .axes = array->axes};
    if (array->axes >= lead->axes || whole != (1ull << lead->axes) - (1ull << array->axes))
        return false;
    for (size_t i = 0; i < array->axes; i++)
        if (count_axes(lead, array->axis[i].name) != 1)
            return false;
    return trm_have_same_axes(&leading, array);
}

/* Otherwise, to pair axes without names, or one that occurs twice, would be a guess. */
bool trm_fits_lead(const trm_variable *lead, const trm_variable *array, uint64_t whole)
{
    if (trm_have_same_axes(lead, array) || follows_records(lead, array, whole))
        return true;
    for (size_t i = 0; i < array->axes; i++) {
        const char *name = array->axis[i].name;
        bool is_unnamed = strncmp(name, "dim_", 4) == 0 && !name[4 + strspn(name + 4, "0123456789")];
        if (is_unnamed || count_axes(lead, name) != 1 || count_axes(array, name) != 1)
            return false;
        if (lead->axis[trm_find_axis(lead, field_of(name))].size != array->axis[i].size)
            return false;
    }
    return true;
}

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of an input");
}

trm_status trm_names_split(trm_splitter *out, const char *list, trm_err *err)
{
    out->count = 0;
    if (!list || !*list)
        return TRM_OK;
    trm_split_result result = trm_splitter_split(out, (trm_dialect){',', true}, list, strlen(list));
    if (result == TRM_SPLIT_NO_MEMORY)
        return no_memory(err);
    if (result != TRM_SPLIT_DONE)
        return trm_err_set(err, TRM_ETEXT, "the list of columns has a stray quote: %.200s", list);
    for (size_t i = 0; i < out->count && !out->quoted; i++)
        out->field[i] = trm_field_trim(out->field[i]);
    return TRM_OK;
}

/* ---- Messages ------------------------------------------------------------------------------------------ */

const char *trm_absent_advice(const trm_format_context *context, const trm_plan_file *file)
{
    const trm_plan *plan = context->plan;
    uint32_t source = trm_plan_source_of_file(plan, (uint32_t)(file - plan->files));
    if (file->as_table && plan->source[source].form.form != TRM_FORM_CSV && !context->spec->separator[0])
        return "; if it is CSV, give --records csv";
    if (trm_plan_first_file(plan, source) + 1 >= plan->source[source].files_end)
        return file->as_table ? "; --skip-lines N skips lines above the header" : "";
    if (context->spec->absent_is_null)
        return "; if only a few files have it, list one of them first";
    return "; if other files have it, give --absent-as-null";
}

trm_status trm_refuse_absent(const trm_format_file *file, trm_field name, trm_err *err)
{
    char list[LIST_BYTES] = "";
    size_t len = 0;
    for (size_t i = 0; i < file->contents.count && len < sizeof list; i++)
        len += (size_t)snprintf(list + len, sizeof list - len, "%s%s", i ? "," : "",
                                file->contents.variable[i].name);
    return trm_err_set(err, TRM_ETEXT, "input '%s' has no %s '%.*s': choose among %s%s%s%s", file->file->path,
                       file->contents.arrays ? "variable" : "column", (int)name.len, name.data, list,
                       len < sizeof list ? "" : "…",
                       file->contents.arrays ? ", or give its files with --beside 'PATTERN'" : "",
                       trm_absent_advice(file->context, file->file));
}

trm_status trm_refuse_unreadable(const trm_format_file *file, const trm_variable *variable, trm_err *err)
{
    size_t len = strlen(variable->name);
    for (size_t i = 0; i < file->contents.lists; i++) {
        const char *list = file->contents.variable[file->contents.count + i].name;
        if (strncmp(list, variable->name, len) == 0 && (!list[len] || list[len] == '.'))
            return trm_err_set(err, TRM_ETEXT,
                               "'%.100s' of input '%s' is %s, which only a kernel's map_batch reads, as "
                               "'%.100s' in .fields: choose others with --columns",
                               variable->name, file->file->path, variable->unreadable, list);
    }
    return trm_err_set(
        err, TRM_ETEXT,
        "'%.100s' of input '%s' is %s, which trireme does not read: choose others with --columns",
        variable->name, file->file->path, variable->unreadable);
}

static const char *write_axes(char out[LIST_BYTES], const trm_variable *array)
{
    *out = 0;
    for (size_t i = 0, len = 0; i < array->axes && len < LIST_BYTES; i++)
        len += (size_t)snprintf(out + len, LIST_BYTES - len, "%s%s=%llu", i ? ", " : "", array->axis[i].name,
                                (unsigned long long)array->axis[i].size);
    return out;
}

/* Returns the array that a condition tests, whole or in a part of its dates, or NULL. */
static const trm_variable *find_tested(const trm_contents *contents, const trm_where *condition)
{
    trm_field name = condition->column;
    uint32_t found = trm_find_variable(contents, name, 0);
    if (found == TRM_NOT_FOUND && trm_date_part_take(&name))
        found = trm_find_variable(contents, name, 0);
    if (found == TRM_NOT_FOUND)
        return NULL;
    return &contents->variable[found];
}

/* Returns the tested array along which `lead` and all other tested arrays can be repeated, or NULL. Repeating
 * them along an array that is not tested would multiply their sums. */
static const trm_variable *find_tested_lead(const trm_contents *contents, const trm_conditions *where,
                                            const trm_variable *lead)
{
    const trm_variable *largest = lead;
    for (size_t i = 0; i < where->count; i++) {
        const trm_variable *array = find_tested(contents, &where->at[i]);
        if (array && array->axes > largest->axes)
            largest = array;
    }
    for (size_t i = 0; i < where->count; i++) {
        const trm_variable *array = find_tested(contents, &where->at[i]);
        if (array && (array->unreadable || !trm_fits_lead(largest, array, 0)))
            return NULL;
    }
    if (largest == lead || !trm_fits_lead(largest, lead, 0))
        return NULL;
    return largest;
}

trm_status trm_refuse_shapes(const trm_format_file *file, const trm_typed_names *names,
                             const trm_variable *lead, const trm_variable *other, trm_err *err)
{
    char axes[2][LIST_BYTES], remedy[LIST_BYTES] = "read them in separate jobs";
    const trm_variable *tested = find_tested_lead(&file->contents, &names->where, lead);
    /* In whole rows, a condition does not mask the values that repeat. */
    if (tested && !names->whole && trm_fits_lead(tested, other, 0))
        snprintf(remedy, sizeof remedy,
                 "to repeat values along the axes of %.100s, list it and the job's other columns in "
                 "--columns (group can aggregate such values, but collapse cannot)",
                 tested->name);
    return trm_err_set(
        err, TRM_ETEXT, "%.100s(%.150s) and %.100s(%.150s) of input '%s' have different axes: %s", lead->name,
        write_axes(axes[0], lead), other->name, write_axes(axes[1], other), file->file->path, remedy);
}

/* ---- Choosing ------------------------------------------------------------------------------------------ */

typedef struct chooser {
    trm_typed_names *names;
    const trm_format_file *file;
    const trm_hive_path *hive;
    const trm_naming *naming;
    trm_splitter asked; /* --columns, or else for arrays the fields */
    trm_err *err;
} chooser;

static void add(const chooser *self, const char *name)
{
    trm_splitter *all = &self->names->all;
    all->field[all->count++] = field_of(name);
}

static bool is_data(const trm_variable *array)
{
    return !array->auxiliary && !trm_is_coordinate(array);
}

static const trm_field *find_asked(const chooser *self, const char *name)
{
    for (size_t i = 0; i < self->asked.count; i++)
        if (is_array_called(name, self->asked.field[i]))
            return &self->asked.field[i];
    return NULL;
}

static bool is_asked(const chooser *self, const char *name)
{
    return find_asked(self, name);
}

/* The job finds its column only under its own spelling. */
static const char *as_asked(const chooser *self, const char *name)
{
    const trm_field *asked = find_asked(self, name);
    return asked && !is_called(name, *asked) ? asked->data : name;
}

/* Lets the asked names end with a zero byte and outlive the choice. Returns false if out of memory. */
static bool keep_asked(const chooser *self)
{
    size_t bytes = 1;
    for (size_t i = 0; i < self->asked.count; i++)
        bytes += self->asked.field[i].len + 1;
    char *to = (char *)trm_writer_extend(&self->names->all.unquoted, bytes);
    for (size_t i = 0; to && i < self->asked.count; i++) {
        trm_field *name = &self->asked.field[i];
        name->data = memcpy(to, name->data, name->len);
        to += name->len;
        *to++ = 0;
    }
    return to;
}

/* An empty axis counts as 1, so that a file without time steps has the same lead as the others. */
static double cells_of(const trm_variable *array)
{
    double cells = 1;
    for (size_t i = 0; i < array->axes; i++)
        cells *= (double)(array->axis[i].size + !array->axis[i].size);
    return cells;
}

/* A coordinate that the job names is an axis of the lead, unless --columns has nothing else. */
static int claim_of(const chooser *self, const trm_variable *array)
{
    bool stands_alone = self->naming->columns && self->asked.count == 1;
    if (is_asked(self, array->name) && (!trm_is_coordinate(array) || stands_alone))
        return 3;
    if (array->unreadable)
        return 0;
    return is_data(array) && array->axes ? 2 : 1;
}

static const trm_variable *find_lead(const chooser *self)
{
    const trm_contents *contents = &self->file->contents;
    const trm_variable *lead = contents->variable;
    for (const trm_variable *array = lead + 1; array < contents->variable + contents->count; array++) {
        int more = claim_of(self, array) - claim_of(self, lead);
        if (more == 0 && is_asked(self, array->name))
            more = (int)array->axes - (int)lead->axes;
        if (more > 0 || (more == 0 && cells_of(array) > cells_of(lead)))
            lead = array;
    }
    return lead;
}

/* A field may also be a number or a range, which the table resolves. */
static bool may_be_absent(const chooser *self, trm_field name)
{
    uint64_t number;
    if (self->naming->columns)
        return self->naming->shared;
    return trm_read_u64(name.data, name.len, &number) || memchr(name.data, '-', name.len) ||
           memchr(name.data, ':', name.len) || memchr(name.data, '*', name.len);
}

static uint32_t find_axis_column(const trm_typed_names *names, trm_field name)
{
    for (uint32_t i = 0; names->lead && i < names->lead->axes; i++)
        if (is_array_called(names->axis_name[i], name))
            return i;
    return TRM_NOT_FOUND;
}

const char *trm_find_spelling(const trm_typed_names *names, const trm_format_file *file,
                              const trm_hive_path *hive, trm_field name)
{
    uint32_t found = find_axis_column(names, name);
    if (found != TRM_NOT_FOUND)
        return names->axis_name[found];
    found = trm_find_variable_in_path(&file->contents, hive, name, 0);
    if (found != TRM_NOT_FOUND)
        return file->contents.variable[found].name;
    found = trm_find_directory(hive, name);
    return found == TRM_NOT_FOUND ? NULL : hive->name[found];
}

const char *trm_typed_names_derive(trm_typed_names *self, const trm_format_file *file,
                                   const trm_hive_path *hive, trm_field name)
{
    trm_field base = name;
    trm_date_part part = trm_date_part_take(&base);
    for (size_t i = 0; i < self->derived_count; i++)
        if (is_called(self->derived[i].name, name))
            return self->derived[i].name;
    if (!part || !trm_find_spelling(self, file, hive, base) || self->derived_count == TRM_DERIVED_MAX)
        return NULL;
    trm_derived *made = &self->derived[self->derived_count++];
    *made = (trm_derived){.part = part};
    return memcpy(made->name, name.data, name.len);
}

/* Sets *found to the file's spelling of a name, or leaves it if the name may be absent. */
static trm_status resolve(const chooser *self, trm_field name, const char **found)
{
    const trm_variable *lead = self->names->lead;
    uint32_t axis = find_axis_column(self->names, name);
    uint32_t variable = trm_find_variable_in_path(&self->file->contents, self->hive, name, 0);
    uint32_t directory = trm_find_directory(self->hive, name);
    if (axis != TRM_NOT_FOUND) {
        *found = self->names->axis_name[axis];
    } else if (variable != TRM_NOT_FOUND) {
        const trm_variable *own = &self->file->contents.variable[variable];
        if (own->unreadable)
            return trm_refuse_unreadable(self->file, own, self->err);
        if (lead && !trm_fits_lead(lead, own, self->names->whole))
            return trm_refuse_shapes(self->file, self->names, lead, own, self->err);
        *found = lead ? as_asked(self, own->name) : own->name;
    } else if (directory != TRM_NOT_FOUND) {
        *found = self->hive->name[directory];
    } else {
        *found = trm_typed_names_derive(self->names, self->file, self->hive, name);
    }
    if (!*found && !may_be_absent(self, name))
        return trm_refuse_absent(self->file, name, self->err);
    return TRM_OK;
}

/* Whether the axis's name belongs to the column of another array than its coordinates. */
static bool is_taken(const chooser *self, const trm_variable *lead, const char *name)
{
    uint32_t index = trm_find_variable(&self->file->contents, field_of(name), 0);
    if (index == TRM_NOT_FOUND)
        return false;
    const trm_variable *array = &self->file->contents.variable[index];
    if (trm_is_coordinate(array) || array->unreadable)
        return false;
    return trm_have_same_axes(lead, array) ||
           (is_asked(self, name) && trm_fits_lead(lead, array, self->names->whole));
}

static bool is_part_asked(const chooser *self, const char *axis)
{
    for (size_t i = 0; i < self->asked.count; i++) {
        trm_field name = self->asked.field[i];
        if (trm_find_variable(&self->file->contents, name, 0) == TRM_NOT_FOUND && trm_date_part_take(&name) &&
            is_array_called(axis, name))
            return true;
    }
    return false;
}

static void add_axes(const chooser *self, const trm_variable *lead)
{
    trm_typed_names *names = self->names;
    for (size_t i = 0; i < lead->axes; i++) {
        names->axis_name[i] = as_asked(self, lead->axis[i].name);
        if (is_taken(self, lead, lead->axis[i].name)) {
            snprintf(names->unnamed[i], sizeof names->unnamed[i], "dim_%u", (uint8_t)i);
            names->axis_name[i] = names->unnamed[i];
        }
        names->are_axes_chosen |= self->naming->columns && is_asked(self, names->axis_name[i]);
        names->are_axes_chosen |= self->naming->columns && is_part_asked(self, names->axis_name[i]);
    }
    for (size_t i = 0; i < lead->axes && !names->are_axes_chosen; i++)
        add(self, names->axis_name[i]);
}

static void add_arrays(const chooser *self, const trm_variable *lead)
{
    const trm_contents *contents = &self->file->contents;
    for (const trm_variable *array = contents->variable; array < contents->variable + contents->count;
         array++) {
        if (trm_is_coordinate(array) || (array->auxiliary && array != lead && !is_asked(self, array->name)))
            continue;
        if (!array->unreadable && trm_have_same_axes(array, lead))
            add(self, as_asked(self, array->name));
        else if ((array->axes || array->unreadable) && !is_asked(self, lead->name))
            self->names->left_out = array->name;
    }
    for (const trm_variable *array = contents->variable; array < contents->variable + contents->count;
         array++)
        if (is_asked(self, array->name) && !trm_have_same_axes(array, lead) &&
            find_axis_column(self->names, field_of(array->name)) == TRM_NOT_FOUND)
            add(self, as_asked(self, array->name));
}

static bool is_field(const chooser *self, const char *name)
{
    trm_splitter list = {0};
    bool is_found = false;
    if (trm_names_split(&list, self->naming->fields, NULL) != TRM_OK)
        list.count = 0; /* the table reports it */
    for (size_t i = 0; i < list.count; i++)
        is_found |= is_called(name, list.field[i]);
    trm_splitter_close(&list);
    return is_found;
}

static void add_columns(const chooser *self)
{
    const trm_contents *contents = &self->file->contents;
    for (size_t i = 0; i < contents->count; i++)
        add(self, contents->variable[i].name);
    for (size_t i = 0; i < self->hive->count; i++)
        if (trm_find_variable_in_path(contents, self->hive, field_of(self->hive->name[i]), 0) ==
                TRM_NOT_FOUND &&
            (i >= self->hive->far || is_field(self, self->hive->name[i])))
            add(self, self->hive->name[i]);
}

static trm_status add_whole_axis(const chooser *self, const trm_variable *lead, trm_field name)
{
    char axes[LIST_BYTES];
    bool is_found = is_called("*", name);
    for (size_t i = 0; i < lead->axes; i++) {
        if (!is_called(lead->axis[i].name, name) && !(i && is_called("*", name)))
            continue;
        self->names->whole |= 1ull << i;
        is_found = true;
    }
    if (is_found)
        return TRM_OK;
    return trm_err_set(self->err, TRM_ETEXT,
                       "%.100s(%.200s) of input '%s' has no axis '%.*s': correct the job's .whole",
                       lead->name, write_axes(axes, lead), self->file->file->path, (int)name.len, name.data);
}

static trm_status find_whole_axes(const chooser *self, const trm_variable *lead)
{
    trm_splitter list = {0};
    trm_status status = trm_names_split(&list, self->naming->whole, self->err);
    for (size_t i = 0; i < list.count && status == TRM_OK; i++)
        status = add_whole_axis(self, lead, list.field[i]);
    trm_splitter_close(&list);
    return status;
}

static trm_status choose(const chooser *self)
{
    const trm_contents *contents = &self->file->contents;
    const trm_variable *lead = NULL;
    if (!keep_asked(self) || !trm_splitter_reserve(&self->names->all, contents->count + self->asked.count +
                                                                          TRM_AXES_MAX + self->hive->count))
        return no_memory(self->err);
    if (contents->arrays) {
        lead = self->names->lead = find_lead(self);
        if (lead->unreadable)
            return trm_refuse_unreadable(self->file, lead, self->err);
        trm_status status = find_whole_axes(self, lead);
        if (status != TRM_OK)
            return status;
        add_axes(self, lead);
    }
    for (size_t i = 0; i < self->asked.count; i++) {
        const char *found = NULL;
        trm_status status = resolve(self, self->asked.field[i], &found);
        if (status != TRM_OK)
            return status;
        if (found && self->naming->columns)
            add(self, found);
    }
    if (self->naming->columns && !self->names->all.count)
        return trm_refuse_absent(self->file, field_of(self->naming->columns), self->err);
    if (!self->naming->columns && lead)
        add_arrays(self, lead);
    else if (!self->naming->columns)
        add_columns(self);
    return TRM_OK;
}

/* A column in another case does not stand for one that the file has under this very name. */
static bool is_chosen(const chooser *self, trm_field name)
{
    uint32_t column = trm_find_column(self->names, name);
    if (column == TRM_NOT_FOUND)
        return false;
    const char *own = trm_find_spelling(self->names, self->file, self->hive, name);
    return is_called(self->names->all.field[column].data, name) || !own || !is_called(own, name);
}

static trm_status check_fields_are_chosen(chooser *self)
{
    if (trm_names_split(&self->asked, self->naming->fields, self->err) != TRM_OK)
        return TRM_OK; /* the table reports it */
    for (size_t i = 0; i < self->asked.count; i++) {
        trm_field name = self->asked.field[i];
        if (trm_find_list(&self->file->contents, name) != TRM_NOT_FOUND)
            continue;
        uint64_t position;
        if (trm_read_u64(name.data, name.len, &position) || is_chosen(self, name))
            continue;
        if (trm_find_variable(&self->file->contents, name, 0) != TRM_NOT_FOUND ||
            trm_find_directory(self->hive, name) != TRM_NOT_FOUND)
            return trm_err_set(self->err, TRM_ETEXT,
                               "the job needs '%.*s' of input '%s': add it to --columns", (int)name.len,
                               name.data, self->file->file->path);
    }
    return TRM_OK;
}

trm_status trm_typed_names_choose(trm_typed_names *self, const trm_format_file *file,
                                  const trm_hive_path *hive, const trm_naming *naming, trm_err *err)
{
    chooser state = {.names = self, .file = file, .hive = hive, .naming = naming, .err = err};
    const char *list = naming->columns;
    if (!file->contents.count)
        return trm_err_set(err, TRM_ETEXT, "input '%s' holds no column or variable: leave it out",
                           file->file->path);
    if (!list && file->contents.arrays)
        list = naming->fields;
    trm_status status = trm_names_split(&state.asked, list, err);
    if (status == TRM_OK)
        status = choose(&state);
    if (status == TRM_OK && naming->columns)
        status = check_fields_are_chosen(&state);
    self->count = self->all.count;
    trm_splitter_close(&state.asked);
    return status;
}
