/* See saved_parameters.h. */
#include "scheduler/state/saved_parameters.h"

#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/parameter_search.h"
#include "scheduler/state/state_look.h"

#include <assert.h>
#include <stdlib.h>

#define STRINGS_BYTES_MAX ((size_t)TRM_PARAMS_MAX * (TRM_PARAM_NAME_BYTES + TRM_FS_PATH_BYTES_MAX))

struct trm_saved_parameters {
    const trm_spec *spec;
    trm_parameter_files files;
    bool is_written[TRM_PARAMETER_FILES_MAX]; /* by entry: the job writes it, and its mark may be missing */
};

typedef struct comparison {
    trm_saved_parameters *saved;
    trm_fs *fs;
    char *strings; /* the list of the run store */
    size_t strings_len;
    uint64_t budget_bytes;
    uint64_t began_ns, worked_ns; /* of the last launch, by the file system's clock */
    bool is_done;
    trm_state_progress progress;
} comparison;

/* ---- Without kept work ---- */

static void search_all(comparison *self)
{
    const trm_spec *spec = self->saved->spec;
    const char *name, *path;
    self->saved->files.count = 0;
    for (size_t at = 0; trm_string_parameters_next(self->strings, self->strings_len, &at, &name, &path);)
        trm_parameter_search(&self->saved->files, name, path, spec, self->fs, &self->budget_bytes);
}

/* ---- With kept work ---- */

/* Executors look only after a task, and not after every one, so they may have missed the job's own write. A
 * killed launch has gone on after its last status. If a task had ended by then, the executors would have seen
 * anything but a rare line in a log. */
static bool was_in_launch(const comparison *self, trm_file_difference difference, uint64_t changed_ns)
{
    if (changed_ns < self->worked_ns)
        return true;
    if (changed_ns == self->worked_ns && difference == TRM_FILE_APPENDED) /* times may be whole seconds */
        return true;
    uint64_t started_ns = self->saved->spec->began_wall_ms * TRM_NS_PER_MS;
    if (started_ns &&
        changed_ns > started_ns + TRM_NS_PER_MS) /* by this launch, while it loaded the kernel */
        return true;
    if (self->progress.was_interrupted && difference == TRM_FILE_APPENDED) /* tasks had time to save */
        return changed_ns < self->worked_ns + TRM_SAVE_STOP_MS * TRM_NS_PER_MS;
    if (self->progress.has_ended)
        return false;
    bool has_task_done = self->progress.has_map_done || self->progress.has_reduce_done;
    if (has_task_done && difference != TRM_FILE_APPENDED)
        return false;
    return changed_ns < self->worked_ns + TRM_WRITES_AFTER_STATUS_MS * TRM_NS_PER_MS;
}

/* Returns whether the job has written the file. */
static bool renew(comparison *self, trm_parameter_file *file)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint64_t changed_ns = 0, inode = file->stamp.inode;
    if (!trm_parameter_file_path(path, file, self->strings, self->strings_len))
        return false;
    if (!file->member[0] || file->is_directory)
        trm_shared_refresh(self->fs, path);
    trm_file_difference difference = trm_parameter_file_renew(file, path, &self->budget_bytes, &changed_ns);
    if (difference == TRM_FILE_SAME_SAMPLE)
        trm_info("'%s' has a new time; it is too large to compare, but its size and a sample are the same",
                 path);
    if (difference != TRM_FILE_APPENDED && difference != TRM_FILE_REWRITTEN)
        return false;
    /* An older file may have been linked into its place, and then the time tells nothing. */
    bool is_dated = file->stamp.inode == inode || changed_ns > self->began_ns;
    if (!is_dated || !was_in_launch(self, difference, changed_ns)) {
        file->has_changed |= !file->is_directory;
        return false;
    }
    if (difference == TRM_FILE_REWRITTEN && !file->is_directory && !self->is_done)
        trm_parameter_file_advise(file, path);
    return true;
}

static void warn(const comparison *self, const trm_parameter_file *file)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (trm_parameter_file_path(path, file, self->strings, self->strings_len))
        trm_warn_named("'%.400s', which -p %s names, has changed since the work in this output was done: if "
                       "that changes the result, remove the output and start again [changed-file]",
                       path, file->parameter);
}

