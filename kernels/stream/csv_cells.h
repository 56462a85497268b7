/* The cells of the CSV rows that Trireme makes of a file with a format. */
#ifndef TRM_KERNELS_CSV_CELLS_H
#define TRM_KERNELS_CSV_CELLS_H

#include <trireme.h>

/* Returns the cell at *at, unquoted in place, and moves past the comma or newline that must follow it. */
static inline trm_field next_cell(char **at, uint32_t column)
{
    char *begin = *at, *from = begin, *to = begin;
    for (bool quoted = false; quoted || (*from != ',' && *from != '\n'); from++) {
        if (*from != '"')
            *to++ = *from;
        else if (quoted && from[1] == '"')
            *to++ = *++from;
        else
            quoted = !quoted;
    }
    *at = from + 1;
    return (trm_field){.data = begin, .len = (size_t)(to - begin), .column = column};
}

#endif
