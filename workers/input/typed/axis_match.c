/* See axis_match.h. */
#include "config.h"

#include "workers/input/typed/axis_match.h"

#include "workers/input/typed/typed_names.h"
#include "workers/input/typed/unit_spellings.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#define SPACING_SHARE 1e-3 /* round-off moves a coordinate at most so far towards its neighbour */

typedef struct pairing {
    const char *first, *own; /* paths */
    trm_err *err;
} pairing;

static trm_status differ(const pairing *self, const char *what, const char *name, const char *first,
                         const char *own)
{
    return trm_err_set(
        self->err, TRM_ETEXT,
        "input '%s' does not fit '%s': %s '%.80s' is %.100s, not %.100s; convert one of them, or run "
        "the job on each",
        self->own, self->first, what, name, own ? own : "none", first ? first : "none");
}

static trm_status differ_in_number(const pairing *self, const char *what, const char *name, double first,
                                   double own)
{
    char text[2][TRM_NUMBER_BYTES];
    trm_write_f64(text[0], first);
    trm_write_f64(text[1], own);
    return differ(self, what, name, text[0], text[1]);
}

static bool is_same_text(const char *one, const char *other)
{
    return strcmp(one ? one : "", other ? other : "") == 0;
}

bool trm_is_same_coordinate(double one, double other, bool as_float32)
{
    return one == other || (isnan(one) && isnan(other)) || (as_float32 && (float)one == (float)other);
}

bool trm_is_same_axis(const trm_axis *one, const trm_axis *other)
{
    if (one->size != other->size)
        return false;
    for (uint64_t i = 0; one->label && other->label && i < one->size; i++)
        if (one->label[i].len != other->label[i].len ||
            memcmp(one->label[i].data, other->label[i].data, one->label[i].len) != 0)
            return false;
    for (uint64_t i = 0; one->at && other->at && i < one->size; i++)
        if (!trm_is_same_coordinate(one->at[i], other->at[i], false))
            return false;
    return true;
}

bool trm_is_near_coordinate(double one, double other, double tolerance)
{
    if (one == rint(one) && other == rint(other))
        return one == other;
    return isfinite(tolerance) && fabs(one - other) <= tolerance;
}

/* Returns the distance to the nearest neighbour, on an axis that has one. */
static double spacing_at(const trm_axis *axis, uint64_t i)
{
    double spacing = INFINITY;
    if (i > 0)
        spacing = fabs(axis->at[i] - axis->at[i - 1]);
    if (i + 1 < axis->size)
        spacing = fmin(spacing, fabs(axis->at[i + 1] - axis->at[i]));
    return spacing;
}

double trm_coordinate_tolerance(const trm_axis *axis, uint64_t index)
{
    double largest = fmax(fabs(axis->at[0]), fabs(axis->at[axis->size - 1]));
    if (axis->size == 1)
        return largest * TRM_ROUND_OFF;
    return fmin(largest * FLT_EPSILON, spacing_at(axis, index) * SPACING_SHARE);
}

double trm_time_tolerance(const trm_axis *axis, uint64_t index, bool as_float32)
{
    double precision = as_float32 && axis->size > 1 ? FLT_EPSILON : TRM_ROUND_OFF;
    return fmin(fabs(axis->at[index]) * precision, spacing_at(axis, index) * SPACING_SHARE);
}

trm_limits trm_extent_of(const double *at, uint64_t count)
{
    trm_limits extent = {INFINITY, -INFINITY};
    for (uint64_t i = 0; i < count; i++) {
        if (at[i] < extent.low)
            extent.low = at[i];
        if (at[i] > extent.high)
            extent.high = at[i];
    }
    return extent;
}

/* Times are large numbers that lie close together, so they get no tolerance. */
static bool is_same_place(const trm_axis *first, const trm_axis *own, uint64_t i)
{
    if (trm_is_same_coordinate(first->at[i], own->at[i], first->is_float32 != own->is_float32))
        return true;
    if (trm_is_time(first->name, first->units))
        return false;
    return trm_is_near_coordinate(first->at[i], own->at[i], trm_coordinate_tolerance(first, i));
}

/* For times that are equal as floats: whether a float is precise enough to prove them the same steps. */
static bool has_same_steps(const trm_axis *first, const trm_axis *own)
{
    const trm_axis *exact = first->is_float32 ? own : first;
    if (exact->size == 1) {
        char digits[TRM_NUMBER_BYTES];
        snprintf(digits, sizeof digits, "%.*g", FLT_DIG, *exact->at);
        return strtod(digits, NULL) == *exact->at;
    }
    for (uint64_t i = 0; i < exact->size; i++)
        if (fabs(first->at[i] - own->at[i]) > spacing_at(exact, i) * SPACING_SHARE)
            return false;
    return true;
}

static trm_status match_direction(const pairing *self, const trm_axis *first, const trm_axis *own)
{
    const char *way[] = {trm_attribute(first->attributes, "positive"),
                         trm_attribute(own->attributes, "positive")};
    if (way[0] && way[1] && strcasecmp(way[0], way[1]) != 0)
        return differ(self, "the direction of", first->name, way[0], way[1]);
    return TRM_OK;
}

