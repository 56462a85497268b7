/* See beside_series.h. */
#include "workers/input/sets/beside_series.h"

#include "workers/input/dates/step_times.h"
#include "workers/input/typed/typed_names.h"

#include <assert.h>
#include <stdlib.h>

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the files of --beside");
}

trm_status trm_series_init(trm_series *self, const trm_format_context *context, const trm_plan_file *files,
                           uint32_t count, uint32_t variable, trm_err *err)
{
    const trm_batch *schema = &self->first.schema;
    self->file = calloc(count, sizeof *self->file);
    if (!self->file)
        return no_memory(err);
    self->files = count;
    self->time = TRM_NO_AXIS;
    trm_status status = trm_format_file_open(&self->first, context, files, err);
    if (status == TRM_OK)
        status = trm_step_times_choose(&self->first, &variable, 1, err);
    if (status != TRM_OK)
        return status;
    if (!self->first.module->bounds || !schema->column->name)
        return trm_err_set(err, TRM_ETEXT,
                           "--beside cannot read '%s': give its module `bounds`, and names in the schema",
                           files->path);
    for (size_t a = schema->axes; count > 1 && a-- > 0;)
        if (schema->axis[a].at && trm_is_time(schema->axis[a].name, schema->axis[a].units))
            self->time = a;
    return TRM_OK;
}

void trm_series_close(trm_series *self)
{
    trm_format_file_close(&self->open);
    trm_whole_arrays_close(&self->arrays);
    trm_format_file_close(&self->first);
    for (uint32_t i = 0; i < self->files; i++)
        free(self->file[i].time);
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        free(self->order[a]);
    free(self->file);
}

static trm_status keep_times(trm_series *self, trm_series_file *out, const trm_axis_shift *shift,
                             trm_err *err)
{
    const trm_axis *axis = &self->open.schema.axis[self->time];
    bool ascends = axis->at && axis->size;
    for (uint64_t i = 1; ascends && i < axis->size; i++)
        ascends = axis->at[i - 1] < axis->at[i];
    if (!ascends)
        return trm_err_set(err, TRM_ETEXT,
                           "'%.80s' of '%s' is empty, too long or not ascending: correct that file, or leave "
                           "it out of --beside",
                           axis->name, self->open.file->path);
    out->time = calloc(axis->size, sizeof *out->time);
    if (!out->time)
        return no_memory(err);
    out->steps = axis->size;
    memcpy(out->time, axis->at, axis->size * sizeof *out->time);
    for (uint64_t i = 0; shift->converts && i < axis->size; i++)
        out->time[i] = trm_time_convert(axis->at[i], &shift->from, &shift->to);
    return TRM_OK;
}

static trm_status refuse_file(const trm_series *self, const char *what, const char *name, trm_err *err)
{
    return trm_err_set(
        err, TRM_ETEXT,
        "'%s' and '%s' differ in %s '%.80s': give each --beside the files of one variable on one grid",
        self->first.file->path, self->open.file->path, what, name);
}

static trm_status match_first(trm_series *self, trm_axis_shift *shift, trm_task *user, trm_err *err)
{
    const trm_format_file *first = &self->first, *own = &self->open;
    const trm_column *model = first->schema.column, *column = own->schema.column;
    trm_grid_doubts doubts = {0};
    if (column->type != model->type || column->scale != model->scale)
        return refuse_file(self, "the type of", model->name, err);
    trm_status status = trm_units_match(first, model, own, column, err);
    if (status == TRM_OK)
        status = trm_axes_match(shift, first, own, err);
    if (status == TRM_OK)
        status = trm_grids_match(&doubts, first, &self->arrays, own, shift, err);
    if (status != TRM_OK)
        return status;
    for (size_t a = 0; a < first->schema.axes; a++)
        if (a != self->time &&
            (shift[a].differs || shift[a].is_doubted || doubts.places[a] == TRM_PLACES_DIFFER))
            return refuse_file(self, "the axis", first->schema.axis[a].name, err);
    if (user)
        trm_grid_doubts_warn(&doubts, user, first->file->path, own->file->path);
    return TRM_OK;
}

