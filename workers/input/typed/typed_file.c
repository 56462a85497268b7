/* See typed_file.h. */
#include "config.h"

#include "workers/input/typed/typed_file.h"

#include "workers/input/columns/time_cast.h"
#include "workers/input/dates/step_times.h"

#include <assert.h>
#include <stdlib.h>

typedef enum origin_kind { FROM_VARIABLE, FROM_AXIS, FROM_DIRECTORY, FROM_DATE, FROM_NOWHERE } origin_kind;

/* Where the values of a column come from. */
typedef struct trm_origin {
    origin_kind kind;
    uint32_t index;      /* among the chosen variables, the axes or the directories; or the column of dates */
    void *values;        /* of a batch, unless the module has them */
    size_t cells_max;    /* that `values` has room for, of an axis */
    uint64_t dictionary; /* the module's, in the last batch */
    trm_part_reader part;
    trm_writer parts; /* of a batch */
} origin;

typedef struct repeated_text {
    trm_string text[TRM_BATCH_ROWS_MAX];
    uint32_t code[TRM_BATCH_ROWS_MAX];
    bool missing[TRM_BATCH_ROWS_MAX];
} repeated_text;

typedef struct binding {
    trm_typed_file *file;
    const trm_typed_file *first;
    const trm_typed_names *names;
    const trm_variable *lead; /* in this file */
    uint32_t *chosen, count;
    uint32_t *place; /* by variable: 1 + its index in `chosen`, or 0 */
    trm_err *err;
} binding;

static uint64_t dictionaries; /* numbers those of all files */

static trm_status no_memory(const trm_typed_file *self, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", self->raw.file->path);
}

trm_status trm_typed_file_open(trm_typed_file *self, const trm_format_context *context,
                               const trm_plan_file *file, trm_err *err)
{
    trm_status status = trm_format_file_open(&self->raw, context, file, err);
    if (status == TRM_OK && !self->raw.contents.arrays)
        trm_hive_path_parse(&self->hive, file->path);
    return status == TRM_OK ? trm_beside_attach(&self->raw, err) : status;
}

void trm_typed_file_close(trm_typed_file *self)
{
    trm_file_filter_destroy(self->filter);
    trm_whole_arrays_close(&self->arrays);
    trm_whole_arrays_close(&self->uncut);
    trm_beside_destroy(self->raw.beside);
    trm_format_file_close(&self->raw);
    for (size_t i = 0; self->origin && i < self->wanted->count; i++) {
        free(self->origin[i].values);
        trm_writer_close(&self->origin[i].parts);
    }
    free(self->deferred);
    for (size_t i = 0; i < TRM_AXES_MAX; i++) {
        free(self->whole_at[i]);
        free(self->at[i]);
    }
    trm_writer_close(&self->cutter.memory);
    free(self->axes_of);
    free(self->origin);
    free(self->column);
    memset(self, 0, sizeof *self);
}

/* ---- Finding the columns ------------------------------------------------------------------------------- */

bool trm_typed_file_is_absent(const trm_typed_file *self, const trm_typed_file *first)
{
    const trm_format_file *raw = &self->raw;
    const trm_typed_names *names = first->names;
    if (trm_typed_file_is_blank(self))
        return true;
    if (!names->lead || !raw->contents.arrays || !raw->context->spec->absent_is_null)
        return false;
    for (size_t i = 0; i < first->wanted->count; i++) {
        uint32_t column = first->wanted->column[i];
        if (trm_axis_of_column(names, column) == TRM_NOT_FOUND &&
            trm_find_variable(&raw->contents, names->all.field[column], 0) < raw->own_variables)
            return false;
    }
    trm_field lead = {.data = names->lead->name, .len = strlen(names->lead->name)};
    return trm_find_variable(&raw->contents, lead, 0) == TRM_NOT_FOUND;
}

static trm_status refuse_columns(const binding *self, const char *name, bool has_it)
{
    const char *paths[] = {self->first->raw.file->path, self->file->raw.file->path};
    const char *remedy =
        "read it as null there with --absent-as-null, or choose the common ones with --columns";
    if (self->file->raw.context->spec->absent_is_null)
        remedy = "list a file that has it first, or choose the common ones with --columns";
    return trm_err_set(self->err, TRM_ETEXT,
                       "the inputs have different columns: '%s' has '%.100s', but '%s' has not; %s",
                       paths[has_it], name, paths[!has_it], remedy);
}

