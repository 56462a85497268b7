#include "config.h" /* system extensions, before any header of the system */

#include "launcher/pipes.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/os/child.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/fs.h"
#include "runtime/os/parallel.h"
#include "runtime/base/json_reader.h"
#include "scheduler/state/state_look.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/watchdog.h"
#include "runtime/os/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PIECE_BYTES (1u << 20)
#define MANIFEST_BYTES_MAX (64u << 20)
#define LEAVE_LOOKS 300 /* polls for a killed launcher's ranks to unlock the output */
#define LEAVE_LOOK_MS 100
#define HURRY_LOOKS 30 /* polls for the remover to finish, in a hurry */

/* ---- Cleanup at exit --------------------------------------------------------------------------------- */

/* The directory that `path` lies in. */
static trm_status parent_of(const char *path, char out[TRM_FS_PATH_BYTES_MAX], trm_err *err)
{
    size_t len = (size_t)(strrchr(path, '/') - path);
    if (len >= TRM_FS_PATH_BYTES_MAX)
        return trm_err_set(err, TRM_EOUTPUT, "the output's path is too long");
    memcpy(out, path, len);
    out[len] = 0;
    if (!len)
        strcpy(out, "/");
    return TRM_OK;
}

typedef struct removal {
    const trm_pipes *pipes;
    const char *path;
} removal;

static int be_remover(int until_fd, const void *context)
{
    const removal *what = context;
    const trm_pipes *self = what->pipes;
    const int kept[] = {until_fd, self->input_fd};
    trm_descriptors_keep_only(kept, 2);
    trm_child_await_parent(until_fd, POLLIN);
    /* the launcher waits for this process */
    trm_watchdog_start(trm_spec_io_timeout_ms(self->spec), 0, TRM_EXIT_INTERRUPTED, -1, TRM_IO_TIMEOUT_HINT);
    for (int i = 0; i < LEAVE_LOOKS && trm_state_in_use(self->spec->output_dir, trm_fs_posix()); i++)
        poll(NULL, 0, LEAVE_LOOK_MS);
    char path[TRM_FS_PATH_BYTES_MAX];
    for (unsigned i = 1; i <= self->spec->more_pipes && trm_spec_pipe_path(self->spec, i, path, sizeof path);
         i++)
        trm_fs_remove_tree(trm_fs_posix(), path, NULL);
    trm_fs_remove_tree(trm_fs_posix(), what->path, NULL);
    return 0;
}

static trm_status start_remover(trm_pipes *self, const char *path, trm_err *err)
{
    trm_child remover;
    if (!trm_child_start_follower(&remover, be_remover, &(removal){self, path}))
        return trm_err_errno(err, TRM_ELAUNCH, errno, "cannot start a process");
    self->remover = remover.pid;
    self->remover_fd = remover.fd;
    return TRM_OK;
}

/* Removes `path` now if that cannot be arranged. */
static trm_status remove_at_end(trm_pipes *self, const char *path, trm_err *err)
{
    trm_status status = start_remover(self, path, err);
    if (status != TRM_OK)
        trm_fs_remove_tree(trm_fs_posix(), path, NULL);
    return status;
}

/* ---- Standard input --------------------------------------------------------------------------------- */

static trm_status take_place(trm_pipes *self, trm_err *err)
{
    const char *path = self->spec->stdin_path;
    struct flock all = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    TRM_FILE_CALL("open", path);
    self->input_fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (self->input_fd < 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot save standard input in '%s'", path);
    if (fcntl(self->input_fd, F_OFD_SETLK, &all) == 0 || (errno != EAGAIN && errno != EACCES))
        return TRM_OK;
    close(self->input_fd);
    self->input_fd = -1;
    return trm_err_set(err, TRM_ELAUNCH, "another command is already reading standard input for '%s'",
                       self->spec->output_dir);
}

static trm_status write_all(int fd, const char *bytes, size_t len)
{
    while (len) {
        ssize_t wrote = write(fd, bytes, len);
        if (wrote < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1);
        else if (wrote < 0 && errno != EINTR)
            return TRM_EIO;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
    }
    return TRM_OK;
}

/* Derives the file's mtime from its checksum. The same command with the same data is thus the same job, which
 * resumes or is already done; different data counts as a changed input. */
static trm_status stamp(const char *path, uint32_t crc, trm_err *err)
{
    struct timespec at = {.tv_sec = crc >> 2, .tv_nsec = 1000 * (1 + (crc & 3))}, times[] = {at, at};
    TRM_FILE_CALL("set the time of", path);
    if (utimensat(AT_FDCWD, path, times, 0) == 0)
        return TRM_OK;
    return trm_err_errno(err, TRM_EIO, errno, "'%s'", path);
}

static ssize_t read_input(int fd, char *piece)
{
    ssize_t len;
    while ((len = read(fd, piece, PIECE_BYTES)) < 0 && (errno == EINTR || errno == EAGAIN))
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1);
    return len;
}

