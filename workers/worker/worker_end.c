/* Shuts a worker down. All steps that may block on a file system run in the background, in this order:
 *
 *     END ─▶ I/O stops, tasks save, idle executors exit
 *         ─▶ release taken-over stores, stop executors, clean scratch ─▶ BYE
 *
 * The order matters: on a network file system an open file prevents the removal of its directory, and a
 * pending write would recreate files in it. */
#include "workers/worker/worker_self.h"

#include "jobs/model/exit_code.h"
#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "workers/input/progress_record.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/scratch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SETTLE_WAIT_MS 2000u    /* for reads and writes in flight */
#define STOP_WAIT_MS 10000u     /* for executors and scratch; the supervisor does the rest */
#define BYE_WAIT_MS 2000u       /* for queue space to send BYE */
#define COMMANDS_GRACE_MS 5200u /* for executors that give their commands five seconds */

struct worker_closing {
    trm_work work;
    trm_fs *fs;
    trm_pool *pool;
    uint64_t grace_ms;
    bool keep, is_marked;
    trm_writer stores; /* other ranks' stores to release; NUL-terminated paths */
    trm_writer rest;   /* partial outputs of stopped executors; likewise */
    char run_store[TRM_STORE_PATH_BYTES];
};

/* ---- In the background --------------------------------------------------------------------------- */

static bool is_no_run(const char *name)
{
    uint32_t task, attempt;
    uint64_t epoch;
    return !trm_run_name_parse(name, 'm', &task, &epoch, &attempt) &&
           !trm_run_name_parse(name, 'c', &task, &epoch, &attempt);
}

/* Only runs are kept for a later launch; everything else in the store is deleted. */
static void close_files(trm_work *work)
{
    worker_closing *self = (worker_closing *)work;
    const char *at = (const char *)self->stores.data;
    for (const char *end = at + self->stores.len; at < end; at += strlen(at) + 1)
        trm_scratch_abandon(at);
    if (!self->pool)
        return;
    bool has_run_pool = trm_pool_runs(self->pool);
    if (self->is_marked && !self->keep)
        trm_pool_keep_scratch(self->pool, false);
    trm_pool_stop(self->pool, self->grace_ms);
    self->pool = NULL;
    at = (const char *)self->rest.data;
    for (const char *end = at + self->rest.len; at < end; at += strlen(at) + 1)
        self->fs->ops->remove(self->fs, at, NULL);
    if (!self->is_marked || !self->keep)
        return;
    trm_fs_remove_some(self->fs, self->run_store, is_no_run, NULL);
    if (has_run_pool)
        trm_pooled_fs_write_out_all(self->run_store);
}

static void destroy(trm_work *work)
{
    worker_closing *self = (worker_closing *)work;
    trm_writer_close(&self->stores);
    trm_writer_close(&self->rest);
    free(self);
}

/* ---- The control loop's side ----------------------------------------------------------------------- */

bool worker_end_create(trm_worker *self)
{
    self->closing = calloc(1, sizeof *self->closing);
    if (!self->closing)
        return false;
    *self->closing = (worker_closing){.work = {.run = close_files, .destroy = destroy}, .fs = self->fs};
    return true;
}

/* Shuts down the data path, detaching work items in flight. */
static void close_data(trm_worker *self)
{
    worker_commands_destroy(self->commands);
    self->commands = NULL;
    worker_parts_close(self);
    worker_files_close(self);
    trm_transfer_queue_close(&self->transfers);
    trm_shuffle_destroy(self->shuffle);
    trm_fetch_server_destroy(self->server);
    trm_adopter_destroy(self->adopter);
    trm_copies_destroy(self->copies);
    self->shuffle = NULL;
    self->server = NULL;
    self->adopter = NULL;
    self->copies = NULL;
}

