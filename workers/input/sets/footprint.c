/* See footprint.h. */
#include "workers/input/sets/footprint.h"

#include "runtime/base/crc32c.h"

#include <math.h>
#include <stdlib.h>

/* The first extents. Files at other places may have any times, so those come second. */
enum { OF_PLACES, OF_STEPS, OF_OTHERS };

static void add_extent(trm_footprint *self, trm_limits extent)
{
    if (self->extents < TRM_EXTENTS_MAX)
        self->extent[self->extents++] = extent;
}

static double grain_of(const char *units, const char *const *attributes)
{
    trm_time_units parsed;
    if (!units ||
        !trm_time_units_parse(&parsed, units, trm_calendar_named(trm_attribute(attributes, "calendar"))))
        return 0;
    return trm_time_grain(&parsed);
}

/* Makes equal times equal numbers. */
typedef struct scale {
    trm_axis_shift shift;
    double grain;
} scale;

static double scaled(double time, const scale *by)
{
    if (by->shift.converts && isfinite(time))
        time = trm_time_convert(time, &by->shift.from, &by->shift.to);
    return by->grain > 0 ? rint(time / by->grain) : time;
}

static trm_limits scaled_extent(trm_limits extent, const scale *by)
{
    return (trm_limits){scaled(extent.low, by), scaled(extent.high, by)};
}

static void put_step(trm_footprint *self, double step)
{
    if (!isnan(step))
        TRM_PUSH(&self->steps, step);
}

/* ---- Axes ---- */

/* Labels and indexes have no order, so they are one point. */
static trm_limits extent_along(const trm_axis *axis)
{
    if (axis->at)
        return trm_extent_of(axis->at, axis->size);
    uint32_t digest = (uint32_t)axis->size;
    for (uint64_t i = 0; axis->label && i < axis->size; i++)
        digest = trm_crc32c(digest + 1, axis->label[i].data, axis->label[i].len);
    return (trm_limits){digest, digest};
}

static size_t find_time_axis(const trm_batch *schema)
{
    for (size_t a = 0; a < schema->axes; a++)
        if (schema->axis[a].has_coordinates && trm_is_time(schema->axis[a].name, schema->axis[a].units))
            return a;
    return TRM_NO_AXIS;
}

static void take_axis_steps(trm_footprint *self, const trm_typed_file *file, const trm_typed_file *first,
                            size_t a)
{
    const trm_axis *left = &file->schema.axis[a];
    const scale by = {.grain = grain_of(left->units, left->attributes)};
    self->along = first->schema.axis[a].name;
    self->extent[OF_STEPS] = scaled_extent(extent_along(&file->whole[a]), &by);
    for (uint64_t i = 0; left->at && i < left->size; i++)
        put_step(self, scaled(left->at[i], &by));
    for (uint64_t i = 0; left->label && i < left->size; i++)
        put_step(self, (double)i);
    self->is_too_long = left->size && !left->at && !left->label;
}

/* ---- Times that are no axis ---- */

static trm_status read_uncut(const trm_batch **out, trm_typed_file *file, trm_field name, trm_err *err)
{
    uint32_t variable = trm_find_beside(&file->raw.contents, file->raw.schema.column->name, name);
    return trm_whole_arrays_get(file->filter ? &file->uncut : &file->arrays, out, &file->raw, variable, err);
}

/* Observations in different files may well share a time, so only an axis of steps counts. */
static bool may_be_steps(const trm_format_file *first, trm_field name)
{
    uint32_t index = trm_find_beside(&first->contents, first->schema.column->name, name);
    if (index == TRM_NOT_FOUND)
        return false;
    const trm_variable *array = &first->contents.variable[index];
    if (array->axes != 1 || !first->schema.axes)
        return !array->axes;
    trm_axis axis = *first->schema.axis;
    if (!axis.units && !trm_is_time(axis.name, NULL)) /* NEMO's time_counter may be 0 in every file */
        axis.has_coordinates = false;
    return trm_counts_steps(&axis) && strcmp(array->axis->name, axis.name) == 0;
}

/* Whether the array may give the times of a first axis whose coordinates are no times. */
static bool may_date_numbers(const trm_format_file *first, trm_field name)
{
    uint32_t index = trm_find_beside(&first->contents, first->schema.column->name, name);
    if (index == TRM_NOT_FOUND || !first->schema.axes)
        return false;
    const trm_variable *array = &first->contents.variable[index];
    const trm_axis *axis = first->schema.axis;
    if (array->axes != 1 || trm_is_coordinate(array) || strcmp(array->axis->name, axis->name) != 0)
        return false;
    return axis->has_coordinates && !trm_is_time("", axis->units);
}

static void take_array_steps(trm_footprint *self, const trm_typed_file *file, const trm_batch *times,
                             const scale *by)
{
    TRM_VEC_RESET(&self->steps);
    self->is_auxiliary = true;
    for (size_t i = 0; i < times->rows; i++) {
        double time = times->column->f64[i];
        if (file->filter && times->axes &&
            !trm_axis_cut_count(file->filter->cut, &(trm_axis){.first = i, .count = 1}))
            continue;
        put_step(self, scaled(time, by));
    }
}

