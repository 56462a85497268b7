/* See state_sweeper.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/state_sweeper.h"

#include "jobs/model/names.h"
#include "jobs/model/save_interval.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct trm_state_sweep {
    trm_work work;
    trm_fs *fs;
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_writer names; /* each with its zero byte: to remove, and afterwards those that were found */
} sweep;

static trm_status note(const char *name, void *names)
{
    trm_put_bytes(names, name, strlen(name) + 1);
    return TRM_OK;
}

static void run(trm_work *work)
{
    sweep *self = (sweep *)work;
    char path[2 * TRM_FS_PATH_BYTES_MAX];
    const char *names = (const char *)self->names.data;
    for (size_t at = 0; at < self->names.len; at += strlen(names + at) + 1) {
        snprintf(path, sizeof path, "%s/%s", self->dir, names + at);
        self->fs->ops->remove(self->fs, path, NULL);
    }
    trm_writer_reset(&self->names);
    if (self->fs->ops->check_own(self->fs, self->dir, NULL) == TRM_OK)
        self->fs->ops->list(self->fs, self->dir, note, &self->names, NULL);
}

static void destroy(trm_work *work)
{
    trm_writer_close(&((sweep *)work)->names);
    free(work);
}

static bool is_useless(const trm_turn *turn, const char *name)
{
    const trm_table_job *job = turn->job;
    char *rest;
    unsigned long task = strtoul(name, &rest, 10);
    if (rest == name || task >= job->tasks || job->task[task].state == TRM_TASK_PENDING)
        return false;
    uint32_t stage = trm_stages_find(&job->stages, (uint32_t)task);
    bool may_run_again = job->stage[stage].is_forgotten || trm_table_is_unsaved(&job->task[task]);
    if (!job->stages.at[stage].partitions || !may_run_again)
        return true;
    bool has_later_checkpoint =
        trm_stage_set_next(&job->saved, stage + 1, job->stages.count) < job->stages.count;
    return !trm_table_wants(job, stage) && (has_later_checkpoint || turn->config->spec->no_checkpoints);
}

static void keep_useless(trm_writer *list, const trm_turn *turn)
{
    char *names = (char *)list->data;
    size_t kept = 0;
    for (size_t at = 0, len; at < list->len; at += len) {
        len = strlen(names + at) + 1;
        if (!is_useless(turn, names + at))
            continue;
        memmove(names + kept, names + at, len);
        kept += len;
    }
    list->len = kept;
}

static sweep *create(const trm_master_config *config)
{
    sweep *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    *self = (sweep){.work = {.run = run, .destroy = destroy}, .fs = config->fs};
    snprintf(self->dir, sizeof self->dir, "%s/" TRM_TASK_STATES_NAME, config->spec->state_dir);
    return self;
}

void trm_state_sweeper_step(trm_state_sweeper *self, const trm_turn *turn)
{
    if (turn->now_ns < self->due_ns || (self->sweep && !trm_work_is_done(&self->sweep->work)))
        return;
    self->due_ns = turn->now_ns + trm_save_interval_ns(0, turn->now_ns - turn->begun_ns);
    if (!self->sweep)
        self->sweep = create(turn->config);
    if (!self->sweep)
        return;
    keep_useless(&self->sweep->names, turn);
    trm_background_submit(turn->config->background, &self->sweep->work);
}

void trm_state_sweeper_close(trm_state_sweeper *self)
{
    if (self->sweep)
        trm_work_detach(&self->sweep->work);
}
