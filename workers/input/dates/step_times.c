/* See step_times.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/step_times.h"

#include "workers/input/columns/time_cast.h"
#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/typed_names.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct dated_memory {
    trm_whole_arrays arrays;
    double *middles[TRM_AXES_MAX];
    bool has_middles;
} dated_memory;

const char *trm_periods_parse(trm_periods *self, const char *list)
{
    *self = (trm_periods){0};
    while (*list) {
        list += *list == '/';
        trm_field name = {.data = list, .len = strcspn(list, ",")};
        list += name.len + strspn(list + name.len, ", ");
        trm_date_part part = trm_date_part_take(&name);
        if (!part)
            return "-p by takes time.year, time.season, time.month, time.day or time.hour: for other keys "
                   "use the job group";
        if (self->parts && (name.len != self->time.len || memcmp(name.data, self->time.data, name.len) != 0))
            return "-p by takes parts of one axis: for several use the job group";
        if (self->has[part])
            return "-p by names a part twice: name it once";
        self->time = (trm_string){name.data, name.len};
        self->has[part] = true;
        self->part[self->parts++] = part;
    }
    return NULL;
}

static uint32_t find_array(const trm_format_file *file, const char *name, size_t len)
{
    const char *owner = file->schema.column->name;
    uint32_t found =
        trm_find_beside(&file->contents, owner ? owner : "", (trm_field){.data = name, .len = len});
    return found < file->own_variables && !file->contents.variable[found].unreadable ? found : TRM_NOT_FOUND;
}

static bool is_along(const trm_axis *one, const trm_axis *axis)
{
    return one->size == axis->size && strcmp(one->name, axis->name) == 0;
}

size_t trm_periods_find(const trm_format_file *file, trm_periods *periods, uint32_t *variable)
{
    const trm_batch *schema = &file->schema;
    const char *list = file->context->periods;
    *variable = TRM_NOT_FOUND;
    if (trm_periods_parse(periods, list ? list : "") || !periods->parts || !schema->axes)
        return TRM_NO_AXIS;
    for (size_t a = 0; a < schema->axes; a++)
        if (schema->axis[a].has_coordinates &&
            trm_axis_is_called(&schema->axis[a], periods->time.data, periods->time.len))
            return a;
    *variable = find_array(file, periods->time.data, periods->time.len);
    for (size_t a = 0; a < schema->axes && *variable != TRM_NOT_FOUND; a++) {
        const trm_variable *array = &file->contents.variable[*variable];
        if (array->axes == 1 && is_along(array->axis, &schema->axis[a]))
            return a;
    }
    *variable = TRM_NOT_FOUND;
    return TRM_NO_AXIS;
}

static trm_status no_memory(const trm_format_file *file, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the times of input '%s'", file->file->path);
}

static bool are_bounds_of(const trm_batch *bounds, const trm_axis *axis)
{
    return bounds && bounds->axes == 2 && bounds->column->type == TRM_COLUMN_F64 &&
           is_along(bounds->axis, axis) && bounds->rows == 2 * axis->size;
}

/* Bounds may have units of their own. A step whose bounds are missing keeps its time. */
static void fill_middles(trm_step_middles *out, const trm_axis *axis, const trm_column *bounds,
                         const trm_time_units *units)
{
    trm_time_units own;
    bool converts = bounds->units && trm_time_units_parse(&own, bounds->units, units->calendar);
    for (uint64_t i = 0; i < axis->size; i++) {
        double begin = bounds->f64[2 * i], end = bounds->f64[2 * i + 1];
        if (converts) {
            begin = trm_time_convert(begin, &own, units);
            end = trm_time_convert(end, &own, units);
        }
        out->at[i] = isnan(begin + end) ? axis->at[i] : (begin + end) / 2;
        out->is_dated_at_end = begin < end && axis->at[i] >= end;
    }
}

