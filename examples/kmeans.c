/* kmeans: groups points, given as lines "x TAB y" or as the rows of a matrix, into K clusters.
 *
 *     trireme run kmeans points.tsv -o centres -p k=8
 *
 * With -p columns=N, points have N coordinates. A driver runs one job per round until the centres stop
 * moving. The centres are a small data set that every task reads in full:
 *
 *     lines ─▶ load ─▶ points ─┬─▶ seed ─▶ centres
 *                              └─▶ step ─▶ centres ─▶ step … ─▶ show ─▶ files */
#include <trireme_private.h>

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COLUMNS_MAX 1000000u /* of a table */

TRM_PARAM(uint64_t, k, 8, "number of centres");
TRM_PARAM(uint64_t, columns, 0, "coordinates per point, before any other fields; 0: two, and no others");
TRM_PARAM(double, precision, 1e-6, "stop when the centres move less than this in total");
TRM_PARAM(uint64_t, rounds, 100, "the most rounds; unless you give it, reaching it is a failure");
TRM_PARAM(const char *, fields, "", "the fields with the coordinates, such as x,y or 3-40; default: all");

static bool takes_all; /* no parameter chooses fields, so a further one may be a forgotten coordinate */

static size_t width; /* coordinates per point. Only the input tells it, so the rows have '*' */

/* Resizes an array of 8-byte numbers. Without memory the process ends, and the task is retried. */
static void *resize(void *numbers, size_t rows, size_t count)
{
    numbers = rows < SIZE_MAX / 8 / count ? realloc(numbers, rows * count * 8) : NULL;
    if (!numbers)
        abort();
    return numbers;
}

/* Returns room for a point and one more number. */
static double *room_for(size_t coordinates)
{
    static double *room;
    static size_t most;
    if (coordinates >= most) {
        most = coordinates + 1;
        room = resize(room, 1, most);
    }
    return room;
}

/* ---- Points --------------------------------------------------------------------------------- */

/* A point's key is a hash of its coordinates, so the result does not depend on how the file spells them. */
static void emit_point(trm_task *task, const double *point, size_t coordinates)
{
    uint64_t hash = 1, bits;
    for (size_t i = 0; i < coordinates; i++) {
        memcpy(&bits, &point[i], sizeof bits);
        hash = (hash ^ bits ^ bits >> 32) * 0x9e3779b97f4a7c15u;
        hash = (hash ^ hash >> 32) * 0xbf58476d1ce4e5b9u;
    }
    trm_emit(task, &hash, sizeof hash, point, coordinates * sizeof *point);
}

static int read_fields(trm_task *task, const trm_parsed *row)
{
    const trm_field *field = takes_all ? row->all : row->field;
    size_t coordinates = takes_all ? columns : row->count;
    double *point = room_for(coordinates);
    for (size_t i = columns; takes_all && i < row->width; i++)
        if (row->all[i].len)
            return trm_fail(task,
                            "expected %llu numbers: \"%.80s\" (set -p columns, or choose with -p fields)",
                            (unsigned long long)columns, row->line);
    for (size_t i = 0; i < coordinates; i++) {
        if (trm_field_is_null(&field[i])) {
            trm_warning(task, "points with a missing value were left out: \"%.80s\" [note]", row->line);
            return 0;
        }
        point[i] = trm_field_f64(task, &field[i]);
        if (!isfinite(point[i]))
            return trm_fail(task, "expected finite numbers: \"%.80s\"", row->line);
    }
    emit_point(task, point, coordinates);
    return 0;
}

static int read_point(trm_task *task, const trm_record *line)
{
    return read_fields(task, trm_fields(task, line));
}

static int read_matrix(trm_task *task, const trm_matrix *points)
{
    for (size_t row = 0; row < points->rows; row++) {
        const double *point = points->at + row * points->columns;
        size_t i = 0;
        while (i < points->columns && isfinite(point[i]))
            i++;
        if (i == points->columns) {
            emit_point(task, point, points->columns);
            continue;
        }
        unsigned long long number = trm_batch_place(task) + row + 1;
        if (isnan(point[i]))
            trm_warning(task, "points with a missing value were left out: row %llu [note]", number);
        else
            return trm_fail(task, "expected finite numbers in point %llu", number);
    }
    return 0;
}

