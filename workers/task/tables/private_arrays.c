/* The functions of jobs/trireme_private.h, which has their contracts. */
#include "workers/task/tables/input_table.h"

#include "jobs/trireme_private.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static trm_typed_table *table_of(trm_attempt *self, uint32_t source)
{
    trm_typed_table *table;
    trm_status status = trm_record_reader_table(&self->reader, source, &table, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return table;
}

static const trm_batch *read_array(trm_attempt *self, trm_typed_file *file, const char *owner,
                                   const char *name)
{
    const trm_batch *array;
    if (!file->raw.contents.arrays)
        return NULL;
    uint32_t variable =
        trm_find_beside(&file->raw.contents, owner, (trm_field){.data = name, .len = strlen(name)});
    trm_status status = trm_whole_arrays_get(&file->arrays, &array, &file->raw, variable, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return array;
}

static trm_typed_file *file_of(trm_attempt *self, const trm_batch *of)
{
    trm_typed_table *table = table_of(self, trm_attempt_source_in_plan(self, 0));
    return of->rows ? table->own : &table->first;
}

const trm_batch *trm_private_array_of(trm_task *task, const trm_batch *of, const char *name)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_typed_file *file = file_of(self, of);
    return read_array(self, file, of->column->name + (*of->column->name == '/'), name);
}

const trm_axis *trm_private_stored_axis(trm_task *task, const trm_batch *of, size_t axis)
{
    return &file_of(trm_attempt_of(task), of)->raw.schema.axis[axis];
}

uint64_t trm_private_stored_index(trm_task *task, const trm_batch *of, size_t axis, uint64_t index)
{
    const trm_file_filter *filter = file_of(trm_attempt_of(task), of)->filter;
    return filter ? trm_file_filter_index(filter, axis, index) : index;
}

static bool parse(trm_time_units *out, const char *units, const char *const *attributes)
{
    return units &&
           trm_time_units_parse(out, units, trm_calendar_named(trm_attribute(attributes, "calendar")));
}

void trm_private_convert_times(trm_task *task, const trm_batch *of, size_t axis, const char *units,
                               double *times, size_t count)
{
    const trm_axis *stored = trm_private_stored_axis(task, of, axis);
    trm_time_units from, to;
    if (!parse(&to, of->whole[axis].units, of->whole[axis].attributes))
        return;
    if (!parse(&from, units, stored->attributes) && !parse(&from, stored->units, stored->attributes))
        return;
    for (size_t i = 0; i < count; i++)
        times[i] = trm_time_convert(times[i], &from, &to);
}

double trm_private_time_of(const char *const *attributes, trm_date date)
{
    char since[100];
    trm_time_units from, to;
    snprintf(since, sizeof since, "seconds since %" PRId64 "-%" PRId64 "-%" PRId64, date.year, date.month,
             date.day);
    if (!parse(&from, since, attributes) || !parse(&to, trm_attribute(attributes, "units"), attributes))
        return NAN;
    return trm_time_convert(date.second, &from, &to);
}