trm_status trm_step_middles_read(trm_step_middles *out, const trm_format_file *file, size_t axis,
                                 trm_err *err)
{
    const trm_axis *steps = &file->schema.axis[axis];
    const trm_column times = trm_axis_as_column(steps);
    const char *name = trm_attribute(steps->attributes, "bounds");
    trm_time_units units;
    *out = (trm_step_middles){0};
    if (!name || !steps->at || !trm_column_time_units(&units, &times))
        return TRM_OK;
    trm_whole_arrays arrays = {0};
    const trm_batch *bounds;
    trm_status status =
        trm_whole_arrays_get(&arrays, &bounds, file, find_array(file, name, strlen(name)), err);
    if (status == TRM_OK && are_bounds_of(bounds, steps)) {
        out->at = calloc(steps->size + 1, sizeof *out->at);
        if (out->at)
            fill_middles(out, steps, bounds->column, &units);
        else
            status = no_memory(file, err);
    }
    trm_whole_arrays_close(&arrays);
    return status;
}

static void free_dated(void *memory)
{
    dated_memory *self = memory;
    trm_whole_arrays_close(&self->arrays);
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        free(self->middles[a]);
    free(self);
}

static trm_status take_auxiliary(trm_format_file *file, size_t a, uint32_t variable, trm_err *err)
{
    dated_memory *memory = file->dated_memory;
    trm_axis *axis = &file->dated[a];
    const trm_batch *times;
    trm_status status = trm_whole_arrays_get(&memory->arrays, &times, file, variable, err);
    if (status != TRM_OK)
        return status;
    if (!trm_column_time_units(&(trm_time_units){0}, times->column))
        return trm_err_set(
            err, TRM_ETEXT,
            "'%.80s' of input '%s' has no units such as 'days since 2000-01-01': use the job group",
            times->column->name, file->file->path);
    if (times->rows != axis->size)
        return no_memory(file, err);
    axis->at = times->column->f64;
    axis->label = NULL;
    axis->has_coordinates = true;
    axis->units = times->column->units;
    axis->attributes = times->column->attributes;
    axis->is_float32 = times->column->is_float32;
    file->dated_axes |= 1ull << a;
    return TRM_OK;
}

static trm_status take_middles(trm_format_file *file, size_t a, trm_err *err)
{
    dated_memory *memory = file->dated_memory;
    trm_step_middles found;
    trm_status status = trm_step_middles_read(&found, file, a, err);
    memory->middles[a] = found.at;
    if (!memory->middles[a])
        return status;
    memory->has_middles = true;
    file->dated[a].at = memory->middles[a];
    file->dated[a].is_float32 = false;
    file->dated_axes |= 1ull << a;
    return TRM_OK;
}

trm_status trm_step_times_choose(trm_format_file *file, const uint32_t *variables, size_t count, trm_err *err)
{
    trm_status status = trm_format_file_choose(file, variables, count, err);
    if (status != TRM_OK || !file->schema.axes)
        return status;
    uint32_t auxiliary;
    size_t along = trm_periods_find(file, &(trm_periods){0}, &auxiliary);
    bool by_middle = file->context->spec->dates.by_middle;
    if (auxiliary == TRM_NOT_FOUND && !by_middle)
        return TRM_OK;
    file->dated_memory = calloc(1, sizeof(dated_memory));
    if (!file->dated_memory)
        return no_memory(file, err);
    file->free_dated = free_dated;
    file->schema.axis = memcpy(file->dated, file->schema.axis, file->schema.axes * sizeof *file->dated);
    if (auxiliary != TRM_NOT_FOUND)
        status = take_auxiliary(file, along, auxiliary, err);
    for (size_t a = 0; by_middle && a < file->schema.axes && status == TRM_OK; a++)
        status = take_middles(file, a, err);
    return status;
}

trm_status trm_step_times_check(const trm_format_file *file, uint64_t tested_axes, trm_err *err)
{
    const dated_memory *memory = file->dated_memory;
    uint32_t auxiliary;
    if (!memory)
        return TRM_OK;
    if (file->context->spec->dates.by_middle && !memory->has_middles && file->pieces)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' has no axis of time with bounds: leave out --dates middle",
                           file->file->path);
    size_t along = trm_periods_find(file, &(trm_periods){0}, &auxiliary);
    if (auxiliary == TRM_NOT_FOUND || !(tested_axes >> along & 1))
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "-p by gives the axis '%.80s' the times of '%.80s': name those in --where too",
                       file->dated[along].name, file->contents.variable[auxiliary].name);
}
