/* See publish.h. */
#include "scheduler/publish.h"

#include "scheduler/part_files.h"

#include <stdlib.h>

#define WAIT_MS 50u      /* parts wait for others so long, so that they share a sync */
#define SILENT_MS 60000u /* a file system that has not done a batch by then does not answer */
#define BATCH_MAX 256u   /* files for one sync of the output directory … */
#define BATCHES_MAX 4u   /* … and so many times at once */
#define ITEMS_MAX 8192u  /* parts in one batch, with those that have no file */

/* How long a work is waited for: from when something moved in it last. */
typedef struct patience {
    uint64_t until_ns, moved;
} patience;

struct trm_publish {
    const trm_turn *turn;
    trm_proposals *proposals;
    uint32_t *tasks; /* committed, to be put into place */
    uint32_t at, count, room;
    uint64_t due_ns;
    struct {
        trm_rename_parts *parts; /* NULL: none */
        patience patience;
    } batch[BATCHES_MAX];
    bool waits;               /* no part is put into place until all are committed … */
    trm_make_room *make_room; /* … and an old result is moved out of their way; NULL: not */
    patience room_patience;
    trm_write_manifest *manifest; /* on its way; NULL: not */
    patience manifest_patience;
    bool manifest_begun, done;
};

/* ---- Making ------------------------------------------------------------------------------------------ */

trm_status trm_publish_create(trm_publish **out, const trm_turn *turn, trm_proposals *proposals, trm_err *err)
{
    trm_publish *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to put parts into place");
    self->turn = turn;
    self->proposals = proposals;
    self->waits = turn->config->submission->replaces || turn->config->submission->metadata.jobs_count > 1;
    *out = self;
    for (uint32_t i = turn->job->parts_begin; i < trm_stages_tasks(&turn->job->stages); i++)
        if (turn->job->task[i].state == TRM_TASK_COMMITTED)
            trm_publish_add(self, i);
    return TRM_OK;
}

void trm_publish_destroy(trm_publish *self)
{
    if (!self)
        return;
    for (unsigned i = 0; i < BATCHES_MAX; i++)
        if (self->batch[i].parts)
            trm_work_detach(&self->batch[i].parts->work);
    if (self->make_room)
        trm_work_detach(&self->make_room->work);
    if (self->manifest)
        trm_work_detach(&self->manifest->work);
    free(self->tasks);
    free(self);
}

/* ---- What cannot be done ----------------------------------------------------------------------------- */

/* The mount of this host may be at fault, or its memory: another rank may be able to. A file system that is
 * full, and a part that somebody has changed, are the same for all; what is refused now may be taken later,
 * when the same command is given again. */
static void cannot(const trm_publish *self, trm_status status, const char *why)
{
    if (status == TRM_EIO || status == TRM_ELOST || status == TRM_ETIMEOUT)
        trm_turn_end(self->turn, TRM_ENDING_UNABLE, trm_err_is_transient(why) ? TRM_EIO : TRM_EOUTPUT, "%s",
                     why);
    else
        trm_turn_end(self->turn, status == TRM_ENOMEM ? TRM_ENDING_UNABLE : TRM_ENDING_GIVE_UP, status, "%s",
                     why);
}

static patience begin_to_wait(const trm_publish *self)
{
    return (patience){.until_ns = trm_turn_in(self->turn, SILENT_MS)};
}

/* Whether nothing has moved in a work for longer than anybody waits. */
static bool is_stuck(const trm_publish *self, patience *of, const uint64_t *moved, uint64_t *wake_ns)
{
    uint64_t now = __atomic_load_n(moved, __ATOMIC_RELAXED);
    if (now != of->moved)
        *of = begin_to_wait(self);
    of->moved = now;
    if (self->turn->now_ns < of->until_ns) {
        trm_wake_at(wake_ns, of->until_ns);
        return false;
    }
    cannot(self, TRM_ETIMEOUT, "the file system of the output directory does not answer");
    return true;
}

