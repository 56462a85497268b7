/* See beside_match.h. */
#include "config.h"

#include "workers/input/sets/beside_match.h"

#include "workers/input/typed/typed_names.h"

#include <assert.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define TURN_DEGREES 360.0
#define VALUE_BYTES 100u

static trm_status refuse(const trm_beside_match *self, const char *what, const char *name, trm_err *err)
{
    return trm_err_set(err, TRM_ETEXT,
                       "'%s' of --beside does not fit input '%s': %s '%.80s' differs; give files of that "
                       "input's grid and times",
                       self->series->first.file->path, self->input->file->path, what, name);
}

/* ---- Axes ---- */

static int compare_labels(trm_string one, trm_string other)
{
    if (one.len != other.len)
        return one.len < other.len ? -1 : 1;
    return memcmp(one.data, other.data, one.len);
}

static int compare_indexes(const void *one, const void *other, void *context)
{
    const trm_axis *axis = context;
    uint32_t i = *(const uint32_t *)one, k = *(const uint32_t *)other;
    if (axis->label)
        return compare_labels(axis->label[i], axis->label[k]);
    if (isnan(axis->at[i]) || isnan(axis->at[k]))
        return !isnan(axis->at[k]) - !isnan(axis->at[i]);
    return (axis->at[i] > axis->at[k]) - (axis->at[i] < axis->at[k]);
}

static bool sort_axis(trm_series *series, size_t a)
{
    trm_axis axis = series->first.schema.axis[a];
    if (series->order[a])
        return true;
    uint32_t *order = series->order[a] = calloc(axis.size + 1, sizeof *order);
    if (!order)
        return false;
    for (uint32_t i = 0; i < axis.size; i++)
        order[i] = i;
    qsort_r(order, axis.size, sizeof *order, compare_indexes, &axis);
    return true;
}

/* An index of the input, in the terms of the series. */
typedef struct target {
    trm_string label;
    double at, tolerance;
} target;

static target target_of(const trm_beside_match *self, size_t a, uint64_t index)
{
    const trm_axis_shift *shift = &self->pair[a].shift;
    const trm_axis *axis = &self->input->schema.axis[self->pair[a].along];
    bool as_float32 = axis->is_float32 || self->series->first.schema.axis[a].is_float32;
    if (axis->label)
        return (target){.label = axis->label[index]};
    target made = {.label = {"", 0}, .at = axis->at[index]};
    if (trm_is_time(axis->name, axis->units))
        made.tolerance = fmax(trm_time_tolerance(axis, index, as_float32), trm_time_grain(&shift->from));
    else
        made.tolerance =
            fmax(trm_coordinate_tolerance(axis, index), as_float32 * fabs(made.at) * FLT_EPSILON / 2);
    if (shift->converts) {
        made.at = trm_time_convert(made.at, &shift->from, &shift->to);
        made.tolerance =
            made.tolerance * shift->from.unit_ns / shift->to.unit_ns + fabs(made.at) * DBL_EPSILON;
    }
    return made;
}

static int compare_with(const trm_axis *axis, uint64_t index, const target *wanted)
{
    if (axis->label)
        return compare_labels(axis->label[index], wanted->label);
    if (trm_is_same_coordinate(axis->at[index], wanted->at, false) ||
        trm_is_near_coordinate(axis->at[index], wanted->at, wanted->tolerance))
        return 0;
    return axis->at[index] < wanted->at ? -1 : 1;
}

/* Returns a place in `order`. A coordinate that occurs twice is not found. */
static uint64_t search(const trm_axis *axis, const uint32_t *order, target wanted)
{
    uint64_t low = TRM_BISECT(i, 0, axis->size, compare_with(axis, order[i], &wanted) < 0);
    if (low == axis->size || compare_with(axis, order[low], &wanted) != 0)
        return TRM_NO_POSITION;
    if (low + 1 < axis->size && compare_with(axis, order[low + 1], &wanted) == 0)
        return TRM_NO_POSITION;
    return low;
}

static bool is_same_axis(const trm_beside_match *self, size_t a)
{
    const trm_axis *own = &self->series->first.schema.axis[a];
    bool same = a != self->series->time && own->size == self->input->schema.axis[self->pair[a].along].size;
    for (uint64_t i = 0; same && i < own->size; i++) {
        target wanted = target_of(self, a, i);
        same = compare_with(own, i, &wanted) == 0;
    }
    return same;
}