static trm_status refuse_to_fill(const binding *self, const char *name)
{
    return trm_err_set(self->err, TRM_ETEXT,
                       "input '%s' has no '%.100s', and --absent-as-null fills in no list or array: read it "
                       "in a job of its own",
                       self->file->raw.file->path, name);
}

static trm_status choose_variable(binding *self, uint32_t index)
{
    const trm_format_file *raw = &self->file->raw;
    const trm_variable *variable = &raw->contents.variable[index];
    if (variable->unreadable)
        return trm_refuse_unreadable(raw, variable, self->err);
    if (self->lead && !trm_fits_lead(self->lead, variable, self->names->whole))
        return trm_refuse_shapes(raw, self->names, self->lead, variable, self->err);
    if (self->lead && !self->count && !trm_have_same_axes(self->lead, variable))
        return trm_refuse_shapes(raw, self->names, self->lead, variable, self->err);
    if (!self->place[index]) {
        self->chosen[self->count++] = index;
        self->place[index] = self->count;
    }
    return TRM_OK;
}

/* A name in another case stands for the column only if it would in the first file too. */
static bool stands_for(const binding *self, const char *own, trm_field name)
{
    const trm_typed_file *first = self->first;
    trm_field spelled = {.data = own, .len = strlen(own)};
    if (strcmp(own, name.data) == 0)
        return true;
    if (trm_is_own_letter(first->raw.context->spec, name.data))
        return false;
    return trm_find_variable_in_path(&first->raw.contents, &first->hive, spelled, 0) ==
           trm_find_variable_in_path(&first->raw.contents, &first->hive, name, 0);
}

static uint32_t find_own_variable(const binding *self, uint32_t column)
{
    const trm_contents *own = &self->file->raw.contents;
    trm_field name = self->names->all.field[column];
    uint32_t found = trm_find_variable_in_path(own, &self->file->hive, name, column);
    bool is_same = found == TRM_NOT_FOUND || own->arrays || stands_for(self, own->variable[found].name, name);
    return is_same ? found : TRM_NOT_FOUND;
}

static uint32_t find_own_directory(const binding *self, trm_field name)
{
    const trm_hive_path *hive = &self->file->hive;
    uint32_t found = trm_find_directory(hive, name);
    return found != TRM_NOT_FOUND && stands_for(self, hive->name[found], name) ? found : TRM_NOT_FOUND;
}

/* The first chosen array gives the module the axes. This is decided by the first file, so that all files
 * choose the same names. */
static bool needs_lead(const binding *self)
{
    const trm_contents *first = &self->first->raw.contents;
    for (size_t i = 0; i < self->file->wanted->count; i++) {
        uint32_t column = self->file->wanted->column[i];
        if (trm_axis_of_column(self->names, column) != TRM_NOT_FOUND ||
            trm_derived_of_column(self->names, column))
            continue;
        uint32_t variable = trm_find_variable(first, self->names->all.field[column], column);
        assert(variable != TRM_NOT_FOUND);
        return !trm_have_same_axes(self->names->lead, &first->variable[variable]);
    }
    return true;
}

static trm_status find_origin(binding *self, origin *out, uint32_t column)
{
    trm_field name = self->names->all.field[column];
    const trm_derived *derived = trm_derived_of_column(self->names, column);
    if (derived && derived->part) {
        *out = (origin){.kind = FROM_DATE, .index = derived->base, .part.part = derived->part};
        return TRM_OK;
    }
    *out = (origin){.kind = FROM_AXIS, .index = trm_axis_of_column(self->names, column)};
    if (out->index != TRM_NOT_FOUND)
        return TRM_OK;
    uint32_t variable =
        derived ? trm_find_list(&self->file->raw.contents, name) : find_own_variable(self, column);
    if (variable != TRM_NOT_FOUND) {
        trm_status status = choose_variable(self, variable);
        *out = (origin){.kind = FROM_VARIABLE, .index = self->place[variable] - 1};
        return status;
    }
    *out = (origin){.kind = FROM_DIRECTORY, .index = find_own_directory(self, name)};
    if (out->index != TRM_NOT_FOUND)
        return TRM_OK;
    out->kind = FROM_NOWHERE;
    if (!self->file->raw.context->spec->absent_is_null)
        return refuse_columns(self, name.data, false);
    if (derived || self->lead)
        return refuse_to_fill(self, name.data);
    return TRM_OK;
}

