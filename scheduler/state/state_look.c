#include "scheduler/state/state_look.h"

#include "jobs/model/names.h"
#include "jobs/model/results/manifest.h"
#include "jobs/plan/plan.h"
#include "runtime/base/json_reader.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/interim.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_replace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

static trm_status join(char out[PATH_BYTES], const char *dir, const char *name, trm_err *err)
{
    return trm_fs_check_path(trm_fs_path(out, "%s/%s", dir, name), TRM_EINPUT, err);
}

/* A series of file probes that stops at the first error other than "not found". */
typedef struct probing {
    trm_fs *fs;
    trm_status status;
    trm_err *err;
} probing;

/* Returns NULL if the file is missing or any probe has failed. */
static trm_file *probe(probing *self, const char *dir, const char *name)
{
    char path[PATH_BYTES];
    trm_file *file = NULL;
    if (self->status != TRM_OK || join(path, dir, name, NULL) != TRM_OK)
        return NULL;
    trm_status status = self->fs->ops->open(self->fs, path, TRM_FS_READ, &file, self->err);
    self->status = status == TRM_ELOST ? TRM_OK : status;
    return status == TRM_OK ? file : NULL;
}

static bool is_there(probing *self, const char *dir, const char *name)
{
    trm_file *file = probe(self, dir, name);
    if (file)
        self->fs->ops->close(file);
    return file != NULL;
}

static bool is_manifest(const char *output_dir, trm_fs *fs)
{
    char path[PATH_BYTES], head[TRM_MANIFEST_HEAD_BYTES + 1] = "";
    trm_file *file;
    size_t got = 0;
    if (join(path, output_dir, TRM_SUCCESS_NAME, NULL) != TRM_OK ||
        fs->ops->open(fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
        return false;
    bool read = fs->ops->read_at(file, 0, head, sizeof head - 1, &got, NULL) == TRM_OK;
    fs->ops->close(file);
    return read && trm_is_manifest(head);
}

bool trm_state_shows_job(const char *output_dir, trm_fs *fs)
{
    static const char *const names[] = {TRM_IDENTITY_NAME, TRM_ELSEWHERE_NAME, TRM_PLAN_NAME};
    char dir[PATH_BYTES], path[PATH_BYTES];
    if (join(dir, output_dir, TRM_STATE_DIR_NAME, NULL) != TRM_OK)
        return false;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        trm_file *file;
        if (join(path, dir, names[i], NULL) != TRM_OK ||
            fs->ops->open(fs, path, TRM_FS_READ, &file, NULL) != TRM_OK)
            continue;
        fs->ops->close(file);
        return true;
    }
    return is_manifest(output_dir, fs);
}

static trm_state_progress progress_of(const json_t *root)
{
    const json_t *tasks = json_object_get(root, "tasks");
    const char *state = trm_json_get_string(root, "state", "");
    return (trm_state_progress){
        .has_ended = strcmp(state, "failed") == 0 || strcmp(state, "interrupted") == 0,
        .was_interrupted = strcmp(state, "interrupted") == 0,
        .has_map_done = trm_json_get_u64(json_object_get(tasks, "map"), "done", 1) > 0,
        .has_reduce_done = trm_json_get_u64(json_object_get(tasks, "reduce"), "done", 1) > 0};
}

trm_state_progress trm_state_read_progress(const char *state_dir, trm_fs *fs)
{
    trm_state_progress progress = {.has_map_done = true, .has_reduce_done = true};
    json_t *doc;
    uint8_t *bytes = NULL;
    size_t len;
    if (trm_interim_read_status(fs, state_dir, &bytes, &len, NULL) != TRM_OK)
        return progress;
    if (trm_json_parse(&doc, bytes, len, NULL) == TRM_OK) {
        progress = progress_of(doc);
        json_decref(doc);
    }
    free(bytes);
    return progress;
}

static uint64_t written_ns(const char *dir, const char *name)
{
    char path[PATH_BYTES];
    struct stat about;
    if (join(path, dir, name, NULL) != TRM_OK || trm_shared_stat(path, true, &about) != 0)
        return 0;
    return trm_file_stamp_of(&about).mtime_ns;
}

uint64_t trm_state_worked_ns(const char *state_dir, const char *output_dir)
{
    uint64_t status_ns = written_ns(state_dir, TRM_STATUS_NAME);
    uint64_t result_ns = written_ns(output_dir, TRM_SUCCESS_NAME);
    return status_ns > result_ns ? status_ns : result_ns;
}

bool trm_state_has_nothing_done(const char *state_dir, trm_fs *fs)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_state_progress progress = trm_state_read_progress(state_dir, fs);
    if (!progress.has_ended || progress.has_map_done || progress.has_reduce_done)
        return false;
    trm_fs_path(path, "%s/" TRM_TASK_STATES_NAME, state_dir);
    return fs->ops->check_owner(fs, path, NULL) == TRM_ELOST;
}