/* The areas or means of a finer grid are not the input's. A series' steps are noted as they are found. */
static void note_gaps(trm_beside_match *self, const trm_axis *axis, const uint64_t *position)
{
    uint64_t low = UINT64_MAX, high = 0;
    for (uint64_t i = 0; axis->at && i < axis->size; i++) {
        if (position[i] < low)
            low = position[i];
        if (position[i] > high && position[i] != TRM_NO_POSITION)
            high = position[i];
    }
    if (low < high && high - low >= axis->size)
        self->finer = axis->name;
}

/* Masks and heights often have an axis of time with one step. */
static bool is_fixed_along(const trm_series *series, size_t a)
{
    const trm_axis *axis = &series->first.schema.axis[a];
    return series->files == 1 && axis->size == 1 &&
           (trm_is_time(axis->name, axis->units) || trm_counts_steps(axis));
}

static trm_status repeat_step(trm_beside_match *self, trm_axis_pair *pair, const trm_axis *axis, trm_err *err)
{
    self->repeated = axis->name;
    pair->is_verified = true;
    pair->position = calloc(axis->size, sizeof *pair->position);
    return pair->position ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for the steps of --beside");
}

static trm_status pair_axis(trm_beside_match *self, size_t a, trm_err *err)
{
    trm_series *series = self->series;
    trm_axis_pair *pair = &self->pair[a];
    const trm_axis *own = &series->first.schema.axis[a], *axis = &self->input->schema.axis[pair->along];
    pair->is_verified = (own->at && axis->at) || (own->label && axis->label) || !axis->size;
    if (!axis->size)
        return TRM_OK;
    if (!pair->is_verified && a == series->time)
        return refuse(self, "the kind of axis", own->name, err);
    if (!pair->is_verified && axis->size > 1 && is_fixed_along(series, a))
        return repeat_step(self, pair, axis, err);
    if (!pair->is_verified)
        return own->size == axis->size ? TRM_OK : refuse(self, "the size of axis", own->name, err);
    trm_status status = trm_axis_units_match(&pair->shift, &series->first, own, self->input, axis, err);
    if (status == TRM_ETEXT && is_fixed_along(series, a)) /* its calendar means nothing */
        return repeat_step(self, pair, axis, err);
    if (status != TRM_OK || is_same_axis(self, a))
        return status;
    pair->position = calloc(axis->size, sizeof *pair->position);
    if (!pair->position || !sort_axis(series, a))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the coordinates of '%s'",
                           series->first.file->path);
    for (uint64_t i = 0; i < axis->size; i++)
        pair->position[i] =
            a == series->time ? TRM_NO_POSITION : search(own, series->order[a], target_of(self, a, i));
    note_gaps(self, axis, pair->position);
    for (uint64_t i = 0; i < axis->size; i++)
        if (pair->position[i] != TRM_NO_POSITION)
            pair->position[i] = series->order[a][pair->position[i]];
    return TRM_OK;
}

/* ---- Auxiliary coordinates ---- */

static size_t find_axis(const trm_batch *array, const char *name)
{
    for (size_t a = 0; a < array->axes; a++)
        if (strcmp(array->axis[a].name, name) == 0)
            return a;
    return TRM_NO_AXIS;
}

/* One coordinate in both files. The arrays go by the axes of the input's. */
typedef struct twins {
    const trm_batch *input, *own;
    trm_axis_pair *pair[TRM_AXES_MAX];
    uint64_t stride[TRM_AXES_MAX]; /* in `own` */
    trm_axis_shift shift;
    bool is_time, is_angle;
} twins;

/* Returns false if they cannot be compared. */
static bool align(twins *both, trm_beside_match *self)
{
    const trm_batch *input = both->input, *own = both->own, *schema = &self->series->first.schema;
    if (!input->rows || !own->rows || input->axes != own->axes || input->column->type != own->column->type)
        return false;
    for (size_t a = 0; a < input->axes; a++) {
        size_t in_own = find_axis(own, input->axis[a].name), paired = find_axis(schema, input->axis[a].name);
        if (in_own == TRM_NO_AXIS || paired == TRM_NO_AXIS || paired == self->series->time ||
            find_axis(input, input->axis[a].name) != a)
            return false;
        both->pair[a] = &self->pair[paired];
        if (own->axis[in_own].size != schema->axis[paired].size ||
            input->axis[a].size != self->input->schema.axis[both->pair[a]->along].size)
            return false;
        both->stride[a] = 1;
        while (++in_own < own->axes)
            both->stride[a] *= own->axis[in_own].size;
    }
    return true;
}

