/* Files for the rows of right that join cannot keep in memory. */
#ifndef TRM_KERNELS_JOIN_SCRATCH_H
#define TRM_KERNELS_JOIN_SCRATCH_H

#include "../field_values.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static inline const char *join_scratch_directory(void)
{
    const char *dir = getenv("TRIREME_SCRATCH");
    dir = dir ? dir : getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

/* The file has no name, so it ends with the process at the latest. */
static inline FILE *join_scratch_file(void)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/join-XXXXXX", join_scratch_directory());
    int fd = mkstemp(path);
    if (fd < 0)
        return NULL;
    unlink(path);
    FILE *file = fdopen(fd, "w+");
    if (!file)
        close(fd);
    return file;
}

/* Moves the bytes to the end of *file, which it creates if that is NULL. Returns false, with errno, on
 * failure. */
static inline bool join_spill(FILE **file, buffer *bytes)
{
    if (!*file)
        *file = join_scratch_file();
    if (!*file || fwrite(bytes->data, 1, bytes->len, *file) != bytes->len || fflush(*file) != 0)
        return false;
    bytes->len = 0;
    return true;
}

#endif
