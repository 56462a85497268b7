/* See settled_columns.h. */
#include "workers/input/columns/settled_columns.h"

#include "workers/input/typed/unit_spellings.h"

#include <assert.h>
#include <stdlib.h>

static trm_status no_memory(const trm_settled *self, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the columns of input '%s'", self->schema.path);
}

static const trm_plan_file *files_of(const trm_settled *self)
{
    return self->first->raw.context->plan->files;
}

const char *trm_settled_origin(const trm_settled *self, uint32_t column)
{
    return self->of[column] ? files_of(self)[self->of[column]->typed_by].path : self->schema.path;
}

/* Returns NULL if out of memory. */
static trm_settling *settling_of(trm_settled *self, size_t number)
{
    if (!self->of[number] && (self->of[number] = calloc(1, sizeof(trm_settling))))
        self->of[number]->typed_by = (uint32_t)(self->first->raw.file - files_of(self));
    self->converts = true;
    return self->of[number];
}

void trm_settled_close(trm_settled *self)
{
    for (size_t i = 0; self->of && i < self->names->count + TRM_AXES_MAX; i++) {
        trm_settling *it = self->of[i];
        if (!it)
            continue;
        trm_type_cast_close(&it->cast);
        trm_writer_close(&it->attributes);
        trm_writer_close(&it->times);
        trm_writer_close(&it->whole_times);
        free(it);
    }
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        trm_writer_close(&self->first_times[a]);
    free(self->of);
    free(self->uses);
    free(self->column);
}

/* ---- The schema ---- */

/* Replaces two attributes, or removes those whose value is NULL. Returns false if out of memory. */
static bool set_attributes(trm_settling *it, const char *const **list, const char *const pairs[4])
{
    trm_writer made = {0};
    for (const char *const *at = *list; at && *at; at += 2)
        if (strcmp(*at, pairs[0]) != 0 && strcmp(*at, pairs[2]) != 0)
            trm_put_bytes(&made, at, 2 * sizeof *at);
    for (const char *const *at = pairs; at < pairs + 4; at += 2)
        if (at[1])
            trm_put_bytes(&made, at, 2 * sizeof *at);
    trm_put_bytes(&made, &(const char *){NULL}, sizeof *pairs);
    trm_writer_close(&it->attributes);
    it->attributes = made;
    *list = (const void *)made.data;
    return trm_writer_ok(&made);
}

static bool set_scale(trm_settling *it, const char **units, const char *const **list,
                      const trm_time_scale *to)
{
    it->scale = *to;
    it->rescales_all = true;
    *units = it->scale.units;
    const char *calendar = to->kind == TRM_INSTANT ? it->scale.calendar : NULL;
    return set_attributes(it, list, (const char *[]){"units", *units, "calendar", calendar});
}

static trm_status set_type(trm_settled *self, uint32_t number, const trm_stored_column *type, trm_err *err)
{
    trm_column *column = &self->column[number];
    trm_settling *it = settling_of(self, number);
    if (!it)
        return no_memory(self, err);
    it->cast.to = *type;
    it->cast.in_array = self->names->lead;
    column->type = type->type;
    column->scale = type->type == TRM_COLUMN_TEXT ? 0 : type->scale;
    column->is_float32 = type->type == TRM_COLUMN_F64 && type->bits == 32;
    const char *pairs[] = {"type", trm_column_type_name(it->type_name, type), "content",
                           type->digits ? "numbers" : NULL};
    return set_attributes(it, &column->attributes, pairs) ? TRM_OK : no_memory(self, err);
}

static bool is_filtered_as_text(const trm_settled *self, uint32_t number)
{
    const trm_column *stored = &self->first->schema.column[number];
    if (stored->type != TRM_COLUMN_TEXT || trm_attribute(stored->attributes, "content"))
        return false;
    for (size_t i = 0; i < self->names->where.count; i++)
        if (self->names->subject[i].column == number && !self->names->subject[i].is_directory)
            return true;
    return false;
}

