/* logistic: fits a logistic regression by gradient descent. The last number of a row is its label.
 *
 *     trireme run logistic samples.npy -o weights
 *
 * The driver shares the weights, the maps add up the gradient, and the driver reads it back. */
#include <trireme_private.h>

#include <math.h>
#include <stdio.h>

#define FEATURES_MAX 10000u
#define AT_ONCE 4u

TRM_PARAM(uint64_t, rounds, 100, "the most rounds; unless you give it, reaching it is a failure");
TRM_PARAM(double, rate, 1, "the length of a step, as a multiple of the mean gradient");
TRM_PARAM(double, precision, 1e-6, "stop when the weights move less than this in total");
TRM_PARAM(const char *, fields, "*", "the fields or arrays with the features, and then the label");

/* Takes a few rows at once, so that the processor need not wait for one before it starts the next. */
__attribute__((always_inline)) static inline int add_rows(double *sum, const trm_matrix *weights,
                                                          const double *x, size_t features, size_t count)
{
    double error[AT_ONCE] = {0};
    int unlabelled = 0;
    for (size_t i = 0; i < weights->columns; i++)
#pragma GCC unroll 4
        for (size_t row = 0; row < count; row++)
            error[row] += weights->at[i] * x[row * (features + 1) + i];
#pragma GCC unroll 4
    for (size_t row = 0; row < count; row++) {
        double label = x[row * (features + 1) + features];
        unlabelled |= isnan(label);
        error[row] = (label > 0.5) - 1 / (1 + exp(-error[row]));
    }
    for (size_t i = 0; i < features; i++) {
        double total = sum[i];
#pragma GCC unroll 4
        for (size_t row = 0; row < count; row++)
            total += error[row] * x[row * (features + 1) + i];
        sum[i] = total;
    }
    return unlabelled;
}

static int add_gradient(trm_task *task, const trm_batch *batch)
{
    const trm_matrix *rows = trm_batch_matrix(task), *weights = trm_side_matrix(task, "weights");
    size_t features = rows->columns - 1;
    if (features < 1 || features > FEATURES_MAX)
        trm_refuse_input(task, "'%s' has %zu features: choose 1 to %u with -p fields", batch->path, features,
                         FEATURES_MAX);
    double *sum = trm_vector_f64(task, "", 0, features + 1);
    size_t row = 0;
    int unlabelled = 0;
    for (; row + AT_ONCE <= rows->rows; row += AT_ONCE)
        unlabelled |= add_rows(sum, weights, rows->at + row * rows->columns, features, AT_ONCE);
    for (; row < rows->rows; row++)
        unlabelled |= add_rows(sum, weights, rows->at + row * rows->columns, features, 1);
    if (unlabelled)
        return trm_fail(task, "a label is missing: remove its row");
    sum[features] += (double)rows->rows;
    return 0;
}

static const char *choose_fields(trm_job *job)
{
    job->in[0].fields = fields;
    return NULL;
}

TRM_JOB(gradient, .key = "", .configure = choose_fields, .out = {{.to = "sum"}},
        .in = {{.map_batch = add_gradient, .whole = "*", .value = "*f", .fold = trm_sum}});

static int logistic(trm_driver *driver)
{
    double weights[FEATURES_MAX] = {0}, moved = INFINITY;
    size_t features = 0; /* the first round tells; its weights would all be 0 */
    for (uint64_t round = 0; round < rounds && moved > precision; round++) {
        trm_share(driver, "weights", weights, 1, features);
        trm_run(driver, &gradient);
        const trm_record *result = trm_next(trm_read(driver, "sum"));
        if (!result)
            break;
        const double *sum = result->value;
        features = result->len / sizeof *sum - 1;
        moved = 0;
        for (size_t i = 0; i < features; i++) {
            weights[i] += rate * sum[i] / sum[features];
            moved += fabs(rate * sum[i] / sum[features]);
        }
    }
    if (!isfinite(moved)) {
        fprintf(stderr,
                "there is no gradient: give at least one row and one round, and only finite features\n");
        return 1;
    }
    fprintf(stderr, "the last round has moved the weights by %.3g\n", moved);
    if (moved > precision && !trm_private_accepts_limit(driver, rounds))
        return 1;
    for (size_t i = 0; i < features; i++)
        printf("%.17g\n", weights[i]);
    return 0;
}
TRM_DRIVER(logistic, "fits a logistic regression");
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NO_LISTS);