static bool has_column_for(const binding *self, const char *directory)
{
    uint32_t column = trm_find_column(self->names, (trm_field){.data = directory, .len = strlen(directory)});
    if (column == TRM_NOT_FOUND)
        return false;
    return strcmp(self->names->all.field[column].data, directory) == 0 ||
           find_own_variable(self, column) == TRM_NOT_FOUND;
}

/* A job on whole rows would silently lose a column that the first file lacks. */
static trm_status check_surplus(const binding *self)
{
    const trm_contents *contents = &self->file->raw.contents;
    const trm_hive_path *hive = &self->file->hive;
    for (size_t i = 0; i < contents->count; i++) {
        const trm_variable *own = &contents->variable[i];
        bool is_column = !self->lead || (!own->auxiliary && !own->unreadable &&
                                         trm_have_same_axes(self->lead, own) && !trm_is_coordinate(own));
        if (is_column && !self->place[i])
            return refuse_columns(self, own->name, true);
    }
    for (size_t i = hive->far; i < hive->count; i++)
        if (!has_column_for(self, hive->name[i]))
            return refuse_columns(self, hive->name[i], true);
    return TRM_OK;
}

static uint64_t axes_of(const binding *self, const origin *from)
{
    if (from->kind == FROM_AXIS)
        return 1ull << from->index;
    const trm_variable *array = &self->file->raw.contents.variable[self->chosen[from->index]];
    uint64_t axes = 0;
    for (size_t a = 0; a < self->lead->axes; a++) {
        const char *name = self->lead->axis[a].name;
        if (trm_find_axis(array, (trm_field){.data = name, .len = strlen(name)}) != TRM_NOT_FOUND)
            axes |= 1ull << a;
    }
    return axes;
}

static trm_status choose_with_beside(const binding *self)
{
    trm_typed_file *file = self->file;
    uint32_t *columns = self->place; /* it has done its work */
    trm_status status = trm_beside_choose(file->raw.beside, columns, self->chosen, self->count, self->err);
    for (size_t i = 0; i < file->wanted->count && status == TRM_OK; i++)
        if (file->origin[i].kind == FROM_VARIABLE)
            file->origin[i].index = columns[file->origin[i].index];
    return status;
}

static trm_status choose_variables(binding *self)
{
    trm_typed_file *file = self->file;
    const trm_variable *lead = self->names->lead;
    uint32_t own_lead = TRM_NOT_FOUND;
    if (file->raw.contents.arrays != (lead != NULL))
        return trm_err_set(
            self->err, TRM_ETEXT,
            "of the inputs '%s' and '%s', one is a table and one holds arrays: run the job on each",
            self->first->raw.file->path, file->raw.file->path);
    if (lead) {
        own_lead = trm_find_variable(&file->raw.contents,
                                     (trm_field){.data = lead->name, .len = strlen(lead->name)}, 0);
        if (own_lead == TRM_NOT_FOUND && file->raw.context->spec->absent_is_null)
            return refuse_to_fill(self, lead->name);
        if (own_lead == TRM_NOT_FOUND)
            return trm_err_set(self->err, TRM_ETEXT,
                               "input '%s' has no variable '%.100s', unlike '%s': leave it out, as "
                               "--absent-as-null does, or give the "
                               "files of another variable with --beside 'PATTERN'",
                               file->raw.file->path, lead->name, self->first->raw.file->path);
        self->lead = &file->raw.contents.variable[own_lead];
    }
    trm_status status = TRM_OK;
    if (lead && needs_lead(self))
        status = choose_variable(self, own_lead);
    for (size_t i = 0; i < file->wanted->count && status == TRM_OK; i++)
        status = find_origin(self, &file->origin[i], file->wanted->column[i]);
    if (status == TRM_OK && !file->wanted->narrowed)
        status = check_surplus(self);
    if (status != TRM_OK)
        return status;
    for (size_t i = 0; lead && i < file->wanted->count; i++)
        if (file->origin[i].kind != FROM_DATE)
            file->axes_of[file->wanted->column[i]] = axes_of(self, &file->origin[i]);
    if (lead && self->lead->axes == lead->axes) /* otherwise `match` refuses the file */
        file->raw.whole = self->names->whole;
    if (file->raw.beside)
        return choose_with_beside(self);
    return trm_step_times_choose(&file->raw, self->chosen, self->count, self->err);
}