static trm_status match_units(const pairing *self, trm_axis_shift *shift, const trm_axis *first,
                              const trm_axis *own)
{
    const char *calendar[] = {trm_attribute(first->attributes, "calendar"),
                              trm_attribute(own->attributes, "calendar")};
    trm_calendar to = trm_calendar_named(calendar[0]), from = trm_calendar_named(calendar[1]);
    if (!trm_calendars_agree(from, to) ||
        (to == TRM_CALENDAR_UNKNOWN && !is_same_text(calendar[0], calendar[1])))
        return differ(self, "the calendar of", first->name, calendar[0], calendar[1]);
    bool parsed = first->units && own->units && trm_time_units_parse(&shift->from, own->units, from) &&
                  trm_time_units_parse(&shift->to, first->units, to);
    shift->converts =
        parsed && (shift->from.unit_ns != shift->to.unit_ns || shift->from.origin_s != shift->to.origin_s);
    bool is_stuck = shift->converts && !own->has_coordinates;
    if ((!parsed || is_stuck) && !trm_is_same_unit(first->units, own->units))
        return differ(self, "the unit of", first->name, first->units, own->units);
    if (is_stuck) /* an origin before 1582 */
        return differ(self, "the calendar of", first->name, calendar[0], calendar[1]);
    return TRM_OK;
}

trm_status trm_axis_units_match(trm_axis_shift *shift, const trm_format_file *first, const trm_axis *one,
                                const trm_format_file *own, const trm_axis *other, trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    trm_status status = match_units(&self, shift, one, other);
    return status == TRM_OK ? match_direction(&self, one, other) : status;
}

trm_status trm_times_match(trm_axis_shift *shift, const trm_format_file *first, const trm_column *one,
                           const trm_format_file *own, const trm_column *other, trm_err *err)
{
    const trm_axis to = {.name = one->name, .units = one->units, .attributes = one->attributes};
    const trm_axis from = {.units = other->units, .attributes = other->attributes, .has_coordinates = true};
    return trm_axis_units_match(shift, first, &to, own, &from, err);
}

/* As a column of Parquet's null type says of itself. */
static bool holds_nothing(const trm_column *column)
{
    return !column->units && is_same_text(trm_attribute(column->attributes, "content"), "nothing");
}

/* Each has words NUMBER=NAME, followed by a blank. One may have members that the other lacks. */
static bool do_members_agree(const char *one, const char *others)
{
    if (strcmp(one, others) == 0)
        return true;
    for (const char *end; (end = strchr(one, ' ')); one = end + 1) {
        const char *name = one + strcspn(one, "= ");
        for (const char *other = others; strchr(other, ' '); other = strchr(other, ' ') + 1) {
            bool same_number = strncmp(one, other, (size_t)(name - one) + 1) == 0;
            bool same_name = strncmp(name, other + strcspn(other, "= "), (size_t)(end - name) + 1) == 0;
            if (same_number != same_name)
                return false;
        }
    }
    return true;
}

/* A column is like an axis without coordinates: nothing is converted. */
trm_status trm_units_match(const trm_format_file *first, const trm_column *one, const trm_format_file *own,
                           const trm_column *other, trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    const trm_axis to = {.name = one->name, .units = one->units, .attributes = one->attributes};
    const trm_axis from = {.units = other->units, .attributes = other->attributes};
    if (holds_nothing(one) || holds_nothing(other))
        return TRM_OK;
    const char *members[] = {trm_attribute(one->attributes, "_Enumeration"),
                             trm_attribute(other->attributes, "_Enumeration")};
    if (members[0] && members[1] && !do_members_agree(members[0], members[1]))
        return differ(&self, "the numbering of the enumeration", one->name, members[0], members[1]);
    return match_units(&self, &(trm_axis_shift){0}, &to, &from);
}

static trm_status match_labels(const pairing *self, const trm_axis *first, const trm_axis *own)
{
    for (uint64_t i = 0; first->label && own->label && i < first->size; i++) {
        trm_string one = first->label[i], other = own->label[i];
        if (one.len == other.len && memcmp(one.data, other.data, one.len) == 0)
            continue;
        char text[2][100];
        snprintf(text[0], sizeof *text, "'%.*s'", (int)one.len, one.data);
        snprintf(text[1], sizeof *text, "'%.*s'", (int)other.len, other.data);
        return differ(self, "a label of axis", first->name, text[0], text[1]);
    }
    return TRM_OK;
}

static trm_status match_coordinates(const pairing *self, const trm_axis *first, const trm_axis *own)
{
    if (first->size != own->size)
        return differ_in_number(self, "the size of axis", first->name, (double)first->size,
                                (double)own->size);
    for (uint64_t i = 0; first->at && own->at && i < first->size; i++)
        if (!is_same_place(first, own, i))
            return differ_in_number(self, "a coordinate of axis", first->name, first->at[i], own->at[i]);
    return match_labels(self, first, own);
}

