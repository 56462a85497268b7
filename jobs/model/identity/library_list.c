/* See library_list.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/identity/library_list.h"

#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/frame.h"

#include <assert.h>
#include <string.h>

#define ENTRY_BYTES 8u
#define FILE_BYTES_MAX (TRM_LIBRARIES_MAX * sizeof(trm_library))

static trm_status read_list(uint8_t **out, size_t *len, trm_fs *fs, const char *dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    *out = NULL;
    *len = 0;
    trm_fs_path(path, "%s/" TRM_LIBRARIES_NAME, dir);
    trm_status status = trm_fs_read_whole(fs, path, FILE_BYTES_MAX, out, len, err);
    if (status == TRM_ELOST)
        return TRM_OK;
    return status;
}

trm_status trm_library_list_read_loaded(trm_library **out, size_t *count, trm_fs *fs, const char *run_store,
                                        trm_err *err)
{
    uint8_t *bytes;
    size_t len;
    trm_status status = read_list(&bytes, &len, fs, run_store, err);
    trm_library *libraries = (void *)bytes;
    *count = len / sizeof *libraries;
    for (size_t i = 0; i < *count; i++) /* scratch may be damaged */
        libraries[i].path[sizeof libraries[i].path - 1] = 0;
    *out = libraries;
    return status;
}

trm_status trm_library_list_read_saved(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                       trm_err *err)
{
    return read_list(out, len, fs, state_dir, err);
}

static uint32_t key_of(const trm_library *library)
{
    const char *name = basename(library->path);
    return trm_crc32c(0, name, strlen(name));
}

void trm_library_list_encode(const trm_library *libraries, size_t count, trm_writer *out)
{
    assert(out->len == 0 && count <= TRM_LIBRARIES_MAX);
    trm_frame_begin(out, TRM_FRAME_LIBRARIES);
    for (size_t i = 0; i < count; i++) {
        trm_put_u32(out, key_of(&libraries[i]));
        trm_put_u32(out, libraries[i].version);
    }
    trm_frame_end(out, 0);
}

bool trm_library_list_is_readable(const uint8_t *saved, size_t len)
{
    trm_reader entries;
    return trm_frame_open(&entries, NULL, TRM_FRAME_LIBRARIES, saved, len, NULL) == TRM_OK;
}

/* Two libraries may share a name. An unknown name is no change: an earlier Trireme may have loaded it itself.
 */
static bool has_changed(trm_reader entries, const trm_library *library)
{
    uint32_t key = key_of(library);
    bool is_known = false;
    for (const uint8_t *entry; (entry = trm_get_bytes(&entries, ENTRY_BYTES));) {
        if (trm_load_u32(entry) != key)
            continue;
        if (trm_load_u32(entry + 4) == library->version)
            return false;
        is_known = true;
    }
    return is_known;
}

void trm_library_list_compare(const uint8_t *saved, size_t len, const trm_library *libraries, size_t count)
{
    trm_reader entries;
    if (trm_frame_open(&entries, NULL, TRM_FRAME_LIBRARIES, saved, len, NULL) != TRM_OK)
        return;
    for (size_t i = 0; i < count; i++) {
        if (!has_changed(entries, &libraries[i]))
            continue;
        trm_warn_named("the library '%.400s' has changed since the work in this output began, or differs "
                       "between hosts: restore it, or remove the output and start again "
                       "[changed-library]",
                       libraries[i].path);
        return;
    }
}