/* A model may leave out the coordinates of land in some of its files, so NaN agrees with all. */
static bool agree_at(const twins *both, uint64_t row)
{
    const trm_column *input = both->input->column, *own = both->own->column;
    uint64_t at = 0, rest = row;
    for (size_t a = both->input->axes; a-- > 0; rest /= both->input->axis[a].size) {
        uint64_t position = trm_position_of(both->pair[a], rest % both->input->axis[a].size);
        if (position == TRM_NO_POSITION)
            return true;
        at += position * both->stride[a];
    }
    if (own->type == TRM_COLUMN_TEXT)
        return trm_is_same_label(input->text[row], own->text[at]);
    double one = input->f64[row], other = own->f64[at];
    if (both->shift.converts)
        one = trm_time_convert(one, &both->shift.from, &both->shift.to);
    if (one == other || isnan(one) || isnan(other))
        return true;
    if (both->is_angle)
        return fabs(remainder(one - other, TURN_DEGREES)) <= TURN_DEGREES * FLT_EPSILON;
    return trm_is_near_coordinate(one, other, fabs(one) * (both->is_time ? TRM_ROUND_OFF : FLT_EPSILON));
}

static trm_status compare_twins(trm_beside_match *self, twins *both, trm_err *err)
{
    const trm_column *own = both->own->column;
    both->is_time = trm_is_time(own->name, own->units);
    both->is_angle = own->units && strstr(own->units, "degree");
    if (!align(both, self) || (!both->own->axes && !both->is_time)) /* wind and heat have other heights */
        return TRM_OK;
    trm_status status = TRM_OK;
    if (both->is_time)
        status =
            trm_times_match(&both->shift, &self->series->first, own, self->input, both->input->column, err);
    for (uint64_t row = 0; row < both->input->rows && status == TRM_OK; row++)
        if (!agree_at(both, row))
            status = refuse(self, "the coordinate", own->name, err);
    for (size_t a = 0; a < both->input->axes; a++)
        both->pair[a]->is_verified |= both->is_time || !trm_counts_steps(&both->input->axis[a]);
    return status;
}

static trm_status compare_coordinates(trm_beside_match *self, trm_whole_arrays *arrays, trm_err *err)
{
    const trm_format_file *input = self->input, *own = &self->series->first;
    const char *at = trm_attribute(own->schema.column->attributes, "coordinates");
    trm_status status = TRM_OK;
    if (!at)
        at = trm_attribute(input->schema.column->attributes, "coordinates");
    while (at && *at && status == TRM_OK) {
        trm_field name = trm_next_name(&at);
        twins both = {0};
        uint32_t variable = trm_find_beside(&input->contents, input->schema.column->name, name);
        if (variable >= input->own_variables || trm_is_coordinate(&input->contents.variable[variable]))
            continue;
        status = trm_whole_arrays_get(&self->series->arrays, &both.own, own,
                                      trm_find_beside(&own->contents, own->schema.column->name, name), err);
        if (status == TRM_OK && both.own)
            status = trm_whole_arrays_get(arrays, &both.input, input, variable, err);
        if (status == TRM_OK && both.own && both.input)
            status = compare_twins(self, &both, err);
    }
    return status;
}

static trm_status compare_grids(trm_beside_match *self, trm_err *err)
{
    trm_whole_arrays of_input = {0};
    const trm_format_file *const files[] = {self->input, &self->series->first};
    trm_whole_arrays *const arrays[] = {&of_input, &self->series->arrays};
    trm_status status = compare_coordinates(self, &of_input, err);
    if (status == TRM_OK)
        status = trm_grid_mappings_match(files, arrays, err);
    trm_whole_arrays_close(&of_input);
    return status;
}

/* ---- Both ---- */

