#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_work.h"

#include "cli/farm/farm_output.h"
#include "cli/farm/farm_plan.h"
#include "cli/farm/farm_repair.h"
#include "cli/farm/farm_watch.h"
#include "inspect/metrics.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/manifest.h"
#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"

#include <inttypes.h>
#include <poll.h>

#define GOES_ON (-(int)TRM_AGAIN)
#define TASK_COMMANDS 256u
#define TASKS_MAX 32u /* each reads the run's whole log */
#define WAIT_MS_MIN 20
#define WAIT_MS_MAX 2000

static const trm_queue_allocation *collector_of(const trm_queue_table *table)
{
    const trm_queue_allocation *all = TRM_ITEMS(&table->allocations, trm_queue_allocation);
    for (size_t i = 0; i < TRM_ITEMS_COUNT(&table->allocations, trm_queue_allocation); i++)
        if (all[i].profile.collects)
            return &all[i];
    return NULL;
}

/* ---- A launch ---- */

static int run_job(trm_farm *self, uint64_t allocation, bool collects)
{
    const trm_farm_run *run = &self->runs.latest;
    trm_run_line *line = &self->line;
    uint64_t tasks = self->values.commands / TASK_COMMANDS + 1;
    int argc;
    trm_run_line_argv(line, &argc);
    if (self->is_farm) /* its results are all kept, so the farm may replace its own output */
        trm_run_line_put(line, "--overwrite");
    trm_run_line_put(line, "--farm=%" PRIu64, self->values.commands);
    trm_run_line_put(line, "--work-farm=%" PRIu64, run->id);
    trm_run_line_put(line, "--tasks=%" PRIu64, tasks < TASKS_MAX ? tasks : TASKS_MAX);
    trm_run_line_put(line, "--param=rounds=%" PRIu64, run->id);
    /* With the time, a job that another queue has left in this output is never taken for this one. */
    trm_run_line_put(line, "--param=list=%" PRIu64, run->list ^ self->latest.submitted_ms);
    trm_run_line_put(line, "--param=guard=%u", run->guard);
    int code = trm_queue_member_launch(&self->queue.dir, allocation, collects, line, "trireme each",
                                       trm_spec_io_timeout_ms(&self->run.spec));
    trm_run_line_cut(line, argc);
    return code;
}

static int launch(trm_farm *self, uint64_t allocation, bool collects, trm_err *err)
{
    trm_farm_watch watch = {.dir = self->queue.dir, .run = self->latest, .shows_output = self->is_temporary};
    trm_err why = {""};
    trm_queue_checkpoint(&self->queue);
    if (collects)
        trm_farm_repair_prepare(self);
    trm_farm_watch_begin(&watch);
    int code = run_job(self, allocation, collects);
    trm_status status = collects ? trm_farm_output_conclude(self, code, &why) : TRM_OK;
    trm_queue_member_leave(&self->queue, allocation, NULL); /* or the next `trireme each` evicts it */
    int shown = trm_farm_watch_end(&watch, code == TRM_EXIT_INTERRUPTED, err);
    if (shown != TRM_EXIT_DONE)
        return shown;
    if (status != TRM_OK)
        trm_error("%s; run the same command again", why.text);
    if (code != TRM_EXIT_DONE)
        return code;
    if (status != TRM_OK)
        return TRM_EXIT_LAUNCH;
    return collects ? trm_farm_output_report(self) : GOES_ON;
}

/* ---- Beginning a run ---- */

static int say_done(const trm_farm *self)
{
    trm_metrics metrics = {0};
    if (!self->quiet)
        trm_info("done already: %s", self->output);
    trm_metrics_begin(&metrics, self->run.metrics, &self->run.spec);
    trm_metrics_end(&metrics, TRM_EXIT_DONE);
    return TRM_EXIT_DONE;
}

static bool would_empty_result(const trm_farm *self)
{
    trm_each_counts counts;
    if (self->values.commands || !self->has_result)
        return false;
    return !self->is_farm || trm_each_read_counts(&counts, self->output, NULL) != TRM_OK || counts.commands;
}

static int begin_run(trm_farm *self, trm_err *err)
{
    uint64_t allocation;
    if (self->is_farm && self->has_result && !self->runs.latest.id && !self->run.spec.overwrite)
        return trm_farm_output_recognise(self, err);
    if (would_empty_result(self))
        return -(int)trm_err_set(err, TRM_EINPUT,
                                 "the list of values is empty, so the result in '%.600s' is not replaced",
                                 self->output);
    trm_status status = trm_farm_submit(self, &allocation, err);
    if (status == TRM_EOF)
        return say_done(self);
    if (status == TRM_OK)
        status = trm_farm_runs_read(&self->runs, &self->latest, &self->queue, err);
    return status == TRM_OK ? launch(self, allocation, true, err) : -(int)status;
}

/* ---- Joining one ---- */

