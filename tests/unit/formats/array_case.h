/* Reads arrays of the file PATH through a module, and checks the module's contract on the way. */
#ifndef TRM_TESTS_ARRAY_CASE_H
#define TRM_TESTS_ARRAY_CASE_H

#include "jobs/trireme_format.h"
#include "runtime/base/status.h"
#include "tests/support/draw.h"
#include "tests/support/own_dir.h"

#include <dlfcn.h>
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>

#include <cmocka.h>

#define PATH "array"
#define RANK_MAX 4u
#define CELLS_MAX (TRM_COORDINATES_MAX + 100000u)
#define SHOWN_CELLS_MAX 16u
#define ARRAY_TEST(name) cmocka_unit_test_setup_teardown(name, enter, leave)

static const trm_file_format *module;
static uint64_t memory_bytes;
static double (*coordinate)(uint64_t index); /* what every axis must have, or NULL */
static double got[2][CELLS_MAX];             /* row-major; NaN is missing */
static char shown[1000];                     /* the message, or the first values of a small array */

static inline const trm_file_format *load_module(const char *path)
{
    void *handle = dlopen(path, RTLD_NOW);
    assert(handle);
    return dlsym(handle, "trm_module_format");
}

static inline int enter(void **state)
{
    memory_bytes = 32 << 20;
    coordinate = NULL;
    return own_dir_enter();
}

static inline int leave(void **state)
{
    return own_dir_leave();
}

static inline trm_draw seeded(void)
{
    const char *seed = getenv("TRM_TEST_SEED") ? getenv("TRM_TEST_SEED") : "1";
    print_message("TRM_TEST_SEED=%s\n", seed);
    return trm_draw_from(strtoull(seed, NULL, 10));
}

/* Returns the number of cells. Some shapes have several pieces. */
static inline size_t draw_shape(trm_draw *draw, size_t *shape, size_t rank)
{
    static const size_t longest[] = {1, 150000, 550, 90, 35};
    size_t cells = 1;
    for (size_t a = 0; a < rank; a++) {
        shape[a] = 1 + trm_draw_below(draw, longest[rank]);
        if (cells * shape[a] > 300000)
            shape[a] = 1;
        cells *= shape[a];
    }
    return cells;
}

static inline double take_value(const trm_column *column, size_t row, bool show)
{
    long double number = NAN;
    if (column->type == TRM_COLUMN_F64)
        number = column->f64[row];
    else if (column->missing && column->missing[row])
        assert_int_equal(column->i64[row], 0);
    else if (column->type == TRM_COLUMN_U64)
        number = column->u64[row];
    else if (column->type != TRM_COLUMN_TEXT)
        number = column->i64[row];
    if (show && column->type == TRM_COLUMN_TEXT)
        sprintf(strchr(shown, 0), "'%.*s' ", (int)column->text[row].len, column->text[row].data);
    else if (show)
        sprintf(strchr(shown, 0), isnan(number) ? "_ " : "%.20Lg ", number);
    return (double)number;
}

static inline void take_batch(const trm_batch *batch, bool show)
{
    size_t rows = 1;
    for (const trm_axis *axis = batch->axis; axis < batch->axis + batch->axes; axis++) {
        rows *= axis->count;
        for (size_t i = 0; coordinate && i < axis->count; i++)
            assert_true(axis->at[i] == coordinate(axis->first + i));
    }
    assert_true(rows == batch->rows && rows <= TRM_BATCH_ROWS_MAX);
    for (size_t row = 0; row < rows; row++) {
        uint64_t cell = 0, stride = 1, rest = row;
        for (size_t a = batch->axes; a-- > 0;) {
            cell += (batch->axis[a].first + rest % batch->axis[a].count) * stride;
            rest /= batch->axis[a].count;
            stride *= batch->axis[a].size;
        }
        assert_true(row || cell == batch->first);
        for (size_t i = 0; i < batch->count; i++)
            got[i][cell] = take_value(&batch->column[i], row, show);
    }
}

/* The pieces are read backwards, because no order is promised. */
static inline const char *read_chosen(void *file, const trm_choice *choice)
{
    trm_batch schema = {0}, batch = {0};
    uint64_t pieces = 0, cells = 1, rows = 0;
    const char *wrong = module->choose(file, choice, &schema, &pieces);
    for (size_t a = 0; a < schema.axes; a++)
        cells *= schema.axis[a].size;
    assert_true(cells <= CELLS_MAX);
    memset(got[0], 0x55, cells * sizeof(double));
    for (; pieces && !wrong; pieces -= !batch.rows) {
        wrong = module->read(file, pieces - 1, !batch.rows, &batch);
        if (!wrong && batch.rows)
            take_batch(&batch, cells <= SHOWN_CELLS_MAX);
        rows += batch.rows;
    }
    assert_true(wrong || rows == cells);
    return wrong;
}

static inline uint32_t index_of(const trm_contents *contents, const char *name)
{
    for (uint32_t i = 0; i < contents->count; i++)
        if (!strcmp(contents->variable[i].name, name))
            return i;
    fail_msg("no array is called %s", name);
    abort();
}

/* `second` may be NULL. Returns whether the arrays were read. */
static inline bool read_arrays(const char *first, const char *second)
{
    trm_contents contents = {0};
    void *file = NULL;
    *shown = 0;
    const char *wrong = module->open(&file, PATH, &contents);
    if (!wrong) {
        uint32_t chosen[] = {index_of(&contents, first), second ? index_of(&contents, second) : 0};
        wrong = contents.variable[*chosen].unreadable;
        if (!wrong)
            wrong = read_chosen(
                file,
                &(trm_choice){.variable = chosen, .count = second ? 2 : 1, .memory_bytes = memory_bytes});
    }
    if (wrong)
        snprintf(shown, sizeof shown, "%s", wrong);
    if (file)
        module->close(file);
    return !wrong;
}

/* A space follows each value. */
static inline void expect_values(const char *name, const char *values)
{
    read_arrays(name, NULL);
    assert_string_equal(shown, values);
}

static inline void expect_refusal(const char *name, const char *words)
{
    if (read_arrays(name, NULL) || !strstr(shown, words))
        fail_msg("%s is not refused with '%s': %s", name, words, shown);
}

static inline off_t file_bytes(void)
{
    struct stat status;
    OK(stat(PATH, &status));
    return status.st_size;
}

/* Cuts the file to every shorter length. */
static inline void expect_truncation_noticed(const char *name)
{
    for (off_t bytes = file_bytes(); bytes-- > 0;) {
        OK(truncate(PATH, bytes));
        expect_refusal(name, "truncated");
    }
}

#endif
