/* See state_clear.h. */
#include "scheduler/state/state_clear.h"

#include "jobs/model/identity/library_list.h"
#include "jobs/model/names.h"
#include "jobs/model/stages/split_points.h"
#include "scheduler/state/interim.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A job's files in a state directory, except the lock. The identity is removed first, and durably, so that
 * any leftovers belong to no job. */
static const char *const state_names[] = {TRM_IDENTITY_NAME,
                                          TRM_LOG_NAME,
                                          "plan",
                                          TRM_STARTS_NAME,
                                          TRM_NAMED_FILES_NAME,
                                          TRM_NAMED_FILES_NAME ".new",
                                          TRM_LIBRARIES_NAME,
                                          TRM_LIBRARIES_NAME ".new",
                                          "attempts",
                                          TRM_EVENTS_NAME,
                                          TRM_STDERR_NAME,
                                          TRM_SKIPPED_NAME,
                                          TRM_SURVEYS_NAME,
                                          TRM_CHECKPOINT_NAME,
                                          TRM_TASK_STATES_NAME,
                                          TRM_PRINTED_NAME,
                                          TRM_STATUS_NAME,
                                          TRM_BINDINGS_NAME,
                                          TRM_REPORT_NAME,
                                          TRM_INTERIM_NAME,
                                          TRM_VERSIONS_NAME,
                                          TRM_ELSEWHERE_NAME,
                                          TRM_REPLACED_NAME,
                                          "plan.new",
                                          TRM_IDENTITY_NAME ".new",
                                          TRM_STATUS_NAME ".new",
                                          TRM_BINDINGS_NAME ".new",
                                          TRM_ELSEWHERE_NAME ".new"};

/* side-TASK, or its temporary file side-TASK.RANDOM.new. */
bool trm_state_is_side_name(const char *name)
{
    if (strncmp(name, TRM_SIDE_NAME, sizeof TRM_SIDE_NAME - 1) != 0)
        return false;
    const char *numbers = name + sizeof TRM_SIDE_NAME - 1, *end = numbers + strspn(numbers, "0123456789.");
    return end > numbers && (!*end || strcmp(end, "new") == 0);
}

/* split-points-CHECKSUM, or its temporary file. */
static bool is_split_points_name(const char *name)
{
    static const char prefix[] = TRM_SPLIT_POINTS_NAME "-";
    return strncmp(name, prefix, sizeof prefix - 1) == 0 &&
           strspn(name + sizeof prefix - 1, "0123456789abcdef") == 8;
}

/* task-starts.RANDOM.new */
static bool is_new_starts_name(const char *name)
{
    static const char prefix[] = TRM_STARTS_NAME ".";
    const char *rest = strncmp(name, prefix, sizeof prefix - 1) == 0 ? name + sizeof prefix - 1 : "";
    return strcmp(rest + strspn(rest, "0123456789."), "new") == 0;
}

/* Files of split points are named by their checksums, and those of side data by their tasks. */
static bool has_number(const char *name)
{
    return is_split_points_name(name) || trm_state_is_side_name(name) || trm_is_crash_name(name) ||
           is_new_starts_name(name);
}

trm_status trm_state_clear(trm_fs *fs, const char *dir, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    for (size_t i = 0; i < sizeof state_names / sizeof state_names[0] && status == TRM_OK; i++) {
        status = trm_fs_remove_tree(fs, trm_fs_path(path, "%s/%s", dir, state_names[i]), err);
        if (status == TRM_OK && i == 0)
            status = fs->ops->sync_dir(fs, dir, err);
    }
    if (status == TRM_OK)
        status = trm_fs_remove_some(fs, dir, has_number, err);
    if (status == TRM_OK)
        status = fs->ops->sync_dir(fs, dir, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

bool trm_state_is_own_name(const char *name)
{
    for (size_t i = 0; i < sizeof state_names / sizeof state_names[0]; i++)
        if (strcmp(state_names[i], name) == 0)
            return true;
    return has_number(name);
}

/* Matches NAME.new only for Trireme's own names: a state directory may also hold user files. */
static bool is_aside(const char *name)
{
    static const char end[] = ".new";
    size_t len = strlen(name), end_len = sizeof end - 1;
    return len > end_len && strcmp(name + len - end_len, end) == 0 && trm_state_is_own_name(name);
}

typedef struct clearing {
    trm_fs *fs;
    const char *dir;
    trm_err *err;
} clearing;

static trm_status remove_aside(const char *name, void *context)
{
    const clearing *at = context;
    char path[TRM_FS_PATH_BYTES_MAX];
    if (is_aside(name))
        at->fs->ops->remove(at->fs, trm_fs_path(path, "%s/%s", at->dir, name), at->err);
    return TRM_OK;
}

void trm_state_tidy(trm_fs *fs, const trm_spec *spec)
{
    char private_dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_err err = {0};
    trm_fs_path(private_dir, "%s/" TRM_STATE_DIR_NAME, spec->output_dir);
    trm_interim_settle(fs, spec->state_dir, UINT64_MAX);
    const char *dirs[] = {private_dir, spec->state_dir};
    for (unsigned i = 0; i < 2; i++) {
        clearing at = {fs, dirs[i], &err};
        fs->ops->list(fs, dirs[i], remove_aside, &at, &err);
    }
    fs->ops->remove(fs, trm_fs_path(path, "%s/" TRM_SUCCESS_NAME ".new", spec->output_dir), &err);
}

trm_status trm_state_may_clear(trm_fs *fs, const char *dir, trm_err *err)
{
    const char *home = getenv("HOME");
    if (trm_fs_lies_in(fs, ".", dir))
        return trm_err_set(err, TRM_EOUTPUT, "'%s' will not be replaced: the working directory is inside it",
                           dir);
    if (home && home[0] && trm_fs_lies_in(fs, home, dir))
        return trm_err_set(err, TRM_EOUTPUT, "'%s' will not be replaced: your home directory is inside it",
                           dir);
    return TRM_OK;
}
