/* See publish.h. */
#include "scheduler/master/ending/publish.h"

#include "runtime/base/array.h"
#include "scheduler/state/kept_names.h"
#include "scheduler/state/part_files.h"
#include "scheduler/state/relied_inputs.h"

#include <stdlib.h>

#define WAIT_MS 50u     /* parts wait this long to share a sync */
#define BATCH_MAX 256u  /* files per sync of the output directory */
#define BATCHES_MAX 4u  /* concurrent batches */
#define ITEMS_MAX 8192u /* parts per batch, including those without a file */

/* A work item's deadline, which restarts whenever the item makes progress. */
typedef struct patience {
    uint64_t until_ns, moved;
} patience;

struct trm_publish {
    const trm_turn *turn;
    trm_proposals *proposals;
    uint32_t *tasks; /* committed, waiting to be published */
    uint32_t at, count, room;
    uint64_t due_ns;
    struct {
        trm_rename_parts *parts; /* NULL: none */
        patience patience;
    } batch[BATCHES_MAX];
    bool waits; /* hold all parts back: see room_step */
    bool has_sure_inputs;
    trm_last_comparison *comparison; /* NULL: not running */
    patience comparison_patience;
    trm_make_room *make_room; /* moves an old result away; NULL: not running */
    patience room_patience;
    trm_write_manifest *manifest; /* being written; NULL: not running */
    patience manifest_patience;
    bool manifest_begun, done;
    trm_kept_names kept_names;
};

/* ---- Creation ---------------------------------------------------------------------------------------- */

trm_status trm_publish_create(trm_publish **out, const trm_turn *turn, trm_proposals *proposals, trm_err *err)
{
    trm_publish *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to put parts into place");
    self->turn = turn;
    self->proposals = proposals;
    self->waits = turn->config->submission->replaces || turn->config->submission->metadata.jobs_count > 1;
    self->waits |= turn->config->spec->warnings.is_strict;
    self->has_sure_inputs = !trm_job_has_inputs_to_compare(turn->config->spec, turn->config->submission);
    *out = self;
    for (uint32_t i = turn->job->parts_begin; i < trm_stages_tasks(&turn->job->stages); i++)
        if (turn->job->task[i].state == TRM_TASK_COMMITTED)
            trm_publish_add(self, i);
    size_t at = 0;
    for (const trm_kept_list *list; (list = trm_table_next_kept(turn->job, &at));)
        trm_publish_check_kept(self, list->task);
    return TRM_OK;
}

void trm_publish_destroy(trm_publish *self)
{
    if (!self)
        return;
    for (unsigned i = 0; i < BATCHES_MAX; i++)
        if (self->batch[i].parts)
            trm_work_detach(&self->batch[i].parts->work);
    if (self->comparison)
        trm_work_detach(&self->comparison->work);
    if (self->make_room)
        trm_work_detach(&self->make_room->work);
    if (self->manifest)
        trm_work_detach(&self->manifest->work);
    trm_kept_names_close(&self->kept_names);
    free(self->tasks);
    free(self);
}

/* ---- Failures ---------------------------------------------------------------------------------------- */

/* If this host's mount or memory may be at fault, lets another rank try. A full file system or a modified
 * part affects all ranks, so the master gives up; rerunning the command later may succeed. */
static void cannot(const trm_publish *self, trm_status status, const trm_err *why)
{
    if (status == TRM_EIO || status == TRM_ELOST)
        trm_turn_end(self->turn, TRM_ENDING_UNABLE, trm_err_is_transient(why) ? TRM_EIO : TRM_EOUTPUT, "%s",
                     why->text);
    else
        trm_turn_end(self->turn, status == TRM_ENOMEM ? TRM_ENDING_UNABLE : TRM_ENDING_GIVE_UP, status, "%s",
                     why->text);
}

static patience begin_to_wait(const trm_publish *self)
{
    return (patience){.until_ns = trm_turn_in(self->turn, trm_spec_io_timeout_ms(self->turn->config->spec))};
}