/* ---- The schema ---------------------------------------------------------------------------------------- */

static const double *convert_times(double *out, const trm_axis *axis, const trm_axis_shift *shift)
{
    for (uint64_t i = 0; i < axis->count; i++)
        out[i] = trm_time_convert(axis->at[i], &shift->from, &shift->to);
    return out;
}

/* These return false if out of memory. */
static bool describe_axis(trm_typed_file *self, size_t number, const trm_axis *first)
{
    trm_axis *axis = &self->whole[number];
    *axis = self->raw.schema.axis[number];
    axis->first = 0;
    axis->count = axis->size;
    axis->units = first->units;
    axis->attributes = first->attributes;
    axis->places = self->doubts.places[number];
    if (self->shift[number].adopts)
        axis->at = first->at;
    else if (self->shift[number].converts && axis->at) {
        if (!(self->whole_at[number] = calloc(axis->size + 1, sizeof(double))))
            return false;
        axis->at = convert_times(self->whole_at[number], axis, &self->shift[number]);
    }
    self->axis[number] = *axis;
    size_t count_max = self->raw.whole >> number & 1 ? axis->size + 1 : TRM_BATCH_ROWS_MAX;
    self->at[number] = reallocarray(NULL, count_max, sizeof(double));
    return self->at[number];
}

static bool describe_directory(trm_column *column, origin *from, trm_string value)
{
    repeated_text *all = from->values = calloc(1, sizeof *all);
    if (!all)
        return false;
    for (size_t i = 0; i < TRM_BATCH_ROWS_MAX; i++)
        all->text[i] = value;
    *column = (trm_column){.text = all->text, .code = all->code, .codes = 1, .dictionary = ++dictionaries};
    if (!value.len)
        column->missing = memset(all->missing, true, sizeof all->missing);
    return true;
}

static bool describe_column(trm_typed_file *self, trm_column *column, origin *from)
{
    if (from->kind == FROM_DATE) {
        *column = (trm_column){.type = from->part.part == TRM_DATE_SEASON ? TRM_COLUMN_TEXT : TRM_COLUMN_I64};
        return true;
    }
    if (from->kind == FROM_NOWHERE) {
        static const char *const nothing[] = {"content", "nothing", NULL};
        bool is_done = describe_directory(column, from, (trm_string){"", 0});
        column->attributes = nothing;
        return is_done;
    }
    if (from->kind == FROM_DIRECTORY)
        return describe_directory(column, from, self->hive.value[from->index]);
    if (from->kind == FROM_VARIABLE) {
        *column = self->raw.schema.column[from->index];
        return true;
    }
    const trm_axis *axis = &self->whole[from->index];
    from->cells_max = TRM_BATCH_ROWS_MAX;
    from->values = malloc(from->cells_max * sizeof(trm_string));
    *column = (trm_column){
        .type = TRM_COLUMN_F64, .f64 = from->values, .units = axis->units, .attributes = axis->attributes};
    if (axis->label)
        column->type = TRM_COLUMN_TEXT;
    return from->values;
}

static bool describe(trm_typed_file *self, const trm_typed_file *first, const trm_splitter *names)
{
    size_t axes = self->raw.schema.axes;
    for (size_t i = 0; i < axes; i++)
        if (!describe_axis(self, i, &first->raw.schema.axis[i]))
            return false;
    for (size_t i = 0; i < self->wanted->count; i++) {
        uint32_t number = self->wanted->column[i];
        if (!describe_column(self, &self->column[number], &self->origin[i]))
            return false;
        self->column[number].name = names->field[number].data;
        self->column[self->names->count + number] = self->column[number];
    }
    self->schema = (trm_batch){.column = self->column,
                               .count = names->count,
                               .axis = self->whole,
                               .axes = axes,
                               .whole = self->whole,
                               .path = self->raw.file->path};
    self->batch = self->schema;
    return true;
}