static void begin_to_end(trm_worker *self, uint64_t now_ns)
{
    worker_closing *closing = self->closing;
    /* If the result is passed on, only a relaunch by the same running command can resume the job. */
    closing->keep =
        self->end.keep_runs && (trm_spec_can_resume(self->spec) || self->end.exit_code == TRM_EXIT_LAUNCH);
    closing->grace_ms = trm_spec_runs_commands(self->spec) ? COMMANDS_GRACE_MS : STOP_GRACE_MS;
    closing->is_marked = self->mark != NULL;
    snprintf(closing->run_store, sizeof closing->run_store, "%s", self->run_store);
    if (!closing->keep) {
        if (self->shuffle)
            trm_shuffle_stores(self->shuffle, &closing->stores);
        trm_adopter_stores(self->adopter, &closing->stores);
        if (!trm_writer_ok(&closing->stores)) /* no memory: later launches sweep them */
            trm_writer_reset(&closing->stores);
    }
    if (self->end.exit_code != TRM_EXIT_DONE && (closing->keep || trm_spec_can_resume(self->spec)))
        self->saves_due_ns = now_ns + TRM_SAVE_STOP_MS * TRM_NS_PER_MS;
    if (self->saves_due_ns)
        worker_printed_write(self, now_ns);
    close_data(self);
    self->end_due_ns = now_ns + SETTLE_WAIT_MS * TRM_NS_PER_MS;
}

static bool waits_for_executors(trm_worker *self, uint64_t now_ns)
{
    bool is_save_due = worker_saves_tick(self, self->saves_due_ns ? TRM_TICK_STOP : 0);
    bool have_exited = worker_exits_are_over(self, now_ns);
    return (is_save_due && now_ns < self->saves_due_ns) || !have_exited;
}

static void end_pool(trm_worker *self, uint64_t now_ns)
{
    trm_begun begun;
    for (uint32_t i = 0; self->pool && i < self->executors; i++)
        if (trm_pool_begun(self->pool, i, now_ns, &begun))
            worker_remove_rest(self, &(trm_order){.task = begun.task, .attempt = begun.attempt});
    trm_order repeat;
    while (order_queue_take(&self->repeats, &repeat))
        worker_remove_rest(self, &repeat);
    self->closing->rest = self->useless;
    trm_writer_init(&self->useless);
    self->closing->pool = self->pool;
    self->pool = NULL;
    trm_background_submit_after(self->background, &self->closing->work, self->mark);
}

bool worker_end_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    bool late = now_ns >= self->end_due_ns;
    *wake_ns = now_ns + TRM_NS_PER_MS;
    switch (self->end_stage) {
    case WORKER_LEAVES:
        begin_to_end(self, now_ns);
        break;
    case WORKER_SETTLES:
        if (waits_for_executors(self, now_ns))
            return false;
        if (!trm_background_is_idle(self->background) && !late)
            return false;
        end_pool(self, now_ns);
        self->end_due_ns = now_ns + STOP_WAIT_MS * TRM_NS_PER_MS;
        break;
    case WORKER_STOPS:
        if (!trm_work_is_done(&self->closing->work) && !late)
            return false;
        self->end_due_ns = now_ns + BYE_WAIT_MS * TRM_NS_PER_MS;
        break;
    case WORKER_SAYS_BYE:
        trm_sender_begin(&self->sender, TRM_WIRE_BYE);
        if (trm_sender_send(&self->sender, self->master) == TRM_AGAIN && !late)
            return false;
        break;
    case WORKER_HAS_ENDED:
        return false;
    }
    self->end_stage++;
    return true;
}

/* Also works without a clean shutdown, but may then block. */
void worker_end_destroy(trm_worker *self)
{
    close_data(self);
    trm_work_detach(self->mark);
    trm_work_detach(self->memory.work);
    trm_work_detach(self->printed.work);
    trm_work_detach(self->closing ? &self->closing->work : NULL);
    trm_background_destroy(self->background, STOP_WAIT_MS);
    trm_pool_stop(self->pool, STOP_GRACE_MS);
}
