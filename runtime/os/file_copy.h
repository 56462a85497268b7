/* Reads a file in pieces, to checksum or to copy it. The functions block, and return the errors of fs.h. */
#ifndef TRM_RUNTIME_OS_FILE_COPY_H
#define TRM_RUNTIME_OS_FILE_COPY_H

#include "runtime/os/fs.h"

typedef struct trm_fs_source {
    trm_file *file; /* or NULL, to read `fd` as trm_shared_read does */
    int fd;
    uint64_t bytes; /* begin as zeros, and get the file's size and CRC-32C */
    uint32_t crc;
} trm_fs_source;

/* Reads `from` to its end. */
trm_status trm_fs_checksum(trm_fs_source *from, trm_err *err);
/* Also writes it to the file `to`, as trm_fs_write_file does. */
trm_status trm_fs_copy(trm_fs *fs, trm_fs_source *from, const char *to, int flags, trm_err *err);

#endif
