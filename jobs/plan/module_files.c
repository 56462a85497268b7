/* See module_files.h. */
#include "config.h"

#include "jobs/plan/module_files.h"

#include "jobs/plan/input_file.h"
#include "runtime/base/crc32c.h"

#include <errno.h>
#include <unistd.h>

#define PIECE_BYTES 32768u

trm_status trm_module_find(char out[TRM_MODULE_PATH_BYTES], const trm_recognised *format, const char *path,
                           trm_err *err)
{
    const trm_signature *known = format->signature;
    char dir[TRM_OWN_DIR_BYTES];
    struct stat about;
    if (format->own) {
        snprintf(out, TRM_MODULE_PATH_BYTES, "%s", format->own->module);
        return TRM_OK;
    }
    if (!known->module)
        return trm_err_set(err, TRM_EINPUT,
                           "input '%s' is %s, which trireme does not read: %s, or let the job open it, with "
                           "--records path",
                           path, known->name, known->remedy);
    if (format->condition == TRM_CONDITION_COMPRESSED)
        return trm_err_set(err, TRM_EINPUT, "input '%s' is %s, compressed as a whole: decompress it", path,
                           known->name);
    if (format->condition == TRM_CONDITION_DAMAGED)
        return trm_err_set(
            err, TRM_EINPUT,
            "input '%s' is named like %s, but is empty, truncated or damaged at its start: copy or "
            "write it again, or rename it if it has another format",
            path, known->name);
    trm_own_dir(dir, "formats", TRM_FORMAT_DIR_VARIABLE);
    if (trm_shared_stat(trm_fs_path(out, "%s/%s.so", dir, known->module), true, &about) == ENOENT)
        return trm_err_set(err, TRM_EINPUT, "input '%s' is %s, but trireme was built without it: %s", path,
                           known->name, known->remedy);
    return TRM_OK;
}

static trm_status add_module(uint32_t *crc, const trm_own_format *own, trm_err *err)
{
    uint8_t piece[PIECE_BYTES];
    ssize_t got = -1;
    int fd = trm_shared_open(own->module, 0);
    *crc = trm_crc32c(*crc, own->suffix, strlen(own->suffix) + 1);
    for (uint64_t at = 0; fd >= 0 && (got = trm_shared_read(fd, piece, sizeof piece, at)) > 0; at += got)
        *crc = trm_crc32c(*crc, piece, (size_t)got);
    int number = errno;
    if (fd >= 0)
        close(fd);
    if (got < 0)
        return trm_err_errno(err, TRM_EJOB, number, "the module '%s' of --file-format cannot be read",
                             own->module);
    return TRM_OK;
}

trm_status trm_modules_checksum(uint32_t *crc, const trm_spec *spec, trm_err *err)
{
    uint32_t sum = TRM_FORMATS_REVISION;
    if (spec->columns)
        sum = trm_crc32c(sum, spec->columns, strlen(spec->columns) + 1);
    for (unsigned i = 0; i < spec->own_formats_count; i++) {
        trm_status status = add_module(&sum, &spec->own_formats[i], err);
        if (status != TRM_OK)
            return status;
    }
    if (spec->column_types)
        sum = trm_crc32c(sum, spec->column_types, strlen(spec->column_types));
    if (spec->absent_is_null)
        sum = trm_crc32c(sum, "--absent-as-null", strlen("--absent-as-null"));
    if (spec->common_times)
        sum = trm_crc32c(sum, "--common-times", strlen("--common-times"));
    if (spec->ignores_ranges)
        sum = trm_crc32c(sum, "--valid-range", strlen("--valid-range"));
    if (spec->besides_count)
        sum = trm_crc32c(sum, &spec->besides_count, sizeof spec->besides_count);
    *crc = sum + !sum;
    return TRM_OK;
}