bool trm_state_has_no_reduce_done(const char *state_dir, trm_fs *fs)
{
    trm_state_progress progress = trm_state_read_progress(state_dir, fs);
    return progress.has_ended && !progress.has_reduce_done;
}

static bool is_locked(probing *self, const char *output_dir)
{
    bool locked = false;
    trm_file *file = probe(self, output_dir, TRM_STATE_DIR_NAME "/" TRM_LOCK_NAME);
    if (!file)
        return false;
    if (self->fs->ops->locked(file, &locked, NULL) != TRM_OK) /* a file system without locks */
        locked = false;
    self->fs->ops->close(file);
    return locked;
}

bool trm_state_in_use(const char *output_dir, trm_fs *fs)
{
    return is_locked(&(probing){.fs = fs}, output_dir);
}

/* With --state the output directory says where the state is. */
static trm_status follow_elsewhere(trm_state_look *self, trm_fs *fs, trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_status status = join(path, self->state_dir, TRM_ELSEWHERE_NAME, err);
    if (status == TRM_OK)
        status = trm_fs_read_whole(fs, path, PATH_BYTES - 1, &bytes, &len, err);
    if (status == TRM_ELIMIT)
        status = TRM_ECORRUPT;
    if (status == TRM_OK)
        snprintf(self->state_dir, sizeof self->state_dir, "%.*s", (int)len, (const char *)bytes);
    free(bytes);
    return status;
}

/* Reads the output directory's path from the saved identity. */
static trm_status read_output_dir(trm_state_look *self, trm_fs *fs, trm_err *err)
{
    trm_saved_identity *saved = malloc(sizeof *saved);
    if (!saved)
        return trm_err_set(err, TRM_ENOMEM, "no memory to examine '%s'", self->state_dir);
    trm_status status = trm_saved_identity_load(saved, fs, self->state_dir, err);
    if (status == TRM_OK)
        memcpy(self->output_dir, saved->output_dir, sizeof self->output_dir);
    free(saved);
    return status;
}

/* A job that writes a single file works in a directory next to that file. */
static trm_status look_for_single(trm_state_look *self, const char *file, probing *probes)
{
    char path[PATH_BYTES];
    if (join(path, ".", file, NULL) == TRM_OK &&
        trm_single_name(file[0] == '/' ? file : path, self->output_dir, PATH_BYTES) == TRM_OK &&
        join(self->state_dir, self->output_dir, TRM_STATE_DIR_NAME, NULL) == TRM_OK &&
        is_there(probes, self->state_dir, TRM_LOCK_NAME))
        return TRM_OK;
    if (probes->status != TRM_OK)
        return probes->status;
    bool is_file = is_there(probes, file[0] == '/' ? "" : ".", file);
    return trm_err_set(probes->err, TRM_EINPUT, "there is no job in '%s'%s", file,
                       is_file ? ": it is a file, and a finished --single job keeps no state" : "");
}

trm_status trm_state_look_at(trm_state_look *self, const char *dir, trm_fs *fs, trm_err *err)
{
    char private_dir[PATH_BYTES];
    probing probes = {.fs = fs, .err = err};
    *self = (trm_state_look){.in_use = false};
    trm_status status = join(private_dir, dir, TRM_STATE_DIR_NAME, err);
    if (status != TRM_OK)
        return status;
    trm_shared_refresh(fs, private_dir);
    if (is_there(&probes, dir, TRM_IDENTITY_NAME)) {
        snprintf(self->state_dir, sizeof self->state_dir, "%s", dir);
        status = read_output_dir(self, fs, err);
    } else if (is_there(&probes, private_dir, TRM_IDENTITY_NAME) ||
               is_there(&probes, private_dir, TRM_ELSEWHERE_NAME) ||
               is_there(&probes, private_dir, TRM_LOCK_NAME)) {
        snprintf(self->output_dir, sizeof self->output_dir, "%s", dir);
        memcpy(self->state_dir, private_dir, sizeof self->state_dir);
        if (is_there(&probes, private_dir, TRM_ELSEWHERE_NAME))
            status = follow_elsewhere(self, fs, err);
    } else {
        status = look_for_single(self, dir, &probes);
    }
    if (status != TRM_OK)
        return status;
    self->in_use = is_locked(&probes, self->output_dir);
    bool success = is_there(&probes, self->output_dir, TRM_SUCCESS_NAME);
    if (success)
        probes.status = trm_replace_find_pending(fs, self->output_dir, &self->is_old, err);
    self->done = success && !self->is_old;
    return probes.status;
}
