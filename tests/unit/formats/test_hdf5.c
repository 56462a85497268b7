/* What HDF5 has beyond NetCDF. */
#include "config.h"

#include "tests/unit/formats/array_case.h"

#include <fcntl.h>
#include <hdf5.h>
#include <sys/file.h>

#define PRIVATE_FILTER 300

static const int numbers[] = {1, 2, 0x61616161, 0x61616161};
static const char numbers_shown[] = "1 2 1633771873 1633771873 ";
static hid_t file, space;

static void create(void)
{
    hid_t access = H5Pcreate(H5P_FILE_ACCESS);
    OK(H5Pset_fclose_degree(access, H5F_CLOSE_STRONG));
    file = H5Fcreate(PATH, H5F_ACC_TRUNC, H5P_DEFAULT, access);
    space = H5Screate_simple(1, (hsize_t[]){4}, NULL);
}

static hid_t chunks_of(hsize_t cells)
{
    hid_t properties = H5Pcreate(H5P_DATASET_CREATE);
    OK(H5Pset_chunk(properties, 1, &cells));
    return properties;
}

static hid_t add(const char *name, hid_t type, hid_t properties, const void *values)
{
    hid_t set = H5Dcreate2(file, name, type, space, H5P_DEFAULT, properties, H5P_DEFAULT);
    assert_true(set >= 0);
    if (values)
        OK(H5Dwrite(set, values == numbers ? H5T_NATIVE_INT : type, H5S_ALL, H5S_ALL, H5P_DEFAULT, values));
    return set;
}

static void damage_after(const char *text, off_t distance)
{
    static char bytes[1 << 16];
    int fd = open(PATH, O_RDWR);
    const char *found = NULL;
    ssize_t len = read(fd, bytes, sizeof bytes);
    for (ssize_t at = 0; at < len; at++)
        if (!strncmp(bytes + at, text, strlen(text)))
            found = bytes + at;
    assert_true(found && pwrite(fd, "?", 1, found - bytes + distance) == 1);
    OK(close(fd));
}

static void damage(const char *text)
{
    damage_after(text, 0);
}

static void links_and_locks_do_not_stop_reading(void **state)
{
    create();
    H5Gcreate2(file, "g", H5P_DEFAULT, H5P_DEFAULT, H5P_DEFAULT);
    add("g/v", H5T_STD_I64BE, H5P_DEFAULT, numbers);
    OK(H5Lcreate_hard(file, "/", file, "g/root", H5P_DEFAULT, H5P_DEFAULT));
    OK(H5Lcreate_soft("/g/v", file, "alias", H5P_DEFAULT, H5P_DEFAULT));
    OK(H5Lcreate_soft("/loop", file, "loop", H5P_DEFAULT, H5P_DEFAULT));
    OK(H5Lcreate_external(PATH, "/g/v", file, "outside", H5P_DEFAULT, H5P_DEFAULT));
    OK(H5Fclose(file));
    int fd = open(PATH, O_RDWR);
    OK(flock(fd, LOCK_EX));
    expect_values("g/v", numbers_shown);
    expect_values("alias", numbers_shown);
    expect_refusal("loop", "link");
    expect_refusal("outside", "another file");
    OK(close(fd));
}

static void data_elsewhere_and_missing_filters_are_refused(void **state)
{
    create();
    hid_t virtual = H5Pcreate(H5P_DATASET_CREATE), external = H5Pcopy(virtual), filtered = chunks_of(4);
    OK(H5Pset_virtual(virtual, space, "gone.h5", "v", space));
    OK(H5Pset_external(external, "gone.bin", 0, sizeof numbers));
    OK(H5Pset_filter(filtered, PRIVATE_FILTER, H5Z_FLAG_OPTIONAL, 0, NULL));
    add("v", H5T_NATIVE_INT, virtual, NULL);
    add("e", H5T_NATIVE_INT, external, NULL);
    OK(H5Dwrite_chunk(add("f", H5T_NATIVE_INT, filtered, NULL), H5P_DEFAULT, 0, (hsize_t[]){0}, 3, "abc"));
    OK(H5Fclose(file));
    expect_refusal("v", "virtual");
    expect_refusal("e", "external");
    expect_refusal("f", "filter 300");
}

static void damage_is_noticed(void **state)
{
    for (unsigned round = 0; round < 4; round++) {
        create();
        hid_t properties = chunks_of(4);
        OK(round ? H5Pset_deflate(properties, 0) : H5Pset_fletcher32(properties));
        add("v", H5T_NATIVE_INT, properties, numbers);
        OK(H5Fclose(file));
        expect_values("v", numbers_shown);
        if (round < 2)
            damage("aaaaaaaa");
        else if (round == 2)
            damage("TREE"); /* the index of the chunks */
        else
            OK(truncate(PATH, file_bytes() - 1));
        expect_refusal("v", "damaged");
    }
}

