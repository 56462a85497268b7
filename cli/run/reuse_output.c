/* See reuse_output.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/reuse_output.h"

#include "jobs/reuse/launch_list.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define DELIVERED_PATH "outputs/%016" PRIx64

static bool find_single_file(const trm_spec *spec, trm_file_stamp *out)
{
    struct stat about;
    if (!spec->result || trm_spec_is_passed_on(spec) || trm_shared_stat(spec->result, true, &about) != 0)
        return false;
    *out = trm_file_stamp_of(&about);
    return true;
}

void trm_reuse_output_note(const trm_spec *spec, const trm_reuse_dir *dir)
{
    char path[PATH_BYTES];
    trm_file_stamp now;
    trm_writer content = {0};
    if (!find_single_file(spec, &now))
        return;
    trm_fs_make_dirs(dir->fs, trm_reuse_path(path, dir, "outputs"), TRM_FS_SHARED, NULL);
    trm_frame_begin(&content, TRM_FRAME_REUSE_DELIVERED);
    trm_put_u64(&content, now.bytes);
    trm_put_u64(&content, now.mtime_ns);
    trm_reuse_path(path, dir, DELIVERED_PATH, trm_launch_output_hash(spec->output_dir));
    trm_reuse_file_write(dir->fs, path, &content, NULL);
}

bool trm_reuse_output_is_own(const trm_spec *spec, const trm_reuse_dir *dir)
{
    char path[PATH_BYTES];
    trm_file_stamp now;
    uint8_t *bytes;
    trm_reader in;
    if (!find_single_file(spec, &now))
        return false;
    trm_shared_refresh(dir->fs,
                       trm_reuse_path(path, dir, DELIVERED_PATH, trm_launch_output_hash(spec->output_dir)));
    bool is_own = trm_reuse_file_read(dir->fs, path, TRM_FRAME_REUSE_DELIVERED, &bytes, &in, NULL) == TRM_OK;
    is_own = is_own && trm_get_u64(&in) == now.bytes && trm_get_u64(&in) == now.mtime_ns;
    free(bytes);
    return is_own;
}
