/* matmul: computes the product C = A B. Each file holds a matrix as .npy, HDF5 or NetCDF, or as raw doubles,
 * row by row.
 *
 *     trireme run matmul a=a.npy b=b.h5 --single -o c.bin
 *     trireme run matmul a=a.bin b=b.bin -p rows=3000 --single -o c.bin
 *
 * C is computed in bands of several rows. A band receives and keeps its rows of A. It then receives all
 * rows of B, and processes them in batches that fit in the cache. */
#include <trireme_private.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define DEPTH 64u /* rows of B that are multiplied at once */

TRM_PARAM(uint64_t, rows, 0, "of A, if the inputs are raw doubles");
TRM_PARAM(uint64_t, inner, 0, "columns of A, which are the rows of B (0: as many as rows)");
TRM_PARAM(uint64_t, columns, 0, "columns of B (0: as many as rows)");
TRM_PARAM(uint64_t, band, 256, "rows of the product computed at once; B is sent to each band");

enum { A, B };

/* NumPy's header would be taken for numbers. */
static int check_format(trm_task *task, const trm_record *row)
{
    return row->offset || memcmp(row->data, "\x93NUMPY", 6) != 0
               ? 0
               : trm_fail(task, "this is a .npy file: leave out -p rows");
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

static void emit_to_all(trm_task *task, const void *row)
{
    for (uint64_t at = 0; at * band < rows; at++)
        trm_emit(task, &at, sizeof at, row, columns * sizeof(double));
}

static int give_to_all(trm_task *task, const trm_record *row)
{
    emit_to_all(task, row->data);
    return check_format(task, row);
}

static int give_rows(trm_task *task, const trm_batch *batch)
{
    const trm_matrix *matrix = trm_batch_matrix(task);
    uint64_t first = trm_batch_place(task);
    if (first != batch->axis->first || batch->axis->size != (task->source == A ? rows : inner))
        trm_refuse_input(task, "input '%s' is a second file of one matrix: join them first", batch->path);
    for (size_t i = 0; i < matrix->rows; i++) {
        const double *row = matrix->at + i * matrix->columns;
        uint64_t at = (first + i) / band;
        if (task->source == A)
            trm_emit(task, &at, sizeof at, row, inner * sizeof *row);
        else
            emit_to_all(task, row);
    }
    return 0;
}

static const trm_axis *axes_of(trm_task *task, unsigned source)
{
    const trm_batch *array = trm_schema(task, source);
    if (!array)
        trm_refuse_input(task, "input %c is no .npy, HDF5 or NetCDF file: for raw doubles, give -p rows=N",
                         "ab"[source]);
    if (array->axes != 2 || array->count != 1 || !array->axis[1].size)
        trm_refuse_input(task, "input '%s' is not one matrix: choose an array of two axes with --columns",
                         array->path);
    return array->axis;
}

static int take_sizes(trm_task *task)
{
    const trm_axis *a = axes_of(task, A), *b = axes_of(task, B);
    rows = a[0].size;
    inner = a[1].size;
    columns = b[1].size;
    if (b[0].size != inner)
        trm_refuse_input(task,
                         "b has %" PRIu64 " rows, but a has %" PRIu64 " columns: swap or transpose them",
                         b[0].size, inner);
    return 0;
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
    if (!rows && !inner && !columns && band) {
        job->setup = take_sizes;
        job->in[A] = (trm_source){.from = "a", .map_batch = give_rows, .whole = "*"};
        job->in[B] = (trm_source){.from = "b", .map_batch = give_rows, .whole = "*"};
        return NULL;
    }
    inner = inner ? inner : rows;
    columns = columns ? columns : rows;
    job->in[A].bytes = inner * sizeof(double);
    job->in[B].bytes = columns * sizeof(double);
    return rows && band ? NULL : "the number of rows of A is required: -p rows=N";
}

TRM_JOB(matmul, .help = "multiplies two matrices", .configure = configure,
        .in = {[A] = {.from = "a", .map = give_to_band}, [B] = {.from = "b", .map = give_to_all}}, .key = "u",
        .reduce = multiply, .sorted = true, .out = {{.key = "", .format = TRM_RAW}});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_MATRICES | TRM_TRAIT_OWN_TIMES);
