#include "config.h"

#include "weights.h"

#include "grid.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define POLE_SLACK 1.001 /* a stored latitude may be rounded beyond the pole */

const double *weights_of(trm_task *task, const trm_batch *batch, const double *numbers)
{
    static double cosine[TRM_BATCH_ROWS_MAX];
    const trm_column *column = &batch->column[wanted.aggregates];
    if (wanted.weighting != BY_COSINE)
        return numbers;
    for (const trm_axis *axis = batch->axis; axis < batch->axis + batch->axes; axis++)
        if (!axis->has_coordinates && strcmp(axis->name, column->name) == 0)
            trm_refuse_input(task,
                             "axis '%s' of input '%s' has no coordinates: name the variable with the "
                             "latitudes in -p weight",
                             axis->name, batch->path);
    double radians = column->units && !strncasecmp(column->units, "rad", 3) ? 1 : M_PI / 180;
    for (size_t i = 0; i < batch->rows;) {
        double latitude = numbers[i], weight = fabs(cos(latitude * radians));
        if (fabs(latitude * radians) > M_PI_2 * POLE_SLACK)
            trm_refuse_input(task, "'%s' of input '%s' is %g, which is no latitude: correct -p weight",
                             column->name, batch->path, latitude);
        do
            cosine[i++] = weight;
        while (i < batch->rows && numbers[i] == latitude);
    }
    return cosine;
}

void weights_add(double *state, size_t cells, const double *values, const double *weights,
                 const loop_nest *loops)
{
    static double products[TRM_BATCH_ROWS_MAX], counted[TRM_BATCH_ROWS_MAX];
    size_t count = 1;
    for (size_t i = 0; i < loops->depth; i++)
        count += (loops->loop[i].count - 1) * loops->loop[i].value_step;
    assert(count <= TRM_BATCH_ROWS_MAX);
    for (size_t i = 0; i < count; i++) {
        double weight = weights[i], product = values[i] * weight;
        products[i] = isnan(product) ? 0 : product;
        counted[i] = isnan(product) ? 0 : weight;
    }
    state_add(BARE_SUM, state, cells, products, loops);
    state_add(BARE_SUM, state + cells, cells, counted, loops);
}

/* CF conventions, section 4.1, and the usual names. */
static bool is_latitude(const char *name, const char *const *attributes)
{
    const char *units = trm_attribute(attributes, "units"),
               *standard = trm_attribute(attributes, "standard_name");
    if (units && !strncmp(units, "degree", 6) && strpbrk(units, "nN"))
        return true;
    return (standard && strstr(standard, "latitude")) || !strcasecmp(name, "lat") ||
           !strcasecmp(name, "latitude");
}

static void advise_on(trm_task *task, const trm_column *column)
{
    const trm_batch *schema = wanted.schema;
    bool spans_space = false;
    for (size_t a = 0; a < schema->axes; a++) {
        const trm_axis *axis = &schema->axis[a];
        if (!wanted.is_collapsed[a] || axis->size < 2)
            continue;
        spans_space |= !is_time(axis->name, axis->units);
        if (axis->has_coordinates && is_latitude(axis->name, axis->attributes)) {
            trm_warning(task,
                        "the mean over '%s' has no weights, though cells shrink towards the poles: add -p "
                        "'weight=cos(%s)' [no-weights]",
                        axis->name, axis->name);
            return;
        }
    }
    const char *names = trm_attribute(column->attributes, "coordinates");
    for (const trm_batch *array; spans_space && (array = grid_next_named(task, &names));)
        if (array->axes > 1 && !grid_kept_axes(array) &&
            is_latitude(array->column->name, array->column->attributes))
            trm_warning(task,
                        "the mean of '%s' has no weights, though its cells may differ in area: name their "
                        "areas with -p weight [no-weights]",
                        column->name);
}

void weights_advise(trm_task *task)
{
    for (size_t i = 0; i < wanted.aggregates && !wanted.weighting; i++)
        if (wanted.operation[i] == MEAN)
            advise_on(task, &wanted.schema->column[i]);
}
