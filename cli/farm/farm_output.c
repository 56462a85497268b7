#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_output.h"

#include "cli/farm/upgrade/farm_import.h"
#include "cli/farm/upgrade/farm_log.h"
#include "cli/farm/farm_repair.h"
#include "cli/farm/farm_space.h"
#include "cli/farm/farm_warnings.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/results/manifest.h"
#include "runtime/base/clock.h"
#include "runtime/os/fs_retrying.h"
#include "scheduler/state/saved_identity.h"
#include "scheduler/state/state_dir.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

static trm_status open_queue(trm_farm *self, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = trm_fs_retrying();
    trm_queue_dir dir;
    trm_fs_path(path, "%s/" TRM_FARM_NAME, self->output);
    self->made_output = fs->ops->check_owner(fs, self->output, NULL) == TRM_ELOST;
    trm_status status = self->made_output ? trm_fs_make_dirs(fs, self->output, TRM_FS_SHARED, err) : TRM_OK;
    if (status == TRM_OK)
        status = trm_queue_dir_create(&dir, fs, path, TRM_QUEUE_SPAN, err);
    if (status == TRM_OK)
        return trm_queue_open(&self->queue, &dir, err);
    if (status != TRM_EIO && status != TRM_ELOST)
        return status;
    bool is_passing = trm_err_is_transient(err);
    trm_err_wrap(err, "the output directory '%s' cannot be written", self->output);
    return is_passing ? TRM_EIO : TRM_EOUTPUT;
}

/* --overwrite needs no saved result, so it may give up a queue that a purge has damaged. */
trm_status trm_farm_output_open(trm_farm *self, trm_err *err)
{
    trm_queue *queue = &self->queue;
    trm_status status = open_queue(self, err);
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&self->submissions, &self->latest, queue, err);
    if (status != TRM_EINPUT || !queue->dir.fs || !self->run.spec.overwrite ||
        trm_state_in_use(self->output, trm_fs_posix()))
        return status;
    trm_queue_close(queue);
    trm_queue_dir damaged = queue->dir;
    *queue = (trm_queue){0};
    status = trm_fs_remove_tree(damaged.fs, damaged.path, err);
    return status == TRM_OK ? open_queue(self, err) : status;
}

/* Only a queue that has been read to its end can be known to be unused. */
void trm_farm_output_close(trm_farm *self)
{
    trm_queue *queue = &self->queue;
    bool is_unused = self->has_looked && trm_queue_follow(queue, NULL) == TRM_OK &&
                     trm_farm_submissions_read(&self->submissions, &self->latest, queue, NULL) == TRM_OK &&
                     !self->submissions.latest.id && !queue->table.allocations.count &&
                     !queue->table.succeeded;
    trm_queue_close(queue);
    if (is_unused && trm_fs_remove_tree(queue->dir.fs, queue->dir.path, NULL) == TRM_OK && self->made_output)
        queue->dir.fs->ops->remove(queue->dir.fs, self->output, NULL); /* only if it is empty */
}

/* ---- What it holds ---- */

/* TRM_OK: the output's job is a farm. TRM_EOUTPUT: it is another kind. TRM_ELOST: it has none. A launch that
 * was killed before its job began may have moved the state aside, and the next one restores it
 * (state_replace.h). */
static trm_status find_farm(const trm_farm *self, trm_err *err)
{
    static trm_saved_identity saved;
    static const char *const places[] = {"", ("/" TRM_OLD_NAME ".new"), ("/" TRM_OLD_NAME)};
    char dir[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_ELOST;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && status == TRM_ELOST; i++) {
        trm_fs_path(dir, "%s%s", self->run.spec.state_dir, places[i]);
        status = trm_saved_identity_load(&saved, trm_fs_posix(), dir, err);
    }
    if (status == TRM_OK)
        return strcmp(saved.identity.name, "each") == 0 ? TRM_OK : TRM_EOUTPUT;
    return status == TRM_EIO || status == TRM_EVERSION ? status : TRM_ELOST;
}