/* Within the rounding of both files' doubles. */
static bool has_same_times(const trm_axis_shift *shift, const trm_axis *first, const trm_axis *own)
{
    bool same = first->size == own->size && first->at && own->at;
    for (uint64_t i = 0; same && i < first->size; i++) {
        double size = fabs(first->at[i]) + fabs(own->at[i]) * shift->from.unit_ns / shift->to.unit_ns;
        double converted = trm_time_convert(own->at[i], &shift->from, &shift->to);
        same = isfinite(size) && fabs(converted - first->at[i]) <= size * DBL_EPSILON;
    }
    return same;
}

/* Bounds have the units of their axis, but a column is not converted. */
static bool reads_bounds(const trm_batch *schema, const trm_axis *axis)
{
    for (size_t i = 0; i < schema->count; i++)
        if (is_same_text(schema->column[i].name, trm_attribute(axis->attributes, "bounds")) ||
            is_same_text(schema->column[i].name, trm_attribute(axis->attributes, "climatology")))
            return true;
    return false;
}

static const char *kind_of(const trm_axis *axis)
{
    if (axis->label)
        return "a label";
    return axis->has_coordinates ? "a coordinate" : "an index";
}

static trm_status match_axis(const pairing *self, trm_axis_shift *shift, const trm_axis *first,
                             const trm_axis *own, bool leads)
{
    if (strcmp(first->name, own->name) != 0)
        return differ(self, "the axis in the place of", first->name, first->name, own->name);
    if (strcmp(kind_of(first), kind_of(own)) != 0)
        return differ(self, "axis", first->name, kind_of(first), kind_of(own));
    trm_status status = match_units(self, shift, first, own);
    if (status == TRM_OK)
        status = match_direction(self, first, own);
    if (status != TRM_OK)
        return status;
    if (shift->converts) {
        shift->adopts = has_same_times(shift, first, own);
        shift->differs = !shift->adopts;
        return TRM_OK;
    }
    bool is_time = trm_is_time(first->name, first->units);
    if (leads || is_time) {
        trm_err ignored;
        const pairing quiet = {self->first, self->own, &ignored};
        bool is_unknown = !own->at && !own->label && (!leads || own->has_coordinates);
        shift->differs = is_unknown || match_coordinates(&quiet, first, own) != TRM_OK;
    } else {
        status = match_coordinates(self, first, own);
    }
    if (status != TRM_OK || shift->differs || !first->at || !own->at)
        return status;
    bool is_rounded = memcmp(first->at, own->at, first->size * sizeof *own->at) != 0;
    shift->adopts = is_rounded && (!is_time || has_same_steps(first, own));
    return TRM_OK;
}

/* Another resolution of the same region is no tile. */
static bool is_tile(const trm_axis *first, const trm_axis *own)
{
    return first->at && own->at &&
           !trm_extents_meet(trm_extent_of(first->at, first->size), trm_extent_of(own->at, own->size));
}

static bool has_coordinates_at_axis(const trm_format_file *file, const trm_axis *axis)
{
    trm_field name = {.data = axis->name, .len = strlen(axis->name)};
    return trm_find_variable(&file->contents, name, 0) != TRM_NOT_FOUND;
}

static trm_status match_for_job(trm_axis_shift *shift, const trm_format_file *first,
                                const trm_format_file *own, size_t a, trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    const trm_axis *one = &first->schema.axis[a], *other = &own->schema.axis[a];
    bool may_differ = a == 0 || (own->context->takes_tiles && is_tile(one, other));
    trm_status status = match_axis(&self, shift, one, other, may_differ);
    if (status == TRM_OK)
        return status;
    if (!strchr(first->schema.column->name, '/') || has_coordinates_at_axis(first, one) ||
        has_coordinates_at_axis(own, other))
        return status;
    if (!one->label != !other->label) /* a column has one type */
        return status;
    const trm_axis bare[] = {{.name = one->name, .size = one->size},
                             {.name = other->name, .size = other->size}};
    *shift = (trm_axis_shift){.is_doubted = true};
    return match_axis(&self, shift, &bare[0], &bare[1], a == 0);
}

trm_status trm_refuse_doubted(const trm_format_file *first, const trm_format_file *own, size_t a,
                              trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    trm_status status =
        match_axis(&self, &(trm_axis_shift){0}, &first->schema.axis[a], &own->schema.axis[a], false);
    assert(status != TRM_OK);
    return status;
}

trm_status trm_axes_match(trm_axis_shift *shift, const trm_format_file *first, const trm_format_file *own,
                          trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    const trm_batch *one = &first->schema, *other = &own->schema;
    assert(one->count && other->count);
    if (one->axes != other->axes)
        return differ_in_number(&self, "the number of axes of", one->column->name, (double)one->axes,
                                (double)other->axes);
    trm_status status = TRM_OK;
    for (size_t i = 0; i < one->axes && status == TRM_OK; i++) {
        status = match_for_job(&shift[i], first, own, i, err);
        if (status == TRM_OK && shift[i].converts && reads_bounds(other, &other->axis[i]))
            status = differ(&self, "the unit of the bounds of", one->axis[i].name, one->axis[i].units,
                            other->axis[i].units);
    }
    return status;
}