static trm_status declare(trm_settled *self, uint32_t number, const trm_stored_column *type, trm_err *err)
{
    trm_column *column = &self->column[number];
    if (trm_is_number_type(type) && is_filtered_as_text(self, number))
        return trm_err_set(err, TRM_ETEXT,
                           "--where would compare '%.80s' of input '%s' as text, in spite of --column-types: "
                           "convert it in one job, and filter it in the next",
                           column->name, self->schema.path);
    trm_status status = set_type(self, number, type, err);
    if (status != TRM_OK)
        return status;
    trm_settling *it = self->of[number];
    it->casts = it->cast.is_declared = true;
    if (it->scale.kind != TRM_INSTANT || type->type < TRM_COLUMN_DATE)
        return TRM_OK;
    it->scale = trm_time_scale_of_timestamps();
    it->cast.from_milliseconds = true;
    column->units = NULL;
    if (!set_attributes(it, &column->attributes, (const char *[]){"units", NULL, "calendar", NULL}))
        return no_memory(self, err);
    return TRM_OK;
}

static trm_status take_declared(trm_settled *self, const char *list, trm_err *err)
{
    trm_status status = TRM_OK;
    trm_listed_column listed;
    while (list && status == TRM_OK && (status = trm_column_list_next(&listed, &list, err)) == TRM_OK) {
        const trm_field name = {.data = listed.name.data, .len = listed.name.len};
        if (trm_find_list(&self->first->raw.contents, name) != TRM_NOT_FOUND)
            return trm_err_set(err, TRM_ETEXT,
                               "--column-types cannot convert the list '%.*s' of input '%s': leave it out",
                               (int)name.len, name.data, self->schema.path);
        uint32_t number = trm_find_column(self->names, name);
        if (number != TRM_NOT_FOUND && self->column[number].name)
            status = declare(self, number, &listed.type, err);
    }
    return status;
}

static trm_status refuse_rival(const trm_settled *self, const trm_surveyed *found, trm_err *err)
{
    char type[2][TRM_TYPE_NAME_BYTES];
    return trm_err_set(
        err, TRM_ETEXT,
        "the output needs one type for '%.80s', but it is %s in input '%s' and %s in '%s': choose "
        "one, as with --column-types '%.80s:text'",
        found->name, trm_column_type_name(type[0], &found->type), files_of(self)[found->file].path,
        trm_column_type_name(type[1], &found->rival), files_of(self)[found->rival_file].path, found->name);
}

static trm_status take_surveyed(trm_settled *self, uint32_t number, uint32_t source, trm_err *err)
{
    const trm_format_context *context = self->first->raw.context;
    trm_column *column = &self->column[number];
    bool needs_one = context->spec->written == TRM_WRITES_PARQUET;
    bool lacks_type = trm_column_holds(&self->first->schema.column[number], "nothing");
    bool is_declared = self->of[number] && self->of[number]->cast.is_declared;
    if (!lacks_type && (!needs_one || is_declared))
        return TRM_OK;
    trm_survey survey;
    trm_status status = context->survey(context, &survey, source, self->names, err);
    if (status != TRM_OK)
        return status;
    uint32_t index = trm_survey_find(&survey, &self->first->raw, column->name, number);
    if (index == TRM_NOT_FOUND || survey.column[index].file == TRM_NOT_FOUND)
        return TRM_OK;
    const trm_surveyed *found = &survey.column[index];
    const trm_stored_column own = trm_stored_type_of(column, false);
    if (lacks_type && *found->units)
        column->units = found->units;
    if (is_declared || (!lacks_type && !found->varies && trm_is_same_type(&own, &found->type)))
        return TRM_OK;
    if (needs_one && found->rival_file != TRM_NOT_FOUND)
        return refuse_rival(self, found, err);
    status = set_type(self, number, &found->type, err);
    if (status != TRM_OK)
        return status;
    self->of[number]->casts = needs_one;
    self->of[number]->typed_by = found->file;
    return TRM_OK;
}

/* Returns false if out of memory. */
static bool take_first(trm_settled *self)
{
    size_t count = self->names->count;
    self->of = calloc(count + TRM_AXES_MAX, sizeof(trm_settling *));
    self->uses = calloc(count, sizeof *self->uses);
    self->column = calloc(2 * count, sizeof *self->column);
    if (!self->of || !self->uses || !self->column)
        return false;
    self->schema.column = memcpy(self->column, self->schema.column, count * sizeof *self->column);
    for (size_t i = 0; i < self->wanted->shown; i++) {
        uint32_t number = self->wanted->column[i];
        trm_time_scale scale = trm_time_scale_of(&self->column[number]);
        if (scale.kind != TRM_INSTANT)
            continue;
        if (!settling_of(self, number))
            return false;
        self->of[number]->scale = scale;
    }
    return true;
}

