/* What the writers of arrays share. */
#ifndef TRM_STORED_CELLS_H
#define TRM_STORED_CELLS_H

#include <trireme_writer.h>

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define APPEND_BYTES_MAX (32u << 10)
#define NETCDF_FILL 9.9692099683868690e+36 /* its default; NCO does not take NaN for missing */

static inline size_t cells_of_box(const trm_stored_array *array, const uint64_t *count)
{
    size_t cells = 1;
    for (uint32_t a = 0; a < array->axes; a++)
        cells *= count[a];
    return cells;
}

/* Returns the number of a cell in row-major order. */
static inline uint64_t cell_number(const trm_stored_arrays *all, const trm_stored_array *array,
                                   const uint64_t *index)
{
    uint64_t number = 0;
    for (uint32_t a = 0; a < array->axes; a++)
        number = number * all->axis[array->axis[a]].size + index[a];
    return number;
}

static inline double fill_of(const trm_stored_array *array)
{
    return array->type == TRM_STORED_INT ? TRM_STORED_INT_MISSING : NETCDF_FILL;
}

/* Auxiliary arrays have no _FillValue, and keep their NaN. */
static inline void fill_missing(const trm_stored_array *array, void *cells, size_t count)
{
    float *floats = cells;
    double *doubles = cells;
    if (array->type == TRM_STORED_FLOAT && !array->is_auxiliary)
        for (size_t i = 0; i < count; i++)
            floats[i] = isnan(floats[i]) ? (float)NETCDF_FILL : floats[i];
    if (array->type == TRM_STORED_DOUBLE && !array->is_auxiliary)
        for (size_t i = 0; i < count; i++)
            doubles[i] = isnan(doubles[i]) ? NETCDF_FILL : doubles[i];
}

static inline void append_all(const trm_array_stream *to, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len; done += APPEND_BYTES_MAX)
        to->append(to->context, (const char *)bytes + done,
                   len - done < APPEND_BYTES_MAX ? len - done : APPEND_BYTES_MAX);
}

/* These return NULL, or the system's message. */
static inline const char *create_empty(int *fd, const char *path)
{
    *fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    return *fd < 0 ? strerror(errno) : NULL;
}

static inline const char *write_at(int fd, uint64_t offset, const void *bytes, size_t len)
{
    for (size_t done = 0; done < len;) {
        ssize_t wrote = pwrite(fd, (const char *)bytes + done, len - done, (off_t)(offset + done));
        if (wrote > 0)
            done += (size_t)wrote;
        else if (!wrote || errno != EINTR)
            return strerror(wrote ? errno : EIO);
    }
    return NULL;
}

static inline const char *close_written(int fd)
{
    return fd >= 0 && close(fd) ? strerror(errno) : NULL;
}

#endif
