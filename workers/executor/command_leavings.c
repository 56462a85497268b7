#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_leavings.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/shared_files.h"

#include <ctype.h>
#include <errno.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define VALUES_BYTES_MAX 40u /* in CASE */
#define MARK_NAME ".command-%016" PRIx64

static void name_folder(char out[PATH_BYTES], const char *output, const char *values)
{
    char start[VALUES_BYTES_MAX + 1];
    snprintf(start, sizeof start, "%s", values);
    for (char *at = start; *at; at++)
        if (!isalnum((unsigned char)*at) && (at == start || !strchr(".-", *at)))
            *at = '_';
    trm_fs_path(out, "%s/" TRM_KEPT_NAME "/%s-%012" PRIx64, output, start,
                trm_hash_text((trm_hash){}, values).low >> 16);
}

static trm_status make_parent(const char *path, trm_err *err)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s", path);
    return trm_fs_make_dirs(trm_fs_posix(), dirname(dir), TRM_FS_SHARED, err);
}

static trm_status copy(const char *from, const char *to, trm_err *err)
{
    struct stat about;
    trm_status status = make_parent(to, err);
    if (status != TRM_OK)
        return status;
    trm_fs_source source = {.fd = trm_shared_open(from, 0)};
    if (source.fd < 0)
        return trm_err_errno(err, TRM_EIO, errno, "cannot read '%s'", from);
    status = trm_fs_copy(trm_fs_posix(), &source, to, TRM_FS_SHARED | TRM_FS_SYNCED, err);
    if (status == TRM_OK && fstat(source.fd, &about) == 0)
        trm_file_give_attributes(to, &about); /* some file systems have no modes */
    close(source.fd);
    return status == TRM_OK ? trm_fs_sync_name(trm_fs_posix(), to, err) : status;
}

static trm_status copy_all(const trm_command_leavings *self, const char *draft, const char *folder,
                           trm_writer *uses, trm_err *err)
{
    char inside[PATH_BYTES], to[PATH_BYTES], name[PATH_BYTES];
    const char *all = (const char *)self->watch->bytes;
    trm_status status = TRM_OK;
    for (const char *from = all; from < all + self->watch->len && status == TRM_OK;
         from += strlen(from) + 1) {
        const char *rest = trm_task_dirs_relative(self->dirs, from);
        if (!rest)
            rest = trm_fs_path(inside, "_outside%s", from + strlen(self->watch->attempt.private_root));
        status = copy(from, trm_fs_path(to, "%s/%s", draft, rest), err);
        trm_use_name_of(name, sizeof name, trm_fs_path(to, "%s/%s", folder, rest),
                        self->world->of_uses.launch_dir);
        trm_use_encode(&(trm_use){.kind = TRM_USE_MADE, .name = name}, uses);
    }
    return status;
}

/* Another command with the same values may replace the folder, and then this result lacks a file. */
static trm_status mark(const trm_command_leavings *self, const trm_queue_command *command, const char *draft,
                       const char *folder, trm_writer *uses, trm_err *err)
{
    char path[PATH_BYTES], name[PATH_BYTES];
    uint64_t key = trm_queue_command_key(command, "").half[0];
    trm_use_name_of(name, sizeof name, trm_fs_path(path, "%s/" MARK_NAME, folder, key),
                    self->world->of_uses.launch_dir);
    trm_use_encode(&(trm_use){.kind = TRM_USE_MADE, .name = name}, uses);
    return trm_fs_write_file(trm_fs_posix(), trm_fs_path(path, "%s/" MARK_NAME, draft, key), "", 0,
                             TRM_FS_SHARED, err);
}

trm_status trm_command_leavings_keep(const trm_command_leavings *self, const trm_queue_command *command,
                                     trm_writer *uses, trm_err *err)
{
    char folder[PATH_BYTES], draft[PATH_BYTES];
    trm_fs *fs = trm_fs_posix();
    trm_watch_ask(TRM_WATCH_LEFT);
    if (self->watch->len > sizeof self->watch->bytes)
        return trm_err_set(err, TRM_EUSAGE,
                           "'%.100s' has left too many files in its private directory: remove some",
                           command->text);
    name_folder(folder, self->world->spec.output_dir, command->values);
    trm_fs_path(draft, "%s/draft.%016" PRIx64, self->world->queue, trm_clock_entropy());
    trm_status status = copy_all(self, draft, folder, uses, err);
    trm_fs_remove_tree(fs, folder, NULL); /* the rename reports what matters */
    if (!self->watch->len)
        return TRM_OK;
    if (status == TRM_OK)
        status = mark(self, command, draft, folder, uses, err);
    if (status == TRM_OK)
        status = make_parent(folder, err);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, draft, folder, err);
    if (status == TRM_OK)
        return trm_fs_sync_name(fs, folder, err);
    trm_fs_remove_tree(fs, draft, NULL);
    return status == TRM_ELOST || status == TRM_AGAIN ? TRM_EIO : status;
}
