/* Logistic regression with one point per pair, and the weights as a side data set. */
#include <trireme.h>

#include "logistic_step.h"

#include <stdio.h>
#include <string.h>

TRM_PARAM(uint64_t, rounds, 10, "steps of gradient descent");

static double weights[FEATURES];
static gradient of_task;

static int parse_point(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    double point[FEATURES + 1];
    for (int i = 0; i <= FEATURES; i++)
        point[i] = trm_field_f64(task, &row->field[i]);
    trm_emit(task, &line->offset, sizeof line->offset, point, sizeof point);
    return 0;
}

static int begin_at_zero(trm_task *task)
{
    of_task = (gradient){0};
    memset(weights, 0, sizeof weights);
    return 0;
}

static int begin_at_weights(trm_task *task)
{
    of_task = (gradient){0};
    memcpy(weights, trm_next(trm_side(task, "weights"))->value, sizeof weights);
    return 0;
}

static int add_point(trm_task *task, const trm_record *point)
{
    gradient_add(&of_task, weights, point->value);
    return 0;
}

static int emit_gradient(trm_task *task)
{
    trm_emit(task, "", 0, &of_task, sizeof of_task);
    return 0;
}

static int descend(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const gradient *total = trm_next(values)->value;
    gradient_apply(total, weights);
    trm_add(task, 0, fabs(total->sum[0]));
    trm_emit(task, key, key_len, weights, sizeof weights);
    return 0;
}

TRM_JOB(load, .key = "u", .in = {{.map = parse_point, .fields = "1-8", .value = "8f"}},
        .out = {{.to = "points"}});
TRM_JOB(
    start, .key = "", .setup = begin_at_zero, .totals = {"first_slope"},
    .in = {{.from = "points", .map = add_point, .cleanup = emit_gradient, .value = "8f", .fold = trm_sum}},
    .reduce = descend, .out = {{.to = "weights", .value = "7f"}});
TRM_JOB(
    step, .key = "", .setup = begin_at_weights, .totals = {"slope"}, .side = {"weights"},
    .in = {{.from = "points", .map = add_point, .cleanup = emit_gradient, .value = "8f", .fold = trm_sum}},
    .reduce = descend, .out = {{.to = "weights", .value = "7f"}});

static int logistic_pairs(trm_driver *driver)
{
    trm_run(driver, &load);
    trm_run(driver, &start);
    for (uint64_t round = 1; round < rounds; round++) {
        trm_run(driver, &step);
        if (!isfinite(trm_total(driver, &step, 0))) /* waits for each round, as a test of convergence does */
            return 1;
    }
    const double *fitted = trm_next(trm_read(driver, "weights"))->value;
    for (int i = 0; i < FEATURES; i++)
        printf("%.17g\n", fitted[i]);
    return 0;
}
TRM_DRIVER(logistic_pairs, "fits a logistic regression");