typedef struct joining {
    uint8_t note[TRM_QUEUE_NOTE_BYTES];
    bool collects;
} joining;

static bool is_still_open(void *context, const trm_queue_table *table)
{
    const joining *self = context;
    return memcmp(self->note, table->note, sizeof self->note) == 0 && self->collects == !collector_of(table);
}

static int join(trm_farm *self, trm_err *err)
{
    joining seen = {.collects = !collector_of(&self->queue.table)};
    trm_queue_entry entry = {0};
    uint64_t allocation = trm_queue_member_join(&entry, seen.collects);
    memcpy(seen.note, self->queue.table.note, sizeof seen.note);
    trm_status status = trm_queue_append(
        &self->queue, &entry, &(trm_queue_append_options){.is_wanted = is_still_open, .context = &seen}, err);
    return status == TRM_OK ? launch(self, allocation, seen.collects, err) : -(int)status;
}

static trm_status check_same_farm(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *other = TRM_ITEMS(&self->queue.table.allocations, trm_queue_allocation);
    trm_status status = trm_farm_hash_list(self, err);
    if (status != TRM_OK)
        return status;
    if (self->runs.latest.list != self->list_hash || self->options.redos || self->options.redoes_changed)
        return trm_err_set(
            err, TRM_ELAUNCH,
            "another `trireme each` is writing to '%.600s' (%s): only the same command with the same "
            "values can join it; if it has died, wait five minutes",
            self->output, other->profile.label);
    if (self->run.spec.overwrite && self->runs.latest.since != self->runs.latest.id)
        trm_warn("this joins a running farm, so --overwrite keeps the results that it has");
    if (!self->quiet)
        trm_info("joining the farm that %s runs", other->profile.label);
    return TRM_OK;
}

/* A suspended collector is silent, but still has the output. */
static trm_status look(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *collector = collector_of(&self->queue.table);
    bool is_held = collector && trm_state_in_use(self->output, trm_fs_posix());
    trm_status status = is_held ? TRM_OK : trm_queue_evict_dead(&self->queue, err);
    return status == TRM_OK ? trm_farm_output_look(self, err) : status;
}

/* The output's lock tells sooner than silence that a collector on another host has died, as before a requeue.
 */
static trm_status evict_lost_collector(trm_farm *self, trm_err *err)
{
    const trm_queue_allocation *collector = collector_of(&self->queue.table);
    trm_file *lock;
    if (!collector || !collector->by.epoch || !self->queue.table.submissions.count)
        return TRM_OK;
    if (trm_queue_life_of(&collector->profile) != TRM_QUEUE_ELSEWHERE ||
        trm_state_dir_hold(&lock, &self->run.spec, trm_fs_posix(), NULL) != TRM_OK)
        return TRM_OK;
    trm_fs_posix()->ops->close(lock);
    trm_status status = trm_queue_evict(&self->queue, collector->by.allocation, trm_clock_wall_ms(), err);
    return status == TRM_EFENCED ? TRM_OK : status;
}

/* Returns when the run `id` has been published, or cannot be. */
static int see_through(trm_farm *self, uint64_t id, trm_err *err)
{
    for (int wait_ms = WAIT_MS_MIN; !trm_stop_is_pending();) {
        if (self->runs.published.id >= id && self->runs.published.list == self->list_hash)
            return trm_farm_output_report(self);
        if (self->runs.latest.id > id && self->runs.latest.list == self->list_hash)
            id = self->runs.latest.id;
        if (self->runs.latest.id != id || self->runs.latest.has_ended)
            return -(int)trm_err_set(err, TRM_EFAILED,
                                     "the farm has ended without replacing '%.600s': see the "
                                     "messages of the `trireme each` that began it",
                                     self->output);
        int code = GOES_ON;
        if (self->latest.has_ended && collector_of(&self->queue.table)) {
            poll(NULL, 0, wait_ms);
            wait_ms += wait_ms < WAIT_MS_MAX ? wait_ms / 4 : 0;
        } else {
            code = join(self, err);
        }
        trm_status status = code == GOES_ON ? look(self, err) : TRM_OK;
        if (code != GOES_ON || status != TRM_OK)
            return status == TRM_OK ? code : -(int)status;
    }
    return TRM_EXIT_INTERRUPTED;
}

int trm_farm_work(trm_farm *self, trm_err *err)
{
    trm_status status = evict_lost_collector(self, err);
    while (status == TRM_OK && (status = look(self, err)) == TRM_OK) {
        /* Those who are still there after a run has ended are about to leave. */
        bool is_running =
            self->queue.table.allocations.len && self->runs.latest.id && !self->runs.latest.has_ended;
        if (is_running)
            break;
        int code = begin_run(self, err);
        if (code != GOES_ON) /* else another was first */
            return code;
    }
    if (status == TRM_OK)
        status = check_same_farm(self, err);
    return status == TRM_OK ? see_through(self, self->runs.latest.id, err) : -(int)status;
}
