/* See reuse_round.h. */
#include "scheduler/state/reuse/reuse_round.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <stdlib.h>
#include <string.h>

static trm_status load(trm_reuse_round *self, trm_err *err)
{
    trm_reuse_note *note = calloc(1, sizeof *note);
    if (!note)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    trm_status status = trm_reuse_note_load(note, self->dir.fs, self->spec->state_dir, err);
    self->claims.version = note->version;
    self->claims.job = note->job;
    trm_reuse_note_close(note);
    free(note);
    if (status == TRM_OK)
        status = trm_task_keys_load(&self->keys, self->dir.fs, self->spec->state_dir, err);
    if (status != TRM_OK)
        return status;
    self->stored = (trm_reuse_tasks){.dir = &self->dir,
                                     .version = self->claims.version,
                                     .job = self->claims.job,
                                     .keys = self->keys.at,
                                     .count = self->keys.count,
                                     .news = &self->news};
    trm_launch_about own = {.number = self->spec->reuse.launch};
    trm_launch_list_read(&self->dir, &own);
    self->wanted.output = own.output;
    self->is_claimed = calloc(self->keys.count + 1ul, 1);
    return self->is_claimed ? TRM_OK : trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
}

static void note_claims(trm_reuse_round *self, const trm_task_ranges *ranges)
{
    TRM_FOR_EACH (range, ranges)
        if (range->first + (uint64_t)range->count <= self->keys.count)
            memset(self->is_claimed + range->first, 1, range->count);
}

static void note_launch(void *context, const trm_listed_launch *launch)
{
    trm_reuse_round *self = context;
    uint32_t number = launch->about.number, own = self->spec->reuse.launch;
    trm_wanted_job_note(&self->wanted, launch);
    if (launch->is_recent)
        trm_int_map_put(&self->recent, number, 1);
    if (!launch->is_live || number == own || launch->claims.version != self->claims.version)
        return;
    if (launch->claims.job != self->claims.job) {
        self->follows_another_job |= number < own;
        return;
    }
    self->others++;
    note_claims(self, &launch->claims.ranges);
}

/* A failure here only costs repeated work. */
static void exchange_claims(trm_reuse_round *self)
{
    trm_err why = {0};
    self->claims.wall_ms = trm_clock_wall_ms();
    if (trm_launch_list_claim(&self->dir, self->spec->reuse.launch, &self->claims, &why) != TRM_OK)
        trm_debug("cannot claim tasks: %s", why.text);
    if (self->others)
        memset(self->is_claimed, 0, self->keys.count);
    self->others = 0;
    self->follows_another_job = false;
    trm_int_map_close(&self->recent);
    trm_int_map_put(&self->recent, self->spec->reuse.launch, 1);
    if (trm_launch_list_visit(&self->dir, &self->over, note_launch, self, &why) != TRM_OK)
        trm_debug("cannot read the claims of other launches: %s", why.text);
}

static void run(trm_work *work)
{
    trm_reuse_round *self = (trm_reuse_round *)work;
    bool is_first = !self->is_claimed;
    self->status = is_first ? load(self, &self->err) : TRM_OK;
    if (self->status != TRM_OK)
        return;
    if (!self->spec->reuse.is_partial)
        exchange_claims(self);
    if (self->drops_results) {
        trm_reuse_tasks_close(&self->stored);
        return;
    }
    self->status = trm_reuse_tasks_scan(&self->stored, &self->recent, &self->err);
    if (!is_first && self->status != TRM_ENOMEM) /* the next round tries again */
        self->status = TRM_OK;
}

static void destroy(trm_work *work)
{
    trm_reuse_round *self = (trm_reuse_round *)work;
    trm_reuse_tasks_close(&self->stored);
    trm_task_keys_close(&self->keys);
    TRM_VEC_CLOSE(&self->claims.ranges);
    TRM_VEC_CLOSE(&self->news);
    trm_int_map_close(&self->over);
    trm_int_map_close(&self->recent);
    free(self->is_claimed);
    free(self);
}

trm_reuse_round *trm_reuse_round_create(const trm_spec *spec, trm_fs *fs)
{
    trm_reuse_round *self = malloc(sizeof *self);
    if (self)
        *self = (trm_reuse_round){.work = {.run = run, .destroy = destroy},
                                  .spec = spec,
                                  .dir = {.fs = fs, .path = spec->reuse.dir}};
    return self;
}
