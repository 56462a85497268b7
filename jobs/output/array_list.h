/* Parses the `arrays` and `chunks` of an output.
 *
 *     arrays       statement ; …
 *     statement    TYPE NAME [( AXIS [= SIZE] , … )] [like VARIABLE]
 *                  [NAME] : ATTRIBUTE = 'text' | "text" | NUMBER , …
 *     chunks       AXIS = SIZE | AXIS = * , … */
#ifndef TRM_JOBS_OUTPUT_ARRAY_LIST_H
#define TRM_JOBS_OUTPUT_ARRAY_LIST_H

#include "jobs/output/array_layout.h"

/* Zero-initialise, and close the layout even after a failure. */
typedef struct trm_array_list {
    trm_array_layout layout;
    const char *like[TRM_STORED_ARRAYS_MAX]; /* or NULL */
    bool takes_axes[TRM_STORED_ARRAYS_MAX];  /* it has no parentheses */
} trm_array_list;

/* `chunks` may be NULL. Its axes are added even if no array names them. Fails with TRM_EJOB. */
trm_status trm_array_list_parse(trm_array_list *self, const char *arrays, const char *chunks, trm_err *err);

#endif
