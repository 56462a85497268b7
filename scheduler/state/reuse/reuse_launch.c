/* See reuse_launch.h. */
#include "scheduler/state/reuse/reuse_launch.h"

#include "jobs/model/names.h"
#include "jobs/model/warnings/warning_policy.h"
#include "runtime/base/diag.h"
#include "scheduler/state/reuse/adoption.h"
#include "scheduler/state/reuse/known_versions.h"
#include "scheduler/state/reuse/present_version.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_replace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLAUSES_SHOWN_MAX 3u

struct trm_reuse_launch {
    trm_reuse_launch_config of;
    trm_reuse_dir dir;
    trm_reuse_note note;
    trm_task_keys keys;
    trm_known_versions versions;
    trm_reuse_tasks stored;
    uint32_t with_state, misplaced; /* tasks without a result */
};

static const char *plural(uint32_t count)
{
    return count == 1 ? "" : "s";
}

/* ---- Looking up ---- */

static trm_status open_store(trm_reuse_launch *self, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    self->dir = (trm_reuse_dir){.fs = self->of.fs, .path = spec->reuse.dir};
    trm_status status = trm_reuse_dir_open(&self->dir, !spec->reuse.adopts && !spec->reuse.is_partial, err);
    if (status == TRM_ENOSPACE) /* saving will warn */
        return TRM_OK;
    return status == TRM_ELOST ? TRM_EOUTPUT : status;
}

static trm_status read_keys(trm_reuse_launch *self, trm_err *err)
{
    const trm_submission *submission = self->of.submission;
    const trm_plan *plan = &submission->plan;
    trm_record_cutter of = {.spec = self->of.spec,
                            .metadata = &submission->metadata,
                            .plan = plan,
                            .memory_bytes = self->of.memory_bytes};
    if (!trm_task_keys_create(&self->keys, plan->tasks))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the keys of %u tasks", plan->tasks);
    trm_status status = TRM_OK;
    for (; of.source < plan->sources_count && status == TRM_OK; of.source++)
        status = self->of.read_keys(&of, self->keys.at + trm_plan_first_task(plan, of.source), err);
    return status;
}

static trm_status look_up(trm_reuse_launch *self, trm_err *err)
{
    trm_reuse_note *note = &self->note;
    snprintf(note->dir, sizeof note->dir, "%s", self->dir.path);
    note->dir_id = self->dir.id;
    note->version = self->versions.present.id;
    note->job = trm_hash_more((trm_hash){.low = note->version}, self->keys.at,
                              self->keys.count * sizeof *self->keys.at)
                    .low |
                1;
    self->stored = (trm_reuse_tasks){.dir = &self->dir,
                                     .version = note->version,
                                     .job = note->job,
                                     .keys = self->keys.at,
                                     .count = self->keys.count};
    trm_status status = trm_reuse_tasks_scan(&self->stored, NULL, err);
    if (status == TRM_OK)
        status = trm_reuse_tasks_find_states(&self->stored, err);
    for (uint32_t task = 0; status == TRM_OK && task < self->keys.count; task++) {
        const trm_reuse_task *at = &self->stored.at[task];
        self->with_state += at->has_state && !at->file;
        self->misplaced += trm_reuse_task_is_misplaced(at);
    }
    return status;
}

/* ---- Refusing ---- */

typedef struct clauses {
    char text[600];
    unsigned count;
} clauses;

static void add_clause(void *context, const char *clause)
{
    clauses *self = context;
    size_t len = strlen(self->text);
    if (self->count <= CLAUSES_SHOWN_MAX)
        snprintf(self->text + len, sizeof self->text - len, "%s%.190s", len ? ", and " : "",
                 self->count < CLAUSES_SHOWN_MAX ? clause : "more");
    self->count++;
}

