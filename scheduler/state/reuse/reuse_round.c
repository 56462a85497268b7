/* See reuse_round.h. */
#include "scheduler/state/reuse/reuse_round.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ACCEPTED_BYTES (1u << 20) /* in one list */

static trm_status load(trm_reuse_round *self, trm_err *err)
{
    trm_reuse_note *note = calloc(1, sizeof *note);
    if (!note)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    trm_status status = trm_reuse_note_load(note, self->dir.fs, self->spec->state_dir, err);
    self->claims.version = note->version;
    self->claims.job = note->goal;
    uint64_t job = note->job;
    self->check.life = note->life;
    trm_use_world *world = &self->check.world;
    if (status == TRM_OK)
        status = trm_use_world_open(world, self->spec, self->dir.fs, "", err);
    trm_writer_close(&world->variables);
    world->variables = note->variables;
    note->variables = (trm_writer){0};
    self->accepted =
        (trm_job_uses){.fs = self->dir.fs, .state_dir = self->spec->state_dir, .id = trm_clock_entropy()};
    trm_reuse_note_close(note);
    free(note);
    if (status == TRM_OK)
        status = trm_case_list_load(&self->list, self->dir.fs, self->spec->state_dir, self->step, false, err);
    if (status != TRM_OK || self->list.keys.count < (uint64_t)self->first + self->count)
        return status;
    self->keys = self->list.keys.at + self->first;
    self->stored = (trm_reuse_tasks){.dir = &self->dir,
                                     .version = self->claims.version,
                                     .job = job,
                                     .keys = self->keys,
                                     .count = self->count,
                                     .check = &self->check,
                                     .news = &self->news};
    trm_launch_about own = {.number = self->spec->reuse.launch};
    trm_launch_list_read(&self->dir, &own);
    self->wanted.output = own.output;
    self->is_claimed = calloc(self->count + 1ul, 1);
    if (!self->is_claimed || !trm_reuse_tasks_index(&self->stored))
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    return TRM_OK;
}

static void note_claims(trm_reuse_round *self, const trm_u64_vec *ids)
{
    TRM_FOR_EACH (id, ids) {
        uint32_t task = trm_reuse_tasks_find_id(&self->stored, *id);
        if (task != TRM_NO_SUCH_KEY)
            self->is_claimed[task] = 1;
    }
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
    self->others++;
    if (!self->drops_results)
        note_claims(self, &launch->claims.ids);
}

/* A failure here only costs repeated work. */
static void exchange_claims(trm_reuse_round *self)
{
    trm_err why = {0};
    self->claims.wall_ms = trm_clock_wall_ms();
    if (trm_launch_list_claim(&self->dir, self->spec->reuse.launch, &self->claims, &why) != TRM_OK)
        trm_debug("cannot claim tasks: %s", why.text);
    if (self->others)
        memset(self->is_claimed, 0, self->count);
    self->others = 0;
    trm_int_map_close(&self->recent);
    trm_int_map_put(&self->recent, self->spec->reuse.launch, 1);
    if (trm_launch_list_visit(&self->dir, &self->over, note_launch, self, &why) != TRM_OK)
        trm_debug("cannot read the claims of other launches: %s", why.text);
}

/* The inputs go in lists of their own stage, so that they are in conflict with nothing. */
static trm_status accept_news(trm_reuse_round *self)
{
    trm_writer uses = {0}, entries = {0};
    assert(self->stored.at);
    for (size_t i = 0; i < self->news.count; i++) {
        uint32_t list = self->stored.at[self->news.at[i]].list;
        if (list)
            trm_use_check_accept(&self->check, list, &uses);
        bool is_due = uses.len >= ACCEPTED_BYTES || i + 1 == self->news.count;
        if (!is_due || !(uses.len || uses.failed))
            continue;
        trm_use_list_encode(&(trm_use_list){.stage = TRM_USE_STAGE_LOADING}, (trm_hash){0}, TRM_ENTRY_USES,
                            &uses, &entries);
        trm_writer_reset(&uses);
    }
    trm_status status = TRM_OK;
    if (entries.len || entries.failed)
        status = trm_job_uses_append(&self->accepted, &entries, true, &self->err);
    trm_writer_close(&uses);
    trm_writer_close(&entries);
    return trm_use_check_find_conflict(&self->check, &self->err) == TRM_OK ? status : TRM_EUSAGE;
}

static void run(trm_work *work)
{
    trm_reuse_round *self = (trm_reuse_round *)work;
    bool is_first = !self->is_claimed;
    self->status = is_first ? load(self, &self->err) : TRM_OK;
    if (self->status != TRM_OK || !self->keys)
        return;
    if (!self->spec->reuse.is_partial)
        exchange_claims(self);
    if (self->drops_results) {
        trm_reuse_tasks_close(&self->stored);
        trm_use_check_close(&self->check);
        return;
    }
    self->status = trm_reuse_tasks_scan(&self->stored, &self->recent, &self->err);
    if (!is_first && self->status != TRM_ENOMEM) /* the next round tries again */
        self->status = TRM_OK;
    if (self->status == TRM_OK && self->news.count)
        self->status = accept_news(self);
}

static void destroy(trm_work *work)
{
    trm_reuse_round *self = (trm_reuse_round *)work;
    trm_reuse_tasks_close(&self->stored);
    trm_use_check_close(&self->check);
    trm_use_world_close(&self->check.world);
    trm_job_uses_close(&self->accepted);
    trm_case_list_close(&self->list);
    TRM_VEC_CLOSE(&self->claims.ids);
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
