#include "config.h" /* system extensions, before any header of the system */

#include "cli/queue/queue_arguments.h"

#include "cli/run/queue_member.h"
#include "jobs/farm/farm_submissions.h"
#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs_retrying.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

static trm_status make_directory(trm_fs *fs, const char *given, trm_err *err)
{
    char parent[PATH_MAX];
    snprintf(parent, sizeof parent, "%s", given);
    trm_status status = trm_fs_make_dirs(fs, dirname(parent), TRM_FS_SHARED, err);
    if (status == TRM_OK)
        status = fs->ops->make_dir(fs, given, 0, err);
    if (status == TRM_OK || status == TRM_AGAIN)
        return TRM_OK;
    return status == TRM_ENOSPACE || trm_err_is_transient(err) ? status : TRM_EOUTPUT;
}

static trm_status no_queue(const char *given, trm_err *err)
{
    return trm_err_set(err, TRM_EINPUT, "there is no queue in '%.700s': `trireme submit` creates one", given);
}

const char *trm_queue_arguments_path(const trm_queue_arguments *self)
{
    return self->queue ? self->queue : getenv("TRIREME_QUEUE");
}

trm_status trm_queue_arguments_open(const trm_queue_arguments *self, bool works, trm_queue_dir *out,
                                    trm_err *err)
{
    const char *given = trm_queue_arguments_path(self);
    trm_fs *fs = trm_fs_retrying();
    char path[PATH_MAX];
    if (!given || !given[0])
        return trm_err_set(err, TRM_EUSAGE,
                           "name the queue's directory with --queue DIR, or export TRIREME_QUEUE");
    trm_shared_refresh(trm_fs_posix(), given);
    bool is_missing = !realpath(given, path) && errno == ENOENT;
    if (is_missing && !works)
        return no_queue(given, err);
    trm_status status = is_missing ? make_directory(fs, given, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    if (!realpath(given, path))
        return trm_err_errno(err, TRM_EINPUT, errno, "cannot find the queue '%.700s'", given);
    if (works && strcmp(strrchr(path, '/') + 1, TRM_FARM_NAME) == 0)
        return trm_err_set(err, TRM_EOUTPUT,
                           "'%.700s' belongs to a farm: run its `trireme each` to work on it", given);
    status = trm_queue_dir_open(out, fs, path, err);
    if (!works)
        return status == TRM_ELOST ? no_queue(given, err) : status;
    if (status == TRM_ELOST && trm_queue_dir_is_foreign(fs, path))
        return trm_err_set(err, TRM_EOUTPUT, "'%.700s' is no queue, and not empty: name a new directory",
                           given);
    return trm_queue_dir_create(out, fs, path, TRM_QUEUE_SPAN, err);
}

trm_status trm_queue_arguments_open_for_upkeep(const trm_queue_arguments *self, trm_queue *out, trm_err *err)
{
    trm_queue_dir dir;
    trm_status status = trm_queue_arguments_open(self, false, &dir, err);
    if (status == TRM_OK)
        status = trm_queue_arguments_open(self, true, &dir, err);
    if (status == TRM_OK)
        status = trm_queue_open(out, &dir, err);
    if (status == TRM_OK)
        status = trm_queue_evict_dead(out, err);
    return status == TRM_ENOSPACE && out->table.applied ? TRM_OK : status; /* a clean-up may make room */
}

int trm_queue_report_error(trm_status status, const trm_err *err)
{
    assert(status != TRM_OK);
    trm_error("%s", err->text);
    return status == TRM_ELOST ? TRM_EXIT_REFUSED : (int)trm_exit_code_of(status);
}

int trm_queue_arguments_end(trm_queue_arguments *self, trm_status status, int code, const trm_err *err)
{
    trm_queue_arguments_close(self);
    return status == TRM_OK ? code : trm_queue_report_error(status, err);
}
