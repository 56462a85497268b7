/* Doubts about the names that a header gives to the columns of a farm's values. */
#ifndef TRM_CLI_LISTS_HEADER_DOUBTS_H
#define TRM_CLI_LISTS_HEADER_DOUBTS_H

#include "cli/lists/farm_values.h"

#define TRM_HEADER_TEXT_BYTES 200

/* Returns `out`, with as many quoted names as fit. */
const char *trm_header_list(const trm_farm_row *names, char out[TRM_HEADER_TEXT_BYTES]);

/* `at` is a `{` that begins no placeholder. Returns the length of the text in braces, with them, if it may be
 * a mistyped name: it shares a word with a name, or is not ASCII. Otherwise 0. */
size_t trm_header_lookalike(const trm_farm_row *names, const char *at);

/* If the placeholder `mark` has chosen `column` by a name that a later column has too, returns the number of
 * that one. Otherwise 0. Columns count from 1. */
size_t trm_header_repeated(const trm_farm_row *names, long column, trm_span mark);

#endif
