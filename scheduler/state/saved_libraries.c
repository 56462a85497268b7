/* See saved_libraries.h. */
#include "scheduler/state/saved_libraries.h"

#include "jobs/model/identity/library_list.h"
#include "runtime/base/diag.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_look.h"

#include <stdlib.h>

typedef struct lists {
    trm_library *loaded; /* this and `saved`: NULL if there is no such file */
    size_t loaded_count;
    uint8_t *saved;
    size_t saved_len;
} lists;

/* A job outlives the failure of a rank's scratch, so that is no error here. */
static trm_status open_lists(lists *self, const char *state_dir, const char *run_store, trm_fs *fs,
                             trm_err *err)
{
    trm_err why = {0};
    *self = (lists){0};
    if (run_store[0] &&
        trm_library_list_read_loaded(&self->loaded, &self->loaded_count, fs, run_store, &why) != TRM_OK)
        trm_warn("a changed library may go unnoticed: %s", why.text);
    if (!self->loaded)
        return TRM_OK;
    return trm_library_list_read_saved(&self->saved, &self->saved_len, fs, state_dir, err);
}

static void close_lists(lists *self)
{
    free(self->loaded);
    free(self->saved);
}

static trm_status write_list(const lists *self, const char *state_dir, trm_fs *fs, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_writer out = {0};
    trm_library_list_encode(self->loaded, self->loaded_count, &out);
    trm_status status = trm_fs_save(fs, trm_fs_path(path, "%s/" TRM_LIBRARIES_NAME, state_dir), &out, 0, err);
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

trm_status trm_saved_libraries_compare(const char *state_dir, const char *run_store, trm_fs *fs, bool done,
                                       trm_err *err)
{
    lists self;
    trm_status status = open_lists(&self, state_dir, run_store, fs, err);
    if (self.saved && !trm_library_list_is_readable(self.saved, self.saved_len))
        trm_warn_named("'%.400s/%s' is damaged, or of a newer Trireme: if a library of the job has changed, "
                       "remove the output and start again [changed-library]",
                       state_dir, TRM_LIBRARIES_NAME);
    else if (self.saved && (done || !trm_state_has_nothing_done(state_dir, fs)))
        trm_library_list_compare(self.saved, self.saved_len, self.loaded, self.loaded_count);
    close_lists(&self);
    return status;
}