static trm_status refuse_version(const trm_reuse_launch *self, trm_err *err)
{
    clauses found = {0};
    trm_known_versions_explain(&self->versions, &self->dir, &self->note.code, add_clause, &found);
    return trm_err_set(err, TRM_EOUTPUT,
                       "the results in '%.200s' are of another version, because %s: if they still hold, run "
                       "this command once with --adopt; otherwise " TRM_REUSE_START_AGAIN,
                       self->dir.path, found.text);
}

static trm_status judge(const trm_reuse_launch *self, trm_err *err)
{
    if (!self->versions.present.has_work && self->versions.other.id)
        return refuse_version(self, err);
    if (self->misplaced)
        return trm_err_set(err, TRM_EOUTPUT,
                           "'%.200s' has the work of %u task%s whose index, count, path or offset has "
                           "changed: if map uses none of these, give the job .by_content = true, and run "
                           "this command once with --adopt; otherwise " TRM_REUSE_START_AGAIN,
                           self->dir.path, self->misplaced, plural(self->misplaced));
    if (self->stored.has_changed_result)
        trm_warn_named(TRM_CHANGED_RESULT_TEXT " [changed-result]");
    return TRM_OK;
}

/* ---- The job's identity ---- */

static bool has_same_store(const trm_reuse_launch *self, const char *state_dir)
{
    trm_reuse_note *then = calloc(1, sizeof *then);
    if (!then)
        return false;
    bool is_same = trm_reuse_note_load(then, self->of.fs, state_dir, NULL) == TRM_OK;
    is_same &= strcmp(then->dir, self->dir.path) == 0 || (then->dir_id && then->dir_id == self->dir.id);
    trm_reuse_note_close(then);
    free(then);
    return is_same;
}

/* The sizes count, so that no job is resumed with inputs that have grown. */
static void identify(const trm_reuse_launch *self)
{
    char old[TRM_FS_PATH_BYTES_MAX];
    trm_submission *submission = self->of.submission;
    const char *state_dir = self->of.spec->state_dir;
    trm_hash hash = {self->note.job, self->dir.id};
    for (uint32_t i = 0; i < submission->plan.files_count; i++)
        hash = trm_hash_number(hash, submission->plan.files[i].bytes);
    submission->identity.params_hash += hash.low;
    submission->may_replace = has_same_store(self, state_dir);
    if (!submission->may_replace)
        submission->may_replace = has_same_store(self, trm_fs_path(old, "%s/" TRM_OLD_NAME, state_dir));
}

trm_status trm_reuse_launch_create(trm_reuse_launch **out, const trm_reuse_launch_config *config,
                                   trm_err *err)
{
    trm_reuse_launch *self = *out = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    self->of = *config;
    trm_status status = open_store(self, err);
    if (status == TRM_OK)
        status = read_keys(self, err);
    if (status == TRM_OK)
        status = trm_present_version_describe(&self->note, &self->dir, config->spec, config->submission, err);
    if (status == TRM_OK)
        status = trm_known_versions_find(&self->versions, &self->dir, &self->note.code, err);
    if (status == TRM_OK)
        status = look_up(self, err);
    if (status != TRM_OK || config->spec->reuse.adopts)
        return status;
    identify(self);
    return judge(self, err);
}

void trm_reuse_launch_destroy(trm_reuse_launch *self)
{
    if (!self)
        return;
    trm_reuse_tasks_close(&self->stored);
    trm_known_versions_close(&self->versions);
    trm_task_keys_close(&self->keys);
    trm_reuse_note_close(&self->note);
    free(self);
}

/* ---- Adopting ---- */

static void say_clause(void *unused, const char *clause)
{
    trm_info("%s", clause);
}

static void say_adopted(const trm_reuse_launch *self, const trm_adopted *taken)
{
    uint32_t tasks = self->keys.count;
    trm_info("adopted the results of %u of %u map task%s; the same command without --adopt computes the "
             "remaining %u",
             taken->results, tasks, plural(tasks), tasks - taken->results - self->stored.found);
    if (taken->states)
        trm_info("adopted %u saved state%s too: the kernel must have kept their layout", taken->states,
                 plural(taken->states));
    if (self->stored.found && !self->misplaced)
        trm_info("%u had results already, and this takes none back: to undo an earlier --adopt, remove the "
                 "output and '%s/" TRM_VERSION_DIR "/" TRM_RESULTS_PREFIX "00000000'*",
                 self->stored.found, self->dir.path, self->note.version);
}