/* Whether a work item has made no progress for --io-timeout. If so, ends this master. */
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
    trm_turn_end(self->turn, TRM_ENDING_UNABLE, TRM_EIO,
                 "the file system of the output directory does not answer" TRM_IO_TIMEOUT_HINT);
    return true;
}

void trm_publish_add(trm_publish *self, uint32_t task)
{
    if (self->at == self->count)
        self->at = self->count = 0;
    if (!TRM_RESERVE(self->tasks, self->room, self->count + 1)) {
        cannot(self, TRM_ENOMEM, &(trm_err){.text = "no memory to put parts into place"});
        return;
    }
    if (self->at == self->count)
        self->due_ns = trm_turn_in(self->turn, WAIT_MS);
    self->tasks[self->count++] = task;
}

trm_status trm_publish_claim_kept(trm_publish *self, const trm_report *report, trm_err *err)
{
    const trm_kept_list list = {.task = report->task, .len = report->kept_len, .bytes = report->kept};
    return trm_kept_names_add(&self->kept_names, &list, &self->turn->job->stages, err);
}

void trm_publish_check_kept(trm_publish *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    const trm_kept_list *list = trm_table_kept(job, task);
    trm_err why;
    trm_status status = list ? trm_kept_names_add(&self->kept_names, list, &job->stages, &why) : TRM_OK;
    if (status == TRM_ENOMEM)
        cannot(self, status, &why);
    else if (status != TRM_OK)
        trm_turn_end(self->turn, TRM_ENDING_FAIL, status, "%s", why.text);
}

/* ---- Comparing the inputs ---- */

static bool comparison_step(trm_publish *self, uint64_t *wake_ns)
{
    const trm_master_config *config = self->turn->config;
    trm_last_comparison *it = self->comparison;
    if (it && !trm_work_is_done(&it->work))
        return is_stuck(self, &self->comparison_patience, &it->moved, wake_ns);
    if (it) {
        self->has_sure_inputs = it->status == TRM_OK;
        if (it->status == TRM_EINPUT || it->status == TRM_EUSAGE)
            trm_turn_end(self->turn, TRM_ENDING_FAIL, it->status, "%s", it->err.text);
        else if (it->status != TRM_OK)
            cannot(self, it->status, &it->err);
        trm_work_detach(&it->work);
        self->comparison = NULL;
        return true;
    }
    trm_table_stage output = trm_table_output(self->turn->job);
    if (self->has_sure_inputs || !trm_turn_runs(self->turn) || output.committed < output.tasks)
        return false;
    self->comparison = trm_last_comparison_create(
        config->spec, trm_metadata_stores_tasks(&config->submission->metadata), config->fs);
    self->comparison_patience = begin_to_wait(self);
    if (self->comparison)
        trm_background_submit(config->background, &self->comparison->work);
    else
        cannot(self, TRM_ENOMEM, &(trm_err){.text = "no memory to compare the files that tasks have read"});
    return true;
}

/* ---- Moving an old result away ----------------------------------------------------------------------- */

/* With --overwrite, the old result stays until all new parts are committed. A program of several jobs also
 * waits, so that no job leaves output if another fails, and so does --strict. */
static bool room_step(trm_publish *self, uint64_t *wake_ns)
{
    const trm_master_config *config = self->turn->config;
    if (!self->waits)
        return false;
    if (!self->make_room) {
        trm_table_stage output = trm_table_output(self->turn->job);
        if (!trm_turn_runs(self->turn) || output.committed < output.tasks || !self->has_sure_inputs)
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
            cannot(self, TRM_ENOMEM, &(trm_err){.text = "no memory to move the old result"});
        return true;
    }
    if (!trm_work_is_done(&self->make_room->work))
        return is_stuck(self, &self->room_patience, &self->make_room->moved, wake_ns);
    self->waits = self->make_room->status != TRM_OK;
    if (self->waits)
        cannot(self, self->make_room->status, &self->make_room->err);
    trm_work_detach(&self->make_room->work);
    self->make_room = NULL;
    return true;
}

/* ---- Batches ------------------------------------------------------------------------------------- */

