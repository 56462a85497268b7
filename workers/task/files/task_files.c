/* See task_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/files/task_files.h"

#include "jobs/model/names.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/shared_files.h"
#include "workers/watch/full_scratch.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

/* ---- Naming files ---- */

/* Leaves out "." and repeated slashes, so that a file has one spelling. ".." stays, because of links. */
static trm_status make_absolute(char out[PATH_BYTES], const char *file, trm_err *err)
{
    out[0] = 0;
    if (file[0] != '/' && !getcwd(out, PATH_BYTES))
        return trm_err_errno(err, TRM_EIO, errno, "cannot find the working directory");
    size_t used = strlen(out);
    for (const char *at = file; *at; at += strspn(at, "/")) {
        size_t len = strcspn(at, "/");
        if (used + 1 + len >= PATH_BYTES)
            return trm_err_set(err, TRM_EREFUSED, "trm_keep_file: the path of '%.200s…' is too long", file);
        if (len > 1 || (len == 1 && at[0] != '.'))
            used += (size_t)snprintf(out + used, PATH_BYTES - used, "/%.*s", (int)len, at);
        at += len;
    }
    return TRM_OK;
}

bool trm_task_files_next(const trm_task_files *self, size_t *at, trm_task_file *out)
{
    if (*at >= self->text.len)
        return false;
    out->path = (const char *)self->text.data + *at;
    out->name = out->path + strlen(out->path) + 1;
    *at += (size_t)(out->name - out->path) + strlen(out->name) + 1;
    return true;
}

/* Whether keeping `folder` keeps `file` too, under its name. */
static bool covers(const trm_task_file *folder, const trm_task_file *file)
{
    size_t path_len = strlen(folder->path), name_len = strlen(folder->name);
    if (strncmp(file->path, folder->path, path_len) != 0 || file->path[path_len] != '/')
        return false;
    return strncmp(file->name, folder->name, name_len) == 0 &&
           strcmp(file->name + name_len, file->path + path_len) == 0;
}

/* A restored state lists the files of a kept directory one by one, but the task may yet remove them. */
static void drop_covered(trm_task_files *self, const trm_task_file *folder)
{
    trm_task_file known;
    for (size_t begin = 0, end = 0; trm_task_files_next(self, &end, &known); begin = end) {
        if (!covers(folder, &known))
            continue;
        memmove(self->text.data + begin, self->text.data + end, self->text.len - end);
        self->text.len -= end - begin;
        end = begin;
    }
}

/* TRM_EOF: it is `known` again, or lies in it. */
static trm_status compare(const trm_task_file *file, const trm_task_file *known, trm_err *err)
{
    bool is_same_file = strcmp(file->path, known->path) == 0;
    if ((is_same_file && strcmp(file->name, known->name) == 0) || covers(known, file))
        return TRM_EOF;
    if (is_same_file)
        return trm_err_set(
            err, TRM_EREFUSED,
            "trm_keep_file: '%.200s' is kept as both '%.200s' and '%.200s', but a file is taken "
            "only when the task has ended: call trm_enter_dir for each record",
            basename(file->path), known->name, file->name);
    if (trm_kept_names_clash(file->name, known->name))
        return trm_err_set(
            err, TRM_EREFUSED,
            "trm_keep_file: the name '%.300s' clashes with '%.300s', which this task has given to "
            "another file: give each its own",
            file->name, known->name);
    return TRM_OK;
}

static trm_status check_new(const trm_task_files *self, const trm_task_file *file, trm_err *err)
{
    size_t count = 1, names_bytes = strlen(file->name);
    trm_task_file known;
    for (size_t at = 0; trm_task_files_next(self, &at, &known); count++) {
        trm_status status = compare(file, &known, err);
        if (status != TRM_OK)
            return status;
        names_bytes += strlen(known.name);
    }
    if (count <= TRM_KEPT_FILES_MAX && names_bytes <= TRM_KEPT_NAMES_BYTES_MAX)
        return TRM_OK;
    return trm_err_set(err, TRM_EREFUSED,
                       "trm_keep_file: a task may keep up to %u files, with %u KiB of names: give it fewer "
                       "records with --task-records, or keep an archive",
                       TRM_KEPT_FILES_MAX, TRM_KEPT_NAMES_BYTES_MAX >> 10);
}

