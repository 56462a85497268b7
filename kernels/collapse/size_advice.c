#include "size_advice.h"

#include "axis_edges.h"
#include "cell_sizes.h"
#include "grid.h"

#include <math.h>
#include <string.h>
#include <trireme_private.h>

#define UNEVEN_RATIO 1.05 /* months differ by more; years, and the rows of a Gaussian grid, by less */
#define NARROW_RATIO 1.01
#define MONTH_DAYS_MIN 27
#define SAME_SHARE 1e-6
#define CELLS_EXAMINED_MAX 10000u

static bool has_advised;

void size_advice_begin(void)
{
    has_advised = false;
}

static bool is_at_pole(const trm_axis *axis, uint64_t i)
{
    return kind_of_axis(axis) == LATITUDE && (i == 0 || i + 1 == axis->size) &&
           fabs(axis->at[i]) * radians_of(axis->units) > M_PI_2 / UNEVEN_RATIO;
}

/* Whether cells that go into one result differ in width. Those at the poles are cut short on any grid. */
static bool is_uneven(trm_task *task, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    const trm_batch *bounds = edges_find(task, wanted.schema, a, "bounds");
    bool has_bounds = bounds && bounds->rows;
    double least = INFINITY, most = 0, edges[1][2];
    bool can_guess = kind_of_axis(axis) <= LONGITUDE && trm_private_stored_axis(task, wanted.schema, a)->at;
    if (!axis->at || (!has_bounds && !can_guess))
        return false;
    for (uint64_t i = 0; i < axis->size && i < CELLS_EXAMINED_MAX; i++) {
        if (has_bounds)
            edges_read(task, edges, wanted.schema, a, bounds, i, 1);
        else
            edges_guess(task, *edges, wanted.schema, a, i);
        if (is_at_pole(axis, i))
            continue;
        double width = edges_width(*edges, axis, i);
        if (a == wanted.grouped && i &&
            period_of_step(&wanted.by, task, axis, i) != period_of_step(&wanted.by, task, axis, i - 1))
            least = most = width;
        least = fmin(least, width);
        most = fmax(most, width);
        if (most > least * UNEVEN_RATIO)
            return true;
    }
    return false;
}

/* CDO and xarray both count steps of time alike. */
static void warn_of_widths(trm_task *task, const trm_axis *axis)
{
    if (kind_of_axis(axis) == TIME)
        trm_warning(task,
                    "the steps along '%s' differ in length, but count alike without -p weight=@size [note]",
                    axis->name);
    else
        trm_warning(
            task,
            "the cells along '%s' differ in size, which the result would ignore: give -p weight=@size "
            "[no-weights]",
            axis->name);
}

/* The rows of a small region have nearly the same area. */
static bool is_narrow(const trm_axis *latitudes)
{
    double least = 1, most = 0;
    for (uint64_t i = 0; latitudes->at && i < latitudes->size; i++) {
        double share = cos(latitudes->at[i] * radians_of(latitudes->units));
        least = fmin(least, share);
        most = fmax(most, share);
    }
    return latitudes->at && most < least * NARROW_RATIO;
}

/* Returns whether it warned of the cells' areas. */
static bool advise_on_axis(trm_task *task, size_t a)
{
    const trm_axis *axis = &wanted.schema->axis[a];
    if (!wanted.is_collapsed[a] || axis->size < 2)
        return false;
    if (is_uneven(task, a)) {
        warn_of_widths(task, axis);
        return kind_of_axis(axis) <= LONGITUDE;
    }
    if (wanted.weighting || kind_of_axis(axis) != LATITUDE)
        return false;
    if (is_narrow(axis)) {
        trm_warning(task, "the cells along '%s' count alike, though their areas differ by up to 1%% [note]",
                    axis->name);
        return false;
    }
    trm_warning(task,
                "the mean over '%s' would have no weights, though cells shrink towards the poles: add -p "
                "'weight=cos(%s)' [no-weights]",
                axis->name, axis->name);
    return true;
}

/* Returns how many axes other than time the array has, or 0 if the result keeps one of them. */
static size_t collapsed_space_of(const trm_batch *array)
{
    size_t count = 0;
    for (size_t m = 0; m < array->axes; m++) {
        size_t a = reduction_axis(array->axis[m].name);
        if (a == NO_AXIS || kind_of_axis(&wanted.schema->axis[a]) == TIME)
            continue;
        if (!wanted.is_collapsed[a])
            return 0;
        count++;
    }
    return count;
}

/* Whether latitudes place the cells of a curved grid or a mesh, rather than stations. */
static bool has_curved_grid(trm_task *task, const trm_column *column)
{
    const char *names = trm_attribute(column->attributes, "coordinates");
    for (const trm_batch *array; (array = trm_next_named_array(task, 0, &names));) {
        const trm_column *own = array->column;
        bool has_cells =
            trm_attribute(own->attributes, "bounds") || trm_attribute(column->attributes, "cell_measures");
        if (kind_of(own->name, own->attributes) != LATITUDE || array->rows == 1 ||
            reduction_axis(own->name) != NO_AXIS)
            continue;
        if (collapsed_space_of(array) + has_cells > 1)
            return true;
    }
    return false;
}

static bool collapses_space(void)
{
    for (size_t a = 0; a < wanted.schema->axes; a++)
        if (wanted.is_collapsed[a] && wanted.schema->axis[a].size > 1 &&
            kind_of_axis(&wanted.schema->axis[a]) != TIME)
            return true;
    return false;
}

