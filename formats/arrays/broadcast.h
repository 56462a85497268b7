/* An array that is read along the axes of another, the lead, of which it has some. It keeps the values of the
 * chunks that a piece meets, because the next piece often needs the same. */
#ifndef TRM_FORMATS_BROADCAST_H
#define TRM_FORMATS_BROADCAST_H

#include "array_file.h"

typedef struct broadcast {
    const array *from;
    size_t lead_axis[TRM_AXES_MAX]; /* by its own axis */
    uint64_t unit[TRM_AXES_MAX];    /* the shape of what is read whole */
    uint64_t cells_max, held_cells;
    box held;
    char *cells;
    cell_values values;
    bool has_missing;
    uint32_t out_of_range; /* of the held cells */
} broadcast;

/* `self` is zeroed, `from` is described, and `shape` is that of the lead's pieces. */
void broadcast_init(broadcast *self, const array *from, const array *lead, const uint64_t *shape);
void broadcast_close(broadcast *self);

/* Returns the memory that broadcast_load() will allocate. */
uint64_t broadcast_bytes(const broadcast *self);
const char *broadcast_load(broadcast *self, array_file *file, const box *piece);

/* Like cells_convert(), for a part of that piece. */
void broadcast_spread(const broadcast *self, const box *part, const cell_values *room, trm_column *out);

#endif
