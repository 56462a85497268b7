#include "axis_edges.h"

#include <assert.h>
#include <math.h>
#include <string.h>
#include <trireme_private.h>

#define MONTH_DAYS 30
#define MONTH_DAYS_SLACK 2.5

static bool is_angle(const char *name, const char *const *attributes, const char *word,
                     const char *directions)
{
    const char *units = trm_attribute(attributes, "units"),
               *standard = trm_attribute(attributes, "standard_name");
    if (units && !strncmp(units, "degree", 6)) {
        const char *direction = units + 6 + strspn(units + 6, "s_ ");
        if (*direction && strchr(directions, *direction))
            return true;
    }
    if (standard && strstr(standard, word))
        return true;
    return !strcasecmp(name, word) || (strlen(name) == 3 && !strncasecmp(name, word, 3));
}

axis_kind kind_of(const char *name, const char *const *attributes)
{
    if (trm_is_time(name, trm_attribute(attributes, "units")))
        return TIME;
    if (is_angle(name, attributes, "latitude", "nN"))
        return LATITUDE;
    return is_angle(name, attributes, "longitude", "eE") ? LONGITUDE : OTHER_AXIS;
}

axis_kind kind_of_axis(const trm_axis *axis)
{
    axis_kind kind = kind_of(axis->name, axis->attributes);
    return axis->has_coordinates || kind == TIME ? kind : OTHER_AXIS;
}

double radians_of(const char *units)
{
    return units && !strncasecmp(units, "rad", 3) ? 1 : M_PI / 180;
}

double turn_of(const trm_axis *axis)
{
    return radians_of(axis->units) == 1 ? 2 * M_PI : 360;
}

const trm_batch *edges_find(trm_task *task, const trm_batch *of, size_t a, const char *attribute)
{
    const trm_axis *axis = &of->whole[a];
    const char *name = trm_attribute(axis->attributes, attribute);
    const trm_batch *bounds = name ? trm_private_array_of(task, of, name) : NULL;
    if (!bounds || bounds->axes != 2 || bounds->column->type != TRM_COLUMN_F64)
        return NULL;
    if (strcmp(bounds->axis[0].name, axis->name) != 0 || bounds->axis[0].size != axis->size ||
        bounds->axis[1].size != 2)
        return NULL;
    return bounds;
}

void edges_read(trm_task *task, double (*out)[2], const trm_batch *of, size_t a, const trm_batch *bounds,
                uint64_t first, size_t count)
{
    assert(2 * (first + count) <= bounds->rows);
    memcpy(out, bounds->column->f64 + 2 * first, count * sizeof *out);
    trm_private_convert_times(task, of, a, bounds->column->units, (double *)out, 2 * count);
}

static double step_after(const trm_axis *axis, uint64_t i)
{
    double step = axis->at[i + 1] - axis->at[i];
    if (kind_of_axis(axis) == LONGITUDE)
        return remainder(step, turn_of(axis));
    return step;
}

void edges_guess(trm_task *task, double out[2], const trm_batch *of, size_t a, uint64_t i)
{
    const trm_axis *stored = trm_private_stored_axis(task, of, a);
    assert(stored->at && stored->size > 1);
    uint64_t own = trm_private_stored_index(task, of, a, i);
    out[0] = stored->at[own] - step_after(stored, own - (own > 0)) / 2;
    out[1] = stored->at[own] + step_after(stored, own - (own + 1 == stored->size)) / 2;
    trm_private_convert_times(task, of, a, NULL, out, 2);
}

double edges_width(const double edges[2], const trm_axis *axis, uint64_t i)
{
    double width = fabs(edges[1] - edges[0]), circle = turn_of(axis);
    bool is_inside = axis->at && (axis->at[i] - edges[0]) * (axis->at[i] - edges[1]) < 0;
    if (!is_inside && width > circle / 2 && width < circle && kind_of_axis(axis) == LONGITUDE)
        return circle - width;
    return width;
}

bool edges_end_at_stamps(trm_task *task, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    const trm_batch *bounds = edges_find(task, wanted.schema, a, "bounds");
    double edges[1][2];
    if (!bounds || !bounds->rows || !axis->at)
        return false;
    edges_read(task, edges, wanted.schema, a, bounds, axis->size - 1, 1);
    return edges[0][0] < edges[0][1] && axis->at[axis->size - 1] >= edges[0][1];
}

bool edges_are_months(const trm_axis *axis)
{
    double end = NAN;
    for (uint64_t i = 0; axis->at && i < axis->size; i++) {
        double month[2], day = trm_private_month_of(axis, axis->at[i], month);
        if (i && !(month[0] == end &&
                   fabs((axis->at[i] - axis->at[i - 1]) / day - MONTH_DAYS) <= MONTH_DAYS_SLACK))
            return false;
        end = month[1];
    }
    return !isnan(end);
}

void edges_fill_months(double edges[2], const trm_axis *axis)
{
    double first[2], last[2], day = trm_private_month_of(axis, edges[0], first);
    trm_private_month_of(axis, edges[1], last);
    if (!(edges[0] - first[0] < day && last[1] - edges[1] <= day))
        return;
    edges[0] = first[0];
    edges[1] = last[1];
}
