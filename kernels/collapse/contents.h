/* What a NetCDF result holds: its dimensions, variables and attributes. result_netcdf.c encodes them. */
#ifndef TRM_COLLAPSE_CONTENTS_H
#define TRM_COLLAPSE_CONTENTS_H

#include "grid.h"

#define DIMENSIONS_MAX (TRM_AXES_MAX + GRID_ARRAYS_MAX + 2)
#define VARIABLES_MAX (2 * TRM_AXES_MAX + GRID_ARRAYS_MAX + DATE_PARTS + AGGREGATES_MAX)
#define FILL 9.9692099683868690e+36 /* NetCDF's default */

typedef struct result_attribute {
    struct result_attribute *next;
    const char *name, *text; /* `text` is NULL for numbers */
    const double *number;
    size_t count;
} result_attribute;

typedef enum value_type { DOUBLES, INTEGERS, LABELS } value_type;

typedef struct result_variable {
    const char *name;
    value_type type;
    size_t dimensions, dimension[TRM_AXES_MAX + 1]; /* the last of LABELS is their padded length */
    result_attribute *attributes;
    /* Its values. If both are NULL, tiles bring them: in the order of the variables, and record by record. */
    const double *number;
    const trm_string *label;
} result_variable;

typedef struct result_contents {
    size_t dimensions, variables;
    struct {
        const char *name;
        uint64_t size;
    } dimension[DIMENSIONS_MAX];
    bool has_records; /* dimension 0 is unlimited, and first in the variables that have it */
    result_variable variable[VARIABLES_MAX];
    result_attribute *attributes;
} result_contents;

/* For reduce, after the notes. The result is valid until the task ends. Refuses names that clash. */
const result_contents *contents_describe(trm_task *task);

#endif