static trm_status prepare_parts(trm_typed_file *self, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t i = 0; i < self->wanted->count && status == TRM_OK; i++) {
        origin *from = &self->origin[i];
        if (from->kind != FROM_DATE)
            continue;
        self->axes_of[self->wanted->column[i]] = self->axes_of[from->index];
        status = trm_part_reader_init(&from->part, from->part.part, &self->column[from->index],
                                      self->schema.path, err);
    }
    return status;
}

static uint32_t chosen_for(const trm_typed_file *self, uint32_t column)
{
    for (size_t i = 0; i < self->wanted->count; i++)
        if (self->wanted->column[i] == column && self->origin[i].kind == FROM_VARIABLE)
            return self->origin[i].index;
    return TRM_NOT_FOUND;
}

static trm_status prepare_filter(trm_typed_file *self, const trm_typed_file *first, trm_err *err)
{
    const trm_typed_names *names = self->names;
    self->pieces = self->raw.pieces;
    if (!names->where.count)
        return TRM_OK;
    trm_filtered of = {.names = names,
                       .wanted = self->wanted,
                       .raw = &self->raw,
                       .first = &first->raw,
                       .shift = self->shift,
                       .axes_of = self->axes_of};
    for (size_t i = 0; i < names->where.count; i++)
        of.chosen[i] = chosen_for(self, names->subject[i].column);
    trm_status status = trm_file_filter_create(&self->filter, &self->schema, &of, err);
    if (status != TRM_OK)
        return status;
    self->pieces = self->filter->pieces;
    self->arrays.cut = trm_file_filter_cut_array;
    self->arrays.context = self->filter;
    if (self->raw.beside)
        trm_beside_cut(self->raw.beside, self->filter->cut);
    return TRM_OK;
}

/* Whether settled_columns.h converts the column. --where would see it unconverted. */
static bool is_converted(const trm_typed_file *self, const trm_typed_file *first, size_t wanted)
{
    uint32_t number = self->wanted->column[wanted];
    for (size_t i = 0; i < self->names->where.count; i++)
        if (self->names->subject[i].column == number)
            return false;
    const trm_time_scale to = trm_time_scale_of(&first->column[number]),
                         from = trm_time_scale_of(&self->raw.schema.column[self->origin[wanted].index]);
    return to.kind == TRM_INSTANT && from.kind == TRM_INSTANT &&
           trm_calendars_agree(to.parsed.calendar, from.parsed.calendar);
}

static trm_status match(trm_typed_file *self, trm_typed_file *first, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t i = 0; i < self->wanted->count && status == TRM_OK; i++)
        if (self->origin[i].kind == FROM_VARIABLE && !is_converted(self, first, i))
            status = trm_units_match(&first->raw, &first->column[self->wanted->column[i]], &self->raw,
                                     &self->raw.schema.column[self->origin[i].index], err);
    if (status != TRM_OK || !self->raw.contents.arrays)
        return status;
    status = trm_axes_match(self->shift, &first->raw, &self->raw, err);
    if (status != TRM_OK)
        return status;
    trm_whole_arrays *known = first->filter ? &first->uncut : &first->arrays;
    return trm_grids_match(&self->doubts, &first->raw, known, &self->raw, self->shift, err);
}

/* Files may differ along the first axis and in time. If that is a whole axis, each has a part of a row. */
static trm_status match_records(const trm_typed_file *self, const trm_typed_file *first, trm_err *err)
{
    const char *differs = NULL;
    for (size_t a = 0; a < self->schema.axes; a++)
        if (self->raw.whole >> a & 1 && !trm_is_same_axis(&self->whole[a], &first->whole[a]))
            differs = self->whole[a].name;
    for (size_t i = 0; i < self->schema.count; i++)
        if ((self->axes_of[i] ^ first->axes_of[i]) & self->raw.whole)
            differs = self->column[i].name;
    if (!differs)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "the job needs whole rows, but '%.100s' differs between the inputs '%s' and '%s': "
                       "join them into one file, or run the job on each",
                       differs, first->schema.path, self->schema.path);
}

