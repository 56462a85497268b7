/* See default_store.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/default_store.h"

#include "cli/run/kernel_probe.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "jobs/reuse/launch_list.h"
#include "runtime/os/shared_files.h"
#include "runtime/os/watchdog.h"
#include "scheduler/state/state_look.h"

#include <stdio.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define VERSION_DIGITS 16u

static bool is_installed(const trm_spec *spec)
{
    return !spec->own_program && !strchr(spec->kernel_name, '/');
}

bool trm_default_store_is_possible(const trm_spec *spec)
{
    if (spec->reuse.dir || spec->same_process || spec->split_bytes)
        return false;
    if (spec->result || spec->transient || spec->farm || spec->queue.dir)
        return false;
    if (strlen(spec->output_dir) + sizeof "/" TRM_DEFAULT_STORE_PATH > TRM_REUSE_DIR_BYTES_MAX)
        return false;
    if (!is_installed(spec))
        return true;
    return trm_spec_param(spec, "map") && (spec->task_records || spec->records.path);
}

static void guard_calls(const trm_spec *spec)
{
    trm_watchdog_start(trm_spec_io_timeout_ms(spec), TRM_EXIT_LAUNCH, TRM_EXIT_INTERRUPTED, STDERR_FILENO,
                       TRM_IO_TIMEOUT_HINT);
}

static bool exists(const char *path)
{
    return trm_fs_find(trm_fs_posix(), path, NULL) != TRM_ELOST;
}

/* Returns false at the root. */
static bool cut_last_name(char *path)
{
    char *slash = strrchr(path, '/');
    if (slash)
        *slash = 0;
    return slash && slash > path;
}

/* ---- Deciding ---- */

static trm_status stop_at_other(const char *name, void *unused)
{
    return strcmp(name, TRM_STATE_DIR_NAME) == 0 ? TRM_OK : TRM_EOF;
}

/* A job keeps the form in which it began, or its work would be lost. */
static bool is_free(const trm_spec *spec)
{
    trm_fs *fs = trm_fs_posix();
    trm_state_look look;
    if (!exists(spec->output_dir))
        return true;
    if (!trm_state_shows_job(spec->output_dir, fs))
        return fs->ops->list(fs, spec->output_dir, stop_at_other, NULL, NULL) == TRM_OK;
    if (trm_state_look_at(&look, spec->output_dir, fs, &(trm_err){0}) != TRM_OK)
        return spec->overwrite;
    if (look.in_use || (look.is_old && !spec->overwrite))
        return false;
    return look.done ? spec->overwrite : trm_state_has_nothing_done(look.state_dir, fs);
}

static bool has_store(const trm_default_store *self)
{
    trm_fs *fs = trm_fs_posix();
    trm_shared_refresh(fs, self->path);
    return fs->ops->check_own(fs, self->private_dir, NULL) == TRM_OK && exists(self->path);
}

static bool make_store(const trm_default_store *self)
{
    trm_fs *fs = trm_fs_posix();
    bool is_dir = false;
    trm_fs_make_dirs(fs, self->spec->output_dir, TRM_FS_SHARED, NULL);
    if (trm_fs_is_dir(fs, self->spec->output_dir, &is_dir, NULL) != TRM_OK || !is_dir)
        return false;
    trm_status status = trm_fs_make_own_dir(fs, self->private_dir, NULL);
    if (status == TRM_OK || status == TRM_AGAIN)
        status = trm_fs_make_dir(fs, self->path, TRM_FS_SHARED, NULL);
    return status == TRM_OK || status == TRM_AGAIN;
}

/* A launch makes the store before its job, so the store is sought last. */
void trm_default_store_open(trm_default_store *self, const trm_spec *spec)
{
    char part[PATH_BYTES];
    *self = (trm_default_store){.spec = spec};
    trm_fs_path(self->private_dir, "%s/" TRM_STATE_DIR_NAME, spec->output_dir);
    trm_fs_path(self->path, "%s/" TRM_DEFAULT_STORE_PATH, spec->output_dir);
    guard_calls(spec);
    trm_shared_refresh(trm_fs_posix(), self->private_dir);
    memcpy(part, self->private_dir, sizeof part);
    while (!exists(part) && cut_last_name(part))
        continue;
    self->existing = strlen(part);
    bool may_begin = is_free(spec);
    self->is_used = has_store(self);
    trm_watchdog_stop(); /* the probe is a fork */
    if (self->is_used || !may_begin)
        return;
    if (!is_installed(spec) && !trm_job_may_store(spec))
        return;
    guard_calls(spec);
    self->is_used = make_store(self);
    trm_watchdog_stop();
}

/* ---- Leaving nothing behind ---- */

static trm_status stop_at_version(const char *name, void *unused)
{
    return strspn(name, "0123456789abcdef") == VERSION_DIGITS ? TRM_EOF : TRM_OK;
}

static void note_live(void *is_any_live, const trm_listed_launch *launch)
{
    *(bool *)is_any_live |= launch->is_live;
}

static void remove_unused(const trm_default_store *self)
{
    trm_fs *fs = trm_fs_posix();
    const char *output = self->spec->output_dir;
    bool is_any_live = false;
    if (fs->ops->list(fs, self->path, stop_at_version, NULL, NULL) != TRM_OK)
        return;
    trm_launch_list_visit(&(trm_reuse_dir){.fs = fs, .path = self->path}, NULL, note_live, &is_any_live,
                          NULL);
    if (is_any_live)
        return;
    trm_fs_remove_tree(fs, self->path, NULL);
    if (self->existing == strlen(self->private_dir) || trm_state_in_use(output, fs))
        return;
    if (!trm_state_shows_job(output, fs)) /* it has only the lock of a refused launch */
        trm_fs_remove_tree(fs, self->private_dir, NULL);
}

void trm_default_store_close(const trm_default_store *self)
{
    trm_fs *fs = trm_fs_posix();
    char part[PATH_BYTES];
    guard_calls(self->spec);
    if (self->is_used)
        remove_unused(self);
    memcpy(part, self->private_dir, sizeof part);
    for (; strlen(part) > self->existing; cut_last_name(part)) {
        bool is_dir = false;
        if (trm_fs_is_dir(fs, part, &is_dir, NULL) == TRM_OK && is_dir)
            fs->ops->remove(fs, part, NULL); /* fails unless it is empty */
    }
    trm_watchdog_stop();
}