trm_status trm_settled_init(trm_settled *self, const trm_typed_file *first, const trm_typed_names *names,
                            const trm_wanted *wanted, trm_err *err)
{
    const trm_format_context *context = first->raw.context;
    const trm_plan *plan = context->plan;
    uint32_t source = trm_plan_source_of_file(plan, (uint32_t)(first->raw.file - plan->files));
    *self = (trm_settled){.schema = first->schema, .first = first, .names = names, .wanted = wanted};
    if (!take_first(self))
        return no_memory(self, err);
    trm_status status = take_declared(self, context->spec->column_types, err);
    if (names->lead || !context->survey ||
        trm_plan_first_file(plan, source) + 1 == plan->source[source].files_end)
        return status;
    for (size_t i = 0; i < wanted->shown && status == TRM_OK; i++)
        status = take_surveyed(self, wanted->column[i], source, err);
    return status;
}

trm_status trm_settled_widen(trm_settled *self, uint32_t column, const trm_stored_column *to, trm_err *err)
{
    trm_status status = set_type(self, column, to, err);
    if (status == TRM_OK)
        self->of[column]->casts = true;
    return status;
}

/* --where sees the times as they are stored. */
static trm_status check_conditions(const trm_settled *self, const trm_column *times, uint32_t axis,
                                   uint32_t column, const trm_time_scale *to, trm_err *err)
{
    const trm_time_scale from = trm_time_scale_of(times);
    if (from.kind != TRM_INSTANT || trm_is_same_scale(&from, to))
        return TRM_OK;
    return trm_file_filter_expect_dates(self->first->filter, axis, column, err);
}

trm_status trm_settled_rescale(trm_settled *self, uint32_t column, const trm_time_scale *to, trm_err *err)
{
    trm_column *described = &self->column[column], converted = *described;
    trm_settling *it = settling_of(self, column);
    if (!it)
        return no_memory(self, err);
    trm_status status =
        check_conditions(self, described, trm_axis_of_column(self->names, column), column, to, err);
    if (status == TRM_OK)
        status = trm_time_cast(&converted, &it->times, 0, to, self->schema.path, err);
    if (status == TRM_OK && !it->cast.is_declared)
        status = set_type(self, column, &(trm_stored_column){.type = converted.type, .bits = 64}, err);
    if (status == TRM_OK && !set_scale(it, &described->units, &described->attributes, to))
        return no_memory(self, err);
    return status;
}

static trm_status convert_axis(const trm_settling *it, trm_axis *axis, trm_writer *memory, const char *path,
                               trm_err *err)
{
    trm_column times = trm_axis_as_column(axis);
    trm_status status = TRM_OK;
    if (axis->at)
        status = trm_time_cast(&times, memory, axis->count, &it->scale, path, err);
    axis->at = times.f64;
    axis->is_float32 = false;
    axis->units = it->scale.units;
    axis->attributes = (const void *)it->attributes.data;
    return status;
}

trm_status trm_settled_rescale_axis(trm_settled *self, size_t axis, const trm_time_scale *to, trm_err *err)
{
    assert(axis < self->schema.axes);
    trm_axis described = self->first->schema.axis[axis];
    const trm_column times = trm_axis_as_column(&described);
    trm_status status = check_conditions(self, &times, (uint32_t)axis, TRM_NOT_FOUND, to, err);
    if (status != TRM_OK)
        return status;
    trm_settling *it = settling_of(self, self->names->count + axis);
    memmove(self->first_axis, self->schema.axis, self->schema.axes * sizeof described);
    self->first_axis[axis] = described;
    self->schema.axis = self->schema.whole = self->first_axis;
    self->converts_axes = true;
    self->whole_path = NULL;
    if (!it || !set_scale(it, &described.units, &described.attributes, to))
        return no_memory(self, err);
    return convert_axis(it, &self->first_axis[axis], &self->first_times[axis], self->schema.path, err);
}

