/* A text file with a header as a table of typed columns, for --columns and --column-types.
 *
 *     a record reader of its own ─▶ regular rows by blocks, others singly ─▶ cells ─▶ text_column.h
 *
 * So splits, encodings, comments and repeated headers follow the rules of all text. Values have their types
 * before --where sees them. */
#ifndef TRM_WORKERS_INPUT_TEXT_TABLE_TEXT_TABLE_H
#define TRM_WORKERS_INPUT_TEXT_TABLE_TEXT_TABLE_H

#include "workers/input/typed/format_file.h"

extern const trm_text_module trm_text_table;

#endif
