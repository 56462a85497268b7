/* See date_doubts.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/input/dates/date_doubts.h"

#include "workers/input/columns/time_cast.h"
#include "workers/input/dates/step_times.h"
#include "workers/input/dates/steps.h"

#include <math.h>
#include <stdio.h>

/* What the job does with the dates of one axis or variable. */
typedef struct uses {
    trm_column times;
    trm_part_reader reader;
    unsigned parts; /* a bit for each */
    trm_comparison test[TRM_CONDITIONS_MAX];
    size_t tests;
} uses;

/* Of axis `a`, or with TRM_NO_AXIS of that column. */
static bool find_uses(uses *self, const trm_typed_file *file, size_t a, uint32_t column)
{
    const trm_typed_names *names = file->names;
    trm_periods periods;
    trm_err ignored; /* the filter has prepared the same */
    const bool is_axis = a != TRM_NO_AXIS;
    self->times = is_axis ? trm_axis_as_column(&file->raw.schema.axis[a]) : file->schema.column[column];
    self->times.type = TRM_COLUMN_F64;
    self->parts = self->tests = 0;
    const bool is_readable = is_axis ? self->times.f64 != NULL : self->times.name != NULL;
    if (!is_readable || !trm_column_time_units(&self->reader.units, &self->times))
        return false;
    if (is_axis && trm_periods_find(&file->raw, &periods, &(uint32_t){0}) == a)
        for (size_t i = 0; i < periods.parts; i++)
            self->parts |= 1u << periods.part[i];
    for (size_t i = 0; i < names->derived_count; i++)
        if (is_axis ? trm_axis_of_column(names, names->derived[i].base) == a
                    : names->derived[i].base == column)
            self->parts |= 1u << names->derived[i].part;
    for (size_t i = 0; i < names->where.count; i++) {
        trm_comparison *test = &self->test[self->tests];
        *test = (trm_comparison){
            .where = &names->where.at[i], .part = names->subject[i].part, .in_array = true, .path = ""};
        bool is_tested = is_axis ? names->subject[i].axes >> a & 1 : names->subject[i].column == column;
        if (is_tested && trm_comparison_prepare(test, &self->times, &ignored) == TRM_OK)
            self->tests += test->is_by_date;
    }
    return self->parts || self->tests;
}

/* Whether the job would treat a step otherwise if it had the other time. */
static bool decides(uses *self, double time, double other, bool only_parts)
{
    const double both[] = {time, other};
    bool keep[] = {true, true};
    trm_err ignored;
    trm_column column = self->times;
    column.f64 = both;
    for (size_t i = 0; i < self->tests; i++)
        if (self->test[i].part || !only_parts)
            trm_comparison_apply(&self->test[i], keep, &column, 2, &ignored);
    for (trm_date_part part = TRM_DATE_YEAR; keep[0] && part <= TRM_DATE_SEASON; part++) {
        self->reader.part = part;
        if (self->parts >> part & 1 &&
            trm_part_reader_at(&self->reader, &column, 0) != trm_part_reader_at(&self->reader, &column, 1))
            return true;
    }
    return keep[0] != keep[1];
}

static void doubt_floats(uses *of, const trm_axis *axis, const char *path, trm_task *user)
{
    for (uint64_t i = 0; axis->is_float32 && i < axis->size; i++) {
        double latest = (axis->at[i] + nextafterf((float)axis->at[i], INFINITY)) / 2; /* that rounds to it */
        if (!decides(of, axis->at[i], latest, true))
            continue;
        trm_warning(user,
                    "input '%s' stores '%.80s' as floats, whose rounding would put some steps into the hour "
                    "before: give it exact times, as with `cdo settaxis`, or accept that with --allow "
                    "time-stamps [time-stamps]",
                    path, axis->name);
        return;
    }
}

/* To read bounds opens a file again, so only the first file's are read unless they give cause. */
static trm_status doubt_ends(trm_date_doubts *self, uses *of, const trm_format_file *const files[2], size_t a,
                             trm_task *user, trm_err *err)
{
    const char *name = a == TRM_NO_AXIS ? of->times.name : NULL;
    const uint64_t bit = 1ull << (a == TRM_NO_AXIS ? TRM_AXES_MAX : a);
    trm_steps steps = {0};
    trm_status status = TRM_OK;
    if (!self->has_examined)
        status = trm_steps_read(&steps, files[0], name, a, err);
    self->dated_at_end |= steps.is_dated_at_end ? bit : 0;
    trm_steps_close(&steps);
    if (status != TRM_OK || !(self->dated_at_end & bit))
        return status;
    bool matters = false;
    status = trm_steps_read(&steps, files[1], name, a, err);
    for (uint64_t i = 0; steps.is_dated_at_end && i < steps.times.size && !matters; i++)
        matters = decides(of, steps.times.at[i], steps.middle[i], false);
    trm_steps_close(&steps);
    if (matters)
        trm_warning(
            user,
            "input '%s' dates the steps of '%.80s' at their end, so some would count in the next period: "
            "give --dates middle [time-stamps]",
            files[1]->file->path, of->times.name);
    return status;
}

/* Whether the arrays that the job reads are values at an instant, whatever bounds their axis has. */
static bool are_snapshots(const trm_typed_file *file, const char *axis)
{
    char method[128];
    bool any = false;
    snprintf(method, sizeof method, "%s: point", axis);
    for (size_t i = 0; i < file->raw.schema.count; i++) {
        const char *methods = trm_attribute(file->raw.schema.column[i].attributes, "cell_methods");
        if (methods && !strstr(methods, method))
            return false;
        any |= methods != NULL;
    }
    return any;
}

trm_status trm_date_doubts_warn(trm_date_doubts *self, const trm_typed_file *own, const trm_typed_file *first,
                                trm_task *user, trm_err *err)
{
    const trm_date_choice *choice = &own->raw.context->spec->dates;
    const trm_format_file *const files[] = {&first->raw, &own->raw};
    trm_status status = TRM_OK;
    for (size_t a = 0; a < own->schema.axes && status == TRM_OK; a++) {
        uses of;
        if (!find_uses(&of, own, a, TRM_NOT_FOUND))
            continue;
        doubt_floats(&of, &own->raw.schema.axis[a], own->schema.path, user);
        if (!choice->by_middle && !are_snapshots(own, own->raw.schema.axis[a].name))
            status = doubt_ends(self, &of, files, a, user, err);
    }
    for (size_t i = 0; own->names->lead && !choice->by_middle && i < own->wanted->count && status == TRM_OK;
         i++) {
        uses of;
        uint32_t column = own->wanted->column[i];
        if (trm_axis_of_column(own->names, column) == TRM_NOT_FOUND &&
            find_uses(&of, own, TRM_NO_AXIS, column))
            status = doubt_ends(self, &of, files, TRM_NO_AXIS, user, err);
    }
    self->has_examined = true;
    return status;
}
