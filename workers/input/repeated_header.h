/* Recognises a file's header further down, where `cat *.csv` leaves it. The header may also be there with all
 * its names in quotes, or without its quotes. Any other spelling, such as "a",b for a,b, is a row. */
#ifndef TRM_WORKERS_REPEATED_HEADER_H
#define TRM_WORKERS_REPEATED_HEADER_H

#include "workers/input/dialect.h"

/* Zero-initialise. */
typedef struct trm_repeated_header {
    uint64_t start[2], mask[2]; /* the first bytes of each spelling */
    bool known;                 /* all other fields are set; the owner clears it for another file */
    bool may_be_row;            /* the header is a single name, or numbers */
    trm_writer spelling[2];
} trm_repeated_header;

/* Copies the header. Returns false if out of memory. */
bool trm_repeated_header_set(trm_repeated_header *self, const char *header, char separator);
void trm_repeated_header_close(trm_repeated_header *self);

/* Returns false for nearly every other line. Reads 8 bytes. */
static inline bool trm_repeated_header_may_match(const trm_repeated_header *self, const char *line)
{
    uint64_t start = trm_load_u64(line);
    return self->known &&
           ((start & self->mask[0]) == self->start[0] || (start & self->mask[1]) == self->start[1]);
}

bool trm_repeated_header_matches(const trm_repeated_header *self, const char *line, size_t len);

#endif
