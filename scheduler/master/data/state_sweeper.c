/* See state_sweeper.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/state_sweeper.h"

#include "jobs/model/names.h"
#include "jobs/model/stages/save_interval.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ARRAYS_MS 250u /* between sweeps */

typedef bool name_test(const trm_turn *turn, const char *name);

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
    char path[TRM_FS_PATH_BYTES_MAX];
    const char *names = (const char *)self->names.data;
    for (size_t at = 0; at < self->names.len; at += strlen(names + at) + 1) {
        self->fs->ops->remove(self->fs, trm_fs_path(path, "%s/%s", self->dir, names + at), NULL);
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

static bool is_useless_state(const trm_turn *turn, const char *name)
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

static bool is_released(const trm_turn *turn, const char *name)
{
    static const char prefix[] = TRM_VALUES_NAME;
    trm_value value;
    if (strncmp(name, prefix, sizeof prefix - 1) != 0)
        return false;
    return trm_values_find(&turn->job->calls.values, strtoull(name + sizeof prefix - 1, NULL, 10), &value) &&
           value.form == TRM_VALUE_RELEASED;
}

static void keep_useless(trm_writer *list, const trm_turn *turn, name_test *is_useless)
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

static sweep *create(const trm_master_config *config, const char *below)
{
    sweep *self = malloc(sizeof *self);
    if (!self)
        return NULL;
    *self = (sweep){.work = {.run = run, .destroy = destroy}, .fs = config->fs};
    snprintf(self->dir, sizeof self->dir, "%s%s", config->spec->state_dir, below);
    return self;
}

/* Returns whether it has started a sweep. */
static bool step(trm_state_sweeper *self, const trm_turn *turn, const char *below, name_test *is_useless,
                 uint64_t interval_ns)
{
    const trm_replica *replica = turn->config->replica;
    if (!self->judged) {
        if (turn->now_ns < self->due_ns || (self->sweep && !trm_work_is_done(&self->sweep->work)))
            return false;
        self->due_ns = turn->now_ns + interval_ns;
        if (!self->sweep)
            self->sweep = create(turn->config, below);
        if (!self->sweep)
            return false;
        keep_useless(&self->sweep->names, turn, is_useless);
        self->judged = replica->applied;
    }
    if (self->sweep->names.len && trm_replica_stable(replica) < self->judged)
        return false;
    self->judged = 0;
    trm_background_submit(turn->config->background, &self->sweep->work);
    return true;
}

void trm_state_sweeper_step(trm_state_sweeper *self, const trm_turn *turn)
{
    step(self, turn, "/" TRM_TASK_STATES_NAME, is_useless_state,
         trm_save_interval_ns(0, turn->now_ns - turn->begun_ns));
}

void trm_array_sweeper_step(trm_state_sweeper *self, const trm_turn *turn, const trm_attempts *attempts)
{
    const trm_table_job *job = turn->job;
    if (self->released != job->calls.values.released)
        self->sweeps_left = 2 + (self->judged != 0);
    self->released = job->calls.values.released;
    if (!self->sweeps_left)
        return;
    for (uint32_t i = trm_attempts_next_stage(attempts, 0); i < job->stages.count;
         i = trm_attempts_next_stage(attempts, i + 1))
        if (!trm_table_wants(job, i)) /* nobody needs that attempt, but its failure would count */
            return;
    self->sweeps_left -= step(self, turn, "", is_released, ARRAYS_MS * TRM_NS_PER_MS);
}

static uint32_t count_unfinished(const trm_writer *list, const trm_table_job *job)
{
    const char *names = (const char *)list->data;
    uint32_t count = 0;
    for (size_t at = 0; at < list->len; at += strlen(names + at) + 1) {
        char *rest;
        unsigned long task = strtoul(names + at, &rest, 10);
        count += !*rest && task < job->tasks && job->task[task].state == TRM_TASK_PENDING;
    }
    return count;
}

void trm_state_count_step(trm_state_sweeper *self, const trm_turn *turn)
{
    if (self->has_counted || turn->epoch == 1 || turn->follows)
        return;
    if (!self->sweep) {
        self->sweep = create(turn->config, "/" TRM_TASK_STATES_NAME);
        if (!self->sweep)
            return;
        trm_background_submit(turn->config->background, &self->sweep->work);
    }
    if (!trm_work_is_done(&self->sweep->work))
        return;
    self->has_counted = true;
    uint32_t count = count_unfinished(&self->sweep->names, turn->job);
    if (count)
        trm_info("%u %s on from a saved state", count, count == 1 ? "task goes" : "tasks go");
}

void trm_state_sweeper_close(trm_state_sweeper *self)
{
    if (self->sweep)
        trm_work_detach(&self->sweep->work);
}
