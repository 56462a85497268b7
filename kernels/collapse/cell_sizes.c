#define _GNU_SOURCE
#include "cell_sizes.h"

#include "axis_edges.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <trireme_private.h>

#define EARTH_RADIUS_M 6371000.0
#define EVEN_SHARE 1e-3    /* of a step: by so much may even steps differ */
#define EVEN_MONTHS_MAX 5u /* the middles of March to July are evenly spaced */
#define UNITS_BYTES 400u

/* Of the file that is being read. */
static struct {
    const char *path;
    const trm_batch *measure;    /* or NULL */
    uint64_t step[TRM_AXES_MAX]; /* of the file's cells in it */
    double *width[TRM_AXES_MAX]; /* or NULL */
    char absent[NAME_BYTES];
} sizes;

void cell_sizes_begin(void)
{
    for (size_t a = 0; a < TRM_AXES_MAX; a++)
        free(sizes.width[a]);
    memset(&sizes, 0, sizeof sizes);
}

/* ---- The measure --------------------------------------------------------------------------------------- */

static bool has_collapsed_space(const trm_batch *array)
{
    for (size_t m = 0; m < array->axes; m++) {
        size_t a = reduction_axis(array->axis[m].name);
        if (a != NO_AXIS && wanted.is_collapsed[a] && kind_of_axis(&wanted.schema->axis[a]) != TIME)
            return true;
    }
    return false;
}

const trm_batch *cell_sizes_measure(trm_task *task, char absent[NAME_BYTES], const trm_batch *of,
                                    const trm_column *column)
{
    static const char *const kinds[] = {"volume:", "area:"};
    const char *text = trm_attribute(column->attributes, "cell_measures");
    *absent = 0;
    if (!text || !has_collapsed_space(of))
        return NULL;
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        const char *name = strstr(text, kinds[i]);
        if (!name)
            continue;
        name += strlen(kinds[i]);
        name += strspn(name, " ");
        snprintf(absent, NAME_BYTES, "%.*s", (int)strcspn(name, " "), name);
        const trm_batch *measure = trm_private_array_of(task, of, absent);
        if (measure)
            *absent = 0;
        if (measure && has_collapsed_space(measure))
            return measure;
    }
    return NULL;
}

[[noreturn]] static void refuse_measure(trm_task *task, const trm_batch *of, const char *axis)
{
    trm_refuse_input(task,
                     "'%s' of '%s' does not fit input '%s' along '%s': give the sizes of that input's grid",
                     sizes.measure->column->name, sizes.measure->path, of->path, axis);
}

static const trm_batch *find_measure(trm_task *task, char absent[NAME_BYTES], const trm_batch *of)
{
    if (wanted.named_sizes)
        return trm_private_array_of(task, of, wanted.named_sizes);
    return cell_sizes_measure(task, absent, of, &wanted.schema->column[reduction_find_weighted()]);
}

static void take_measure(trm_task *task, const trm_batch *of)
{
    const trm_batch *measure = find_measure(task, sizes.absent, of);
    if (!measure && wanted.named_sizes)
        trm_refuse_input(task, "input '%s' has no array '%s' on its grid: give its file with --beside",
                         of->path, wanted.named_sizes);
    if (!measure)
        return;
    if (measure->column->type != TRM_COLUMN_F64)
        trm_refuse_input(task, "'%s' of '%s' holds text, not sizes: correct -p weight", measure->column->name,
                         measure->path);
    if (!measure->rows)
        trm_refuse_input(task, "the sizes '%s' of '%s' do not fit the memory: raise --memory",
                         measure->column->name, measure->path);
    sizes.measure = measure;
    uint64_t step = 1;
    for (size_t m = measure->axes; m-- > 0; step *= measure->axis[m].size) {
        size_t a = reduction_axis(measure->axis[m].name);
        if (a == NO_AXIS || sizes.step[a] || measure->axis[m].size != of->whole[a].size)
            refuse_measure(task, of, measure->axis[m].name);
        sizes.step[a] = step;
    }
}

/* ---- Widths -------------------------------------------------------------------------------------------- */

