/* See axis_match.h. */
#include "config.h"

#include "workers/input/axis_match.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <strings.h>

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

static const char *calendar_of(const trm_axis *axis)
{
    for (const char *const *at = axis->attributes; at && *at; at += 2)
        if (strcmp(*at, "calendar") == 0)
            return at[1];
    return NULL;
}

static bool is_time(const trm_axis *axis)
{
    return strcasecmp(axis->name, "time") == 0 || (axis->units && strcasestr(axis->units, " since "));
}

static trm_status match_units(const pairing *self, trm_axis_shift *shift, const trm_axis *first,
                              const trm_axis *own)
{
    trm_calendar to = trm_calendar_named(calendar_of(first)), from = trm_calendar_named(calendar_of(own));
    if (!trm_calendars_agree(from, to))
        return differ(self, "the calendar of axis", first->name, calendar_of(first), calendar_of(own));
    bool parsed = first->units && own->units && trm_time_units_parse(&shift->from, own->units, from) &&
                  trm_time_units_parse(&shift->to, first->units, to);
    shift->converts =
        parsed && own->has_coordinates &&
        (shift->from.unit_ns != shift->to.unit_ns || shift->from.origin_s != shift->to.origin_s);
    if (!parsed && !is_same_text(first->units, own->units))
        return differ(self, "the unit of axis", first->name, first->units, own->units);
    return TRM_OK;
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
        if (first->at[i] != own->at[i] && !(isnan(first->at[i]) && isnan(own->at[i])))
            return differ_in_number(self, "a coordinate of axis", first->name, first->at[i], own->at[i]);
    return match_labels(self, first, own);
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
    if (status != TRM_OK || leads || is_time(first))
        return status;
    return match_coordinates(self, first, own);
}

trm_status trm_axes_match(trm_axis_shift *shift, const trm_format_file *first, const trm_format_file *own,
                          trm_err *err)
{
    const pairing self = {first->file->path, own->file->path, err};
    const trm_batch *one = &first->schema, *other = &own->schema;
    assert(one->count && one->count == other->count);
    if (one->axes != other->axes)
        return differ_in_number(&self, "the number of axes of", one->column->name, (double)one->axes,
                                (double)other->axes);
    for (size_t i = 0; i < one->count; i++)
        if (!is_same_text(one->column[i].units, other->column[i].units))
            return differ(&self, "the unit of", one->column[i].name, one->column[i].units,
                          other->column[i].units);
    trm_status status = TRM_OK;
    for (size_t i = 0; i < one->axes && status == TRM_OK; i++)
        status = match_axis(&self, &shift[i], &one->axis[i], &other->axis[i], i == 0);
    return status;
}
