/* The module for HDF5 and NetCDF-4.
 *
 *     hdf5_file.c        opens a file, and words the library's errors
 *     hdf5_list.c        links → data sets and their axes
 *     hdf5_types.c       a data set → one array, or one per member of its compound type
 *     hdf5_attributes.c  attributes
 *     hdf5_chunks.c      cells
 *
 * The library's functions fail when they get the result of a call that failed, and so do those that close.
 * A sequence of calls therefore often needs only its last result checked. */
#ifndef TRM_FORMATS_HDF5_FILE_H
#define TRM_FORMATS_HDF5_FILE_H

#include "array_file.h"

#include <hdf5.h>

static_assert(H5S_MAX_RANK <= TRM_AXES_MAX, "every data set has room in a box");

typedef struct hdf5_set hdf5_set;

typedef struct hdf5_axis {
    uint64_t stored;      /* in NetCDF it may be less than the size of an unlimited dimension */
    hobj_ref_t reference; /* to its first dimension scale, or 0 */
    int dimension;        /* NetCDF's id, or -1 */
    const char *label;
    hdf5_set *scale;
} hdf5_axis;

struct hdf5_set {
    hdf5_set *next, *next_scale;
    const char *path, *name, *unreadable;
    const char *references; /* the names of arrays that describe it */
    bool is_alias;
    hid_t type;
    /* Of a dimension scale. */
    hobj_ref_t reference;
    int dimension;
    bool is_unlimited, has_no_values;
    uint64_t size;

    size_t rank;
    hdf5_axis axis[];
};

/* The `source` of an array. */
typedef struct hdf5_source {
    const hdf5_set *set;
    hid_t memory_type;
    bool is_as_stored; /* its cells are the data set's, byte for byte */
    /* Once it is described. */
    hid_t id;
    uint64_t *chunk; /* NULL if the data set has none */
    bool is_raw;     /* its chunks bypass the library's filters */
    bool is_deflated, is_shuffled;
    bool is_filled; /* the library gives a value for cells that were never written */
    bool is_sparse; /* its index was found to lack chunks */
} hdf5_source;

typedef struct hdf5_file {
    array_file base;
    hid_t id;
    hdf5_set *sets;
    bool is_netcdf;
    uint8_t *scratch; /* for a raw chunk */
    size_t scratch_bytes;
    uint64_t device, inode;
    struct hdf5_file *next_open;
} hdf5_file;

/* Returns a message about the library's first error since hdf5_forget_errors(). `name` may be NULL. */
const char *hdf5_failure(const char *name) __attribute__((returns_nonnull));
void hdf5_forget_errors(void);

const char *hdf5_list(hdf5_file *self);

/* Adds the arrays of a data set whose scales are known. */
const char *hdf5_add_arrays(hdf5_file *self, const hdf5_set *set);

/* Reads the attribute that `out` names, and leaves it empty if it is absent or neither text nor numbers.
 * Several strings are joined by newlines. Returns false after an error. */
bool hdf5_read_attribute(hdf5_file *self, hid_t object, attribute *out);

/* Gives the array all of the object's attributes, except those that tie axes together. */
bool hdf5_read_attributes(hdf5_file *self, hid_t object, array *out);

/* Sets the `reference` of the data set's axes. */
bool hdf5_read_scales(hid_t object, hdf5_set *out);

/* For array_reader. */
const char *hdf5_describe(array_file *file, array *one);
const char *hdf5_read_box(array_file *file, const array *one, const box *part, void *cells);

#endif