/* Two steps cannot show that an axis is even, and numbers without a unit are no lengths. */
static bool can_guess_edges(const trm_axis *axis)
{
    if (!axis->at || axis->size < 2)
        return false;
    if (kind_of_axis(axis) <= LONGITUDE)
        return true;
    if (axis->size < 3 || !axis->units || !*axis->units || !strcmp(axis->units, "1"))
        return false;
    double step = axis->at[1] - axis->at[0];
    for (uint64_t i = 2; i < axis->size; i++)
        if (!(fabs(axis->at[i] - axis->at[i - 1] - step) < fabs(step) * EVEN_SHARE))
            return false;
    return true;
}

static double sine_of_latitude(double radians)
{
    return sin(fabs(radians) > M_PI_2 ? copysign(M_PI_2, radians) : radians);
}

/* The widths along a latitude and a longitude multiply to the area on a sphere. */
static double width_of(const double edges[2], const trm_axis *axis, uint64_t i)
{
    double radians = radians_of(axis->units);
    axis_kind kind = kind_of_axis(axis);
    if (kind == LATITUDE)
        return EARTH_RADIUS_M *
               fabs(sine_of_latitude(edges[1] * radians) - sine_of_latitude(edges[0] * radians));
    if (kind == LONGITUDE)
        return EARTH_RADIUS_M * radians * edges_width(edges, axis, i);
    return edges_width(edges, axis, i);
}

[[noreturn]] static void refuse_axis(trm_task *task, const trm_batch *of, const trm_axis *axis)
{
    if (*sizes.absent && kind_of_axis(axis) != TIME)
        trm_refuse_input(
            task,
            "input '%s' has no bounds of '%s', and its sizes '%s' lie in another file: give it with --beside",
            of->path, axis->name, sizes.absent);
    trm_refuse_input(task,
                     "input '%s' does not state the sizes of its cells along '%s': name a variable with -p "
                     "weight, or collapse that axis in a job of its own",
                     of->path, axis->name);
}

/* The first file decides, so that all files get one rule. */
static bool has_months(trm_task *task, const trm_batch *of, size_t a)
{
    const trm_axis *first = trm_private_stored_axis(task, wanted.schema, a);
    if (first->size < 2 || !edges_are_months(first))
        return false;
    double days = (first->at[1] - first->at[0]) / trm_private_month_of(first, *first->at, (double[2]){0});
    bool is_even_by_chance = first->size <= EVEN_MONTHS_MAX && (days == 29.5 || days == 30.5 || days == 31);
    if (can_guess_edges(first) && !is_even_by_chance)
        return false;
    return edges_are_months(trm_private_stored_axis(task, of, a));
}

static void take_widths(trm_task *task, const trm_batch *of, size_t a)
{
    const trm_axis *axis = &of->whole[a];
    const trm_batch *bounds = edges_find(task, of, a, "bounds");
    bool by_months = !bounds && has_months(task, of, a);
    if (!bounds && !by_months && !can_guess_edges(trm_private_stored_axis(task, of, a)))
        refuse_axis(task, of, axis);
    if (!bounds || bounds->rows)
        sizes.width[a] = calloc(axis->size, sizeof(double));
    if (!sizes.width[a])
        trm_refuse_input(task, "the bounds of '%s' in input '%s' do not fit the memory: raise --memory",
                         axis->name, of->path);
    double total = 0;
    for (uint64_t i = 0; i < axis->size; i++) {
        double edges[1][2];
        if (bounds)
            edges_read(task, edges, of, a, bounds, i, 1);
        else if (by_months)
            trm_private_month_of(axis, axis->at[i], *edges);
        else
            edges_guess(task, *edges, of, a, i);
        sizes.width[a][i] = width_of(*edges, axis, i);
        total += sizes.width[a][i];
    }
    if (!isnormal(total))
        refuse_axis(task, of, axis);
}

static size_t find_kind(axis_kind kind)
{
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (kind_of_axis(&wanted.schema->axis[a]) == kind)
            return a;
    return NO_AXIS;
}