/* Whether the input is an array whose first field, as a table of cells, would be a mere index. */
static bool begins_with_index(trm_task *task)
{
    const trm_batch *array = trm_schema(task, 0);
    if (!array || !array->axes || array->axis->has_coordinates)
        return false;
    const trm_field *name = trm_columns(task, 0)->all;
    return name->len == strlen(array->axis->name) && memcmp(name->data, array->axis->name, name->len) == 0;
}

static int read_points(trm_task *task, const trm_batch *batch)
{
    int failed = 0;
    size_t names = trm_columns(task, 0)->width; /* 0 without a header; two are x and y, in an array too */
    if (names == 1 || (batch->axes && names > 2) || begins_with_index(task))
        return read_matrix(task, trm_batch_matrix(task));
    for (size_t row = 0; row < batch->rows && !failed; row++)
        failed = read_fields(task, trm_batch_row(task, row));
    return failed;
}

static int refuse_indexes(trm_task *task)
{
    if (!*fields && begins_with_index(task))
        trm_refuse_input(task,
                         "input '%s' is an array: leave out -p columns to cluster its rows, "
                         "or choose fields of its cells with -p fields",
                         trm_schema(task, 0)->path);
    return 0;
}

/* The k different points with the lowest keys become the initial centres. */
static int draw_lot(trm_task *task, const trm_record *point)
{
    double *drawn = room_for(point->len / sizeof *drawn);
    uint64_t lot = *(uint64_t *)point->key;
    memcpy(drawn, &lot, sizeof lot);
    memcpy(drawn + 1, point->value, point->len);
    trm_emit(task, "", 0, drawn, sizeof lot + point->len);
    return 0;
}

static int keep_first(trm_task *task, const void *key, size_t key_len, trm_records *drawn)
{
    const trm_record *next;
    for (uint64_t i = 0, before = 0; i < k && (next = trm_next(drawn)); before = *(uint64_t *)next->value)
        if (!i || *(uint64_t *)next->value != before) {
            trm_emit(task, key, key_len, next->value, next->len);
            i++;
        }
    return 0;
}

static int make_centres(trm_task *task, const void *key, size_t key_len, trm_records *drawn)
{
    const trm_record *next;
    (void)key;
    (void)key_len;
    for (uint64_t i = 0, before = 0; i < k && (next = trm_next(drawn)); before = *(uint64_t *)next->value)
        if (!i || *(uint64_t *)next->value != before) {
            trm_emit(task, &i, sizeof i, (double *)next->value + 1, next->len - sizeof(double));
            i++;
        }
    return 0;
}

/* ---- A round ---------------------------------------------------------------------------------- */

static double *centres; /* a row for each: its number, and its coordinates */
static double *sums;    /* likewise: how many points are nearest to it, and their sum */
static size_t count;