static bool counts_again(const trm_axis *own, const trm_axis *first)
{
    return !own->at || trm_extents_meet(extent_along(own), extent_along(first));
}

static trm_status take_time(trm_footprint *self, trm_typed_file *file, trm_typed_file *first, trm_field name,
                            bool are_steps, trm_err *err)
{
    const trm_batch *model, *times;
    trm_status status = read_uncut(&model, first, name, err);
    if (status != TRM_OK || !model || !trm_is_time(model->column->name, model->column->units))
        return status;
    status = read_uncut(&times, file, name, err);
    if (status != TRM_OK || !times || times->column->type != TRM_COLUMN_F64)
        return status;
    scale by = {.grain = grain_of(model->column->units, model->column->attributes)};
    trm_err ignored;
    if (trm_times_match(&by.shift, &first->raw, model->column, &file->raw, times->column, &ignored) != TRM_OK)
        return TRM_OK;
    trm_limits extent = scaled_extent(trm_extent_of(times->column->f64, times->rows), &by);
    if (!are_steps) {
        self->time = model->column->name;
        self->times = extent;
        return TRM_OK;
    }
    add_extent(self, extent);
    if (self->along && (!model->axes || !self->is_auxiliary))
        return TRM_OK;
    self->along = model->column->name;
    if (model->axes) {
        self->counter = first->schema.axis->name;
        self->counts_again = counts_again(file->whole, first->whole);
    }
    take_array_steps(self, file, times, &by);
    return TRM_OK;
}

static trm_status take_times(trm_footprint *self, trm_typed_file *file, trm_typed_file *first, trm_err *err)
{
    const char *at = trm_attribute(first->raw.schema.column->attributes, "coordinates");
    trm_status status = TRM_OK;
    while (at && *at && status == TRM_OK) {
        trm_field name = trm_next_name(&at);
        bool are_steps = may_be_steps(&first->raw, name);
        if (are_steps || may_date_numbers(&first->raw, name))
            status = take_time(self, file, first, name, are_steps, err);
    }
    return status;
}

/* ---- Footprints ---- */

static int compare_steps(const void *one, const void *other)
{
    double a = *(const double *)one, b = *(const double *)other;
    return (a > b) - (a < b);
}

static void sort_steps(trm_footprint *self)
{
    double *step = self->steps.at;
    size_t count = self->steps.count, sorted = 1;
    while (sorted < count && step[sorted - 1] <= step[sorted])
        sorted++;
    if (sorted < count)
        qsort(step, count, sizeof *step, compare_steps);
}

trm_status trm_footprint_take(trm_footprint *self, trm_typed_file *file, trm_typed_file *first, trm_err *err)
{
    const trm_batch *schema = &file->schema;
    size_t time = find_time_axis(schema);
    TRM_VEC_RESET(&self->steps);
    *self = (trm_footprint){.extents = OF_OTHERS, .steps = self->steps};
    if (time != TRM_NO_AXIS)
        take_axis_steps(self, file, first, time);
    trm_status status = take_times(self, file, first, err);
    if (status != TRM_OK)
        return status;
    bool counts_labels = schema->axes && schema->axis->label && file->raw.context->periods;
    if (!self->along && schema->axes && (schema->axis->has_coordinates || counts_labels))
        take_axis_steps(self, file, first, 0);
    for (size_t a = 0; a < schema->axes; a++) {
        self->is_cut_off |= !schema->axis[a].size;
        if (a != time && (a || !self->counter))
            add_extent(self, extent_along(&file->whole[a]));
    }
    if (file->doubts.differing || file->doubts.places[0] == TRM_PLACES_DIFFER) {
        double unique = (double)(file->raw.file - file->raw.context->plan->files) + 1;
        self->extent[OF_PLACES] = (trm_limits){unique, unique};
    }
    if (self->steps.failed)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the steps of input '%s'", schema->path);
    sort_steps(self);
    self->file = file->raw.file;
    return TRM_OK;
}

void trm_footprint_close(trm_footprint *self)
{
    TRM_VEC_CLOSE(&self->steps);
    *self = (trm_footprint){0};
}

bool trm_footprint_precedes(const trm_footprint *one, const trm_footprint *other)
{
    for (size_t i = 0; one->extents == other->extents && i < one->extents; i++) {
        trm_limits before = one->extent[i], after = other->extent[i];
        if (before.low != after.low || before.high != after.high)
            return before.low <= before.high && before.high < after.low && after.low <= after.high;
    }
    return false;
}

bool trm_footprint_restarts(const trm_footprint *one, const trm_footprint *other)
{
    return one->time && other->time && !trm_extents_meet(one->times, other->times);
}

uint64_t trm_footprint_shared(const trm_footprint *one, const trm_footprint *other)
{
    if (one->is_cut_off || other->is_cut_off || one->extents != other->extents)
        return 0;
    for (size_t i = 0; i < one->extents; i++)
        if (!trm_extents_meet(one->extent[i], other->extent[i]))
            return 0;
    const double *left = one->steps.at, *right = other->steps.at;
    uint64_t shared = 0;
    size_t i = 0, k = 0;
    while (i < one->steps.count && k < other->steps.count) {
        int order = compare_steps(&left[i], &right[k]);
        shared += order == 0;
        i += order <= 0;
        k += order >= 0;
    }
    return shared;
}
