/* Prints each row of its input, or of its side input, after the row's number. */
#include <trireme.h>

TRM_PARAM(const char *, fields, "*", "of the source");
TRM_PARAM(const char *, whole, "*", "of the source; empty: none");
TRM_PARAM(const char *, side, "", "the matrix to print for each batch, in its place");
TRM_PARAM(int64_t, bad, -1, "the number of a row that fails");
TRM_PARAM(bool, sorted, false, "by the rows' numbers");
TRM_PARAM(bool, writes, false, "to the matrix");

static int print(trm_task *task, const trm_batch *batch)
{
    const trm_matrix *matrix = *side ? trm_side_matrix(task, side) : trm_batch_matrix(task);
    (void)batch;
    if (writes)
        *(double *)(uintptr_t)matrix->at = 1;
    for (size_t i = 0; i < matrix->rows; i++) {
        uint64_t number = *side ? i : trm_batch_place(task) + i;
        if ((int64_t)number == bad)
            return trm_fail(task, "a bad row");
        trm_emit(task, &number, sizeof number, matrix->at + i * matrix->columns,
                 matrix->columns * sizeof(double));
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].whole = *whole ? whole : NULL;
    job->side[0] = *side ? "b" : NULL;
    job->sorted = sorted;
    return NULL;
}

TRM_JOB(rows, .configure = configure, .key = "u", .in = {{.map_batch = print, .value = "*f"}});
