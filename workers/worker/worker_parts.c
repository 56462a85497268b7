/* Makes the parts of finished attempts durable, in the background, while their executors run the next tasks.
 * A report says that its parts are prepared, so it is held back until they and their directory are synced.
 *
 *     report ─▶ waiting ─▶ a batch: sync each file, then the directory once ─▶ report, or failure */
#include "workers/worker/worker_self.h"

#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "runtime/os/file_copy.h"

#include <stdlib.h>
#include <string.h>

#define BATCH_MAX 64u /* attempts */

struct worker_parts {
    worker_parts *next;
    trm_order order;
    uint32_t part;
    uint32_t outputs; /* those with a file, as bits */
    uint32_t crc[TRM_OUTPUTS_MAX];
    trm_status status;
    trm_err err;
    size_t len;
    uint8_t report[]; /* encoded */
};

struct worker_sync {
    trm_work work;
    trm_fs *fs;
    uint64_t epoch;
    worker_parts *first;
    char output_dir[]; /* a copy, because a detached batch may outlive the job's description */
};

/* ---- In the background --------------------------------------------------------------------------- */

static trm_status read_back(trm_file *file, const char *path, uint32_t crc, trm_err *err)
{
    trm_fs_source found = {.file = file};
    trm_status status = trm_fs_checksum(&found, err);
    if (status == TRM_OK && found.crc != crc)
        return trm_err_set(err, TRM_EIO, "'%s' differs from what was written to it: check its disk", path);
    return status;
}

/* No process has had the file open since its executor closed it, so under memory pressure Linux may have
 * forgotten that its write-back failed. Only reading it can then tell. */
static trm_status sync_file(trm_fs *fs, const char *path, uint32_t crc, trm_err *err)
{
    trm_file *file;
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_WRITE, &file, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EIO : status; /* in a report, TRM_ELOST is about an input */
    status = fs->ops->sync(file, err);
    if (status == TRM_OK && fs->ops->is_evicted && fs->ops->is_evicted(file))
        status = read_back(file, path, crc, err);
    fs->ops->close(file);
    return status;
}

/* Leaves the path of one of the files in `path`. */
static trm_status sync_files(const worker_sync *self, worker_parts *of, char path[TRM_FS_PATH_BYTES_MAX])
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX && status == TRM_OK; i++) {
        if (!(of->outputs >> i & 1))
            continue;
        if (trm_part_attempt_name(self->output_dir, i, of->part, self->epoch, of->order.attempt, path,
                                  TRM_FS_PATH_BYTES_MAX) != TRM_OK)
            return trm_err_set(&of->err, TRM_EOUTPUT, "the path of the output directory is too long");
        status = sync_file(self->fs, path, of->crc[i], &of->err);
    }
    return status;
}

static void sync_batch(trm_work *work)
{
    worker_sync *self = (worker_sync *)work;
    char path[TRM_FS_PATH_BYTES_MAX] = "";
    trm_err err = {0};
    for (worker_parts *at = self->first; at; at = at->next)
        at->status = sync_files(self, at, path);
    trm_status status = trm_fs_sync_name(self->fs, path, &err); /* all attempts share one directory */
    for (worker_parts *at = self->first; at && status != TRM_OK; at = at->next)
        if (at->status == TRM_OK)
            at->status = trm_err_pass(&at->err, status == TRM_ELOST ? TRM_EIO : status, &err);
}

static void free_parts(worker_parts *first)
{
    while (first) {
        worker_parts *next = first->next;
        free(first);
        first = next;
    }
}

static void destroy_batch(trm_work *work)
{
    free_parts(((worker_sync *)work)->first);
    free(work);
}

/* ---- The control loop's side ----------------------------------------------------------------------- */

static void fail(trm_worker *self, const trm_order *order, trm_status status, const trm_err *why)
{
    worker_remove_rest(self, order);
    worker_fail(self, order, status, why);
}

bool worker_parts_hold(trm_worker *self, const trm_report *report)
{
    const trm_stages *stages = &self->setup.stages;
    uint32_t stage = trm_stages_find(stages, report->task), outputs = 0;
    trm_order order = {.task = report->task, .attempt = report->attempt};
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        outputs |= (uint32_t)(report->output[i].bytes != 0) << i;
    if (report->status != TRM_OK || report->probe || !outputs || stage == stages->count ||
        !trm_stage_leaves_parts(&stages->at[stage]))
        return false;
    trm_writer_reset(&self->report);
    trm_report_encode(report, &self->report);
    worker_parts *made = trm_writer_ok(&self->report) ? malloc(sizeof *made + self->report.len) : NULL;
    if (!made) {
        fail(self, &order, TRM_EPEER, &(trm_err){.text = "no memory to sync its parts"});
        return true;
    }
    *made = (worker_parts){.order = order,
                           .part = trm_stages_part(stages, order.task),
                           .outputs = outputs,
                           .len = self->report.len};
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        made->crc[i] = report->output[i].crc;
    memcpy(made->report, self->report.data, made->len);
    *(self->unsynced ? &self->unsynced_last->next : &self->unsynced) = made;
    self->unsynced_last = made;
    self->unsynced_count++;
    return true;
}

static void end_batch(trm_worker *self, worker_sync *batch)
{
    for (const worker_parts *at = batch->first; at; at = at->next) {
        self->unsynced_count--;
        if (at->status != TRM_OK)
            fail(self, &at->order, at->status, &at->err);
        else if (!trm_unacked_report(&self->unacked, &at->order, at->report, at->len))
            trm_error("no memory for the report of task %u", at->order.task);
    }
    destroy_batch(&batch->work);
}

/* Returns NULL if out of memory; the next step tries again. */
static worker_sync *begin_batch(trm_worker *self)
{
    size_t len = strlen(self->spec->output_dir) + 1;
    worker_sync *made = malloc(sizeof *made + len);
    if (!made)
        return NULL;
    *made = (worker_sync){.work = {.run = sync_batch, .destroy = destroy_batch},
                          .fs = self->fs,
                          .epoch = self->sender.epoch,
                          .first = self->unsynced};
    memcpy(made->output_dir, self->spec->output_dir, len);
    worker_parts *last = made->first;
    for (unsigned count = 1; count < BATCH_MAX && last->next; count++)
        last = last->next;
    self->unsynced = last->next;
    last->next = NULL;
    trm_background_submit(self->background, &made->work);
    return made;
}

bool worker_parts_step(trm_worker *self)
{
    bool any = false;
    for (unsigned i = 0; i < SYNCS_MAX && self->unsynced_count; i++) {
        if (!self->syncs[i] && self->unsynced)
            self->syncs[i] = begin_batch(self);
        if (!self->syncs[i] || !trm_work_is_done(&self->syncs[i]->work))
            continue;
        end_batch(self, self->syncs[i]);
        self->syncs[i] = NULL;
        any = true;
    }
    return any;
}

static void remove_all(trm_worker *self, const worker_parts *first)
{
    for (const worker_parts *at = first; at; at = at->next)
        worker_remove_rest(self, &at->order);
}

void worker_parts_close(trm_worker *self)
{
    for (unsigned i = 0; i < SYNCS_MAX; i++) {
        if (!self->syncs[i])
            continue;
        remove_all(self, self->syncs[i]->first);
        trm_work_detach(&self->syncs[i]->work);
        self->syncs[i] = NULL;
    }
    remove_all(self, self->unsynced);
    free_parts(self->unsynced);
    self->unsynced = NULL;
    self->unsynced_count = 0;
}
