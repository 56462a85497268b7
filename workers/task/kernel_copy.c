/* Loads the same kernel in every executor, even if the user rebuilds it. See kernel.h. */
#include "workers/task/kernel.h"

#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define COPY_PIECE_BYTES 32768u

static bool write_all(int fd, const char *bytes, size_t len)
{
    while (len > 0) {
        ssize_t wrote = write(fd, bytes, len);
        if (wrote < 0 && errno != EINTR)
            return false;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
    }
    return true;
}

static bool copy_file(int from, int to)
{
    char piece[COPY_PIECE_BYTES];
    for (;;) {
        ssize_t got = read(from, piece, sizeof piece);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return got == 0;
        if (!write_all(to, piece, (size_t)got))
            return false;
    }
}

/* Writes a temporary file and links it into place: if several executors race, the first wins and none sees a
 * partial copy. */
static void keep_copy(const char *path, const char *copy)
{
    char aside[PATH_MAX + 32];
    if (access(copy, F_OK) == 0)
        return;
    snprintf(aside, sizeof aside, "%s.%d", copy, (int)getpid());
    int from = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    int to = from < 0 ? -1 : open(aside, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0700);
    bool kept = to >= 0 && copy_file(from, to) && (link(aside, copy) == 0 || errno == EEXIST);
    if (from >= 0 && !kept)
        trm_debug("cannot keep a copy of kernel '%s': %s", path, strerror(errno));
    if (to >= 0) {
        unlink(aside);
        close(to);
    }
    if (from >= 0)
        close(from);
}

/* Follows symlinks, as the loader does. Returns 0 if the file is missing or unreadable. */
static uint32_t crc_of_file(const char *path)
{
    uint8_t piece[COPY_PIECE_BYTES];
    uint32_t crc = 0;
    ssize_t got = 1;
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    while (fd >= 0 && (got > 0 || (got < 0 && errno == EINTR))) {
        got = read(fd, piece, sizeof piece);
        crc = got > 0 ? trm_crc32c(crc, piece, (size_t)got) : crc;
    }
    if (fd >= 0)
        close(fd);
    return got == 0 ? crc : 0;
}

static void identify_by_file(trm_kernel *self, uint32_t crc)
{
    if (!self->metadata.kernel_crc) /* else it is a bundled kernel's revision */
        self->metadata.kernel_crc = crc;
}

/* Loads the user's file. Returns TRM_AGAIN unless its checksum is `kept_crc` both before and after loading; 0
 * accepts any. */
static trm_status open_original(trm_kernel *self, const trm_spec *spec, uint32_t kept_crc, trm_err *err)
{
    uint32_t crc = crc_of_file(spec->kernel_path);
    if (kept_crc && crc != kept_crc)
        return TRM_AGAIN;
    trm_status status = trm_kernel_open(self, spec, err);
    if (kept_crc && crc_of_file(spec->kernel_path) != kept_crc) {
        if (status == TRM_OK) /* just rebuilt: either version may be loaded */
            trm_kernel_close(self);
        return TRM_AGAIN;
    }
    if (status == TRM_OK)
        identify_by_file(self, crc);
    return status;
}

trm_status trm_kernel_open_kept(trm_kernel *self, const trm_spec *spec, const char *dir, trm_err *err)
{
    char copy[PATH_MAX] = "";
    /* executors run the file that the rank has mapped, so replacing it does not affect them */
    if (spec->own_program) {
        trm_status status = trm_kernel_open(self, spec, err);
        if (status == TRM_OK)
            self->metadata.kernel_crc = crc_of_file("/proc/self/exe");
        return status;
    }
    if ((size_t)snprintf(copy, sizeof copy, "%s/kernel.so", dir) < sizeof copy)
        keep_copy(spec->kernel_path, copy);
    uint32_t kept_crc = crc_of_file(copy);
    trm_status status = open_original(self, spec, kept_crc, err);
    if (status != TRM_AGAIN)
        return status;
    trm_spec kept = *spec;
    kept.kernel_path = copy;
    status = trm_kernel_open(self, &kept, err);
    if (status == TRM_OK)
        identify_by_file(self, kept_crc);
    else
        trm_err_wrap(err, "kernel '%.300s' has changed since the job began, and its saved copy is unusable",
                     spec->kernel_path);
    return status;
}
