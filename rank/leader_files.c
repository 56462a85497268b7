#include "config.h" /* system extensions, before any header of the system */

#include "rank/leader_files.h"

#include "jobs/model/identity/launch_mark.h"
#include "scheduler/state/epochs.h"

#include <stdlib.h>

/* ---- The job ------------------------------------------------------------------------------------------ */

static void run_load(trm_work *work)
{
    trm_load_job *self = (trm_load_job *)work;
    trm_launch_refresh(self->spec, self->platform->fs); /* the last leader may have been on another host */
    self->status = trm_state_dir_submission(&self->submission, self->spec, &self->metadata,
                                            self->platform->fs, &self->err);
    self->loaded = self->status == TRM_OK;
}

static void destroy_load(trm_work *work)
{
    trm_load_job *self = (trm_load_job *)work;
    if (self->loaded)
        trm_submission_close(&self->submission);
    free(self);
}

trm_load_job *trm_load_job_begin(const trm_spec *spec, const trm_platform *platform,
                                 const trm_metadata *metadata)
{
    trm_load_job *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    self->work = (trm_work){.run = run_load, .destroy = destroy_load};
    self->spec = spec;
    self->platform = platform;
    self->metadata = *metadata;
    trm_background_submit(platform->background, &self->work);
    return self;
}

/* ---- The lock --------------------------------------------------------------------------------------- */

static void run_lock(trm_work *work)
{
    trm_take_lock *self = (trm_take_lock *)work;
    trm_err err;
    if (trm_state_dir_take_over(&self->lock, self->spec, self->platform->fs, &err) != TRM_OK)
        self->lock = NULL;
}

static void destroy_lock(trm_work *work)
{
    trm_take_lock *self = (trm_take_lock *)work;
    if (self->lock)
        self->platform->fs->ops->close(self->lock);
    free(self);
}

trm_take_lock *trm_take_lock_begin(const trm_spec *spec, const trm_platform *platform)
{
    trm_take_lock *self = calloc(1, sizeof *self);
    if (!self)
        return NULL;
    self->work = (trm_work){.run = run_lock, .destroy = destroy_lock};
    self->spec = spec;
    self->platform = platform;
    trm_background_submit(platform->background, &self->work);
    return self;
}

/* ---- Earlier launches ------------------------------------------------------------------------------- */

typedef struct forget_work {
    trm_work work;
    const trm_spec *spec;
    const trm_platform *platform;
    uint64_t epoch;
} forget_work;

static void run_forget(trm_work *work)
{
    const forget_work *self = (const forget_work *)work;
    trm_epochs_forget(self->platform->fs, self->spec->state_dir, self->epoch);
}

static void destroy_forget(trm_work *work)
{
    free(work);
}

void trm_forget_epochs(const trm_spec *spec, const trm_platform *platform, uint64_t epoch)
{
    forget_work *self = calloc(1, sizeof *self);
    if (!self)
        return; /* old logs only waste space */
    *self = (forget_work){.work = {.run = run_forget, .destroy = destroy_forget},
                          .spec = spec,
                          .platform = platform,
                          .epoch = epoch};
    trm_background_submit(platform->background, &self->work);
    trm_work_detach(&self->work);
}
