/* Loads the same kernel in every executor, even if the user rebuilds it. See kernel.h. */
#include "workers/task/kernel.h"

#include "runtime/base/diag.h"
#include "runtime/os/file_copy.h"

#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

/* Writes a temporary file and links it into place: if several executors race, the first wins and none sees a
 * partial copy. */
static void keep_copy(const char *path, const char *copy)
{
    char aside[PATH_MAX];
    trm_fs *fs = trm_fs_posix();
    trm_err why = {0};
    if (access(copy, F_OK) == 0)
        return;
    trm_fs_source from = {.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)};
    if (from.fd < 0)
        return;
    trm_status status =
        trm_fs_copy(fs, &from, trm_fs_path(aside, "%s.%d", copy, (int)getpid()), TRM_FS_EXCLUSIVE, &why);
    if (status == TRM_OK)
        status = fs->ops->link(fs, aside, copy, &why);
    if (status != TRM_OK && status != TRM_AGAIN)
        trm_debug("cannot keep a copy of kernel '%s': %s", path, why.text);
    unlink(aside);
    close(from.fd);
}

/* Follows symlinks, as the loader does. Returns 0 if the file is missing or unreadable. */
static uint32_t crc_of_file(const char *path)
{
    trm_fs_source file = {.fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY)};
    if (file.fd < 0)
        return 0;
    trm_status status = trm_fs_checksum(&file, NULL);
    close(file.fd);
    return status == TRM_OK ? file.crc : 0;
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
    char copy[PATH_MAX];
    /* executors run the file that the rank has mapped, so replacing it does not affect them */
    if (spec->own_program) {
        trm_status status = trm_kernel_open(self, spec, err);
        if (status == TRM_OK)
            self->metadata.kernel_crc = crc_of_file("/proc/self/exe");
        return status;
    }
    keep_copy(spec->kernel_path, trm_fs_path(copy, "%s/kernel.so", dir));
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