trm_status trm_typed_file_bind(trm_typed_file *self, trm_typed_file *first, const trm_typed_names *names,
                               const trm_wanted *wanted, trm_err *err)
{
    assert(!self->wanted);
    size_t variables = self->raw.contents.count + self->raw.contents.lists + 1;
    self->wanted = wanted;
    self->names = names;
    self->raw.deferred = self->deferred = calloc(variables, sizeof *self->deferred);
    self->origin = calloc(wanted->count + 1, sizeof *self->origin);
    self->column = calloc(2 * names->count, sizeof *self->column);
    self->axes_of = calloc(names->count, sizeof *self->axes_of);
    if (!self->origin || !self->column || !self->axes_of || !self->deferred)
        return no_memory(self, err);
    uint32_t *indexes = calloc(2 * variables, sizeof *indexes);
    if (!indexes)
        return no_memory(self, err);
    binding state = {.file = self,
                     .first = first,
                     .names = names,
                     .chosen = indexes,
                     .place = indexes + variables,
                     .err = err};
    trm_status status = choose_variables(&state);
    free(indexes);
    uint64_t tested_axes = 0;
    for (size_t i = 0; i < names->where.count; i++)
        tested_axes |= names->subject[i].axes;
    if (status == TRM_OK)
        status = trm_step_times_check(&self->raw, tested_axes, err);
    if (status == TRM_OK && self->raw.file != first->raw.file)
        status = match(self, first, err);
    if (status == TRM_OK && !describe(self, first, &names->all))
        return no_memory(self, err);
    if (status == TRM_OK)
        status = prepare_parts(self, err);
    if (status == TRM_OK)
        status = match_records(self, first, err);
    if (status == TRM_OK)
        status = prepare_filter(self, first, err);
    return status;
}

/* ---- Batches ------------------------------------------------------------------------------------------- */

static void take_axis(trm_typed_file *self, size_t number, const trm_axis *given)
{
    trm_axis *axis = &self->axis[number];
    double *own = self->at[number];
    bool is_same = axis->at == own && axis->first == given->first && axis->count == given->count;
    axis->first = given->first;
    axis->count = given->count;
    if (axis->label)
        axis->label = self->whole[number].label + axis->first;
    if (is_same)
        return;
    axis->at = given->at;
    if (!given->at) {
        for (uint64_t i = 0; i < axis->count; i++)
            own[i] = (double)(int64_t)(axis->first + i);
        axis->at = own;
    } else if (self->shift[number].adopts) {
        axis->at = self->whole[number].at + axis->first;
    } else if (self->shift[number].converts) {
        axis->at = convert_times(own, axis, &self->shift[number]);
    }
}

/* Writes an axis's coordinate or label of each cell of the box. */
static void spread_axis(void *out, const trm_batch *box, size_t number)
{
    const trm_axis *axis = &box->axis[number];
    uint64_t repeats = 1;
    for (size_t i = number + 1; i < box->axes; i++)
        repeats *= box->axis[i].count;
    for (size_t row = 0; row < box->rows;)
        for (uint64_t i = 0; i < axis->count; i++)
            for (uint64_t k = 0; k < repeats; k++, row++)
                if (axis->label)
                    ((trm_string *)out)[row] = axis->label[i];
                else
                    ((double *)out)[row] = axis->at[i];
}

static void take_values(trm_column *column, origin *from, const trm_column *given)
{
    column->type = given->type;
    column->scale = given->scale;
    column->text = given->text;
    column->items = given->items;
    column->missing = given->missing;
    column->code = given->dictionary ? given->code : NULL;
    column->codes = given->codes;
    if (given->dictionary != from->dictionary)
        column->dictionary = ++dictionaries;
    from->dictionary = given->dictionary;
}

/* Returns false if out of memory. */
static bool take_axis_values(trm_column *column, origin *from, const trm_batch *box)
{
    if (box->rows > from->cells_max) {
        free(from->values);
        from->cells_max = box->rows;
        from->values = malloc(from->cells_max * sizeof(trm_string));
    }
    column->f64 = from->values;
    if (from->values)
        spread_axis(from->values, box, from->index);
    return from->values;
}