static trm_status open_file(trm_series *self, uint32_t file, trm_task *user, trm_err *err)
{
    const char *name = self->first.schema.column->name;
    trm_axis_shift shift[TRM_AXES_MAX] = {0};
    trm_status status = trm_format_file_open(&self->open, self->first.context, self->first.file + file, err);
    if (status != TRM_OK)
        return status;
    const trm_contents *contents = &self->open.contents;
    uint32_t variable = trm_find_variable(contents, (trm_field){.data = name, .len = strlen(name)}, 0);
    if (variable == TRM_NOT_FOUND || contents->variable[variable].unreadable || !self->open.module->bounds)
        return refuse_file(self, "having", name, err);
    status = trm_step_times_choose(&self->open, &variable, 1, err);
    if (status == TRM_OK && file)
        status = match_first(self, shift, user, err);
    if (status == TRM_OK && self->time != TRM_NO_AXIS && !self->file[file].time)
        status = keep_times(self, &self->file[file], &shift[self->time], err);
    return status;
}

trm_status trm_series_turn_to(trm_series *self, uint32_t file, trm_task *user, trm_err *err)
{
    assert(file < self->files);
    if (self->open.file == self->first.file + file)
        return TRM_OK;
    trm_format_file_close(&self->open);
    trm_status status = open_file(self, file, user, err);
    if (status != TRM_OK)
        trm_format_file_close(&self->open);
    return status;
}

static trm_status look_at(trm_series *self, uint32_t file, trm_task *user, trm_err *err)
{
    assert(self->time != TRM_NO_AXIS);
    trm_status status = self->file[file].time ? TRM_OK : trm_series_turn_to(self, file, user, err);
    assert(status != TRM_OK || self->file[file].time);
    return status;
}

/* Returns the last step that is not later, or 0. */
static uint64_t step_up_to(const trm_series_file *file, double time)
{
    return TRM_BISECT(i, 1, file->steps, file->time[i] <= time) - 1;
}

trm_status trm_series_find(trm_series *self, uint64_t *position, double time, double tolerance,
                           trm_task *user, trm_err *err)
{
    uint32_t low = 0, high = self->files;
    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;
        trm_status status = look_at(self, middle, user, err);
        if (status != TRM_OK)
            return status;
        if (*self->file[middle].time <= time + tolerance)
            low = middle;
        else
            high = middle;
    }
    trm_status status = look_at(self, low, user, err);
    if (status != TRM_OK)
        return status;
    uint64_t step = step_up_to(&self->file[low], time + tolerance);
    *position = TRM_NO_POSITION;
    if (trm_is_near_coordinate(self->file[low].time[step], time, tolerance))
        *position = (uint64_t)low << TRM_INDEX_BITS | step;
    return TRM_OK;
}

trm_status trm_series_check_order(trm_series *self, uint32_t begin, uint32_t end, trm_task *user,
                                  trm_err *err)
{
    for (uint32_t i = begin + !begin; i < end; i++) {
        const trm_series_file *before = &self->file[i - 1], *own = &self->file[i];
        const char *paths[] = {self->first.file[i - 1].path, self->first.file[i].path};
        trm_status status = look_at(self, i - 1, user, err);
        if (status == TRM_OK) /* even if it is known: its warnings may have gone to a failed attempt */
            status = trm_series_turn_to(self, i, user, err);
        if (status != TRM_OK)
            return status;
        assert(own->time);
        if (!(*before->time < *own->time))
            return trm_err_set(err, TRM_ETEXT,
                               "'%s' does not begin after '%s': give --beside one series in the order of "
                               "time, if need be as an @LIST",
                               paths[1], paths[0]);
        if (user && before->time[before->steps - 1] >= *own->time)
            trm_warning(user,
                        "'%s' and '%s' of --beside overlap in time, and only the second would be read there: "
                        "cut one of them [overlap]",
                        paths[0], paths[1]);
    }
    return TRM_OK;
}