/* True if unknown. */
static bool has_result(const trm_farm *self)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, self->output);
    return access(path, F_OK) == 0 || errno != ENOENT ||
           trm_replace_is_switching(trm_fs_posix(), self->output);
}

trm_status trm_farm_output_look(trm_farm *self, trm_err *err)
{
    trm_status status = trm_queue_follow(&self->queue, err);
    if (status == TRM_OK)
        status = trm_farm_submissions_read(&self->submissions, &self->latest, &self->queue, err);
    if (status != TRM_OK || self->is_temporary)
        return status;
    self->has_looked = true;
    self->has_result = has_result(self);
    status = find_farm(self, err);
    self->has_lost_state = status == TRM_ELOST && trm_farm_repair_owns_output(self);
    self->is_farm = self->has_lost_state || (status == TRM_OK && !trm_farm_repair_is_displaced(self));
    return status == TRM_ELOST || status == TRM_EOUTPUT ? TRM_OK : status;
}

static int say_failures(const trm_farm *self, const trm_each_counts *counts)
{
    char halted[96] = "";
    if (counts->skipped)
        snprintf(halted, sizeof halted, ", and --halt has left out %" PRIu64, counts->skipped);
    if (!counts->failed || (self->halt.count && self->halt.on == TRM_HALT_ON_SUCCESS &&
                            counts->commands - counts->failed >= self->halt.count)) {
        if (counts->skipped && !self->quiet)
            trm_info("--halt has left out %" PRIu64 " commands", counts->skipped);
        return TRM_EXIT_DONE;
    }
    if (self->is_temporary)
        trm_error("%" PRIu64 " of %" PRIu64 " commands have failed%s", counts->failed, self->values.commands,
                  halted);
    else
        trm_error("%" PRIu64 " of %" PRIu64 " commands have failed%s: see '%s/failed' for their values and "
                  "'%s/stderr' for their messages. %s",
                  counts->failed, self->values.commands, halted, self->output, self->output,
                  !self->submissions.latest.id
                      ? "Their results were not kept for a retry: use --overwrite to run all again"
                  : self->run.spec.overwrite ? "Run the same command without --overwrite to retry only these"
                                             : "Run the same command to retry only these");
    return TRM_EXIT_FAILED;
}

int trm_farm_output_report(const trm_farm *self)
{
    trm_each_counts counts;
    trm_err err = {0};
    trm_queue_refresh(&self->queue.dir, self->output, NULL); /* another host has written it */
    if (trm_each_read_counts(&counts, self->output, &err) == TRM_OK)
        return say_failures(self, &counts);
    trm_error("%s; run the same command again to see whether commands have failed", err.text);
    return TRM_EXIT_LAUNCH;
}

trm_status trm_farm_output_recognise(trm_farm *self, int *code, trm_err *err)
{
    bool same = false;
    trm_each_counts counts;
    trm_status status = trm_farm_log_matches(&same, self->output, &self->commands, err);
    if (status == TRM_OK && !same)
        status = trm_err_set(err, TRM_EOUTPUT,
                             "the farm in '%.600s' has a different command or different values, and no saved "
                             "results to build on: name another output, or use --overwrite to start again",
                             self->output);
    if (status == TRM_OK && (status = trm_manifest_check(trm_fs_posix(), self->output, err)) == TRM_ELOST)
        status = TRM_EOUTPUT;
    if (status == TRM_OK)
        status = trm_each_read_counts(&counts, self->output, err);
    if (status != TRM_OK)
        return status;
    status = trm_farm_warnings_recall(self, NULL, err);
    if (status == TRM_OK)
        status = trm_farm_warnings_conclude(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->quiet)
        trm_info("done already: %s", self->output);
    *code = say_failures(self, &counts);
    return TRM_OK;
}

/* ---- After the launch ---- */

static bool has_same_note(void *context, const trm_queue_table *table)
{
    return memcmp(context, table->note, sizeof table->note) == 0;
}