/* Whether parts may have been withdrawn, so that their next version replaces them. */
static bool has_changed(const trm_table_job *job)
{
    for (uint32_t i = trm_stages_parts(&job->stages); i < job->stages.count; i++)
        if (job->stage[i].versions.has_changed)
            return true;
    return false;
}

static bool has_batch(const trm_publish *self)
{
    for (unsigned i = 0; i < BATCHES_MAX; i++)
        if (self->batch[i].parts)
            return true;
    return false;
}

static void propose_published(trm_publish *self, const trm_rename_parts *batch)
{
    trm_writer *out = trm_proposals_begin(self->proposals, TRM_COMMAND_PUBLISHED);
    uint32_t previous = 0;
    trm_put_varint(out, self->turn->epoch);
    for (uint32_t i = 0; i < batch->done; i++) {
        uint32_t task = self->turn->job->parts_begin + batch->part[i].task;
        if (self->turn->job->task[task].attempt == batch->part[i].attempt) /* else it was withdrawn */
            trm_task_number_encode(task, &previous, out);
    }
    trm_proposals_end(self->proposals);
}

/* Takes at most BATCH_MAX files for one sync; parts without a file do not count. */
static trm_rename_parts *take_batch(trm_publish *self)
{
    const trm_master_config *config = self->turn->config;
    const trm_table_job *job = self->turn->job;
    uint32_t room = self->count - self->at, files = 0;
    room = room < ITEMS_MAX ? room : ITEMS_MAX;
    trm_rename_parts *batch =
        trm_rename_parts_create(config->fs, config->spec->output_dir, &config->submission->metadata,
                                &job->stages, job->identity.pack, room);
    if (batch)
        batch->replaces = has_changed(job);
    for (; batch && room && files < BATCH_MAX; room--) {
        uint32_t task = self->tasks[self->at++];
        const trm_table_task *known = &job->task[task];
        if (known->state != TRM_TASK_COMMITTED) /* it was withdrawn */
            continue;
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
    if (has_changed(self->turn->job) && has_batch(self)) /* which may have a withdrawn version of a part */
        return false;
    if (waiting >= BATCH_MAX || output.committed == output.tasks || self->turn->life == TRM_LIFE_FLUSH ||
        self->turn->now_ns >= self->due_ns)
        return true;
    trm_wake_at(wake_ns, self->due_ns);
    return false;
}

/* Runs several batches at once, because a rename on a shared file system is mostly latency. */
static bool batches_step(trm_publish *self, uint64_t *wake_ns)
{
    bool any = false;
    for (unsigned i = 0; i < BATCHES_MAX; i++) {
        trm_rename_parts **parts = &self->batch[i].parts;
        if (*parts && trm_work_is_done(&(*parts)->work)) {
            if ((*parts)->done)
                propose_published(self, *parts);
            if ((*parts)->status != TRM_OK)
                cannot(self, (*parts)->status, &(*parts)->err);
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
            cannot(self, TRM_ENOMEM, &(trm_err){.text = "no memory to put parts into place"});
            return true;
        }
        trm_background_submit(self->turn->config->background, &(*parts)->work);
        any = true;
    }
    return any;
}

bool trm_publish_is_idle(const trm_publish *self)
{
    if (has_batch(self))
        return false;
    return (self->at == self->count || self->waits) && !self->comparison && !self->make_room &&
           !self->manifest;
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
        cannot(self, TRM_ENOMEM, &(trm_err){.text = "no memory for the manifest"});
        return;
    }
    if (self->turn->warnings)
        self->manifest->warnings = *self->turn->warnings;
    self->manifest->policy = config->spec->warnings;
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
    if (!self->manifest_begun && !self->has_sure_inputs)
        return false;
    if (!self->manifest_begun && !self->waits && trm_turn_runs(self->turn) && !self->turn->awaits_exits &&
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
        cannot(self, self->manifest->status, &self->manifest->err);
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
    bool any = comparison_step(self, wake_ns);
    any |= room_step(self, wake_ns);
    any |= batches_step(self, wake_ns);
    return manifest_step(self, wake_ns) || any;
}