/* ---- Files and batches ---- */

trm_status trm_settled_check(const trm_settled *self, const trm_typed_file *own, trm_err *err)
{
    for (size_t i = 0; i < self->wanted->shown; i++) {
        uint32_t number = self->wanted->column[i];
        const trm_column *settled = &self->column[number], *given = &own->schema.column[number];
        const trm_settling *it = self->of[number];
        if (!it || !trm_column_holds(&self->first->schema.column[number], "nothing") ||
            trm_column_holds(given, "nothing") || trm_is_same_unit(settled->units, given->units))
            continue;
        if (!it->scale.kind || it->scale.kind != trm_time_scale_of(given).kind)
            return trm_err_set(
                err, TRM_ETEXT,
                "input '%s' does not fit '%s': the unit of '%.80s' is %.100s, not %.100s; convert "
                "one of them, or run the job on each",
                own->schema.path, trm_settled_origin(self, number), given->name,
                given->units ? given->units : "none", settled->units ? settled->units : "none");
    }
    return TRM_OK;
}

static trm_status convert_column(trm_settled *self, trm_column *column, uint32_t number,
                                 const trm_batch *batch, trm_err *err)
{
    trm_settling *it = self->of[number];
    const trm_time_scale own = trm_time_scale_of(column);
    bool rescales = own.kind && own.kind == it->scale.kind;
    rescales &= it->rescales_all || !trm_is_same_scale(&own, &it->scale);
    bool is_cast_already =
        self->first->raw.file->as_table && it->cast.is_declared && trm_attribute(column->attributes, "type");
    if (is_cast_already || (!rescales && !it->casts))
        return TRM_OK;
    uint32_t axis = trm_axis_of_column(self->names, number);
    if (axis != TRM_NOT_FOUND)
        column->is_float32 = batch->axis[axis].is_float32;
    trm_status status = TRM_OK;
    if (rescales)
        status = trm_time_cast(column, &it->times, batch->rows, &it->scale, batch->path, err);
    if (status == TRM_OK && it->casts)
        status = trm_type_cast_apply(&it->cast, column, batch->rows, batch->path, err);
    column->is_float32 &= self->column[number].is_float32;
    column->units = self->column[number].units;
    column->attributes = self->column[number].attributes;
    return status;
}

static trm_status convert_axes(trm_settled *self, trm_typed_file *own, trm_err *err)
{
    trm_batch *batch = &own->batch;
    trm_status status = TRM_OK;
    for (size_t a = 0; a < batch->axes && status == TRM_OK; a++) {
        trm_settling *it = self->of[self->names->count + a];
        self->axis[a] = batch->axis[a];
        if (it)
            status = convert_axis(it, &self->axis[a], &it->times, batch->path, err);
        if (it && self->whole_path == batch->path)
            continue;
        self->whole[a] = own->schema.whole[a];
        if (it && status == TRM_OK)
            status = convert_axis(it, &self->whole[a], &it->whole_times, batch->path, err);
    }
    self->whole_path = batch->path;
    batch->axis = self->axis;
    batch->whole = self->whole;
    return status;
}

trm_status trm_settled_convert(trm_settled *self, trm_typed_file *own, trm_err *err)
{
    trm_column *columns = self->column + self->names->count;
    trm_status status = TRM_OK;
    if (!self->converts)
        return TRM_OK;
    assert(own->batch.column != columns);
    for (size_t i = 0; i < self->wanted->count && status == TRM_OK; i++) {
        uint32_t number = self->wanted->column[i];
        columns[number] = own->batch.column[number];
        if (self->of[number] && columns[number].text)
            status = convert_column(self, &columns[number], number, &own->batch, err);
    }
    own->batch.column = columns;
    return status == TRM_OK && self->converts_axes ? convert_axes(self, own, err) : status;
}

void trm_settled_warn_of_losses(trm_settled *self, const trm_typed_file *own, trm_task *user)
{
    for (size_t i = 0; self->converts && i < self->wanted->count; i++) {
        uint32_t number = self->wanted->column[i];
        trm_field name = self->names->all.field[number];
        if (self->of[number])
            trm_type_cast_warn(&self->of[number]->cast, user, name.data, trm_is_directory(&own->hive, name));
    }
}
