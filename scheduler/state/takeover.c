/* See takeover.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/takeover.h"

#include "jobs/model/identity/launch_mark.h"
#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "runtime/os/fence.h"
#include "scheduler/state/epochs.h"
#include "scheduler/state/lock_holder.h"
#include "scheduler/state/state_look.h"

#include <inttypes.h>
#include <poll.h>

#define LOOK_MS 250u

typedef struct watch {
    const trm_spec *spec;
    trm_fs *fs;
    const char *logs_of;               /* a state directory; NULL: the output's lock is watched */
    trm_takeover_must_stop *must_stop; /* or NULL */
    const void *context;
    char lock_path[TRM_FS_PATH_BYTES_MAX];
    trm_holder_signs signs;
    trm_err holder; /* a sentence that names it */
} watch;

static trm_status look_at_output(watch *self, trm_file *lock)
{
    const char *host = self->signs.other_host;
    bool is_locked = false;
    trm_status status = self->fs->ops->locked(lock, &is_locked, &self->holder);
    if (status != TRM_OK || !is_locked)
        return status;
    return trm_err_set(&self->holder, TRM_EFENCED,
                       "another launch is writing to the output directory '%s'%s%s", self->spec->output_dir,
                       host[0] ? " from host " : "", host);
}

/* TRM_EFENCED: a lock is held. The file is opened anew, because NFS shows changes only then. */
static trm_status look(watch *self)
{
    trm_file *lock;
    trm_status status = self->fs->ops->open(self->fs, self->lock_path, TRM_FS_READ, &lock, &self->holder);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    self->signs = trm_lock_holder_signs(lock, self->spec->output_dir);
    if (self->logs_of)
        status = trm_epochs_check_idle(self->fs, self->logs_of, &self->holder);
    else
        status = look_at_output(self, lock);
    self->fs->ops->close(lock);
    return status;
}

/* Returns TRM_AGAIN after that much silence. Time in file calls does not count. A launch that has just lost
 * its mpirun writes for a moment longer. */
static trm_status await_silence(watch *self, uint64_t silence_ms)
{
    bool has_written = false;
    silence_ms += 2 * self->spec->election_timeout_ms;
    for (uint64_t waited_ms = 0; waited_ms < silence_ms; waited_ms += LOOK_MS) {
        uint32_t before = self->signs.sum;
        trm_status status = look(self);
        bool may_be_dead = self->logs_of || self->signs.other_host[0];
        bool writes = waited_ms && self->signs.sum != before;
        if (status != TRM_EFENCED || !may_be_dead || (writes && waited_ms >= TRM_HOLDER_QUIET_MS))
            return status;
        if (self->must_stop && self->must_stop(self->context))
            return status;
        has_written |= writes;
        if (self->signs.is_starting && silence_ms < TRM_TAKEOVER_START_MS)
            silence_ms = TRM_TAKEOVER_START_MS;
        if (waited_ms == TRM_HOLDER_QUIET_MS && !has_written)
            trm_info("%s, or has died: taking over if it stays silent for %" PRIu64 " s", self->holder.text,
                     silence_ms / 1000);
        poll(NULL, 0, LOOK_MS);
    }
    return TRM_AGAIN;
}

/* Returns TRM_AGAIN once the holder is fenced. */
static trm_status fence_if_silent(watch *self, uint64_t silence_ms, uint32_t takeovers)
{
    trm_err why = {0};
    trm_fs_path(self->lock_path, "%s/" TRM_STATE_DIR_NAME "/" TRM_LOCK_NAME, self->spec->output_dir);
    trm_status status = await_silence(self, silence_ms);
    if (status != TRM_AGAIN)
        return status;
    status = trm_takeovers_add(self->spec, takeovers, self->fs, &why);
    if (status == TRM_AGAIN)
        return TRM_EFENCED;
    if (status != TRM_OK)
        return trm_err_pass(&self->holder, status, &why);
    for (unsigned waited_ms = 0; waited_ms <= TRM_FENCE_LEASE_MS;)
        if (poll(NULL, 0, LOOK_MS) == 0)
            waited_ms += LOOK_MS;
    return TRM_AGAIN;
}

/* During the lease the server may have released the lock, and a third launch may have taken it. */
static trm_status remove_output_lock(watch *self)
{
    trm_state_look state;
    uint32_t before = self->signs.sum;
    trm_status status = look(self);
    if (status != TRM_EFENCED || self->signs.sum != before)
        return status;
    if (trm_state_look_at(&state, self->spec->output_dir, self->fs, NULL) == TRM_OK)
        trm_epochs_unlock(self->fs, state.state_dir, NULL); /* trm_takeover_logs would try again */
    return self->fs->ops->remove(self->fs, self->lock_path, &self->holder);
}

trm_status trm_takeover_output(const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    return trm_takeover_output_unless(NULL, NULL, spec, fs, err);
}

trm_status trm_takeover_output_unless(trm_takeover_must_stop *must_stop, const void *context,
                                      const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    watch self = {.spec = spec, .fs = fs, .must_stop = must_stop, .context = context};
    uint32_t takeovers;
    trm_status status = trm_takeovers_count(&takeovers, spec, fs, &self.holder);
    if (status == TRM_OK)
        status = fence_if_silent(&self, TRM_TAKEOVER_OUTPUT_MS, takeovers);
    if (status == TRM_AGAIN)
        status = remove_output_lock(&self);
    return trm_err_pass(err, status, &self.holder);
}

trm_status trm_takeover_logs(const trm_spec *spec, const char *state_dir, uint32_t *takeovers, trm_fs *fs,
                             trm_err *err)
{
    watch self = {.spec = spec, .fs = fs, .logs_of = state_dir};
    trm_status status = trm_epochs_check_idle(fs, state_dir, err);
    if (status != TRM_EFENCED || fs != trm_fs_posix()) /* no other file system heeds a fence */
        return status;
    status = fence_if_silent(&self, TRM_TAKEOVER_LOGS_MS, *takeovers);
    if (status != TRM_AGAIN)
        return trm_err_pass(err, status, &self.holder);
    trm_takeovers_heed(spec, ++*takeovers, fs);
    return trm_epochs_unlock(fs, state_dir, err);
}
