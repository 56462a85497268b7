/* The axes, arrays and attributes of an output, and the blocks into which its arrays are divided.
 *
 * Blocks are numbered in row-major order. Neither their shape nor their numbers depend on the size of the
 * first axis, so tasks can address them before that is known. */
#ifndef TRM_JOBS_OUTPUT_ARRAY_LAYOUT_H
#define TRM_JOBS_OUTPUT_ARRAY_LAYOUT_H

#include "jobs/trireme_writer.h"
#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/base/status.h"

#define TRM_NOT_LAID_OUT UINT32_MAX
#define TRM_STORED_NAME_BYTES 256u
#define TRM_ARRAY_CELLS_MAX (1ull << 48)
#define TRM_BLOCK_BYTES (1u << 20) /* at most, unless it is a chunk */
#define TRM_CHUNK_BYTES_MAX (256u << 20)

/* Zero-initialise. Like a trm_writer it remembers a failure, after which indexes are valid but meaningless.
 */
typedef struct trm_array_layout {
    trm_stored_arrays all;
    bool is_sized[TRM_STORED_AXES_MAX];       /* else the size is that of the cells so far */
    uint64_t chunk[TRM_STORED_AXES_MAX];      /* 0: the whole axis */
    bool failed;                              /* out of memory, or too many axes or arrays */
    TRM_VEC(trm_stored_attribute) attributes; /* private */
    trm_text_vec kept;                        /* private */
} trm_array_layout;

void trm_array_layout_close(trm_array_layout *self);

/* Returns a copy with a zero byte, valid until close; or "" after a failure. */
const char *trm_array_layout_keep(trm_array_layout *self, const void *bytes, size_t len);

/* These return an index, or TRM_NOT_LAID_OUT. */
uint32_t trm_array_layout_find_axis(const trm_array_layout *self, const char *name);
uint32_t trm_array_layout_find_array(const trm_array_layout *self, const char *name);

/* These copy what they are given. An axis or an attribute that exists stays as it is. */
uint32_t trm_array_layout_add_axis(trm_array_layout *self, const char *name);
uint32_t trm_array_layout_add_array(trm_array_layout *self, const char *name, trm_stored_type type);
void trm_array_layout_add_attribute(trm_array_layout *self, trm_stored_attribute attribute);

/* Sets an array's `block`. Returns TRM_EREFUSED if it or its chunks are too large. */
trm_status trm_array_layout_divide(trm_array_layout *self, uint32_t array, trm_err *err);
/* Returns the number of blocks along one axis of an array that is divided. */
uint64_t trm_array_layout_blocks(const trm_array_layout *self, const trm_stored_array *array, uint32_t axis);

/* The encoding has no blocks, and no attributes whose text is empty. */
void trm_array_layout_encode(const trm_array_layout *self, trm_writer *out);
void trm_array_layout_decode(trm_array_layout *self, trm_reader *in);

#endif