trm_status trm_beside_match_init(trm_beside_match *self, trm_series *series, const trm_format_file *input,
                                 trm_err *err)
{
    const trm_batch *own = &series->first.schema;
    trm_status status = TRM_OK;
    self->series = series;
    self->input = input;
    for (size_t a = 0; a < own->axes && status == TRM_OK; a++) {
        size_t along = a; /* an axis may occur twice */
        if (a >= input->schema.axes || strcmp(input->schema.axis[a].name, own->axis[a].name) != 0)
            along = find_axis(&input->schema, own->axis[a].name);
        assert(along != TRM_NO_AXIS);
        self->pair[a].along = along;
        status = pair_axis(self, a, err);
    }
    return status == TRM_OK ? compare_grids(self, err) : status;
}

void trm_beside_match_close(trm_beside_match *self)
{
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        free(self->pair[a].position);
}

static trm_status refuse_index(const trm_beside_match *self, const trm_axis *axis, uint64_t index,
                               trm_err *err)
{
    char value[VALUE_BYTES];
    trm_time_units units;
    trm_date date;
    trm_calendar calendar = trm_calendar_named(trm_attribute(axis->attributes, "calendar"));
    if (axis->label)
        snprintf(value, sizeof value, "%.*s", (int)axis->label[index].len, axis->label[index].data);
    else if (axis->units && trm_time_units_parse(&units, axis->units, calendar) &&
             trm_time_date(&date, axis->at[index], &units))
        snprintf(value, sizeof value, "%04" PRId64 "-%02" PRId64 "-%02" PRId64 "T%02d:%02d:%02d", date.year,
                 date.month, date.day, (int)date.second / 3600, (int)date.second / 60 % 60,
                 (int)date.second % 60);
    else
        trm_write_f64(value, axis->at[index]);
    return trm_err_set(err, TRM_ETEXT,
                       "'%.80s' of --beside has no single cell at %.80s=%s, unlike input '%s': give files "
                       "that cover the input, in the order of time, or cut it with --where",
                       self->series->first.schema.column->name, axis->name, value, self->input->file->path);
}

static trm_status find_step(trm_beside_match *self, size_t a, uint64_t index, trm_task *user, trm_err *err)
{
    uint64_t *position = self->pair[a].position;
    target wanted = target_of(self, a, index);
    trm_status status =
        trm_series_find(self->series, &position[index], wanted.at, wanted.tolerance, user, err);
    if (index && position[index - 1] != TRM_NO_POSITION && position[index] % (1ull << TRM_INDEX_BITS) &&
        position[index] > position[index - 1] + 1)
        self->finer = self->series->first.schema.axis[a].name;
    return status;
}

static void warn(const trm_beside_match *self, trm_task *user)
{
    const trm_format_file *own = &self->series->first;
    if (self->repeated)
        trm_warning(user, "'%s' of --beside has one step of '%.80s', which is used for all times [note]",
                    own->file->path, self->repeated);
    if (self->finer)
        trm_warning(user,
                    "'%s' of --beside has cells between those of input '%s' along '%.80s', so areas or "
                    "means of a finer grid would be used: give files on the input's grid [grids-differ]",
                    own->file->path, self->input->file->path, self->finer);
    for (size_t a = 0; a < own->schema.axes; a++)
        if (!self->pair[a].is_verified)
            trm_warning(user,
                        "'%s' of --beside and input '%s' were paired by index along '%.80s', for lack of "
                        "coordinates [note]",
                        own->file->path, self->input->file->path, own->schema.axis[a].name);
}

trm_status trm_beside_match_box(trm_beside_match *self, const trm_axis *box, const trm_axis_cut *cuts,
                                trm_task *user, trm_err *err)
{
    for (size_t a = 0; a < self->series->first.schema.axes; a++) {
        const trm_axis_pair *pair = &self->pair[a];
        const trm_axis *part = &box[pair->along];
        for (uint64_t i = part->first; pair->position && i < part->first + part->count; i++) {
            if (pair->position[i] != TRM_NO_POSITION)
                continue;
            if (cuts && !trm_axis_cut_count(&cuts[pair->along], &(trm_axis){.first = i, .count = 1}))
                continue;
            if (is_fixed_along(self->series, a)) {
                pair->position[i] = 0;
                self->repeated = self->input->schema.axis[pair->along].name;
            }
            trm_status status = a == self->series->time ? find_step(self, a, i, user, err) : TRM_OK;
            if (status != TRM_OK)
                return status;
            if (pair->position[i] == TRM_NO_POSITION)
                return refuse_index(self, &self->input->schema.axis[pair->along], i, err);
        }
    }
    if (user)
        warn(self, user);
    return TRM_OK;
}
