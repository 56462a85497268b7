/* Compares the results of two trials. */
#ifndef TRM_CLI_DEVELOP_RESULT_DIFFERENCE_H
#define TRM_CLI_DEVELOP_RESULT_DIFFERENCE_H

#include "runtime/base/status.h"

#define TRM_SHOWN_LINE_BYTES 200

typedef struct trm_result_difference {
    bool differs;
    char line[2][TRM_SHOWN_LINE_BYTES]; /* the first that does, of each */
} trm_result_difference;

/* Compares the file `name` in two directories, apart from the rounding of doubles and, with `in_any_order`,
 * the order of lines. Fails only if it cannot read them. */
trm_status trm_results_compare(trm_result_difference *out, const char *const dirs[2], const char *name,
                               bool in_any_order, trm_err *err);

#endif