static int open_empty(const char *path)
{
    TRM_FILE_CALL("open", path);
    return open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
}

static trm_status keep_input(const trm_spec *spec, unsigned number, char *piece, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_spec_pipe_path(spec, number, path, sizeof path); /* the options have checked its length */
    uint32_t crc = 0;
    ssize_t len = 0;
    int fd = open_empty(path);
    bool kept = fd >= 0;
    while (kept && (len = read_input(spec->pipes[number], piece)) > 0) {
        TRM_FILE_CALL("write", path);
        crc = trm_crc32c(crc, piece, (size_t)len);
        kept = write_all(fd, piece, (size_t)len) == TRM_OK;
    }
    int error = errno;
    TRM_FILE_CALL("close", path);
    if (fd >= 0 && close(fd) && kept) { /* a file server may report a full disk only at close */
        kept = false;
        error = errno;
    }
    if (len < 0)
        return trm_err_errno(err, TRM_EINPUT, error, "standard input cannot be read");
    if (!kept)
        return trm_err_errno(err, TRM_EIO, error, "cannot save standard input in '%s'", path);
    return stamp(path, crc, err);
}

/* ---- The result -------------------------------------------------------------------------------------- */

static trm_status put(trm_pipes *self, const char *bytes, size_t len, trm_err *err)
{
    if (self->file) {
        const trm_fs_ops *ops = self->file->fs->ops;
        trm_status status = ops->write_at(self->file, self->file_bytes, bytes, len, err);
        if (len == PIECE_BYTES)
            ops->write_back(self->file, self->file_bytes, len); /* so that little is left for the sync */
        self->file_bytes += len;
        return status;
    }
    if (write_all(STDOUT_FILENO, bytes, len) == TRM_OK)
        return TRM_OK;
    self->unread = errno == EPIPE;
    return self->unread
               ? TRM_OK
               : trm_err_errno(err, TRM_EIO, errno, "the result cannot be written to standard output");
}

/* A part of the result, as the manifest lists it. */
typedef struct listed_part {
    const trm_pipes *pipes;
    const char *name;
    uint64_t crc;
    uint64_t bytes, offset; /* its place in the result file */
} listed_part;

static trm_status open_part(const listed_part *listed, char path[TRM_FS_PATH_BYTES_MAX], trm_file **out,
                            trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    if ((size_t)snprintf(path, TRM_FS_PATH_BYTES_MAX, "%s/%s", listed->pipes->spec->output_dir,
                         listed->name) >= TRM_FS_PATH_BYTES_MAX)
        return trm_err_set(err, TRM_EOUTPUT, "the output's path is too long");
    return fs->ops->open(fs, path, TRM_FS_READ, out, err);
}

static trm_status pass_on(trm_pipes *self, const listed_part *listed, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX], *piece = malloc(PIECE_BYTES);
    trm_fs *fs = trm_fs_posix();
    trm_file *part = NULL;
    size_t len = PIECE_BYTES;
    uint32_t found = 0;
    trm_status status = piece ? open_part(listed, path, &part, err)
                              : trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    for (uint64_t at = 0; status == TRM_OK && len == PIECE_BYTES && !self->unread; at += len) {
        status = fs->ops->read_at(part, at, piece, PIECE_BYTES, &len, err);
        if (status == TRM_OK) {
            found = trm_crc32c(found, piece, len);
            status = put(self, piece, len, err);
        }
    }
    if (part)
        fs->ops->close(part);
    free(piece);
    if (status == TRM_OK && !self->unread && found != listed->crc)
        return trm_err_set(err, TRM_EIO, "'%s' was damaged after it had been written", path);
    return status;
}

