/* Proposes --column-types for a table of text. */
#ifndef TRM_CLI_DESCRIBE_CELL_TYPES_H
#define TRM_CLI_DESCRIBE_CELL_TYPES_H

#include "cli/describe/description.h"
#include "jobs/trireme.h"

/* Returns a bit for the narrowest type that holds the cell, or 0 if it is missing. */
uint32_t trm_cell_type_bit(trm_field cell);
/* Whether it has numbers or dates, but no type holds all its cells. */
bool trm_column_resists_types(const trm_file_entry *column);
/* Writes the option's value and a zero byte, or nothing if no column needs a type. */
void trm_description_types(const trm_description *self, trm_writer *out);

#endif
