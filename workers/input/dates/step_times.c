/* See step_times.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/step_times.h"

#include "workers/input/dates/steps.h"
#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/typed_names.h"

#include <stdlib.h>
#include <string.h>

typedef struct dated_column {
    trm_steps steps;
    trm_writer values; /* of a batch */
} dated_column;

typedef struct redated {
    trm_redating calls;
    bool has_middles;
    trm_axis axis[TRM_AXES_MAX];
    trm_steps of_axis[TRM_AXES_MAX];
    uint64_t changed_axes;
    trm_column *column; /* of the schema, then of the batch */
    size_t count;
    dated_column of_column[];
} redated;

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
    uint32_t array = trm_steps_find_array(file, periods->time.data, periods->time.len);
    size_t along = trm_steps_axis_of(file, array);
    if (along != TRM_NO_AXIS)
        *variable = array;
    return along;
}

static trm_status no_memory(const trm_format_file *file, trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the times of input '%s'", file->file->path);
}

static void destroy(trm_redating *calls)
{
    redated *self = (redated *)calls;
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        trm_steps_close(&self->of_axis[a]);
    for (size_t i = 0; i < self->count; i++) {
        trm_steps_close(&self->of_column[i].steps);
        trm_writer_close(&self->of_column[i].values);
    }
    free(self->column);
    free(self);
}

static bool spread_middles(dated_column *self, trm_column *out, const trm_batch *box)
{
    const size_t along = self->steps.along;
    const trm_axis *axis = along == TRM_NO_AXIS ? &(const trm_axis){.count = 1} : &box->axis[along];
    uint64_t repeats = 1;
    for (size_t a = 0; a < box->axes; a++)
        repeats *= a > along ? box->axis[a].count : 1;
    trm_writer_reset(&self->values);
    double *values = (void *)trm_writer_extend(&self->values, box->rows * sizeof *values);
    for (size_t row = 0; values && row < box->rows; row++)
        values[row] = self->steps.middle[axis->first + row / repeats % axis->count];
    out->type = TRM_COLUMN_F64;
    out->f64 = values;
    return values;
}

static bool redate(trm_redating *calls, trm_batch *box, trm_axis *axes)
{
    redated *self = (redated *)calls;
    trm_column *column = memcpy(self->column + self->count, box->column, self->count * sizeof *column);
    box->column = column;
    for (size_t a = 0; a < box->axes; a++)
        if (self->changed_axes >> a & 1)
            axes[a].at = self->axis[a].at + axes[a].first;
    for (size_t i = 0; i < self->count; i++)
        if (self->of_column[i].steps.middle && !spread_middles(&self->of_column[i], &column[i], box))
            return false;
    return true;
}

/* `auxiliary` names the array that has its times, or is NULL. */
static trm_status take_axis(redated *self, const trm_format_file *file, size_t a, const char *auxiliary,
                            trm_err *err)
{
    trm_steps *steps = &self->of_axis[a];
    trm_status status = trm_steps_read(steps, file, auxiliary, a, err);
    if (status == TRM_OK && auxiliary && !steps->times.at)
        return trm_err_set(
            err, TRM_ETEXT,
            "'%.80s' of input '%s' has no units such as 'days since 2000-01-01': use the job group",
            auxiliary, file->file->path);
    if (!steps->times.at)
        return status;
    self->axis[a] = steps->times;
    self->changed_axes |= 1ull << a;
    if (steps->middle && file->context->spec->dates.by_middle) {
        self->axis[a].at = steps->middle;
        self->axis[a].is_float32 = false;
        self->has_middles = true;
    }
    return status;
}

static trm_status take_column(redated *self, const trm_format_file *file, size_t i, trm_err *err)
{
    trm_column *column = &self->column[i];
    if (!column->name || !trm_column_time_units(&(trm_time_units){0}, column))
        return TRM_OK;
    trm_status status = trm_steps_read(&self->of_column[i].steps, file, column->name, TRM_NO_AXIS, err);
    if (self->of_column[i].steps.middle) {
        column->type = TRM_COLUMN_F64;
        column->is_float32 = false;
        self->has_middles = true;
    }
    return status;
}

/* Gives the schema copies of its axes and columns. Returns NULL if out of memory. */
static redated *attach(trm_format_file *file)
{
    trm_batch *schema = &file->schema;
    redated *self = calloc(1, sizeof *self + schema->count * sizeof *self->of_column);
    if (!self)
        return NULL;
    self->calls = (trm_redating){redate, destroy};
    self->count = schema->count;
    file->redating = &self->calls;
    self->column = calloc(2 * self->count, sizeof *self->column);
    if (!self->column)
        return NULL;
    schema->column = memcpy(self->column, schema->column, self->count * sizeof *self->column);
    schema->axis = memcpy(self->axis, schema->axis, schema->axes * sizeof *self->axis);
    return self;
}

trm_status trm_step_times_choose(trm_format_file *file, const uint32_t *variables, size_t count, trm_err *err)
{
    trm_status status = trm_format_file_choose(file, variables, count, err);
    if (status != TRM_OK || !file->schema.axes)
        return status;
    uint32_t auxiliary;
    size_t along = trm_periods_find(file, &(trm_periods){0}, &auxiliary);
    const char *name = auxiliary == TRM_NOT_FOUND ? NULL : file->contents.variable[auxiliary].name;
    bool by_middle = file->context->spec->dates.by_middle;
    if (!name && !by_middle)
        return TRM_OK;
    redated *self = attach(file);
    if (!self)
        return no_memory(file, err);
    for (size_t a = 0; a < file->schema.axes && status == TRM_OK; a++)
        status = take_axis(self, file, a, a == along ? name : NULL, err);
    for (size_t i = 0; by_middle && i < count && status == TRM_OK; i++)
        status = take_column(self, file, i, err);
    return status;
}

trm_status trm_step_times_check(const trm_format_file *file, uint64_t tested_axes, trm_err *err)
{
    const redated *memory = (const redated *)file->redating;
    uint32_t auxiliary;
    if (!memory)
        return TRM_OK;
    if (file->context->spec->dates.by_middle && !memory->has_middles && file->pieces)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' has no axis of time with bounds, and the job reads no such variable: "
                           "leave out --dates middle",
                           file->file->path);
    size_t along = trm_periods_find(file, &(trm_periods){0}, &auxiliary);
    if (auxiliary == TRM_NOT_FOUND || !(tested_axes >> along & 1))
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "-p by gives the axis '%.80s' the times of '%.80s': name those in --where too",
                       file->schema.axis[along].name, file->contents.variable[auxiliary].name);
}