/* If the job writes one file of a directory, none of them counts. */
static void compare_parameter(comparison *self, uint32_t first, uint32_t end)
{
    trm_saved_parameters *saved = self->saved;
    trm_parameter_file *files = saved->files.at;
    assert(first < end && end <= saved->files.count);
    bool is_written = trm_parameter_is_written(files[first].parameter, self->fs, saved->spec->state_dir);
    for (uint32_t i = first; i < end && !is_written; i++)
        is_written = renew(self, &files[i]);
    for (uint32_t i = first; i < end; i++) {
        saved->is_written[i] = is_written;
        if (!is_written && files[i].has_changed)
            warn(self, &files[i]);
    }
}

static void compare_all(comparison *self)
{
    const trm_parameter_files *files = &self->saved->files;
    for (uint32_t first = 0, end = 0; first < files->count; first = end) {
        while (end < files->count && strcmp(files->at[end].parameter, files->at[first].parameter) == 0)
            end++;
        compare_parameter(self, first, end);
    }
}

/* ---- Deciding ---- */

/* Returns whether there is anything to save. */
static bool examine_stored_job(comparison *self, bool done)
{
    const trm_spec *spec = self->saved->spec;
    trm_err why = {0};
    trm_status status = trm_parameter_files_load(&self->saved->files, self->fs, spec->state_dir, &why);
    self->worked_ns = trm_state_worked_ns(spec->state_dir, spec->output_dir);
    bool has_not_begun = status == TRM_ELOST && !self->worked_ns;
    if (!done && (has_not_begun || trm_state_has_nothing_done(spec->state_dir, self->fs))) {
        search_all(self);
        return self->saved->files.count || status != TRM_ELOST;
    }
    if (status == TRM_ECORRUPT)
        trm_warn_named("%.600s: if a file that a parameter names has changed, remove the output and start "
                       "again [changed-file]",
                       why.text);
    else if (status != TRM_OK && status != TRM_ELOST)
        trm_warn("a changed file may go unnoticed: %s", why.text);
    if (status != TRM_OK)
        return false;
    self->progress = trm_state_read_progress(spec->state_dir, self->fs);
    self->progress.has_ended |= done;
    self->progress.was_interrupted &= !done;
    self->is_done = done;
    self->began_ns = trm_parameter_files_saved_ns(spec->state_dir);
    compare_all(self);
    return !done;
}

/* A job outlives the failure of a rank's scratch, so that is no error here. */
static void read_strings(comparison *self, const char *run_store)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes = NULL;
    trm_err why = {0};
    trm_fs_path(path, "%s/" TRM_STRING_PARAMETERS_NAME, run_store);
    trm_status status =
        trm_fs_read_whole(self->fs, path, STRINGS_BYTES_MAX, &bytes, &self->strings_len, &why);
    if (status != TRM_OK && status != TRM_ELOST)
        trm_warn("a changed file may go unnoticed: %s", why.text);
    self->strings = (char *)bytes;
}

static bool examine(comparison *self, trm_state_found found)
{
    if (found != TRM_STATE_FRESH)
        return examine_stored_job(self, found == TRM_STATE_DONE);
    search_all(self);
    return self->saved->files.count > 0;
}

trm_saved_parameters *trm_saved_parameters_compare(const trm_spec *spec, const char *run_store,
                                                   trm_state_found found, trm_fs *fs)
{
    comparison self = {.fs = fs, .budget_bytes = TRM_PARAMETER_CONTENT_BYTES_MAX};
    if (run_store[0])
        read_strings(&self, run_store);
    if (!self.strings)
        return NULL;
    self.saved = calloc(1, sizeof *self.saved);
    bool has_news = false;
    if (self.saved) {
        self.saved->spec = spec;
        has_news = examine(&self, found);
    } else {
        trm_warn("a changed file may go unnoticed: no memory for the files that parameters name");
    }
    free(self.strings);
    if (has_news)
        return self.saved;
    free(self.saved);
    return NULL;
}

/* The marks come first: the new versions no longer show that the job has written a file. */
trm_status trm_saved_parameters_save(const trm_saved_parameters *self, trm_fs *fs, trm_err *err)
{
    if (!self)
        return TRM_OK;
    for (uint32_t i = 0; i < self->files.count; i++) {
        const trm_parameter_file *file = &self->files.at[i];
        if (!self->is_written[i] || file->member[0])
            continue;
        trm_status status = trm_parameter_mark_written(file->parameter, fs, self->spec->state_dir, err);
        if (status != TRM_OK)
            return status;
    }
    return trm_parameter_files_save(&self->files, fs, self->spec->state_dir, err);
}

void trm_saved_parameters_destroy(trm_saved_parameters *self)
{
    free(self);
}