/* An integral over a latitude or a longitude adds up areas, so it needs both. */
static bool needs_widths(trm_task *task, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    axis_kind kind = kind_of_axis(axis);
    if (sizes.step[a] && kind != TIME)
        return false;
    if (reduction_find(INTEGRAL) == wanted.aggregates)
        return wanted.is_collapsed[a] && (axis->size > 1 || wanted.joins[a]);
    if (kind > LONGITUDE)
        return wanted.is_collapsed[a];
    size_t other = find_kind(kind == LATITUDE ? LONGITUDE : LATITUDE);
    if (other == NO_AXIS && wanted.is_collapsed[a])
        refuse_axis(task, wanted.schema, axis);
    return other != NO_AXIS && (wanted.is_collapsed[a] || wanted.is_collapsed[other]);
}

/* ---- Both ---------------------------------------------------------------------------------------------- */

/* A measure may have any unit, so it cannot be mixed with another file's widths or units. */
static void check_like_first(trm_task *task, const trm_batch *of)
{
    char absent[NAME_BYTES];
    const trm_batch *first = find_measure(task, absent, wanted.schema);
    bool differs = !first != !sizes.measure;
    if (first && sizes.measure && first->column->units && sizes.measure->column->units)
        differs = strcmp(first->column->units, sizes.measure->column->units) != 0;
    if (differs)
        trm_refuse_input(task,
                         "inputs '%s' and '%s' state the sizes of their cells in different ways: give -p "
                         "weight=@size:NAME --beside FILE",
                         wanted.schema->path, of->path);
}

static void begin_file(trm_task *task, const trm_batch *of)
{
    cell_sizes_begin();
    if (!of->axes)
        trm_refuse_input(task, "'%s' of input '%s' has no axes, so no sizes: name a variable with -p weight",
                         of->column->name, of->path);
    take_measure(task, of);
    check_like_first(task, of);
    for (size_t a = 0; a < of->axes; a++)
        if (needs_widths(task, a))
            take_widths(task, of, a);
    sizes.path = of->path;
}

static void fill_line(double *restrict out, const trm_axis *axis, size_t a, uint64_t position, double factor)
{
    for (size_t i = 0, count = axis->count; i < count; i++)
        out[i] = factor;
    if (sizes.width[a])
        for (size_t i = 0; i < axis->count; i++)
            out[i] *= sizes.width[a][axis->first + i];
    if (sizes.measure)
        for (size_t i = 0; i < axis->count; i++)
            out[i] *= sizes.measure->column->f64[position + (axis->first + i) * sizes.step[a]];
}

/* Writes the sizes along the axes from `a` on, and returns their end. */
static double *fill(double *out, const trm_batch *batch, size_t a, uint64_t position, double factor)
{
    const trm_axis *axis = &batch->axis[a];
    if (a + 1 == batch->axes) {
        fill_line(out, axis, a, position, factor);
        return out + axis->count;
    }
    for (uint64_t i = axis->first; i < axis->first + axis->count; i++) {
        double width = sizes.width[a] ? sizes.width[a][i] : 1;
        out = fill(out, batch, a + 1, position + i * sizes.step[a], factor * width);
    }
    return out;
}

const double *cell_sizes_of(trm_task *task, const trm_batch *batch)
{
    static double size[TRM_BATCH_ROWS_MAX];
    assert(batch->rows <= TRM_BATCH_ROWS_MAX);
    if (batch->path != sizes.path)
        begin_file(task, batch);
    fill(size, batch, 0, 0, 1);
    return size;
}

static bool append_units(char text[UNITS_BYTES], const char *units)
{
    if (!units)
        return false;
    const char *since = strcasestr(units, " since ");
    size_t used = strlen(text), len = since ? (size_t)(since - units) : strlen(units);
    return (size_t)snprintf(text + used, UNITS_BYTES - used, " %.*s", (int)len, units) < UNITS_BYTES - used;
}

const char *cell_sizes_units(trm_task *task)
{
    static char text[UNITS_BYTES];
    *text = 0;
    cell_sizes_begin();
    take_measure(task, wanted.schema);
    if (sizes.measure && !append_units(text, sizes.measure->column->units))
        return NULL;
    for (size_t a = 0; a < wanted.schema->axes; a++) {
        const trm_axis *axis = &wanted.schema->axis[a];
        if (!needs_widths(task, a) || kind_of_axis(axis) == LONGITUDE)
            continue;
        if (!append_units(text, kind_of_axis(axis) == LATITUDE ? "m2" : axis->units))
            return NULL;
    }
    return *text ? text + 1 : "1";
}