static trm_status read_box(trm_typed_file *self, trm_batch *out, uint64_t piece, bool begin, trm_cut cut,
                           trm_err *err)
{
    if (begin)
        self->cutter.cells_left = 0;
    if (!self->cutter.cells_left) {
        trm_status status = trm_format_file_read(&self->raw, out, piece, begin, err);
        if (status == TRM_OK && out->rows && self->raw.beside)
            status = trm_beside_complete(self->raw.beside, out, err);
        if (status != TRM_OK || !out->rows || !out->axes || cut == TRM_CUT_NONE)
            return status;
        trm_box_cutter_begin(&self->cutter, out, cut, self->raw.whole);
    }
    return trm_box_cutter_next(&self->cutter, out) ? TRM_OK : no_memory(self, err);
}

static trm_status take_batch(trm_typed_file *self, const trm_batch *given, trm_err *err)
{
    trm_column *columns = self->column + self->names->count;
    self->batch.column = columns;
    self->batch.axis = self->axis;
    self->batch.rows = given->rows;
    self->batch.first = given->first;
    for (size_t i = 0; i < given->axes; i++)
        take_axis(self, i, &given->axis[i]);
    for (size_t i = 0; i < self->wanted->count; i++) {
        origin *from = &self->origin[i];
        trm_column *column = &columns[self->wanted->column[i]];
        if (from->kind == FROM_AXIS && !take_axis_values(column, from, &self->batch))
            return no_memory(self, err);
        if (from->kind == FROM_VARIABLE)
            take_values(column, from, &given->column[from->index]);
        if (from->kind == FROM_DATE)
            column->text = NULL;
    }
    return TRM_OK;
}

/* This follows the filter, which may have left out what is no date. */
static trm_status take_parts(trm_typed_file *self, trm_column *columns, trm_err *err)
{
    trm_status status = TRM_OK;
    for (size_t i = 0; self->names->derived_count && i < self->wanted->count && status == TRM_OK; i++) {
        origin *from = &self->origin[i];
        if (from->kind == FROM_DATE && columns[from->index].text)
            status = trm_part_reader_fill(&from->part, &columns[self->wanted->column[i]], &from->parts,
                                          &columns[from->index], self->batch.rows, err);
    }
    return status;
}

trm_status trm_typed_file_read(trm_typed_file *self, uint64_t piece, bool begin, trm_cut cut, trm_err *err)
{
    if (self->filter)
        piece = trm_file_filter_piece(self->filter, piece);
    for (self->batch.rows = 0; !self->batch.rows; begin = false) {
        trm_batch given;
        trm_status status = read_box(self, &given, piece, begin, cut, err);
        if (status != TRM_OK || !given.rows)
            return status;
        status = take_batch(self, &given, err);
        if (status == TRM_OK && self->filter)
            status = trm_file_filter_apply(self->filter, &self->batch, err);
        if (status != TRM_OK)
            return status;
    }
    if (self->raw.file->as_table)
        self->batch.first = trm_typed_file_record(self, 0);
    return take_parts(self, self->filter ? self->filter->column : self->column + self->names->count, err);
}

uint64_t trm_typed_file_record(const trm_typed_file *self, size_t row)
{
    if (self->filter)
        row = trm_file_filter_row(self->filter, row);
    if (self->names->lead)
        return trm_box_record_of(&self->batch, self->names->whole, row);
    if (self->raw.file->as_table)
        return self->raw.text_rows.offset[row];
    return self->filter ? row : self->batch.first + row;
}

void trm_typed_file_defer(trm_typed_file *self, const bool *marks)
{
    memset(self->deferred, marks && self->raw.module->pick, self->raw.schema.count);
    for (size_t i = 0; marks && i < self->wanted->count; i++)
        if (self->origin[i].kind == FROM_VARIABLE && marks[self->wanted->column[i]])
            self->deferred[self->origin[i].index] = false;
}

trm_status trm_typed_file_pick(trm_typed_file *self, const uint64_t *rows, size_t count, trm_err *err)
{
    trm_batch given;
    trm_status status = trm_format_file_pick(&self->raw, &given, rows, count, err);
    if (status == TRM_OK)
        status = take_batch(self, &given, err);
    return status == TRM_OK ? take_parts(self, self->column + self->names->count, err) : status;
}
