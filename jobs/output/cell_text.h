/* Reads the text of a typed value: the inverse of workers/input/typed/value_text.h. */
#ifndef TRM_JOBS_OUTPUT_CELL_TEXT_H
#define TRM_JOBS_OUTPUT_CELL_TEXT_H

#include "jobs/trireme.h"

/* Sets the 8 bytes that a trm_column of this type, which is not text, has for the value. Returns false if the
 * text is no such value, or has more decimals than `scale`, which is at most 18. */
bool trm_cell_parse(uint64_t *word, uint32_t type, uint32_t scale, trm_string text);

/* Whether the text is an integer, such as a long identifier, of which a double loses a digit. */
bool trm_cell_is_too_long_for_double(trm_string text);

#endif
