/* Puts into each array that a line names the box that it gives: "NAME FIRST COUNT FIRST COUNT …". Along two
 * axes, cell (i, j) is 1000 i + j. With -p copy=VARIABLE it puts the batches of that into the array x. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>
#include <unistd.h>

TRM_PARAM(const char *, arrays, NULL, "");
TRM_PARAM(const char *, chunks, "", "");
TRM_PARAM(const char *, copy, "", "");
TRM_PARAM(bool, reduces, false, "");

static int put(trm_task *task, char *line)
{
    uint64_t first[2], count[2];
    char *at = strchr(line, ' ');
    *at++ = 0;
    for (int a = 0; a < 2; a++) {
        first[a] = strtoull(at, &at, 10);
        count[a] = strtoull(at, &at, 10);
    }
    double *cells = calloc(count[0] * count[1] + 1, sizeof *cells);
    for (uint64_t i = 0; i < count[0]; i++)
        for (uint64_t j = 0; j < count[1]; j++)
            cells[i * count[1] + j] = (double)(1000 * (first[0] + i) + first[1] + j);
    static double *last; /* trm_put may not return */
    free(last);
    trm_put(task, line, first, count, last = cells);
    if (unlink("die") == 0)
        raise(SIGKILL);
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    if (!reduces)
        return put(task, line->data);
    trm_emit(task, line->data, line->len, line->data, line->len);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    return put(task, trm_next(values)->data);
}

static int copy_batch(trm_task *task, const trm_batch *batch)
{
    trm_put_batch(task, "x", trm_column_f64(task, batch->column));
    trm_add(task, 0, (double)batch->rows / (double)trm_output_axis(task, batch->axis->name)->size);
    return 0;
}

static const char *configure(trm_job *job)
{
    job->out[0].arrays = arrays;
    job->out[0].chunks = *chunks ? chunks : NULL;
    job->reduce = reduces ? reduce : NULL;
    if (*copy)
        job->in[0] = (trm_source){.map_batch = copy_batch, .fields = copy};
    return NULL;
}

TRM_JOB(putter, .in = {{.map = map}}, .totals = {"cells_per_step"}, .configure = configure);