trm_status trm_reuse_launch_adopt(trm_reuse_launch *self, trm_err *err)
{
    const trm_known_version *from = self->misplaced ? &self->versions.present : &self->versions.other;
    trm_adopted taken;
    if (!from->id) {
        trm_info("there is nothing to adopt: '%s' has no work of another version", self->dir.path);
        return TRM_OK;
    }
    if (!self->misplaced && from->code.rows_crc != self->note.code.rows_crc)
        return trm_err_set(
            err, TRM_EOUTPUT,
            "the results in '%.300s' have other rows or totals than the job has now, so they cannot be "
            "adopted: restore .key, .value and .totals, or " TRM_REUSE_START_AGAIN,
            self->dir.path);
    if (!self->misplaced)
        trm_known_versions_explain(&self->versions, &self->dir, &self->note.code, say_clause, NULL);
    trm_status status = trm_known_versions_use(&self->versions, &self->dir, &self->note.code, err);
    if (status == TRM_OK)
        status = trm_adopt(&taken, &self->stored, from->id, err);
    if (status == TRM_OK)
        say_adopted(self, &taken);
    return status;
}

/* ---- Beginning ---- */

trm_status trm_reuse_launch_save(trm_reuse_launch *self, trm_fs *state_fs, uint64_t token, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    trm_err why = {0};
    if (!spec->reuse.is_partial &&
        trm_known_versions_use(&self->versions, &self->dir, &self->note.code, &why) != TRM_OK)
        trm_warn("this launch may store no results for later jobs: %s", why.text);
    self->note.token = token;
    trm_status status = trm_reuse_note_save(&self->note, state_fs, spec->state_dir, err);
    return status == TRM_OK ? trm_task_keys_save(&self->keys, state_fs, spec->state_dir, err) : status;
}

static void say_reused(const trm_reuse_launch *self)
{
    uint32_t tasks = self->keys.count, found = self->stored.found, left = tasks - found;
    char rest[128] = "";
    if (!self->versions.present.has_work) {
        trm_info("'%s' has no results yet: computing %u map task%s", self->dir.path, tasks, plural(tasks));
        return;
    }
    if (left)
        snprintf(rest, sizeof rest, "; %u %s new, changed or unfinished%s", left, left == 1 ? "is" : "are",
                 self->stored.has_damage ? ", or lost in a damaged file" : "");
    trm_info("reusing %u of %u map task%s from '%s'%s", found, tasks, plural(tasks), self->dir.path, rest);
    if (!found && tasks > 1 && !self->with_state)
        trm_info("no record is the same as a stored one, byte for byte: if the list was only saved in "
                 "another form or with another header, restore it");
    if (self->with_state)
        trm_info("%u %s on from a saved state", self->with_state,
                 self->with_state == 1 ? "task goes" : "tasks go");
}

/* After a failure, the master tries again before it publishes. */
static void withdraw_old_result(const trm_reuse_launch *self)
{
    const trm_spec *spec = self->of.spec;
    trm_err why = {0};
    if (!trm_replace_pending(self->of.fs, spec->output_dir))
        return;
    trm_status status = trm_replace_discard(self->of.fs, spec, &why);
    if (status == TRM_OK)
        status =
            trm_replace_make_room(self->of.fs, spec->output_dir, &self->of.submission->metadata, NULL, &why);
    if (status != TRM_OK)
        trm_warn("the result of the earlier job stays for now: %s", why.text);
}

void trm_reuse_launch_begin(const trm_reuse_launch *self)
{
    if (self->of.spec->reuse.is_partial)
        return;
    say_reused(self);
    withdraw_old_result(self);
}
