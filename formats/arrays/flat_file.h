/* Arrays that lie in a file without chunks or compression, as in classic NetCDF and .npy. */
#ifndef TRM_FORMATS_FLAT_FILE_H
#define TRM_FORMATS_FLAT_FILE_H

#include "array_file.h"

typedef struct flat_file {
    int fd;
    uint64_t bytes;
} flat_file;

/* An array's bytes are divided into runs, between which other arrays may lie. */
typedef struct flat_layout {
    uint64_t begin, run_bytes, stride_bytes;
} flat_layout;

/* Call flat_file_close() even if this fails. */
const char *flat_file_open(flat_file *self, const char *path);
void flat_file_close(flat_file *self);

/* Fails if the file has fewer bytes. */
const char *flat_file_expect(const flat_file *self, uint64_t bytes);

/* Reads exactly `len` bytes. */
const char *flat_file_read(const flat_file *self, void *out, uint64_t offset, uint64_t len);

/* Reads a part of the array `whole`. */
const char *flat_file_read_box(const flat_file *self, void *out, const flat_layout *layout, const box *whole,
                               const box *part, size_t cell_bytes);

#endif
