/* What libnetcdf writes, in each of its formats, is what the modules read. */
#include "config.h"

#include "tests/unit/formats/array_case.h"

#include <netcdf.h>

static const trm_file_format *classic, *hdf5;
static double data[CELLS_MAX];
static int file;

static void create(int mode)
{
    module = mode == NC_NETCDF4 ? hdf5 : classic;
    OK(nc_create(PATH, mode, &file));
}

static int dimension(const char *name, size_t size)
{
    int id;
    OK(nc_def_dim(file, name, size, &id));
    return id;
}

static int variable(const char *name, nc_type type, size_t rank, const int *dimensions)
{
    int id;
    OK(nc_def_var(file, name, type, (int)rank, dimensions, &id));
    return id;
}

static double falling(uint64_t index)
{
    return 90 - (double)index / 2;
}

static double pattern(uint64_t cell)
{
    return (double)(cell * 2654435761u >> 13 & 127);
}

static void put(int id, const size_t *shape, size_t cells, double (*value)(uint64_t))
{
    for (size_t i = 0; i < cells; i++)
        data[i] = value(i);
    OK(nc_put_vara_double(file, id, (size_t[RANK_MAX]){0}, shape, data));
}

static void draw_storage(trm_draw *draw, int id, const size_t *shape, size_t rank)
{
    size_t chunk[RANK_MAX];
    for (size_t a = 0; a < rank; a++)
        chunk[a] = shape[a] - trm_draw_below(draw, shape[a] - shape[a] / 6);
    OK(nc_def_var_endian(file, id, trm_draw_often(draw, 300) ? NC_ENDIAN_BIG : NC_ENDIAN_LITTLE));
    if (!rank || trm_draw_often(draw, 150))
        return;
    OK(nc_def_var_chunking(file, id, NC_CHUNKED, chunk));
    bool shuffle = trm_draw_often(draw, 600);
    OK(nc_def_var_deflate(file, id, shuffle, trm_draw_often(draw, 600), 1));
    OK(nc_def_var_fletcher32(file, id, trm_draw_often(draw, 200)));
}

/* With records, the second variable is shorter than its axis. */
static void check_drawn_file(trm_draw *draw, int mode, size_t rank)
{
    static const nc_type types[] = {NC_SHORT, NC_INT,    NC_FLOAT, NC_DOUBLE, NC_BYTE,
                                    NC_UBYTE, NC_USHORT, NC_UINT,  NC_INT64,  NC_UINT64};
    size_t shape[RANK_MAX] = {1}, cells = draw_shape(draw, shape, rank), written = cells;
    bool has_records = rank && trm_draw_often(draw, 500);
    int axes[RANK_MAX], ids[2];
    create(mode);
    for (size_t a = 0; a < rank; a++) {
        char name[] = {(char)('w' + a), 0};
        axes[a] = dimension(name, !a && has_records ? NC_UNLIMITED : shape[a]);
        variable(name, NC_FLOAT, 1, &axes[a]);
    }
    for (size_t i = 0; i < 2; i++) {
        nc_type type = types[trm_draw_below(draw, mode & (NC_NETCDF4 | NC_64BIT_DATA) ? 10 : 5)];
        ids[i] = variable(i ? "b" : "a", type, rank, axes);
        OK(nc_put_att_double(file, ids[i], "_FillValue", type, 1, &(double){7}));
        if (mode == NC_NETCDF4)
            draw_storage(draw, ids[i], shape, rank);
    }
    OK(nc_enddef(file));
    for (size_t a = 0; a < rank; a++)
        put((int)a, &shape[a], shape[a], falling);
    put(ids[0], shape, cells, pattern);
    if (has_records) {
        written = cells / shape[0] * (shape[0] / 2);
        shape[0] /= 2;
    }
    put(ids[1], shape, written, pattern);
    OK(nc_close(file));
    if (!read_arrays("a", "b"))
        fail_msg("%s", shown);
    for (size_t i = 0; i < 2; i++)
        for (size_t cell = 0; cell < cells; cell++)
            assert_true(pattern(cell) == 7 || (i && cell >= written) ? isnan(got[i][cell])
                                                                     : got[i][cell] == pattern(cell));
}

static void any_shape_is_read_with_any_chunks(void **state)
{
    static const int modes[] = {0,          NC_64BIT_OFFSET, NC_64BIT_DATA, NC_NETCDF4,
                                NC_NETCDF4, NC_NETCDF4,      NC_NETCDF4};
    trm_draw draw = seeded();
    coordinate = falling;
    for (unsigned round = 0; round < 35; round++)
        check_drawn_file(&draw, modes[round % 7], round % (RANK_MAX + 1));
}

static void a_long_axis_needs_little_memory(void **state)
{
    size_t size = CELLS_MAX;
    create(NC_NETCDF4);
    int axis = dimension("x", size), x = variable("x", NC_FLOAT, 1, &axis);
    OK(nc_def_var_chunking(file, x, NC_CHUNKED, &(size_t){9999}));
    variable("v", NC_BYTE, 1, &axis);
    put(x, &size, size, falling);
    OK(nc_close(file));
    coordinate = falling;
    memory_bytes = 2 << 20;
    assert_true(read_arrays("v", NULL));
}

/* Records are padded only if they hold several variables. */
static void a_file_that_lacks_one_byte_is_refused(void **state)
{
    static const int modes[] = {0, NC_64BIT_OFFSET, NC_64BIT_DATA};
    for (unsigned round = 0; round < 9; round++) {
        size_t size = 4;
        create(modes[round % 3]);
        int axis = dimension("t", round < 3 ? size : NC_UNLIMITED), id = variable("v", NC_SHORT, 1, &axis);
        if (round >= 6)
            variable("last", NC_INT, 1, &axis);
        OK(nc__enddef(file, 40, 4, 20, 4)); /* gaps, which the sizes of the variables do not show */
        put(id, &size, size, falling);
        OK(nc_close(file));
        expect_values("v", "90 89 89 88 ");
        expect_truncation_noticed("v");
    }
}

static void unwritten_chunks_are_missing_without_fill_mode(void **state)
{
    size_t two = 2;
    create(NC_NETCDF4);
    OK(nc_set_fill(file, NC_NOFILL, &(int){0}));
    int axis = dimension("x", 4), id = variable("part", NC_INT, 1, &axis);
    OK(nc_def_var_chunking(file, id, NC_CHUNKED, &two));
    variable("none", NC_FLOAT, 1, &axis);
    variable("bytes", NC_BYTE, 1, &axis);
    put(id, &two, two, falling);
    OK(nc_close(file));
    expect_values("part", "90 89 _ _ ");
    expect_values("none", "_ _ _ _ ");
    expect_refusal("bytes", "never written");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ARRAY_TEST(any_shape_is_read_with_any_chunks),
        ARRAY_TEST(a_long_axis_needs_little_memory),
        ARRAY_TEST(a_file_that_lacks_one_byte_is_refused),
        ARRAY_TEST(unwritten_chunks_are_missing_without_fill_mode),
    };
    classic = load_module("formats/.libs/netcdf.so");
    hdf5 = load_module("formats/.libs/hdf5.so");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
