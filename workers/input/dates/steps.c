/* See steps.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/steps.h"

#include "workers/input/columns/time_cast.h"
#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/typed_names.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

uint32_t trm_steps_find_array(const trm_format_file *file, const char *name, size_t len)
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

/* Bounds may have units of their own. A step whose bounds are missing keeps its time. */
static void fill_middles(trm_steps *out, const trm_column *bounds, const trm_time_units *units)
{
    const trm_axis *axis = &out->times;
    trm_time_units own;
    bool converts = bounds->units && trm_time_units_parse(&own, bounds->units, units->calendar);
    for (uint64_t i = 0; i < axis->size; i++) {
        double begin = bounds->f64[2 * i], end = bounds->f64[2 * i + 1];
        if (converts) {
            begin = trm_time_convert(begin, &own, units);
            end = trm_time_convert(end, &own, units);
        }
        out->middle[i] = isnan(begin + end) ? axis->at[i] : (begin + end) / 2;
        out->is_dated_at_end = begin < end && axis->at[i] >= end;
    }
}

size_t trm_steps_axis_of(const trm_format_file *file, uint32_t variable)
{
    for (size_t a = 0; a < file->schema.axes && variable != TRM_NOT_FOUND; a++) {
        const trm_variable *array = &file->contents.variable[variable];
        if (array->axes == 1 && is_along(array->axis, &file->schema.axis[a]))
            return a;
    }
    return TRM_NO_AXIS;
}

static trm_status read_auxiliary(trm_steps *self, const trm_format_file *file, const char *name, trm_err *err)
{
    uint32_t variable = trm_steps_find_array(file, name, strlen(name));
    self->along = trm_steps_axis_of(file, variable);
    if (variable == TRM_NOT_FOUND || (self->along == TRM_NO_AXIS && file->contents.variable[variable].axes))
        return TRM_OK;
    const trm_batch *array;
    trm_status status = trm_whole_arrays_get(&self->memory, &array, file, variable, err);
    if (status != TRM_OK || array->column->type != TRM_COLUMN_F64)
        return status;
    const trm_column *times = array->column;
    self->times = (trm_axis){.name = array->axes ? array->axis->name : "",
                             .size = array->rows,
                             .count = array->rows,
                             .at = times->f64,
                             .has_coordinates = true,
                             .units = times->units,
                             .attributes = times->attributes,
                             .is_float32 = times->is_float32};
    return TRM_OK;
}

static trm_status read_middles(trm_steps *self, const trm_format_file *file, const trm_time_units *units,
                               trm_err *err)
{
    const char *name = trm_attribute(self->times.attributes, "bounds");
    const trm_batch *bounds = NULL;
    trm_status status = TRM_OK;
    if (name)
        status = trm_whole_arrays_get(&self->memory, &bounds, file,
                                      trm_steps_find_array(file, name, strlen(name)), err);
    if (!bounds || !bounds->axes || bounds->column->type != TRM_COLUMN_F64 ||
        bounds->rows != 2 * self->times.size)
        return status;
    if (self->along != TRM_NO_AXIS && !is_along(bounds->axis, &self->times))
        return status;
    self->middle = calloc(self->times.size + 1, sizeof *self->middle);
    if (!self->middle)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the times of input '%s'", file->file->path);
    fill_middles(self, bounds->column, units);
    return TRM_OK;
}

trm_status trm_steps_read(trm_steps *self, const trm_format_file *file, const char *name, size_t axis,
                          trm_err *err)
{
    trm_status status = TRM_OK;
    trm_time_units units;
    self->along = axis;
    if (name)
        status = read_auxiliary(self, file, name, err);
    else
        self->times = file->schema.axis[axis];
    const trm_column times = trm_axis_as_column(&self->times);
    if (!trm_column_time_units(&units, &times))
        self->times.at = NULL;
    return self->times.at ? read_middles(self, file, &units, err) : status;
}

void trm_steps_close(trm_steps *self)
{
    trm_whole_arrays_close(&self->memory);
    free(self->middle);
    *self = (trm_steps){0};
}