trm_status trm_task_files_add(trm_task_files *self, trm_task_file *added, const char *file, const char *name,
                              trm_err *err)
{
    char path[PATH_BYTES];
    const char *fault = trm_kept_name_fault(name);
    if (fault)
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_keep_file: the name '%.300s' %s: give one like 'case-7/energy.dat'", name,
                           fault);
    trm_status status = make_absolute(path, file, err);
    if (status == TRM_OK) {
        const trm_task_file wanted = {.path = path, .name = name};
        drop_covered(self, &wanted);
        status = check_new(self, &wanted, err);
    }
    *added = (trm_task_file){0};
    if (status != TRM_OK)
        return status == TRM_EOF ? TRM_OK : status;
    size_t at = self->text.len, path_bytes = strlen(path) + 1, name_bytes = strlen(name) + 1;
    uint8_t *entry = trm_writer_extend(&self->text, path_bytes + name_bytes);
    if (!entry)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the names of the kept files");
    assert(self->text.len <= TRM_TASK_FILES_TEXT_BYTES_MAX);
    memcpy(entry, path, path_bytes);
    memcpy(entry + path_bytes, name, name_bytes);
    trm_task_files_next(self, &at, added);
    return TRM_OK;
}

/* ---- Taking them ---- */

trm_status trm_task_file_open(const trm_task_file *self, int *fd, trm_err *err)
{
    struct stat about;
    int opened = trm_shared_open(self->path, 0);
    if (opened < 0 && (errno == ENOENT || errno == ENOTDIR))
        return trm_err_set(err, TRM_ELOST,
                           "the task has left no file '%.300s' to keep as '%.300s': keep a file only if the "
                           "task has written it, and use a --scratch that is not cleaned",
                           basename(self->path), self->name);
    if (opened < 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot read the kept file %s", self->path);
    if (fstat(opened, &about) == 0 && S_ISREG(about.st_mode)) {
        *fd = opened;
        return TRM_OK;
    }
    close(opened);
    return trm_err_set(err, TRM_EREFUSED,
                       "'%.300s' cannot be kept, because it is no regular file: remove it, or keep the other "
                       "files one by one",
                       basename(self->path));
}

typedef struct search {
    const trm_task_files *files;
    char path[PATH_BYTES];
} search;

static bool writes_kept_file(int fd, void *context)
{
    search *self = context;
    char link[32], *path = self->path;
    trm_task_file file;
    int flags = fcntl(fd, F_GETFL);
    if (flags < 0 || (flags & O_ACCMODE) == O_RDONLY)
        return false;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    ssize_t len = readlink(link, path, sizeof self->path - 1);
    if (len < 0)
        return false;
    path[len] = 0;
    for (size_t at = 0; trm_task_files_next(self->files, &at, &file);) {
        size_t kept_len = strlen(file.path);
        if (strncmp(file.path, path, kept_len) == 0 && (!path[kept_len] || path[kept_len] == '/'))
            return true;
    }
    return false;
}

const char *trm_task_files_find_open(const trm_task_files *self)
{
    static search all;
    all.files = self;
    if (!self->text.len || !trm_descriptors_visit(writes_kept_file, &all))
        return NULL;
    return basename(all.path);
}

void trm_task_files_expect_dirs(trm_task_files *self, const char *run_store, const char *host_store)
{
    if (!self->has_dirs)
        self->full_mark = trm_full_mark(run_store, host_store);
    self->has_dirs = true;
}

trm_status trm_task_files_check_room(const trm_task_files *self, const char *run_store,
                                     const char *host_store, trm_err *err)
{
    if (!self->has_dirs || !self->text.len)
        return TRM_OK;
    if (!trm_scratch_is_full(run_store) && trm_full_mark(run_store, host_store) == self->full_mark)
        return TRM_OK;
    return trm_err_set(
        err, TRM_ENOSPACE,
        "%.600s has run full, so the task's files may be cut off: give --scratch a directory with more room",
        run_store);
}

static trm_status copy(trm_task_files *self, trm_fs *fs, int from, const char *name, const char *path,
                       trm_err *err)
{
    trm_fs_source source = {.fd = from};
    trm_status status = trm_fs_copy(fs, &source, path, TRM_FS_TRUNCATE | TRM_FS_SHARED | TRM_FS_SYNCED, err);
    struct stat about;
    if (status == TRM_OK && fstat(from, &about) == 0) {
        about.st_mode |= S_IRUSR;
        trm_file_give_attributes(path, &about); /* some file systems have none */
    }
    trm_kept_file kept = {.bytes = source.bytes, .crc = source.crc};
    snprintf(kept.name, sizeof kept.name, "%s", name);
    trm_kept_file_encode(&kept, &self->list);
    if (status == TRM_OK && !trm_writer_ok(&self->list))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for its name");
    if (status != TRM_OK)
        trm_err_wrap(err, "cannot keep '%.200s'", name);
    return status;
}

/* With no `path`, only checks the file. */
static trm_status take(trm_task_files *self, trm_fs *fs, const trm_task_file *file, const char *path,
                       trm_err *err)
{
    int from = -1;
    trm_status status = trm_task_file_open(file, &from, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EREFUSED : status;
    if (path)
        status = copy(self, fs, from, file->name, path, err);
    close(from);
    return status;
}

static void remove_copies(const trm_kept_list *list, trm_fs *fs, const char *output_dir, uint32_t count)
{
    char path[PATH_BYTES];
    for (uint32_t i = 0; i < count; i++)
        if (trm_kept_attempt_name(list, path, sizeof path, output_dir, i, NULL) == TRM_OK)
            fs->ops->remove(fs, path, NULL);
}

trm_status trm_task_files_take(trm_task_files *self, const trm_task_files *all, trm_kept_list *out,
                               trm_fs *fs, const char *output_dir, trm_err *err)
{
    char path[PATH_BYTES];
    trm_status status = TRM_OK;
    trm_task_file file;
    uint32_t copies = 0;
    trm_writer_reset(&self->list);
    for (size_t at = 0; status == TRM_OK && trm_task_files_next(all, &at, &file);) {
        if (output_dir)
            status = trm_kept_attempt_name(out, path, sizeof path, output_dir, copies++, err);
        if (status == TRM_OK)
            status = take(self, fs, &file, output_dir ? path : NULL, err);
    }
    if (status == TRM_OK && copies)
        status = trm_fs_sync_name(fs, path, err);
    if (status != TRM_OK) {
        remove_copies(out, fs, output_dir, copies);
        return status == TRM_ELOST ? TRM_EIO : status; /* in a report, TRM_ELOST is about an input */
    }
    out->bytes = self->list.len ? self->list.data : NULL;
    out->len = (uint32_t)self->list.len;
    return TRM_OK;
}

void trm_task_files_end(trm_task_files *self, const char *run_store, uint32_t executor)
{
    trm_writer_reset(&self->text);
    self->is_automatic = self->has_shared = false;
    self->mirror = NULL;
    if (!self->has_dirs)
        return;
    self->has_dirs = false;
    trm_task_dirs_leave(&self->dirs);
    trm_task_dirs_remove(run_store, executor);
}

void trm_task_files_close(trm_task_files *self)
{
    trm_writer_close(&self->text);
    trm_writer_close(&self->list);
}
