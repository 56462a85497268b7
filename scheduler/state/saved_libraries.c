#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/saved_libraries.h"

#include "jobs/model/library_list.h"
#include "runtime/base/crc32c.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_look.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MAGIC 0x4c4d5254u /* "TRML" */
#define HEAD_BYTES 8u
#define ENTRY_BYTES 8u
#define END_BYTES 4u
#define FILE_BYTES_MAX (TRM_LIBRARIES_MAX * sizeof(trm_library))
#define CONTENT_BYTES_MAX (16u << 20) /* a larger library is known by its size and time, as an input is */

typedef struct lists {
    uint8_t *loaded, *saved; /* NULL: there is no such file */
    size_t loaded_len, saved_len;
} lists;

static trm_status read_list(trm_fs *fs, const char *dir, uint8_t **out, size_t *len, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = trm_state_path(path, dir, TRM_LIBRARIES_NAME, err);
    if (status == TRM_OK)
        status = trm_fs_read_whole(fs, path, FILE_BYTES_MAX, out, len, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* A job outlives the failure of a rank's scratch, so that is no error here. */
static trm_status open_lists(lists *self, const char *state_dir, const char *run_store, trm_fs *fs,
                             trm_err *err)
{
    trm_err why = {0};
    *self = (lists){0};
    if (run_store[0] && read_list(fs, run_store, &self->loaded, &self->loaded_len, &why) != TRM_OK)
        trm_warn("a changed library may go unnoticed: %s", why.text);
    if (!self->loaded)
        return TRM_OK;
    return read_list(fs, state_dir, &self->saved, &self->saved_len, err);
}

static void close_lists(lists *self)
{
    free(self->loaded);
    free(self->saved);
}

static uint32_t version_of_file(const char *path)
{
    struct stat about;
    uint32_t version;
    if (trm_shared_stat(path, true, &about) || trm_file_version(&version, path, &about, CONTENT_BYTES_MAX))
        return TRM_LIBRARY_UNKNOWN;
    return version;
}

static bool get_loaded(const lists *self, size_t index, trm_library *out)
{
    if (index >= self->loaded_len / sizeof *out)
        return false;
    memcpy(out, self->loaded + index * sizeof *out, sizeof *out);
    out->path[sizeof out->path - 1] = 0;
    if (out->version == TRM_LIBRARY_UNKNOWN)
        out->version = version_of_file(out->path);
    return true;
}

static uint32_t key_of(const trm_library *library)
{
    const char *name = basename(library->path);
    return trm_crc32c(0, name, strlen(name));
}

static trm_status write_list(const lists *self, const char *state_dir, trm_fs *fs, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_library library;
    trm_writer out = {0};
    trm_put_u32(&out, MAGIC);
    trm_put_u32(&out, TRM_SAVED_LIBRARIES_VERSION);
    for (size_t i = 0; get_loaded(self, i, &library); i++) {
        trm_put_u32(&out, key_of(&library));
        trm_put_u32(&out, library.version);
    }
    trm_put_u32(&out, trm_crc32c(0, out.data, out.len));
    trm_status status = trm_state_path(path, state_dir, TRM_LIBRARIES_NAME, err);
    if (!trm_writer_ok(&out))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the list of the job's libraries");
    if (status == TRM_OK)
        status = trm_fs_write_whole(fs, path, out.data, out.len, 0, err);
    trm_writer_close(&out);
    return status;
}

trm_status trm_saved_libraries_save(const char *state_dir, const char *run_store, trm_fs *fs, trm_err *err)
{
    lists self;
    trm_status status = open_lists(&self, state_dir, run_store, fs, err);
    if (status == TRM_OK && self.loaded && (!self.saved || trm_state_has_nothing_done(state_dir, fs)))
        status = write_list(&self, state_dir, fs, err);
    close_lists(&self);
    return status;
}

static bool is_readable(const uint8_t *bytes, size_t len)
{
    return len >= HEAD_BYTES + END_BYTES && trm_load_u32(bytes) == MAGIC &&
           trm_load_u32(bytes + 4) == TRM_SAVED_LIBRARIES_VERSION &&
           trm_load_u32(bytes + len - END_BYTES) == trm_crc32c(0, bytes, len - END_BYTES);
}

/* Two libraries may share a name. An unknown name is no change: an earlier Trireme may have loaded it itself.
 */
static bool has_changed(const lists *self, const trm_library *library)
{
    uint32_t key = key_of(library);
    bool is_known = false;
    for (size_t at = HEAD_BYTES; at + ENTRY_BYTES + END_BYTES <= self->saved_len; at += ENTRY_BYTES) {
        if (trm_load_u32(self->saved + at) != key)
            continue;
        if (trm_load_u32(self->saved + at + 4) == library->version)
            return false;
        is_known = true;
    }
    return is_known;
}

static bool find_changed(const lists *self, trm_library *out)
{
    for (size_t i = 0; get_loaded(self, i, out); i++)
        if (has_changed(self, out))
            return true;
    return false;
}

trm_status trm_saved_libraries_compare(const char *state_dir, const char *run_store, trm_fs *fs, bool done,
                                       trm_err *err)
{
    lists self;
    trm_library changed;
    trm_status status = open_lists(&self, state_dir, run_store, fs, err);
    if (self.saved && !is_readable(self.saved, self.saved_len))
        trm_warn_named("'%.400s/%s' is damaged, or of a newer Trireme: if a library of the job has changed, "
                       "remove the output and start again [changed-library]",
                       state_dir, TRM_LIBRARIES_NAME);
    else if (self.saved && find_changed(&self, &changed) &&
             (done || !trm_state_has_nothing_done(state_dir, fs)))
        trm_warn_named("the library '%.400s' has changed since the work in this output was done: if that "
                       "changes the result, remove the output and start again [changed-library]",
                       changed.path);
    close_lists(&self);
    return status;
}