void trm_publish_add(trm_publish *self, uint32_t task)
{
    if (self->at == self->count)
        self->at = self->count = 0;
    if (self->count == self->room) {
        uint32_t room = self->room ? self->room * 2 : 256;
        uint32_t *grown = realloc(self->tasks, room * sizeof *grown);
        if (!grown) {
            cannot(self, TRM_ENOMEM, "no memory to put parts into place");
            return;
        }
        self->tasks = grown;
        self->room = room;
    }
    if (self->at == self->count)
        self->due_ns = trm_turn_in(self->turn, WAIT_MS);
    self->tasks[self->count++] = task;
}

/* ---- Room --------------------------------------------------------------------------------------------- */

/* With --overwrite the old result stays until nothing is missing of the new one. A program of several jobs
 * waits as well, so that it leaves no output of one job if another fails. */
static bool room_step(trm_publish *self, uint64_t *wake_ns)
{
    const trm_master_config *config = self->turn->config;
    if (!self->waits || self->turn->life >= TRM_LIFE_END)
        return false;
    if (!self->make_room) {
        trm_table_stage output = trm_table_output(self->turn->job);
        if (!trm_turn_runs(self->turn) || output.committed < output.tasks)
            return false;
        self->waits = config->submission->replaces;
        if (!self->waits)
            return true;
        self->make_room =
            trm_make_room_create(config->fs, config->spec->output_dir, &config->submission->metadata);
        self->room_patience = begin_to_wait(self);
        if (self->make_room)
            trm_background_submit(config->background, &self->make_room->work);
        else
            cannot(self, TRM_ENOMEM, "no memory to move the old result");
        return true;
    }
    if (!trm_work_is_done(&self->make_room->work))
        return is_stuck(self, &self->room_patience, &self->make_room->moved, wake_ns);
    self->waits = self->make_room->status != TRM_OK;
    if (self->waits)
        cannot(self, self->make_room->status, self->make_room->err.text);
    trm_work_detach(&self->make_room->work);
    self->make_room = NULL;
    return true;
}

/* ---- Batches ------------------------------------------------------------------------------------- */

static void propose_published(trm_publish *self, const trm_rename_parts *batch)
{
    trm_writer *out = trm_proposals_begin(self->proposals, TRM_COMMAND_PUBLISHED);
    uint32_t previous = 0;
    trm_put_varint(out, self->turn->epoch);
    for (uint32_t i = 0; i < batch->done; i++)
        trm_task_number_encode(self->turn->job->parts_begin + batch->part[i].task, &previous, out);
    trm_proposals_end(self->proposals);
}

/* At most so many files for one sync; parts without a file cost nothing. */
static trm_rename_parts *take_batch(trm_publish *self)
{
    const trm_master_config *config = self->turn->config;
    const trm_table_job *job = self->turn->job;
    uint32_t room = self->count - self->at, files = 0;
    room = room < ITEMS_MAX ? room : ITEMS_MAX;
    trm_rename_parts *batch =
        trm_rename_parts_create(config->fs, config->spec->output_dir, &config->submission->metadata,
                                &job->stages, job->identity.pack, room);
    while (batch && batch->count < room && files < BATCH_MAX) {
        uint32_t task = self->tasks[self->at++];
        const trm_table_task *known = &job->task[task];
        trm_committed_part *part = &batch->part[batch->count++];
        *part = (trm_committed_part){.task = task - job->parts_begin,
                                     .epoch = known->epoch,
                                     .attempt = known->attempt,
                                     .empty = known->empty};
        for (uint32_t i = 0; i < job->identity.outputs; i++)
            part->bytes[i] = trm_table_parts(job, task)[i].bytes;
        files += !known->empty;
    }
    return batch;
}