static trm_status measure_part(void *parts, uint32_t index, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    listed_part *listed = (listed_part *)parts + index;
    trm_file *part = NULL;
    trm_status status = open_part(listed, path, &part, err);
    if (status != TRM_OK)
        return status;
    status = part->fs->ops->size(part, &listed->bytes, err);
    part->fs->ops->close(part);
    return status;
}

static trm_status copy_part(void *parts, uint32_t index, trm_err *err)
{
    const listed_part *listed = (const listed_part *)parts + index;
    trm_pipes own = *listed->pipes;
    own.file_bytes = listed->offset;
    return pass_on(&own, listed, err);
}

/* A file has a place for each part, so several threads fill it; a pipe takes them in turn. */
static trm_status pass_parts_on(trm_pipes *self, listed_part *parts, uint32_t count, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->file) {
        for (uint32_t i = 0; i < count && status == TRM_OK && !self->unread; i++)
            status = pass_on(self, &parts[i], err);
        return status;
    }
    status = trm_parallel(count, measure_part, parts, err);
    for (uint32_t i = 1; i < count; i++)
        parts[i].offset = parts[i - 1].offset + parts[i - 1].bytes;
    return status == TRM_OK ? trm_parallel_long(count, copy_part, parts, err) : status;
}

static trm_status pass_all_on(trm_pipes *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX + sizeof TRM_SUCCESS_NAME];
    uint8_t *text;
    size_t len;
    trm_json_doc doc;
    snprintf(path, sizeof path, "%s/%s", self->spec->output_dir, TRM_SUCCESS_NAME);
    trm_status status = trm_fs_read_whole(trm_fs_posix(), path, MANIFEST_BYTES_MAX, &text, &len, err);
    if (status != TRM_OK)
        return status;
    status = trm_json_parse(&doc, text, len, err);
    free(text);
    if (status != TRM_OK)
        return status;
    const trm_json_value *first = trm_json_first(&doc, trm_json_find(&doc, trm_json_root(&doc), "files"));
    uint32_t count = 0;
    for (const trm_json_value *file = first; file; file = trm_json_next(&doc, file))
        count++;
    listed_part *parts = calloc(count + 1, sizeof *parts), *next = parts;
    for (const trm_json_value *file = first; file && parts; file = trm_json_next(&doc, file))
        *next++ = (listed_part){.pipes = self,
                                .name = trm_json_get_string(&doc, file, "name", ""),
                                .crc = strtoul(trm_json_get_string(&doc, file, "crc32c", ""), NULL, 16)};
    status = parts ? pass_parts_on(self, parts, count, err)
                   : trm_err_set(err, TRM_ENOMEM, "no memory for the result");
    free(parts);
    trm_json_doc_close(&doc);
    return status;
}

static void heed_signals(void)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* ---- One file -------------------------------------------------------------------------------------------
 */

static trm_status check_file(const trm_spec *spec, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("lstat", spec->result);
    if (lstat(spec->result, &about))
        return errno == ENOENT || errno == ENOTDIR
                   ? TRM_OK
                   : trm_err_errno(err, TRM_EOUTPUT, errno, "the output '%s' cannot be accessed",
                                   spec->result);
    if (!S_ISREG(about.st_mode))
        return trm_err_set(err, TRM_EOUTPUT,
                           "the output '%s' exists and is not a regular file: choose another name",
                           spec->result);
    if (!spec->overwrite)
        return trm_err_set(err, TRM_EOUTPUT, "the output '%s' already exists: use --overwrite to replace it",
                           spec->result);
    return TRM_OK;
}