static void a_chunk_that_its_index_hides_is_not_read_as_zeros(void **state)
{
    const off_t header = 24, entry = 32, origin = 8; /* in a B-tree of version 1 */
    if (!H5_VERSION_GE(1, 10, 5))
        skip();
    create();
    add("v", H5T_NATIVE_INT, chunks_of(1), numbers);
    OK(H5Fclose(file));
    damage_after("TREE", header + 3 * entry + origin);
    expect_refusal("v", "damaged");
}

static void a_fill_value_is_rounded_like_the_cells(void **state)
{
    create();
    hid_t half = H5Tcopy(H5T_IEEE_F32LE);
    OK(H5Tset_fields(half, 15, 10, 5, 0, 10));
    OK(H5Tset_size(half, 2));
    OK(H5Tset_ebias(half, 15));
    hid_t set = add("v", half, H5P_DEFAULT, "\xe2\xf0\xe1\xf0\0\x3c\0\0");
    hid_t fill =
        H5Acreate2(set, "_FillValue", H5T_NATIVE_DOUBLE, H5Screate(H5S_SCALAR), H5P_DEFAULT, H5P_DEFAULT);
    OK(H5Awrite(fill, H5T_NATIVE_DOUBLE, &(double){-9999}));
    OK(H5Fclose(file));
    expect_values("v", "_ -9992 1 0 ");
}

static void chunks_may_be_absent_or_skip_a_filter(void **state)
{
    create();
    hid_t properties = chunks_of(2);
    OK(H5Pset_deflate(properties, 1));
    add("zeros", H5T_NATIVE_INT, properties, NULL);
    OK(H5Pset_fill_value(properties, H5T_NATIVE_INT, &(int){9}));
    OK(H5Dwrite_chunk(add("v", H5T_NATIVE_INT, properties, NULL), H5P_DEFAULT, 1, (hsize_t[]){2}, 8,
                      numbers));
    OK(H5Fclose(file));
    expect_values("zeros", "0 0 0 0 ");
    expect_values("v", "9 9 1 2 ");
}

static void only_a_filtered_chunk_must_fit_in_memory(void **state)
{
    create();
    space = H5Screate_simple(1, (hsize_t[]){500000}, NULL);
    hid_t properties = chunks_of(500000);
    got[1][499999] = 5;
    add("plain", H5T_NATIVE_DOUBLE, properties, got[1]);
    OK(H5Pset_deflate(properties, 1));
    add("packed", H5T_NATIVE_DOUBLE, properties, NULL);
    OK(H5Fclose(file));
    memory_bytes = 2 << 20;
    assert_true(read_arrays("plain", NULL) && got[0][499999] == 5);
    expect_refusal("packed", "--memory");
}

static void members_strings_and_odd_numbers_are_read(void **state)
{
    static const struct row {
        const char *name;
        double x;
    } rows[] = {{"a", 1}, {"", 2.5}, {NULL, NAN}, {"long", 4}};
    create();
    hid_t outer = H5Tcreate(H5T_COMPOUND, sizeof *rows), inner = H5Tcreate(H5T_COMPOUND, sizeof(double));
    hid_t string = H5Tcopy(H5T_C_S1), spaced = H5Tcopy(H5T_FORTRAN_S1), narrow = H5Tcopy(H5T_STD_I16LE);
    OK(H5Tset_size(string, H5T_VARIABLE));
    OK(H5Tset_size(spaced, 2));
    OK(H5Tset_precision(narrow, 12));
    OK(H5Tinsert(inner, "x", 0, H5T_NATIVE_DOUBLE));
    OK(H5Tinsert(outer, "name", 0, string));
    OK(H5Tinsert(outer, "at", offsetof(struct row, x), inner));
    add("t", outer, chunks_of(3), rows);
    add("spaced", spaced, H5P_DEFAULT, "a bc   d");
    add("narrow", narrow, H5P_DEFAULT, "\1\0\xff\x0f\0\x08\0\0");
    add("lists", H5Tvlen_create(H5T_NATIVE_INT), H5P_DEFAULT, NULL);
    OK(H5Fclose(file));
    expect_values("t.name", "'a' '' '' 'long' ");
    expect_values("t.at.x", "1 2.5 _ 4 ");
    expect_values("spaced", "'a' 'bc' '' ' d' ");
    expect_values("narrow", "1 -1 -2048 0 ");
    expect_refusal("lists", "list");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ARRAY_TEST(links_and_locks_do_not_stop_reading),
        ARRAY_TEST(data_elsewhere_and_missing_filters_are_refused),
        ARRAY_TEST(damage_is_noticed),
        ARRAY_TEST(a_chunk_that_its_index_hides_is_not_read_as_zeros),
        ARRAY_TEST(a_fill_value_is_rounded_like_the_cells),
        ARRAY_TEST(chunks_may_be_absent_or_skip_a_filter),
        ARRAY_TEST(only_a_filtered_chunk_must_fit_in_memory),
        ARRAY_TEST(members_strings_and_odd_numbers_are_read),
    };
    module = load_module("formats/.libs/hdf5.so");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
