/* Appends to a file past the page cache, which costs a tenth of the CPU time.
 *
 *     the caller fills pieces of a ring ─▶ a few threads write them with O_DIRECT
 *
 * Several writes at once keep the device busy. They need a file that is longer already, so its size means
 * nothing until the writer ends.
 *
 * A process has one ring, so one writer at a time. All functions belong to one thread, and block. */
#ifndef TRM_RUNTIME_OS_DIRECT_WRITER_H
#define TRM_RUNTIME_OS_DIRECT_WRITER_H

#include "runtime/os/fs.h"

#define TRM_DIRECT_STEP_BYTES (2u << 20)
#define TRM_DIRECT_RING_BYTES (8u * TRM_DIRECT_STEP_BYTES)

/* Begins at `offset`, a multiple of the step, of a file that exists. Returns the first piece; NULL if the
 * ring is in use, or the file is not on a local disk that allows this. */
uint8_t *trm_direct_writer_begin(const char *path, uint64_t offset);
/* Appends the piece, whose `len` divides the step, and sets *piece to the next. After a failure, it must
 * still be ended. */
trm_status trm_direct_writer_advance(uint8_t **piece, size_t len, trm_err *err);
/* Waits until all appended pieces are written. The last piece stays readable until the next writer begins.
 * Durability still needs a sync. */
trm_status trm_direct_writer_end(trm_err *err);

#endif
