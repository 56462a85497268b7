/* See kept_folders.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/files/kept_folders.h"

#include "jobs/model/names.h"
#include "runtime/base/array.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/watching.h"

#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

typedef TRM_VEC(char *) member_names;

static bool is_directory(const char *path, bool follows_link)
{
    struct stat about;
    return trm_shared_stat(path, follows_link, &about) == 0 && S_ISDIR(about.st_mode);
}

bool trm_kept_is_folder(const trm_task_file *file)
{
    return is_directory(file->path, true);
}

const char *trm_kept_mirror_root(const trm_task_files *files)
{
    return files->mirror ? files->mirror->attempt.private_root : "";
}

static trm_status note_member(const char *name, void *context)
{
    member_names *members = context;
    TRM_PUSH(members, NULL);
    if (members->failed)
        return TRM_ENOMEM;
    members->at[members->count - 1] = strdup(name);
    return members->at[members->count - 1] ? TRM_OK : TRM_ENOMEM;
}

static int compare_names(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

static trm_status list_all(member_names *out, const char *folder, trm_err *err)
{
    char inside[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    trm_fs_path(inside, "%s/.", folder); /* the listing would not follow a link */
    trm_status status = fs->ops->list(fs, inside, note_member, out, err);
    return status == TRM_ELOST ? TRM_EIO : status;
}

/* A private directory also has stand-ins and copies of inputs, which only the watcher can tell apart. */
static trm_status list_left(member_names *out, const trm_watch *mirror, const char *folder, trm_err *err)
{
    trm_status status = TRM_OK;
    trm_watch_ask(TRM_WATCH_LEFT);
    if (mirror->len > sizeof mirror->bytes)
        return trm_err_set(err, TRM_EREFUSED,
                           "it has left too many files in its private directory: remove some");
    const char *end = (const char *)mirror->bytes + mirror->len;
    size_t len = strlen(folder);
    for (const char *at = (const char *)mirror->bytes; at < end && status == TRM_OK; at += strlen(at) + 1)
        if (strncmp(at, folder, len) == 0 && at[len] == '/')
            status = note_member(at + len + 1, out);
    return status;
}

static trm_status list_sorted(member_names *out, const trm_task_files *files, const char *folder,
                              trm_err *err)
{
    char real[PATH_BYTES];
    const char *root = trm_kept_mirror_root(files);
    trm_own_calls_pause(true); /* or the watcher would take these calls for the task's */
    bool is_mirrored = root[0] && realpath(folder, real) && trm_path_is_under(real, root);
    trm_status status = is_mirrored ? list_left(out, files->mirror, real, err) : list_all(out, folder, err);
    trm_own_calls_pause(false);
    if (status == TRM_ENOMEM)
        return trm_err_set(err, status, "no memory to list the kept directory %.600s", folder);
    if (status == TRM_OK && out->count)
        qsort(out->at, out->count, sizeof *out->at, compare_names);
    return status;
}

/* A bad name bounds the depth. Links to directories are not followed, and are refused later. */
static trm_status add_members(trm_task_files *out, const trm_task_file *folder, trm_err *err)
{
    char path[PATH_BYTES], name[PATH_BYTES];
    member_names members = {};
    trm_task_file added;
    trm_status status = list_sorted(&members, out, folder->path, err);
    for (size_t i = 0; i < members.count && status == TRM_OK; i++) {
        trm_fs_path(path, "%s/%s", folder->path, members.at[i]);
        trm_fs_path(name, "%s/%s", folder->name, members.at[i]);
        if (!out->has_dirs && strcmp(members.at[i], TRM_STATE_DIR_NAME) == 0)
            status = trm_err_set(err, TRM_EREFUSED,
                                 "trm_keep_file: '%.400s' is the output of a job: call trm_enter_dir first, "
                                 "and keep what the task writes there",
                                 folder->path);
        else if (is_directory(path, false) && !trm_kept_name_fault(name))
            status = add_members(out, &(trm_task_file){path, name}, err);
        else
            status = trm_task_files_add(out, &added, path, name, err);
    }
    TRM_FOR_EACH (member, &members)
        free(*member);
    TRM_VEC_CLOSE(&members);
    return status;
}

trm_status trm_kept_folders_unfold(trm_task_files *out, const trm_task_files *files, trm_err *err)
{
    trm_status status = TRM_OK;
    trm_task_file file, added;
    *out = *files;
    out->text = (trm_writer){};
    for (size_t at = 0; status == TRM_OK && trm_task_files_next(files, &at, &file);) {
        if (!files->is_automatic && trm_kept_is_folder(&file))
            status = add_members(out, &file, err);
        else
            status = trm_task_files_add(out, &added, file.path, file.name, err);
    }
    return status;
}
