/* The functions of jobs/trireme_private.h for the dates of steps. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/trireme_private.h"
#include "jobs/model/tables/civil_dates.h"
#include "workers/input/dates/dating.h"
#include "workers/input/dates/step_times.h"
#include "workers/task/tables/input_table.h"

#include <assert.h>
#include <math.h>

const char *trm_private_periods(trm_periods *out, const char *list)
{
    return trm_periods_parse(out, list);
}

static const trm_format_file *first_file(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_batch *schema = trm_attempt_typed_schema(self, 0);
    assert(schema);
    return &self->reader.typed_tables[trm_attempt_source_in_plan(self, 0)]->first.raw;
}

size_t trm_private_axis_of_periods(trm_task *task)
{
    return trm_periods_find(first_file(task), &(trm_periods){0}, &(uint32_t){0});
}

void trm_private_date_parts(trm_task *task, int64_t out[1 + TRM_DATE_PARTS], const trm_axis *axis,
                            double time)
{
    const trm_column times = trm_axis_as_column(axis);
    trm_time_units units;
    trm_date date;
    if (!trm_column_time_units(&units, &times) || !trm_time_local_date(&date, time, &units))
        date = trm_date_of(task, axis->attributes, time); /* fails, and says why */
    trm_date_parts_of(out, date);
}

int trm_private_shift_months(trm_task *task)
{
    return trm_attempt_of(task)->env->spec->dates.shift_months;
}

double trm_private_month_of(const trm_axis *axis, double time, double edges[2])
{
    const trm_column times = trm_axis_as_column(axis);
    trm_time_units units;
    trm_date date;
    edges[0] = edges[1] = NAN;
    if (!trm_column_time_units(&units, &times) || !trm_time_local_date(&date, time, &units))
        return NAN;
    const trm_date first[] = {{date.year, date.month, 1, 0},
                              {date.year + date.month / 12, date.month % 12 + 1, 1, 0}};
    for (size_t i = 0; i < 2; i++) {
        long double seconds;
        trm_time_since_origin(&seconds, first[i], &units);
        seconds -= trm_dating_offset_of_local_s(trm_civil_days(first[i].year, first[i].month, 1) *
                                                (TRM_DAY_NS / TRM_SECOND_NS));
        edges[i] = (double)(seconds * TRM_SECOND_NS / units.unit_ns);
    }
    return (double)TRM_DAY_NS / units.unit_ns;
}

static bool find_date_type(trm_task *task, trm_stored_column *out, const trm_axis *axis)
{
    const trm_column times = trm_axis_as_column(axis);
    const char *list = trm_attempt_of(task)->env->spec->column_types;
    trm_listed_column listed;
    *out = (trm_stored_column){.type = TRM_COLUMN_TIMESTAMP, .scale = 3, .bits = 64};
    while (list && trm_column_list_next(&listed, &list, NULL) == TRM_OK)
        if (listed.name.len == strlen(axis->name) &&
            strncasecmp(axis->name, listed.name.data, listed.name.len) == 0)
            *out = listed.type;
    return out->type >= TRM_COLUMN_DATE && out->type != TRM_COLUMN_TIME &&
           trm_time_scale_of(&times).kind == TRM_INSTANT;
}

const char *trm_private_date_type(trm_task *task, const trm_axis *axis)
{
    static char name[TRM_TYPE_NAME_BYTES];
    trm_stored_column type;
    return find_date_type(task, &type, axis) ? trm_column_type_name(name, &type) : NULL;
}

/* No type holds 30 February, but text does. */
static trm_string spell_model_day(char out[TRM_VALUE_TEXT_BYTES], trm_date date, uint32_t type)
{
    int64_t ms = llrint(date.second * 1000);
    char clock[TRM_VALUE_TEXT_BYTES + 1] = " ";
    size_t len = 1 + trm_value_text(clock + 1, &(trm_column){.type = TRM_COLUMN_TIME, .scale = 3, .i64 = &ms},
                                    0, true);
    clock[type == TRM_COLUMN_DATE ? 0 : len] = 0;
    snprintf(out, TRM_VALUE_TEXT_BYTES, "%04d-%02d-%02d%.13s", (int)date.year, (int)date.month, (int)date.day,
             clock);
    return (trm_string){out, strlen(out)};
}

trm_string trm_private_date_text(trm_task *task, const trm_axis *axis, double time)
{
    static char text[TRM_VALUE_TEXT_BYTES];
    static trm_writer memory;
    static trm_type_cast cast = {.is_declared = true, .in_array = true, .from_milliseconds = true};
    trm_attempt *self = trm_attempt_of(task);
    const char *path = first_file(task)->file->path;
    const trm_time_scale scale = trm_time_scale_of_timestamps();
    trm_column times = trm_axis_as_column(axis);
    times.f64 = &time;
    find_date_type(task, &cast.to, axis);
    trm_time_units units;
    trm_date date;
    bool is_text = !self->env->spec->written && trm_column_time_units(&units, &times);
    if (is_text && trm_time_local_date(&date, time, &units) && !trm_days_since_1970(&(int64_t){0}, date))
        return spell_model_day(text, date, cast.to.type);
    trm_status status = trm_time_cast(&times, &memory, 1, &scale, path, &self->err);
    if (status == TRM_OK)
        status = trm_type_cast_apply(&cast, &times, 1, path, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return (trm_string){text, trm_value_text(text, &times, 0, true)};
}

void trm_private_expect_overlaps(trm_task *task)
{
    trm_attempt_of(task)->reader.formats.checks_axes = true;
}
