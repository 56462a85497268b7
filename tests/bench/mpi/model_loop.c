/* A loop without arithmetic: the driver shares a model, each task adds an array as long, and the driver reads
 * the sum. The file `times` gets the clock at every thousandth round. */
#include "config.h"

#include <trireme.h>

#include <stdio.h>
#include <time.h>

#define WIDTH_MAX 125000

TRM_PARAM(uint64_t, rounds, 10, "in all");
TRM_PARAM(uint64_t, width, 8, "numbers in the model");
TRM_PARAM(uint64_t, adders, 1000, "later tasks do nothing");

/* A task does this, because a driver is replayed. */
static int note_time(void)
{
    struct timespec now;
    FILE *times = fopen("times", "a");
    if (!times)
        return 1;
    clock_gettime(CLOCK_MONOTONIC, &now);
    fprintf(times, "%f\n", (double)now.tv_sec + (double)now.tv_nsec / 1e9);
    return fclose(times);
}

static int add_model(trm_task *task, const trm_record *none)
{
    if (task->index >= adders)
        return 0;
    const double *model = trm_side_matrix(task, "model")->at;
    double *sum = trm_vector_f64(task, "", 0, width);
    for (size_t i = 0; i < width; i++)
        sum[i] += task->index ? 0 : model[i] + 1;
    return task->index || (uint64_t)model[0] % 1000 ? 0 : note_time();
}

TRM_JOB(step, .key = "", .out = {{.to = "sum"}},
        .in = {{.input = TRM_NONE, .map = add_model, .value = "*f", .fold = trm_sum}});

static int model_loop(trm_driver *driver)
{
    static double zeros[WIDTH_MAX];
    const double *model = zeros;
    if (!width || width > WIDTH_MAX)
        return 1;
    for (uint64_t round = 1; round <= rounds; round++) {
        trm_share(driver, "model", model, 1, width);
        trm_run(driver, &step);
        model = trm_next(trm_read(driver, "sum"))->value;
    }
    printf("%.0f\n", model[width - 1]);
    return model[width - 1] != (double)rounds;
}
TRM_DRIVER(model_loop, "adds up an array in every round");
