/* See version_files.h. */
#include "jobs/model/identity/version_files.h"

#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"

#include <stdio.h>

#define HEAD_BYTES 8u
#define END_BYTES 4u

trm_status trm_version_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, const char *name,
                                 trm_err *err)
{
    size_t len = (size_t)snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s/" TRM_VERSIONS_NAME "/%s", state_dir, name);
    if (len >= TRM_FS_PATH_BYTES_MAX)
        return trm_err_set(err, TRM_ELIMIT, "the path of the state directory is too long: %.200s…",
                           state_dir);
    return TRM_OK;
}

trm_status trm_version_file_write(trm_fs *fs, const char *state_dir, const char *name, trm_writer *content,
                                  trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX], dir[TRM_FS_PATH_BYTES_MAX];
    trm_put_u32(content, trm_crc32c(0, content->data, content->len));
    if (!trm_writer_ok(content))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the checksums of the job's %s", name);
    trm_status status = trm_version_file_path(path, state_dir, name, err);
    if (status != TRM_OK)
        return status;
    snprintf(dir, sizeof dir, "%s/" TRM_VERSIONS_NAME, state_dir);
    status = trm_fs_make_own_dir(fs, dir, err);
    if (status != TRM_OK && status != TRM_AGAIN)
        return status;
    return trm_fs_write_whole(fs, path, content->data, content->len, 0, err);
}

trm_status trm_version_file_read(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                 const char *name, size_t bytes_max, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_err why = {0};
    *out = NULL;
    *len = 0;
    if (trm_version_file_path(path, state_dir, name, NULL) != TRM_OK) /* so nobody could write it */
        return TRM_OK;
    trm_status status = trm_fs_read_whole(fs, path, bytes_max, out, len, &why);
    if (status == TRM_OK || status == TRM_ELOST)
        return TRM_OK;
    return trm_err_pass(err, status, &why);
}

void trm_version_file_open(trm_reader *body, const uint8_t *bytes, size_t len, uint32_t magic,
                           uint32_t version)
{
    bool is_sound = len >= HEAD_BYTES + END_BYTES && trm_load_u32(bytes) == magic &&
                    trm_load_u32(bytes + 4) == version &&
                    trm_load_u32(bytes + len - END_BYTES) == trm_crc32c(0, bytes, len - END_BYTES);
    if (is_sound) {
        trm_reader_init(body, bytes + HEAD_BYTES, len - HEAD_BYTES - END_BYTES);
    } else {
        trm_reader_init(body, "", 0);
        trm_reader_fail(body);
    }
}
