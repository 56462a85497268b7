/* See saved_tree.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/saving/saved_tree.h"

#include "jobs/reuse/uses.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/shared_files.h"
#include "workers/task/files/kept_folders.h"
#include "workers/watch/watching.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define WALK_DESCRIPTORS 16

static struct { /* nftw passes no context */
    const trm_task_files *files;
    trm_writer *out;
} walk;

static bool read_own_link(char target[PATH_BYTES], const char *path)
{
    const char *root = trm_kept_mirror_root(walk.files);
    ssize_t len = readlink(path, target, PATH_BYTES - 1);
    if (len <= 0)
        return false;
    target[len] = 0;
    if (root[0] && strcmp(target, path + strlen(root)) == 0)
        return false;
    return !trm_path_is_under(target, root[0] ? root : walk.files->dirs.first);
}

static int put_entry(const char *path, const struct stat *, int kind, struct FTW *place)
{
    char target[PATH_BYTES] = "";
    const char *below = path + strlen(walk.files->dirs.first);
    if (!place->level || trm_kept_name_fault(below + 1))
        return 0;
    if (kind != FTW_D && (kind != FTW_SL || !read_own_link(target, path)))
        return 0;
    trm_put_string(walk.out, "");
    trm_put_string(walk.out, below);
    trm_put_string(walk.out, target);
    return 0;
}

void trm_saved_tree_put(const trm_task_files *files, const char *folder, trm_writer *out)
{
    walk.files = files;
    walk.out = out;
    TRM_FILE_CALL("list", folder);
    trm_own_calls_pause(true); /* or the listing would fetch the launch directory */
    nftw(folder, put_entry, WALK_DESCRIPTORS, FTW_PHYS);
    trm_own_calls_pause(false);
}

static bool is_in_kept_folder(const trm_task_files *files, const char *path)
{
    trm_task_file file;
    for (size_t at = 0; !files->is_automatic && trm_task_files_next(files, &at, &file);)
        if (trm_path_is_under(path, file.path))
            return true;
    return files->is_automatic;
}

bool trm_saved_tree_put_removals(const trm_task_files *files, trm_writer *out)
{
    const char *root = trm_kept_mirror_root(files);
    if (!root[0])
        return true;
    trm_watch_ask(TRM_WATCH_REMOVED);
    if (files->mirror->len > sizeof files->mirror->bytes)
        return false;
    const char *all = (const char *)files->mirror->bytes;
    for (const char *path = all; path < all + files->mirror->len; path += strlen(path) + 1) {
        bool is_inside = trm_task_dirs_relative(&files->dirs, path);
        const char *below = path + strlen(is_inside ? files->dirs.first : root);
        if (!is_in_kept_folder(files, path) || trm_kept_name_fault(below + 1))
            continue;
        trm_put_string(out, is_inside ? TRM_SAVED_REMOVAL : TRM_SAVED_REMOVAL_OUTSIDE);
        trm_put_string(out, below);
    }
    return true;
}

void trm_saved_tree_remove(const char *path)
{
    struct stat about;
    TRM_FILE_CALL("remove", path);
    if (trm_shared_stat(path, false, &about) == 0 && S_ISREG(about.st_mode))
        return;
    /* The watcher sees both calls, and at the second finds the input gone for good. */
    remove(path);
    access(path, F_OK); /* NOLINT(bugprone-unused-return-value) */
}

static bool has_target(const char *path, const char *target)
{
    char beside[PATH_BYTES];
    trm_fs_path(beside, "%.*s/%s", (int)(strrchr(path, '/') - path), path, target);
    return trm_shared_stat(target[0] == '/' ? target : beside, true, &(struct stat){}) == 0;
}

trm_status trm_saved_tree_link(const char *path, const char *target, trm_err *err)
{
    bool is_wanted = has_target(path, target);
    TRM_FILE_CALL("link", path);
    if (is_wanted)
        unlinkat(trm_own_at(path), path, 0);
    trm_own_calls_pause(true);
    int error = symlink(target, path) == 0 ? 0 : errno;
    trm_own_calls_pause(false);
    return !error || error == EEXIST ? TRM_OK
                                     : trm_err_errno(err, TRM_EIO, error, "cannot restore the link %s", path);
}