/* A private file stays private when it is replaced. */
static trm_status keep_mode(const char *old, const char *path, trm_err *err)
{
    struct stat about;
    TRM_FILE_CALL("stat", old);
    if (stat(old, &about) == 0 ? chmod(path, about.st_mode & ACCESSPERMS) == 0 : errno == ENOENT)
        return TRM_OK;
    if (errno == EPERM || errno == ENOTSUP || errno == ENOSYS) /* a file system without permissions */
        return TRM_OK;
    return trm_err_errno(err, TRM_EOUTPUT, errno, "cannot keep the permissions of '%s'", old);
}

/* Writes the result file in the state directory, and renames it into place once it is synced. */
static trm_status make_file(trm_pipes *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    const trm_spec *spec = self->spec;
    trm_fs *fs = trm_fs_posix();
    if ((size_t)snprintf(path, sizeof path, "%s/whole", spec->state_dir) >= sizeof path)
        return trm_err_set(err, TRM_EOUTPUT, "the output's path is too long");
    trm_status status = fs->ops->open(
        fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_TRUNCATE | TRM_FS_SHARED, &self->file, err);
    if (status != TRM_OK)
        return status;
    status = pass_all_on(self, err);
    if (status == TRM_OK)
        status = fs->ops->sync(self->file, err);
    fs->ops->close(self->file);
    if (status == TRM_OK)
        status = check_file(spec, err);
    if (status == TRM_OK)
        status = keep_mode(spec->result, path, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, path, spec->result, err);
    if (status == TRM_OK)
        status = trm_fs_sync_name(fs, spec->result, err);
    return status == TRM_OK ? trm_fs_remove_tree(fs, spec->output_dir, err) : status;
}

/* ---- Top level --------------------------------------------------------------------------------------- */

trm_status trm_pipes_open(trm_pipes *self, const trm_spec *spec, trm_err *err)
{
    char parent[TRM_FS_PATH_BYTES_MAX];
    bool passes_on = trm_spec_is_passed_on(spec);
    *self = (trm_pipes){.spec = spec, .input_fd = -1, .remover_fd = -1};
    trm_status status = spec->result && !passes_on ? check_file(spec, err) : TRM_OK;
    if (status != TRM_OK || (!passes_on && !spec->stdin_path))
        return status;
    status = parent_of(spec->output_dir, parent, err);
    if (status == TRM_OK && passes_on) {
        setenv(TRM_OUTPUT_VARIABLE, spec->output_dir, 1);
        status = trm_fs_make_own_dir(trm_fs_posix(), parent, err);
    } else if (status == TRM_OK) {
        status = trm_fs_make_dirs(trm_fs_posix(), parent, TRM_FS_SHARED, err);
    }
    if (status == TRM_OK && spec->stdin_path)
        status = take_place(self, err);
    if (status == TRM_OK)
        status = remove_at_end(self, passes_on ? parent : spec->stdin_path, err);
    if (status != TRM_OK || !spec->stdin_path)
        return status;
    char *piece = malloc(PIECE_BYTES);
    status = piece ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for standard input");
    for (unsigned i = 0; i <= spec->more_pipes && status == TRM_OK; i++)
        status = keep_input(spec, i, piece, err);
    free(piece);
    return status;
}

trm_status trm_pipes_deliver(trm_pipes *self, trm_err *err)
{
    if (!self->spec->result)
        return TRM_OK;
    heed_signals();
    return trm_spec_is_passed_on(self->spec) ? pass_all_on(self, err) : make_file(self, err);
}

static void await_remover(const trm_pipes *self)
{
    for (int i = 0; self->hurries && i < HURRY_LOOKS && !waitpid(self->remover, NULL, WNOHANG); i++)
        usleep(LEAVE_LOOK_MS * 1000);
    while (!self->hurries && waitpid(self->remover, NULL, 0) < 0 && errno == EINTR)
        continue;
}

void trm_pipes_close(trm_pipes *self)
{
    if (self->input_fd >= 0)
        close(self->input_fd);
    if (self->remover_fd >= 0) {
        close(self->remover_fd);
        await_remover(self);
    }
    if (!self->unread)
        return;
    signal(SIGPIPE, SIG_DFL);
    raise(SIGPIPE);
}
