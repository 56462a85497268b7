/* See checkpoint_sweep.h. */
#include "scheduler/state/checkpoint_sweep.h"

#include "jobs/model/names.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct sweep {
    trm_work work;
    trm_fs *fs;
    const char *state_dir;
    trm_stage_set kept, obsolete;
    uint32_t end;
} sweep;

static trm_status note(const char *name, void *context)
{
    sweep *self = context;
    char *rest;
    unsigned long stage = strtoul(name, &rest, 10);
    if (!*rest && stage < self->end && !trm_stage_set_has(&self->kept, (uint32_t)stage))
        trm_stage_set_add(&self->obsolete, (uint32_t)stage);
    return TRM_OK;
}

/* A listing may skip names during a removal, so it ends first. */
static void run(trm_work *work)
{
    sweep *self = (sweep *)work;
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_err err = {0};
    trm_fs_path(dir, "%s/" TRM_CHECKPOINT_NAME, self->state_dir);
    if (self->fs->ops->check_own(self->fs, dir, &err) != TRM_OK)
        return;
    self->fs->ops->list(self->fs, dir, note, self, &err);
    for (uint32_t stage = self->end; trm_stage_set_previous(&self->obsolete, &stage);)
        trm_fs_remove_tree(self->fs, trm_fs_path(path, "%s/%u", dir, stage), &err);
}

static void destroy(trm_work *work)
{
    free(work);
}

trm_work *trm_checkpoint_sweep_create(trm_fs *fs, const char *state_dir, const trm_stage_set *kept,
                                      uint32_t end)
{
    sweep *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    *self = (sweep){.work = {.run = run, .destroy = destroy},
                    .fs = fs,
                    .state_dir = state_dir,
                    .kept = *kept,
                    .end = end};
    return &self->work;
}
