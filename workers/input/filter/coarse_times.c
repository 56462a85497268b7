/* See coarse_times.h. */
#include "workers/input/filter/coarse_times.h"

#include <math.h>

#define STEPS_EXAMINED_MAX 1000u

static void examine(const trm_axis *axis, trm_date_part part, const char *path, trm_task *user)
{
    double times[2];
    const trm_column column = {
        .type = TRM_COLUMN_F64, .f64 = times, .units = axis->units, .attributes = axis->attributes};
    trm_part_reader reader = {.part = part, .path = path};
    if (!part || !axis->is_float32 || !axis->at || !trm_column_time_units(&reader.units, &column))
        return;
    for (uint64_t i = 0; i < axis->size && i < STEPS_EXAMINED_MAX; i++) {
        times[0] = axis->at[i];
        times[1] = (times[0] + nextafterf((float)times[0], INFINITY)) / 2; /* the latest that rounds to it */
        if (trm_part_reader_at(&reader, &column, 0) == trm_part_reader_at(&reader, &column, 1))
            continue;
        trm_warning(user,
                    "input '%s' stores '%.80s' as floats, whose rounding puts some steps into the hour "
                    "before: give it exact times, as with `cdo settaxis` [time-stamps]",
                    path, axis->name);
        return;
    }
}

void trm_coarse_times_warn(const trm_format_file *file, const trm_typed_names *names, trm_task *user)
{
    for (size_t a = 0; a < file->schema.axes; a++) {
        const trm_axis *axis = &file->schema.axis[a];
        for (size_t i = 0; i < names->derived_count; i++)
            if (trm_axis_of_column(names, names->derived[i].base) == a)
                examine(axis, names->derived[i].part, file->file->path, user);
        for (size_t i = 0; i < names->where.count; i++)
            if (names->subject[i].axes >> a & 1)
                examine(axis, names->subject[i].part, file->file->path, user);
    }
}
