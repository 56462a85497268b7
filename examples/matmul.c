/* matmul: computes the product C = A B. Each file holds a matrix as raw doubles, row by row.
 *
 *     trireme run matmul a=a.bin b=b.bin -p rows=3000 --single -o c.bin
 *
 * C is computed in bands of several rows. A band receives and keeps its rows of A. It then receives all
 * rows of B, and processes them in batches that fit in the cache. */
#include <trireme.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH 64u /* rows of B that are multiplied at once */

TRM_PARAM(uint64_t, rows, 0, "of A");
TRM_PARAM(uint64_t, inner, 0, "columns of A, which are the rows of B (0: as many as rows)");
TRM_PARAM(uint64_t, columns, 0, "columns of B (0: as many as rows)");
TRM_PARAM(uint64_t, band, 256, "rows of the product computed at once; B is sent to each band");

enum { A, B };

/* NumPy's header would be taken for numbers. */
static int check_format(trm_task *task, const trm_record *row)
{
    return row->offset || memcmp(row->data, "\x93NUMPY", 6) != 0
               ? 0
               : trm_fail(task, "this is a .npy file: write raw doubles with numpy's tofile()");
}

static int give_to_band(trm_task *task, const trm_record *row)
{
    uint64_t number = row->offset / row->len, at = number / band;
    if (number >= rows)
        return trm_fail(task,
                        "a has more rows than -p rows says (it must hold raw doubles, unlike a .npy file)");
    trm_emit(task, &at, sizeof at, row->data, row->len);
    return check_format(task, row);
}

static int give_to_all(trm_task *task, const trm_record *row)
{
    for (uint64_t at = 0; at * band < rows; at++)
        trm_emit(task, &at, sizeof at, row->data, row->len);
    return check_format(task, row);
}

/* Copies up to `room` rows to `out` and returns their count. */
static uint64_t take_rows(trm_records *values, unsigned source, double *out, uint64_t room)
{
    const trm_record *row;
    uint64_t count = 0;
    for (; count < room && (row = trm_next_from(values, source)); count++)
        memcpy((char *)out + count * row->len, row->data, row->len);
    return count;
}

/* c += a b, for `depth` columns of a. */
static void add_product(double *c, const double *a, const double *b, uint64_t height, uint64_t depth)
{
    for (uint64_t i = 0; i < height; i++)
        for (uint64_t k = 0; k < depth; k++)
            for (uint64_t j = 0; j < columns; j++)
                c[i * columns + j] += a[i * inner + k] * b[k * columns + j];
}

static int multiply(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    uint64_t first = *(const uint64_t *)key * band, height = rows - first < band ? rows - first : band;
    double *a = malloc((height + 1) * inner * sizeof *a), *b = malloc(DEPTH * columns * sizeof *b);
    double *c = calloc(height * columns, sizeof *c);
    if (!a || !b || !c)
        abort();
    uint64_t a_rows = take_rows(values, A, a, height + 1), b_rows = 0;
    for (uint64_t depth; a_rows == height && (depth = take_rows(values, B, b, DEPTH)); b_rows += depth)
        if (b_rows + depth <= inner)
            add_product(c, a + b_rows, b, height, depth);
    for (uint64_t i = 0; i < height; i++)
        trm_emit(task, "", 0, c + i * columns, columns * sizeof *c);
    free(a);
    free(b);
    free(c);
    if (a_rows != height)
        return trm_fail(task, "input a must be one file with exactly -p rows rows");
    return b_rows == inner
               ? 0
               : trm_fail(task, "b has %" PRIu64 " rows, and a has %" PRIu64 " columns", b_rows, inner);
}

static const char *configure(trm_job *job)
{
    inner = inner ? inner : rows;
    columns = columns ? columns : rows;
    job->in[A].bytes = inner * sizeof(double);
    job->in[B].bytes = columns * sizeof(double);
    return rows && band ? NULL : "the number of rows of A is required: -p rows=N";
}

TRM_JOB(matmul, .help = "multiplies two matrices", .configure = configure,
        .in = {[A] = {.from = "a", .map = give_to_band}, [B] = {.from = "b", .map = give_to_all}}, .key = "u",
        .reduce = multiply, .sorted = true, .out = {{.key = "", .format = TRM_RAW}});
