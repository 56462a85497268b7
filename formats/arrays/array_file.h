/* What the modules for arrays share. A module lists its file's arrays when it opens it, describes those that
 * a job chooses, and reads boxes of their cells. pieces.h makes batches of them.
 *
 * A function that returns `const char *` returns NULL, or a message as in trireme_format.h. */
#ifndef TRM_FORMATS_ARRAY_FILE_H
#define TRM_FORMATS_ARRAY_FILE_H

#include "boxes.h"
#include "cells.h"

#include <trireme_format.h>

#define ARRAYS_MAX (1u << 20) /* in one file */
#define NO_MEMORY "there is not enough memory: raise --memory"
#define COPY_AGAIN "copy or write the file again"

typedef struct attribute {
    struct attribute *next;
    const char *name, *text; /* `text` is NULL for numbers */
    bool is_float;
    size_t count;                       /* `number` is unset if there are too many */
    long double number[CELL_FILLS_MAX]; /* this type holds every 64-bit integer */
} attribute;

typedef struct array {
    const char *name, *unreadable; /* these five as in trm_variable */
    bool auxiliary;
    size_t axes;
    trm_axis *axis;
    cell_type type;
    void *source; /* the module's */
    /* `describe` may set these. */
    attribute *attributes;
    bool has_default_fill;  /* NetCDF's */
    uint64_t *chunk;        /* the shape of what is best read whole; at first one cell */
    uint64_t scratch_bytes; /* the memory that `read` needs besides its result */
    /* conventions.h sets these. */
    cell_rules *rules;
    bool has_other_sign; /* than it is stored with, and so have its attributes */
    const char *units, **texts;
    trm_numeric_attribute *numeric;
} array;

typedef struct array_file array_file;

typedef struct array_reader {
    size_t bytes; /* of the module's state, which begins with an array_file and starts zeroed */
    const char *(*list)(array_file *file, const char *path);
    const char *(*describe)(array_file *file, array *self); /* called at most once per array */
    /* Reads a box that is not empty, with the last axis running fastest. */
    const char *(*read)(array_file *file, const array *self, const box *part, void *cells);
    void (*close)(array_file *file); /* also after `list` has failed */
} array_reader;

struct array_file {
    const array_reader *reader;
    array **arrays, **by_name; /* the second once array_file_index() has sorted them */
    size_t count;
    bool column_major;
    bool ignores_ranges; /* as in trm_choice */
    struct allocation *allocations;
    struct pieces *pieces;
};

/* Formats a message, which is valid until the next call. */
const char *complain(const char *format, ...) TRM_PRINTF(1, 2) __attribute__((returns_nonnull));

/* Does the work of trm_file_format's `open`. pieces.h has the other functions. */
const char *array_file_open(void **out, const array_reader *reader, const char *path, trm_contents *contents);
void array_file_destroy(array_file *file);

/* These return memory that lives as long as the file, or NULL. It is zeroed, and aligned for vectors. */
void *array_file_alloc(array_file *file, uint64_t bytes);
char *array_file_print(array_file *file, const char *format, ...) TRM_PRINTF(2, 3);

/* Adds an array whose axes are called dim_0, dim_1 … and copies its name. */
const char *array_file_add(array_file *file, array **out, const char *name, const uint64_t *shape,
                           size_t axes);

/* Ends the adding of arrays. */
const char *array_file_index(array_file *file);

/* After that: returns the array of that name, or NULL. */
array *array_file_find(const array_file *file, const char *name);

/* Appends an empty attribute and copies its name. Returns NULL if there is no memory. */
attribute *array_add_attribute(array_file *file, array *self, const char *name);

box array_box(const array *self);
bool array_has_same_axes(const array *self, const array *other);

#endif