static bool batch_is_due(const trm_publish *self, uint64_t *wake_ns)
{
    trm_table_stage output = trm_table_output(self->turn->job);
    uint32_t waiting = self->count - self->at;
    if (!waiting || self->waits || !(trm_turn_runs(self->turn) || self->turn->interrupted))
        return false;
    if (waiting >= BATCH_MAX || output.committed == output.tasks || self->turn->life == TRM_LIFE_FLUSH ||
        self->turn->now_ns >= self->due_ns)
        return true;
    trm_wake_at(wake_ns, self->due_ns);
    return false;
}

/* Several at a time, since most of what a rename takes on a shared file system is waiting. */
static bool batches_step(trm_publish *self, uint64_t *wake_ns)
{
    bool any = false;
    for (unsigned i = 0; i < BATCHES_MAX; i++) {
        trm_rename_parts **parts = &self->batch[i].parts;
        if (*parts && trm_work_is_done(&(*parts)->work)) {
            if ((*parts)->done)
                propose_published(self, *parts);
            if ((*parts)->status != TRM_OK)
                cannot(self, (*parts)->status, (*parts)->err.text);
            trm_work_detach(&(*parts)->work);
            *parts = NULL;
            any = true;
        } else if (*parts && is_stuck(self, &self->batch[i].patience, &(*parts)->moved, wake_ns)) {
            return true;
        }
        if (*parts || !batch_is_due(self, wake_ns))
            continue;
        *parts = take_batch(self);
        self->batch[i].patience = begin_to_wait(self);
        if (!*parts) {
            cannot(self, TRM_ENOMEM, "no memory to put parts into place");
            return true;
        }
        trm_background_submit(self->turn->config->background, &(*parts)->work);
        any = true;
    }
    return any;
}

bool trm_publish_is_idle(const trm_publish *self)
{
    for (unsigned i = 0; i < BATCHES_MAX; i++)
        if (self->batch[i].parts)
            return false;
    return (self->at == self->count || self->waits) && !self->make_room && !self->manifest;
}

/* ---- The manifest --------------------------------------------------------------------------------- */

static void begin_manifest(trm_publish *self, bool restore)
{
    const trm_master_config *config = self->turn->config;
    self->manifest_begun = true;
    self->manifest_patience = begin_to_wait(self);
    self->manifest = trm_write_manifest_create(config->fs, config->spec->output_dir, self->turn->job,
                                               &config->submission->metadata);
    if (!self->manifest) {
        cannot(self, TRM_ENOMEM, "no memory for the manifest");
        return;
    }
    self->manifest->restore = restore;
    self->manifest->check = restore || self->turn->epoch > 1; /* this is not the first launch */
    trm_background_submit(config->background, &self->manifest->work);
}

void trm_publish_restore(trm_publish *self)
{
    begin_manifest(self, true);
}

static bool manifest_step(trm_publish *self, uint64_t *wake_ns)
{
    trm_table_stage output = trm_table_output(self->turn->job);
    if (!self->manifest_begun && !self->waits && trm_turn_runs(self->turn) &&
        output.published == output.tasks) {
        begin_manifest(self, false);
        return true;
    }
    if (!self->manifest)
        return false;
    if (!trm_work_is_done(&self->manifest->work))
        return is_stuck(self, &self->manifest_patience, &self->manifest->moved, wake_ns);
    self->done = self->manifest->status == TRM_OK;
    if (!self->done)
        cannot(self, self->manifest->status, self->manifest->err.text);
    trm_work_detach(&self->manifest->work);
    self->manifest = NULL;
    return true;
}

bool trm_publish_writes_manifest(const trm_publish *self)
{
    return self->manifest != NULL;
}

bool trm_publish_is_done(const trm_publish *self)
{
    return self->done;
}

bool trm_publish_step(trm_publish *self, uint64_t *wake_ns)
{
    bool any = room_step(self, wake_ns);
    any |= batches_step(self, wake_ns);
    return (self->turn->life < TRM_LIFE_END && manifest_step(self, wake_ns)) || any;
}