static trm_status save_submissions(trm_farm *self, trm_reader remarks, trm_err *err)
{
    uint8_t before[TRM_QUEUE_NOTE_BYTES];
    trm_writer note = {0};
    memcpy(before, self->queue.table.note, sizeof before);
    self->submissions.previous = self->submissions.latest;
    trm_farm_submissions_encode(&self->submissions, &note);
    trm_queue_entry entry = {
        .wall_ms = trm_clock_wall_ms(), .note = trm_queue_bytes(&note), .remarks = remarks};
    trm_queue_append_options options = {.is_wanted = has_same_note, .context = before};
    trm_status status = trm_writer_ok(&note) ? trm_queue_append(&self->queue, &entry, &options, err)
                                             : trm_queue_no_memory(err);
    trm_writer_close(&note);
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_ELAUNCH, "another `trireme each` has taken over '%.600s'", self->output);
    return status;
}

/* Removes what an entry before the published submission has left, unless it still counts. */
static trm_status tidy(void *context, uint64_t number, const trm_queue_entry *entry, trm_err *err)
{
    const trm_farm *self = context;
    const trm_queue_dir *dir = &self->queue.dir;
    trm_queue_path path;
    assert(number != self->submissions.published.id); /* its list is still needed */
    if (entry->request.terms.list)
        trm_queue_list_remove(dir, entry->request.terms.list);
    if (number < self->submissions.published.since)
        trm_farm_import_tidy(dir, entry);
    if (entry->joins && number < self->submissions.published.since)
        trm_fs_remove_tree(dir->fs, trm_queue_name(dir, path, "output/%016" PRIx64, entry->by.allocation),
                           NULL);
    return TRM_OK;
}

static trm_status publish(trm_farm *self, trm_err *err)
{
    assert(!self->is_temporary);
    trm_farm_submission old = self->submissions.published;
    self->submissions.latest.has_ended = true;
    self->submissions.published = self->submissions.latest;
    trm_status status = save_submissions(self, (trm_reader){0}, err);
    uint64_t untidy = old.since == self->submissions.latest.since ? old.id : old.since;
    if (status == TRM_OK)
        trm_queue_entries_read(&self->queue.dir, untidy ? untidy : 1, self->submissions.latest.id - 1, tidy,
                               self, NULL);
    if (status == TRM_OK)
        trm_farm_space_free_replaced(self);
    return status;
}

static trm_status discard(trm_farm *self, trm_err *err)
{
    trm_fs *fs = trm_fs_posix();
    trm_file *lock;
    trm_error("no command has succeeded, so this run is discarded: '%s' still holds the old result",
              self->output);
    trm_status status = trm_state_dir_hold(&lock, &(trm_spec){.output_dir = self->output}, fs, err);
    if (status != TRM_OK)
        return status;
    status = trm_replace_give_up(fs, self->output, self->run.spec.state_dir, err);
    fs->ops->close(lock);
    trm_writer remark = {0};
    trm_queue_result_encode(&(trm_queue_result){.ref = trm_queue_ref_of(self->submissions.latest.id, 0),
                                                .flags = TRM_RESULT_FORGETS},
                            &remark);
    self->submissions.latest =
        self->submissions.previous; /* it may have replaced the output, and died before it noted that */
    if (status == TRM_OK)
        status = trm_writer_ok(&remark) ? save_submissions(self, trm_queue_bytes(&remark), err)
                                        : trm_queue_no_memory(err);
    trm_writer_close(&remark);
    return status;
}

trm_status trm_farm_output_conclude(trm_farm *self, int code, trm_err *err)
{
    trm_farm_submission submission = self->submissions.latest;
    bool was_guarded = code == TRM_EXIT_FAILED && submission.guard;
    if (self->is_temporary || (code != TRM_EXIT_DONE && !was_guarded))
        return TRM_OK;
    trm_status status = trm_farm_output_look(self, err);
    if (status != TRM_OK || self->submissions.latest.id != submission.id)
        return status;
    if (code == TRM_EXIT_DONE)
        return publish(self, err);
    if ((submission.guard & TRM_FARM_GUARD_FAILED) && self->latest.failed == self->values.commands)
        return discard(self, err);
    self->submissions.latest.has_ended = self->latest.stop;
    return self->latest.stop ? save_submissions(self, (trm_reader){0}, err) : TRM_OK;
}
