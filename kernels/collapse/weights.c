#include "weights.h"

#include "axis_edges.h"

#include <assert.h>
#include <math.h>
#include <string.h>

#define POLE_SLACK 1.001 /* a stored latitude may be rounded beyond the pole */

static const double *factors_of(trm_task *task, const trm_batch *batch, size_t factor, const double *numbers)
{
    static double cosine[TRM_BATCH_ROWS_MAX];
    const trm_column *column = &batch->column[wanted.aggregates + factor];
    if (!wanted.is_cosine[factor])
        return numbers;
    for (const trm_axis *axis = batch->axis; axis < batch->axis + batch->axes; axis++)
        if (!axis->has_coordinates && strcmp(axis->name, column->name) == 0)
            trm_refuse_input(task,
                             "axis '%s' of input '%s' has no coordinates: name the variable with the "
                             "latitudes in -p weight",
                             axis->name, batch->path);
    double radians = radians_of(column->units);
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

const double *weights_multiply(trm_task *task, const trm_batch *batch, const double *weights, size_t factor,
                               const double *numbers)
{
    static double product[TRM_BATCH_ROWS_MAX];
    const double *factors = factors_of(task, batch, factor, numbers);
    if (!weights && wanted.factors == 1)
        return factors;
    for (size_t i = 0; i < batch->rows; i++)
        product[i] = weights ? weights[i] * factors[i] : factors[i];
    return product;
}

void weights_add(operation op, double *state, size_t cells, const double *values, const double *weights,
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
    if (op == INTEGRAL) /* its weights may add up to 0 */
        for (size_t i = 0; i < count; i++)
            counted[i] = isnan(values[i] * weights[i]) ? 0 : 1;
    state_add(BARE_SUM, state, cells, products, loops);
    state_add(BARE_SUM, state + cells, cells, counted, loops);
}
