/* Logistic regression on whole rows and a shared array, with the arithmetic of the plain program. */
#include <trireme.h>

#include "logistic_step.h"

#include <stdio.h>

TRM_PARAM(uint64_t, rounds, 10, "steps of gradient descent");

static int add_rows(trm_task *task, const trm_batch *batch)
{
    const trm_matrix *rows = trm_batch_matrix(task);
    const double *weights = trm_side_matrix(task, "weights")->at;
    gradient total = {0};
    (void)batch;
    for (size_t i = 0; i < rows->rows; i++)
        gradient_add(&total, weights, rows->at + i * rows->columns);
    trm_emit(task, "", 0, &total, sizeof total);
    return 0;
}

TRM_JOB(step, .key = "", .out = {{.to = "total"}},
        .in = {{.map_batch = add_rows, .fields = "1-8", .value = "8f", .fold = trm_sum}});

static int logistic_rows(trm_driver *driver)
{
    double weights[FEATURES] = {0};
    for (uint64_t round = 0; round < rounds; round++) {
        trm_share(driver, "weights", weights, 1, FEATURES);
        trm_run(driver, &step);
        gradient_apply(trm_next(trm_read(driver, "total"))->value, weights);
    }
    for (int i = 0; i < FEATURES; i++)
        printf("%.17g\n", weights[i]);
    return 0;
}
TRM_DRIVER(logistic_rows, "fits a logistic regression");
