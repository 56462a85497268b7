/* See task_dirs.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/files/task_dirs.h"

#include "runtime/base/diag.h"
#include "runtime/base/own_calls.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/fs.h"
#include "workers/runs/run_store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define WALK_DESCRIPTORS 16

/* Sets *out, from malloc, to the new directory's path. */
static trm_status make(char **out, const char *run_store, uint32_t executor, trm_err *err)
{
    char all[PATH_MAX - 8], path[PATH_MAX];
    if (trm_task_dirs_name(run_store, executor, all, sizeof all) != TRM_OK)
        return trm_err_set(err, TRM_EIO, "the path of the scratch directory is too long: %s", run_store);
    trm_fs_path(path, "%s/XXXXXX", all);
    TRM_FILE_CALL("mkdir", all);
    bool is_made = (mkdir(all, 0700) == 0 || errno == EEXIST) && mkdtemp(path);
    char *real = is_made ? realpath(path, NULL) : NULL;
    if (!real)
        return trm_err_errno(err, TRM_EIO, errno, "cannot make the task's directory in %s", all);
    *out = real;
    return TRM_OK;
}

trm_status trm_task_dirs_make_first(trm_task_dirs *self, const char *run_store, uint32_t executor,
                                    trm_err *err)
{
    return self->first ? TRM_OK : make(&self->first, run_store, executor, err);
}

/* A descriptor leads back even if the directory is renamed meanwhile. */
static trm_status note_left(trm_task_dirs *self, trm_err *err)
{
    int fd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    char *path = fd < 0 ? NULL : getcwd(NULL, 0);
    if (!path) {
        trm_status status = trm_err_errno(err, TRM_EIO, errno, "cannot find the working directory");
        if (fd >= 0)
            close(fd);
        return status;
    }
    self->left = path;
    self->left_fd = fd;
    return TRM_OK;
}

/* Old code builds its paths from $PWD. setenv would keep a copy of each value for ever. */
static void set_pwd(const char *path)
{
    static char variable[sizeof "PWD=" + PATH_MAX];
    snprintf(variable, sizeof variable, "PWD=%s", path);
    putenv(variable);
}

static void link_last(const char *path, const char *run_store, uint32_t executor)
{
    char all[PATH_MAX - 8], link[PATH_MAX];
    if (trm_task_dirs_name(run_store, executor, all, sizeof all) != TRM_OK)
        return;
    unlinkat(TRM_OWN_AT, trm_fs_path(link, "%s/" TRM_LAST_DIR_NAME, all), 0);
    if (symlinkat(path, TRM_OWN_AT, link) != 0)
        trm_debug("a failed attempt will not leave its directory: %s", strerror(errno));
}

static trm_status enter(const char *path, const char *run_store, uint32_t executor, trm_err *err)
{
    TRM_FILE_CALL("enter", path);
    link_last(path, run_store, executor);
    if (chdir(path) != 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot enter %s", path);
    set_pwd(path);
    return TRM_OK;
}

static trm_status enter_another(const char *run_store, uint32_t executor, trm_err *err)
{
    char *path = NULL;
    trm_status status = make(&path, run_store, executor, err);
    if (status == TRM_OK)
        status = enter(path, run_store, executor, err);
    free(path);
    return status;
}

trm_status trm_task_dirs_enter(trm_task_dirs *self, const char *run_store, uint32_t executor, trm_err *err)
{
    trm_status status = self->left ? TRM_OK : note_left(self, err);
    if (status == TRM_OK)
        status = trm_task_dirs_make_first(self, run_store, executor, err);
    if (status != TRM_OK)
        return status;
    assert(self->first);
    return self->entered++ ? enter_another(run_store, executor, err)
                           : enter(self->first, run_store, executor, err);
}

trm_status trm_task_dirs_enter_private(trm_task_dirs *self, char root[PATH_MAX], const char *run_store,
                                       uint32_t executor, const char *launch_dir, trm_err *err)
{
    char path[PATH_MAX], *made = NULL;
    trm_status status = note_left(self, err);
    if (status == TRM_OK)
        status = make(&made, run_store, executor, err);
    if (status != TRM_OK)
        return status;
    size_t len = strlen(made);
    trm_fs_path(path, "%s%s", made, launch_dir[1] ? launch_dir : "");
    free(made);
    self->first = strdup(path);
    if (!self->first)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the task's directory");
    for (size_t end = len; self->first[end];) { /* a failure shows when it is entered */
        end += 1 + strcspn(self->first + end + 1, "/");
        snprintf(path, sizeof path, "%.*s", (int)end, self->first);
        trm_fs_posix()->ops->make_dir(trm_fs_posix(), path, TRM_FS_SHARED, NULL);
    }
    status = enter(self->first, run_store, executor, err);
    snprintf(root, PATH_MAX, "%.*s", (int)len, self->first);
    return status;
}

const char *trm_task_dirs_relative(const trm_task_dirs *self, const char *path)
{
    size_t len = self->first ? strlen(self->first) : 0;
    if (!len || strncmp(path, self->first, len) != 0 || path[len] != '/')
        return NULL;
    return path + len + 1;
}

void trm_task_dirs_leave(trm_task_dirs *self)
{
    if (self->left) {
        if (fchdir(self->left_fd) != 0 && chdir(self->left) != 0)
            abort(); /* later tasks would read and write in a directory that is gone */
        close(self->left_fd);
        set_pwd(self->left);
    }
    free(self->left);
    free(self->first);
    *self = (trm_task_dirs){0};
}

static int allow_removal(const char *path, const struct stat *about, int kind, struct FTW *place)
{
    if (kind == FTW_D || kind == FTW_DNR)
        chmod(path, 0700);
    return 0;
}

void trm_task_dirs_remove(const char *run_store, uint32_t executor)
{
    char all[PATH_MAX];
    trm_err err = {0};
    if (trm_task_dirs_name(run_store, executor, all, sizeof all) != TRM_OK)
        return;
    if (trm_fs_remove_tree(trm_fs_posix(), all, NULL) == TRM_OK)
        return;
    nftw(all, allow_removal, WALK_DESCRIPTORS, FTW_PHYS); /* `cp -r` of an installed case keeps its modes */
    if (trm_fs_remove_tree(trm_fs_posix(), all, &err) != TRM_OK)
        trm_debug("cannot remove a task's directory: %s", err.text);
}