/* Whether neighbours along a collapsed axis differ. A measure that does not fit the memory may. */
static bool varies(const trm_batch *measure)
{
    const double *size = measure->column->f64;
    uint64_t step = 1;
    if (!measure->rows || measure->column->type != TRM_COLUMN_F64)
        return true;
    for (size_t m = measure->axes; m-- > 0; step *= measure->axis[m].size) {
        size_t a = reduction_axis(measure->axis[m].name);
        for (size_t i = 0; a != NO_AXIS && wanted.is_collapsed[a] && i < measure->rows; i++)
            if (i / step % measure->axis[m].size && fabs(size[i] - size[i - step]) > size[i] * SAME_SHARE)
                return true;
    }
    return false;
}

static void advise_on_areas(trm_task *task, const trm_column *column, bool has_warned)
{
    char absent[NAME_BYTES];
    const trm_batch *measure = cell_sizes_measure(task, absent, wanted.schema, column);
    bool is_curved = has_curved_grid(task, column);
    bool ignores_areas = !wanted.weighting || (wanted.weighting == BY_COSINE && is_curved);
    if (*absent && is_curved)
        trm_warning(task,
                    "the true sizes of the cells of '%s' lie in another file, and would be ignored: give -p "
                    "weight=@size, and "
                    "the file of '%s' with --beside [no-weights]",
                    column->name, absent);
    else if (measure && ignores_areas && varies(measure))
        trm_warning(
            task,
            "the result would ignore '%s', which has the sizes of the cells of '%s': give -p weight=@size "
            "[no-weights]",
            measure->column->name, column->name);
    else if (!measure && is_curved && !wanted.weighting && !has_warned)
        trm_warning(task,
                    "the mean of '%s' would have no weights, though its cells may differ in area: name their "
                    "areas with -p weight [no-weights]",
                    column->name);
}

static bool is_fraction(const trm_column *weight)
{
    const char *standard = trm_attribute(weight->attributes, "standard_name");
    if (standard && (strstr(standard, "area_fraction") || strstr(standard, "binary_mask")))
        return true;
    bool is_named_so = !strncmp(weight->name, "sft", 3) || strstr(weight->name, "frac") ||
                       strstr(weight->name, "Frac") || strstr(weight->name, "land");
    return is_named_so && weight->units && !strcmp(weight->units, "%");
}

static void advise_on_fraction(trm_task *task)
{
    const trm_column *weight = &wanted.schema->column[wanted.aggregates];
    for (size_t a = 0; a < wanted.schema->axes && is_fraction(weight); a++)
        if (wanted.is_collapsed[a] && wanted.schema->axis[a].size > 1 &&
            kind_of_axis(&wanted.schema->axis[a]) == LATITUDE)
            trm_warning(task,
                        "'%s' is a fraction of each cell, so the result would ignore their areas: give -p "
                        "weight=@size,%s [no-weights]",
                        weight->name, weight->name);
}

static void advise_on_first_file(trm_task *task)
{
    size_t weighted = reduction_find_weighted(), sum = reduction_find(SUM);
    bool has_warned = false;
    if (wanted.weighting && sum < wanted.aggregates && reduction_find(INTEGRAL) == wanted.aggregates)
        trm_warning(task, "-p weight does not apply to %s: -p integral gives the weighted sum [note]",
                    wanted.name[sum]);
    if (wanted.weighting == BY_VALUE && wanted.factors == 1)
        advise_on_fraction(task);
    if (weighted == wanted.aggregates || wanted.weighting == BY_VALUE || wanted.named_sizes)
        return;
    for (size_t a = 0; a < wanted.schema->axes && wanted.weighting != BY_SIZE; a++)
        has_warned |= advise_on_axis(task, a);
    for (size_t i = weighted; i < wanted.aggregates && collapses_space(); i++)
        if (takes_weights(wanted.operation[i]))
            advise_on_areas(task, &wanted.schema->column[i], has_warned);
}

/* Of a file's first step, or NaN. */
static double days_of_step(trm_task *task, const trm_batch *of, size_t a)
{
    const char *const *attributes = of->whole[a].attributes;
    const trm_batch *bounds = edges_find(task, of, a, "bounds");
    double edges[1][2];
    if (!bounds || !bounds->rows)
        return NAN;
    edges_read(task, edges, of, a, bounds, 0, 1);
    double day = trm_private_time_of(attributes, (trm_date){2000, 1, 2, 0}) -
                 trm_private_time_of(attributes, (trm_date){2000, 1, 1, 0});
    return fabs(edges[0][1] - edges[0][0]) / day;
}

/* A file with one month cannot show alone that months differ. */
static void compare_steps(trm_task *task, const trm_batch *batch, size_t a)
{
    double first = days_of_step(task, wanted.schema, a);
    if (!(first > MONTH_DAYS_MIN)) /* shorter steps are even, and not worth opening each file again */
        return;
    double own = days_of_step(task, batch, a);
    if (fmax(first, own) > fmin(first, own) * UNEVEN_RATIO)
        warn_of_widths(task, &wanted.schema->axis[a]);
}

void size_advice_note(trm_task *task, const trm_batch *batch)
{
    for (size_t a = 0; a < batch->axes; a++)
        if (batch->axis[a].first)
            return;
    if (!has_advised)
        advise_on_first_file(task);
    has_advised = true;
    if (wanted.weighting && wanted.weighting != BY_COSINE)
        return;
    if (reduction_find_weighted() == wanted.aggregates || wanted.by.has[TRM_DATE_MONTH])
        return;
    for (size_t a = 0; a < batch->axes; a++) {
        const trm_axis *axis = &wanted.schema->axis[a];
        if (wanted.is_collapsed[a] && axis->size == 1 && kind_of_axis(axis) == TIME)
            compare_steps(task, batch, a);
    }
}