static int by_number(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

/* Their order depends on the partitions, and decides ties, so this sorts them. */
static int read_centres(trm_task *task)
{
    trm_records *all = trm_side(task, "centres");
    count = 0;
    for (const trm_record *next; (next = trm_next(all)); count++) {
        width = next->len / sizeof *centres;
        if ((count & (count + 1)) == 0) /* at 0, 1, 3, 7 … */
            centres = resize(centres, 2 * count + 1, 1 + width);
        centres[count * (1 + width)] = (double)*(uint64_t *)next->key;
        memcpy(centres + count * (1 + width) + 1, next->value, next->len);
    }
    if (count)
        qsort(centres, count, (1 + width) * sizeof *centres, by_number);
    return 0;
}

static int clear_sums(trm_task *task)
{
    (void)task;
    sums = memset(resize(sums, count + 1, 1 + width), 0, count * (1 + width) * sizeof *sums);
    return 0;
}

static double distance(const double *a, const double *b)
{
    double sum = 0;
    for (uint64_t i = 0; i < width; i++)
        sum += (a[i] - b[i]) * (a[i] - b[i]);
    return sum;
}

/* Takes a few points at once, so that the processor need not wait for one sum before it starts the next. */
__attribute__((always_inline)) static inline void add_points(const double *point, size_t rows)
{
    double least[4] = {DBL_MAX, DBL_MAX, DBL_MAX, DBL_MAX};
    size_t nearest[4] = {0};
    for (size_t at = 0; at < count * (1 + width); at += 1 + width) {
        double far[4] = {0};
        for (size_t i = 0; i < width; i++)
#pragma GCC unroll 4
            for (size_t row = 0; row < rows; row++) {
                double step = point[row * width + i] - centres[at + 1 + i];
                far[row] += step * step;
            }
#pragma GCC unroll 4
        for (size_t row = 0; row < rows; row++) {
            nearest[row] = far[row] < least[row] ? at : nearest[row];
            least[row] = far[row] < least[row] ? far[row] : least[row];
        }
    }
    for (size_t row = 0; row < rows; row++) {
        sums[nearest[row]]++;
        for (size_t i = 0; i < width; i++)
            sums[nearest[row] + 1 + i] += point[row * width + i];
    }
}

static int find_nearest(trm_task *task, const trm_batch *batch)
{
    const double *points = trm_batch_matrix(task)->at;
    size_t row = 0;
    for (; row + 4 <= batch->rows; row += 4)
        add_points(points + row * width, 4);
    for (; row < batch->rows; row++)
        add_points(points + row * width, 1);
    return 0;
}

static int emit_sums(trm_task *task)
{
    for (size_t at = 0; at < count * (1 + width); at += 1 + width) {
        uint64_t number = (uint64_t)centres[at];
        if (sums[at] > 0)
            trm_emit(task, &number, sizeof number, sums + at, (1 + width) * sizeof *sums);
    }
    return 0;
}

static int move_centre(trm_task *task, const void *number, size_t number_len, trm_records *values)
{
    double *sum = trm_next(values)->value, *mean = sum + 1;
    double wanted = (double)*(const uint64_t *)number;
    const double *before = bsearch(&wanted, centres, count, (1 + width) * sizeof *centres, by_number);
    for (uint64_t column = 0; column < width; column++)
        mean[column] /= sum[0];
    trm_add(task, 0, sqrt(distance(mean, before + 1)));
    trm_emit(task, number, number_len, mean, width * sizeof *mean);
    return 0;
}

/* ---- Jobs -------------------------------------------------------------------------------------- */

static const char *choose_fields(trm_job *job)
{
    static char *first;
    if (*fields) {
        columns = 1;
        for (const char *at = fields; (at = strchr(at, ',')); at++)
            columns++;
    }
    if (!columns) {
        columns = 2;
        takes_all = true;
    }
    if (columns > COLUMNS_MAX || k < 1)
        return "-p columns must be 1 to 1000000, and -p k at least 1";
    first = resize(first, columns, 1); /* a number and its comma have at most 8 bytes */
    for (unsigned i = 0, len = 0; i < columns; i++)
        len += (unsigned)sprintf(first + len, "%s%u", i ? "," : "", i + 1);
    job->in[0].fields = *fields ? fields : first;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : "\t;, ";
    job->in[0].reading = TRM_READ_TABLE | TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS;
    if (takes_all) {
        job->in[0].map = NULL;
        job->in[0].map_batch = read_points;
        job->in[0].whole = "*";
        job->in[0].reading |= TRM_READ_WHOLE_ROWS;
    } else {
        job->in[0].setup = refuse_indexes;
    }
    return NULL;
}

TRM_JOB(load, .key = "u", .configure = choose_fields, .in = {{.map = read_point, .value = "*f"}},
        .out = {{.to = "points"}});
TRM_JOB(seed, .key = "", .in = {{.from = "points", .map = draw_lot, .value = "<u*f", .combine = keep_first}},
        .reduce = make_centres, .out = {{.to = "centres", .key = "u", .value = "*f"}});
TRM_JOB(step, .key = "u", .setup = read_centres,
        .in = {{.from = "points",
                .setup = clear_sums,
                .map_batch = find_nearest,
                .cleanup = emit_sums,
                .value = "*f",
                .fold = trm_sum}},
        .reduce = move_centre, .out = {{.to = "centres", .value = "*f"}}, .side = {"centres"},
        .totals = {"moved"});
TRM_JOB(show, .in = {{.from = "centres"}});

static int kmeans(trm_driver *driver)
{
    double moved = INFINITY;
    trm_run(driver, &load);
    trm_run(driver, &seed);
    for (uint64_t round = 0; round < rounds && moved > precision; round++) {
        trm_run(driver, &step);
        moved = trm_total(driver, &step, 0);
        printf("round %llu: centres have moved by %.3g\n", (unsigned long long)round + 1, moved);
    }
    if (moved > precision && !trm_private_accepts_limit(driver, rounds))
        return 1;
    trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(kmeans, "finds the centres of clusters of points");
TRM_TRAITS(TRM_TRAITS_OF_TOOLS);
