/* See version_files.h. */
#include "jobs/model/identity/version_files.h"

#include "jobs/model/names.h"

const char *trm_version_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, const char *name)
{
    return trm_fs_path(out, "%s/" TRM_VERSIONS_NAME "/%s", state_dir, name);
}

trm_status trm_version_file_write(trm_fs *fs, const char *state_dir, const char *name,
                                  const trm_writer *content, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = trm_fs_make_own_dir(fs, trm_fs_path(path, "%s/" TRM_VERSIONS_NAME, state_dir), err);
    if (status != TRM_OK && status != TRM_AGAIN)
        return status;
    return trm_fs_save(fs, trm_version_file_path(path, state_dir, name), content, 0, err);
}

trm_status trm_version_file_read(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                 const char *name, size_t bytes_max, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_err why = {0};
    *out = NULL;
    *len = 0;
    if (trm_fs_check_path(trm_version_file_path(path, state_dir, name), TRM_ELIMIT, NULL) != TRM_OK)
        return TRM_OK; /* nobody could write it */
    trm_status status = trm_fs_read_whole(fs, path, bytes_max, out, len, &why);
    if (status == TRM_OK || status == TRM_ELOST)
        return TRM_OK;
    return trm_err_pass(err, status, &why);
}
