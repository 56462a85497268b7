/* Arrays that describe a grid, read whole. A module takes one choice per open file, so each opens its own. */
#ifndef TRM_WORKERS_INPUT_WHOLE_ARRAY_H
#define TRM_WORKERS_INPUT_WHOLE_ARRAY_H

#include "workers/input/typed/format_file.h"

/* Those of one file that have been read. It starts zeroed. */
typedef struct trm_whole_arrays {
    struct trm_whole *first;
    struct trm_whole_block *blocks;
    uint64_t bytes;
    /* If set, it replaces each result by what --where leaves of it. */
    trm_status (*cut)(void *context, const trm_batch **array, trm_err *err);
    void *context;
} trm_whole_arrays;

/* Sets *out as trm_whole_array() of trireme.h returns it, valid until close. `variable` may be TRM_NOT_FOUND.
 * Fails as format_file.h says, but `file` stays usable. */
trm_status trm_whole_arrays_get(trm_whole_arrays *self, const trm_batch **out, const trm_format_file *file,
                                uint32_t variable, trm_err *err);
void trm_whole_arrays_close(trm_whole_arrays *self);

#endif
