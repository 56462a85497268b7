/* The parts of a finished job as one sequence of bytes, checked against its manifest. */
#ifndef TRM_LAUNCHER_RESULT_PARTS_H
#define TRM_LAUNCHER_RESULT_PARTS_H

#include "runtime/base/json_reader.h"
#include "runtime/os/fs.h"

typedef struct trm_result_part {
    const char *name;
    uint64_t offset, bytes; /* in the whole result */
    uint32_t crc;
} trm_result_part;

typedef struct trm_result_parts {
    const char *dir;
    trm_result_part *at;
    uint32_t count;
    uint64_t bytes;
    json_t *files; /* of the manifest; holds the names */
} trm_result_parts;

/* Takes the bytes at `offset` of the whole result. Any status but TRM_OK ends the reading. */
typedef trm_status trm_result_sink(void *context, uint64_t offset, const char *bytes, size_t len,
                                   trm_err *err);

/* Reads the manifest in `dir`, which it borrows. After a failure there is nothing to close. */
trm_status trm_result_parts_open(trm_result_parts *self, const char *dir, trm_err *err);
void trm_result_parts_close(trm_result_parts *self);

/* The others may run on any thread. */
trm_status trm_result_parts_path(const trm_result_parts *self, uint32_t index,
                                 char out[TRM_FS_PATH_BYTES_MAX], trm_err *err);
/* Opens a part for reading; the caller closes it. */
trm_status trm_result_parts_open_file(const trm_result_parts *self, uint32_t index, trm_file **out,
                                      trm_err *err);
/* Returns TRM_EIO with a message that names the part. */
trm_status trm_result_parts_damaged(const trm_result_parts *self, uint32_t index, trm_err *err);
/* Gives a part to `sink`. Returns TRM_EIO afterwards if it was damaged. */
trm_status trm_result_parts_read(const trm_result_parts *self, uint32_t index, trm_result_sink *sink,
                                 void *context, trm_err *err);
/* Returns TRM_EIO unless `whole` has the part's bytes at its offset. */
trm_status trm_result_parts_verify(const trm_result_parts *self, uint32_t index, trm_file *whole,
                                   trm_err *err);

#endif
