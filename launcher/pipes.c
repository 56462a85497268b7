#include "config.h" /* system extensions, before any header of the system */

#include "launcher/pipes.h"

#include "jobs/model/exit_code.h"
#include "launcher/single_file.h"
#include "launcher/typed/array_assembly.h"
#include "launcher/typed/table_tail.h"
#include "runtime/os/child.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_calls.h"
#include "runtime/os/fs.h"
#include "runtime/os/shared_files.h"
#include "scheduler/state/state_look.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/watchdog.h"
#include "runtime/os/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PIECE_BYTES (1u << 20)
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
    if (self->input_fd >= 0 &&
        trm_spec_is_passed_on(self->spec)) /* on NFS an open file keeps its directory */
        close(self->input_fd);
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

static trm_status put(void *context, uint64_t offset, const char *bytes, size_t len, trm_err *err)
{
    trm_pipes *self = context;
    if (write_all(STDOUT_FILENO, bytes, len) == TRM_OK)
        return TRM_OK;
    self->unread = errno == EPIPE;
    return trm_err_errno(err, TRM_EIO, errno, "the result cannot be written to standard output");
}

/* Its writer needs a file in which it can seek. */
static trm_status pass_arrays_on(trm_pipes *self, const trm_result_parts *parts, trm_err *err)
{
    char piece[PIECE_BYTES / 16];
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_file *file;
    trm_fs_path(path, "%s/whole", self->spec->state_dir);
    trm_status status = trm_array_file_assemble(&file, path, self->spec->written, parts, err);
    if (status != TRM_OK)
        return status;
    for (size_t at = 0, len = 1; len && status == TRM_OK; at += len) {
        status = file->fs->ops->read_at(file, at, piece, sizeof piece, &len, err);
        if (status == TRM_OK)
            status = put(self, at, piece, len, err);
    }
    file->fs->ops->close(file);
    return self->unread ? TRM_OK : status;
}

static trm_status pass_on(trm_pipes *self, const trm_result_parts *parts, trm_err *err)
{
    if (trm_spec_writes_arrays(self->spec))
        return pass_arrays_on(self, parts, err);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < parts->count && status == TRM_OK; i++)
        status = trm_result_parts_read(parts, i, put, self, err);
    if (status == TRM_OK)
        status = trm_table_tail_write(self->spec, parts, NULL, put, self, err);
    return self->unread ? TRM_OK : status;
}

static void heed_signals(void)
{
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* ---- Top level --------------------------------------------------------------------------------------- */

trm_status trm_pipes_open(trm_pipes *self, const trm_spec *spec, trm_err *err)
{
    char parent[TRM_FS_PATH_BYTES_MAX];
    bool passes_on = trm_spec_is_passed_on(spec);
    *self = (trm_pipes){.spec = spec, .input_fd = -1, .remover_fd = -1};
    if (spec->result || spec->stdin_path)
        trm_shared_refresh(trm_fs_posix(), spec->output_dir);
    trm_status status = spec->result && !passes_on ? trm_single_file_check(spec, err) : TRM_OK;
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
    trm_shared_refresh(trm_fs_posix(), self->spec->output_dir); /* also for the user's next command */
    if (!self->spec->result)
        return TRM_OK;
    heed_signals();
    trm_result_parts parts;
    trm_status status = trm_result_parts_open(&parts, self->spec->output_dir, err);
    if (status != TRM_OK)
        return status;
    if (trm_spec_is_passed_on(self->spec))
        status = pass_on(self, &parts, err);
    else
        status = trm_single_file_make(self->spec, &parts, err);
    trm_result_parts_close(&parts);
    return status;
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
