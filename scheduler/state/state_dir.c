/* See state_dir.h. */
#include "scheduler/state/state_dir.h"

#include "jobs/farm/farm_submissions.h"
#include "jobs/model/identity/launch_mark.h"
#include "jobs/model/options/job_rules.h"
#include "jobs/model/results/manifest.h"
#include "jobs/plan/result_doubts.h"
#include "jobs/model/warnings/warnings_json.h"
#include "jobs/model/names.h"
#include "jobs/reuse/reuse_dir.h"
#include "runtime/base/diag.h"
#include "scheduler/state/epochs.h"
#include "scheduler/state/kept_check.h"
#include "scheduler/state/launch_claims.h"
#include "scheduler/state/lock_holder.h"
#include "scheduler/state/named_files.h"
#include "scheduler/state/relied_inputs.h"
#include "scheduler/state/reuse/known_versions.h"
#include "scheduler/state/saved_job.h"
#include "scheduler/state/saved_libraries.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"
#include "scheduler/state/takeover.h"

#include <assert.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define LOOKS_MAX 3u /* rechecks after an old result's state is restored */

/* ---- Names ---------------------------------------------------------------------------------- */

static trm_status private_path(const trm_state_dir *self, char out[PATH_BYTES], trm_err *err)
{
    trm_fs_path(out, "%s/" TRM_STATE_DIR_NAME, self->spec->output_dir);
    return trm_fs_check_path(out, TRM_EOUTPUT, err);
}

/* Different paths may name the same directory. Paths that do not exist are compared as strings. */
static bool is_same_place(const trm_state_dir *self, const char *a, const char *b)
{
    bool same = false;
    return strcmp(a, b) == 0 || (self->fs->ops->same(self->fs, a, b, &same, NULL) == TRM_OK && same);
}

/* Maps file system errors to TRM_EOUTPUT, except for transient errors and a full disk. */
static trm_status blame_output(trm_status status, const trm_err *err)
{
    if (status == TRM_EIO && err && trm_err_is_transient(err))
        return status;
    return status == TRM_EIO || status == TRM_ELOST || status == TRM_ELIMIT ? TRM_EOUTPUT : status;
}

/* ---- The identity --------------------------------------------------------------------------- */

/* The job identity saved in the state directory. */
typedef struct saved_job {
    trm_status status; /* TRM_OK; TRM_ELOST: nothing is saved; else it cannot be read */
    trm_err why;
    trm_saved_identity file;
} saved_job;

static void read_identity(const trm_state_dir *self, const char *dir, saved_job *out)
{
    out->status = trm_saved_identity_load(&out->file, self->fs, dir, &out->why);
}

static trm_status save_identity(trm_state_dir *self, trm_saved_identity *saved, trm_err *err)
{
    char path[PATH_BYTES];
    trm_writer out;
    snprintf(saved->settings, sizeof saved->settings, "%s", self->spec->settings ? self->spec->settings : "");
    trm_writer_init(&out);
    trm_saved_identity_encode(saved, &out);
    trm_fs_path(path, "%s/" TRM_IDENTITY_NAME, self->spec->state_dir);
    trm_status status = trm_fs_save(self->fs, path, &out, 0, err);
    trm_writer_close(&out);
    return status;
}

/* ---- Making directories ----------------------------------------------------------------------- */

/* Durably creates `path` and its parents, and records the topmost new directory in first_made. */
static trm_status make_dirs_noted(trm_state_dir *self, const char *path, trm_err *err)
{
    char part[PATH_BYTES];
    size_t len = strlen(path);
    trm_status status = TRM_OK;
    if (len >= sizeof part)
        return trm_err_set(err, TRM_EOUTPUT, "the path is too long: %.200s…", path);
    for (size_t at = 1; at <= len && status == TRM_OK; at++) {
        if ((path[at] != '/' && path[at] != '\0') || path[at - 1] == '/')
            continue;
        memcpy(part, path, at);
        part[at] = '\0';
        status = trm_fs_make_dir(self->fs, part, TRM_FS_SHARED, err);
        if (status == TRM_AGAIN) {
            status = TRM_OK;
        } else if (status == TRM_OK && !self->first_made[0]) {
            memcpy(self->first_made, part, at + 1);
        }
    }
    return status;
}

/* Creates one private directory; the caller syncs its parent. *made: it did not exist before. */
static trm_status make_one(trm_state_dir *self, const char *path, bool *made, trm_err *err)
{
    *made = self->fs->ops->make_dir(self->fs, path, 0, NULL) == TRM_OK;
    if (*made)
        return TRM_OK;
    trm_status status = trm_fs_make_own_dir(self->fs, path, err);
    *made = status == TRM_OK;
    return status == TRM_AGAIN ? TRM_OK : status;
}

typedef struct listing {
    uint64_t names; /* entries other than .trireme */
    bool private_dir, success;
    bool job;         /* the directory holds or held a job */
    bool other_state; /* that job has work in another state directory than the command's */
    bool pending;     /* the entries are an old result that a job is going to replace */
    char other[128];  /* an entry that no job created; "": none */
} listing;

static trm_status note_name(const char *name, void *context)
{
    listing *self = context;
    bool success = strcmp(name, TRM_SUCCESS_NAME) == 0;
    if (strcmp(name, TRM_STATE_DIR_NAME) == 0) {
        self->private_dir = true;
        return TRM_OK;
    }
    if (strcmp(name, TRM_FARM_NAME) == 0) /* `trireme each` has made it for this job */
        return TRM_OK;
    self->names++;
    self->success |= success;
    if (!success && !trm_is_part_name(name, NULL) && strcmp(name, TRM_SUCCESS_NAME ".new") != 0 &&
        !self->other[0])
        snprintf(self->other, sizeof self->other, "%s", name);
    return TRM_OK;
}

/* Creates the output directory if it is missing. Refuses a symbolic link. */
static trm_status take_output(trm_state_dir *self, trm_err *err)
{
    const char *dir = self->spec->output_dir;
    trm_fs *fs = self->fs;
    trm_status status = fs->ops->list(fs, dir, note_name, &(listing){0}, err);
    if (status != TRM_ELOST)
        return status;
    status = fs->ops->make_dir(fs, dir, TRM_FS_SHARED, err); /* sync_names makes it durable */
    if (status == TRM_AGAIN)
        return trm_err_set(err, TRM_EOUTPUT,
                           "the output directory '%s' is a symbolic link: specify its target instead", dir);
    if (status == TRM_ELOST)
        status = make_dirs_noted(self, dir, err);
    else if (status == TRM_OK)
        snprintf(self->first_made, sizeof self->first_made, "%s", dir);
    if (status != TRM_OK)
        trm_err_wrap(err, "the output directory '%s' cannot be created", dir);
    return status;
}

/* Whether the state directory is inside the output directory, where it would be replaced as part of the
 * result. */
static bool lies_in_output(const trm_state_dir *self)
{
    const char *dir = self->spec->output_dir, *state = self->spec->state_dir;
    char parent[PATH_BYTES]; /* the state directory itself may not exist yet */
    size_t len = strlen(dir);
    snprintf(parent, sizeof parent, "%s", state);
    return (strncmp(state, dir, len) == 0 && (state[len] == '/' || !state[len])) ||
           trm_fs_lies_in(self->fs, state, dir) || trm_fs_lies_in(self->fs, dirname(parent), dir);
}

/* A job with the same maps may differ in a corrected reduce. */
static bool holds_other_job(trm_state_dir *self, const trm_submission *submission, saved_job *saved)
{
    read_identity(self, self->spec->state_dir, saved);
    if (saved->status != TRM_OK)
        return false;
    if (saved->file.maps_hash && saved->file.maps_hash == submission->metadata.maps_hash)
        saved->file.params_hash = submission->identity.params_hash;
    const trm_saved_job job = {&saved->file, self->spec->state_dir, self->fs, false};
    trm_status verdict = trm_saved_job_judge(&job, self->spec, submission, &(trm_err){0});
    return verdict == TRM_EOUTPUT || verdict == TRM_EREFUSED;
}

/* A command that will be refused must not end a launch that is only suspended. */
static trm_status take_over(trm_state_dir *self, const trm_submission *submission, saved_job *saved,
                            trm_err *err)
{
    bool replaces = self->spec->overwrite || submission->may_replace;
    if (replaces || self->spec->farm || !holds_other_job(self, submission, saved))
        return trm_takeover_output(self->spec, self->fs, err);
    return trm_err_set(err, TRM_EFENCED,
                       "another launch is writing to the output directory '%s', for another job: name "
                       "another output or, if its host has died, %s",
                       self->spec->output_dir,
                       trm_spec_names_store(self->spec) ? "remove it" : "give --overwrite");
}

/* Locks the output directory against other launches. */
static trm_status take_lock(trm_state_dir *self, const trm_submission *submission, saved_job *saved,
                            trm_err *err)
{
    char dir[PATH_BYTES], path[PATH_BYTES];
    trm_status status = private_path(self, dir, err);
    if (status == TRM_OK)
        status = make_one(self, dir, &self->made_private, err);
    trm_fs_path(path, "%s/" TRM_LOCK_NAME, dir);
    if (status == TRM_OK && !self->made_private && trm_state_in_use(self->spec->output_dir, self->fs))
        status = take_over(self, submission, saved, err);
    if (status == TRM_EFENCED)
        return status;
    if (status == TRM_OK)
        status = self->fs->ops->open(self->fs, path, TRM_FS_WRITE | TRM_FS_CREATE, &self->lock, err);
    if (status != TRM_OK) {
        trm_err_wrap(err, "the output directory '%s' cannot be written", self->spec->output_dir);
        return status;
    }
    status = self->fs->ops->lock(self->lock, err);
    if (status == TRM_AGAIN)
        status = trm_err_set(err, TRM_EFENCED, "another launch is writing to the output directory '%s'",
                             self->spec->output_dir);
    if (status == TRM_OK)
        status = trm_lock_holder_enter(self->lock, self->spec, &self->claim, err);
    if (status == TRM_EFENCED) {
        self->made_private = false; /* the other launch owns it now */
        self->first_made[0] = '\0';
        return status;
    }
    self->holds = status == TRM_OK;
    if (self->holds && trm_fs_posix_lacks_locks())
        trm_warn(
            "%s: this file system has no locks; two launches at the same time would not notice each other",
            path);
    if (status == TRM_OK)
        status = trm_takeovers_count(&self->takeovers, self->spec, self->fs, err);
    if (status == TRM_OK)
        trm_takeovers_heed(self->spec, self->takeovers, self->fs);
    self->elsewhere = !is_same_place(self, dir, self->spec->state_dir);
    if (status == TRM_OK && self->elsewhere && lies_in_output(self))
        return trm_err_set(err, TRM_EOUTPUT,
                           "the state directory '%.400s' is inside the output directory: name another",
                           self->spec->state_dir);
    return status;
}

/* ---- Deciding ------------------------------------------------------------------------------------ */

/* Reads the path of the output's external state directory; "" if the state is inside the output directory. */
static trm_status read_elsewhere(trm_state_dir *self, const char *private_dir, char out[PATH_BYTES],
                                 trm_err *err)
{
    char path[PATH_BYTES];
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_fs_path(path, "%s/" TRM_ELSEWHERE_NAME, private_dir);
    trm_status status = trm_fs_read_whole(self->fs, path, PATH_BYTES - 1, &bytes, &len, err);
    out[0] = '\0';
    if (status == TRM_OK) {
        len = strnlen((const char *)bytes, len);
        memcpy(out, bytes, len);
        out[len] = '\0';
    }
    free(bytes);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* Compares with what is saved in `dir`; TRM_OK: it is the same job. */
static trm_status compare(const trm_state_dir *self, const char *dir, const saved_job *saved,
                          const trm_submission *submission, bool done, trm_err *err)
{
    if (self->elsewhere && !is_same_place(self, saved->file.output_dir, self->spec->output_dir))
        return trm_err_set(err, TRM_EOUTPUT, "the state directory '%.400s' belongs to the output '%.400s'",
                           self->spec->state_dir, saved->file.output_dir);
    const trm_saved_job job = {&saved->file, dir, self->fs, done};
    trm_status status = trm_saved_job_judge(&job, self->spec, submission, err);
    bool is_replaced = done && self->spec->overwrite && !self->spec->result;
    if (status != TRM_OK || is_replaced)
        return status;
    if (submission->cannot_resume)
        return trm_err_set(err, TRM_EOUTPUT, "its stored results do not hold");
    status = trm_relied_inputs_compare(self->spec, submission, dir, self->fs, err);
    if (status == TRM_OK && self->spec->has_commands)
        status = trm_named_files_compare(self->spec, dir, self->fs,
                                         done || !trm_state_has_no_reduce_done(dir, self->fs), err);
    return status;
}

static trm_status refuse_as_it_is(const trm_state_dir *self, const listing *found, trm_err *err)
{
    return trm_err_set(err, TRM_EOUTPUT, "the output directory '%s' is not empty%s%s%s%s%s",
                       self->spec->output_dir, found->other[0] ? " ('" : "", found->other,
                       found->other[0] ? "' is in it)" : "",
                       found->job ? ": choose another, or "
                                  : ", and there is no job in it: remove it yourself, or name another output",
                       found->job ? trm_spec_discard_remedy(self->spec) : "");
}

/* Another user's result is never replaced. */
static trm_status check_result(const trm_state_dir *self, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs_path(path, "%s/" TRM_SUCCESS_NAME, self->spec->output_dir);
    return self->fs->ops->check_owner(self->fs, path, err);
}

static trm_status refuse_outdated(const trm_state_dir *self, bool is_done, trm_err *err)
{
    const trm_err why = *err;
    return trm_err_set(err, TRM_EOUTPUT,
                       "an earlier release began the job in '%.300s', and %.300s: %s, or %s to start again",
                       self->spec->output_dir, why.text,
                       is_done ? "read its result as it is"
                               : "finish it with the release, options and variables that last ran it",
                       trm_spec_discard_remedy(self->spec));
}

static trm_status refuse(trm_state_dir *self, const saved_job *saved, trm_status status, trm_err *err)
{
    const char *dir = self->spec->output_dir;
    trm_err why = saved->status != TRM_OK ? saved->why : *err;
    char remedy[64];
    snprintf(remedy, sizeof remedy, "; %s to start again", trm_spec_discard_remedy(self->spec));
    if (status != TRM_EOUTPUT) {
        trm_err_set(err, status, "the state of the job in '%.300s' cannot be read: %.640s%s", dir, why.text,
                    status == TRM_ECORRUPT ? remedy : "");
        err->number = why.number;
        return status;
    }
    return trm_err_set(err, status, "the output directory '%.300s' belongs to another job: %.600s%s", dir,
                       why.text, remedy);
}

static bool is_of_this(const trm_state_dir *self, const saved_job *saved)
{
    return saved->status == TRM_OK && is_same_place(self, saved->file.output_dir, self->spec->output_dir);
}

/* An external state directory must be missing, be empty, or belong to this output. */
static trm_status check_state_elsewhere(trm_state_dir *self, const saved_job *saved, trm_err *err)
{
    listing found = {0};
    if (is_of_this(self, saved))
        return TRM_OK;
    if (saved->status == TRM_OK)
        return trm_err_set(err, TRM_EOUTPUT, "the state directory '%.400s' belongs to the output '%.400s'",
                           self->spec->state_dir, saved->file.output_dir);
    trm_status status = self->fs->ops->list(self->fs, self->spec->state_dir, note_name, &found, err);
    if (status == TRM_OK && (found.names || found.private_dir))
        return trm_err_set(err, TRM_EOUTPUT, "the state directory '%s' is not empty", self->spec->state_dir);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* Whether this launch has just made the directory, and it holds nothing but the lock. */
static bool is_untouched(const trm_state_dir *self, const char *private_dir)
{
    listing found = {0};
    return self->made_private &&
           self->fs->ops->list(self->fs, private_dir, note_name, &found, NULL) == TRM_OK && found.names == 1;
}

/* The old result stays until the new one is complete. */
static trm_status put_aside(trm_state_dir *self, const saved_job *saved, const listing *found,
                            bool with_state, trm_err *err)
{
    char private_dir[PATH_BYTES];
    trm_status status = private_path(self, private_dir, err);
    bool has_job = found->private_dir && saved->status != TRM_ELOST &&
                   !trm_state_has_nothing_done(self->spec->state_dir, self->fs);
    if (status == TRM_OK && with_state)
        status = trm_replace_discard(self->fs, self->spec, err);
    if (status != TRM_OK)
        return status;
    self->replaces = found->names || has_job || found->other_state || found->pending;
    if (self->replaces)
        return trm_replace_begin(self->fs, self->spec, with_state, err);
    if (with_state)
        status = trm_state_clear(self->fs, self->spec->state_dir, err);
    return status == TRM_OK && !is_untouched(self, private_dir) ? trm_state_clear(self->fs, private_dir, err)
                                                                : status;
}

static bool uses_default_store(const trm_spec *spec, const trm_submission *submission)
{
    return spec->reuse.is_default && trm_metadata_stores_tasks(&submission->metadata);
}

/* A state that has nothing done may stand beside weeks of stored results. */
static trm_status spare_default_store(const trm_state_dir *self, const trm_submission *submission,
                                      trm_err *err)
{
    char path[PATH_BYTES];
    if (self->made_private || self->spec->overwrite || uses_default_store(self->spec, submission))
        return TRM_OK;
    const trm_reuse_dir dir = {
        .fs = self->fs, .path = trm_fs_path(path, "%s/" TRM_DEFAULT_STORE_PATH, self->spec->output_dir)};
    trm_known_versions found = {.spec = self->spec};
    trm_status status = trm_known_versions_find(&found, &dir, &(trm_code_version){0}, err);
    trm_known_versions_close(&found);
    if (status != TRM_OK || !found.other.id)
        return status;
    return trm_err_set(err, TRM_EOUTPUT,
                       "'%.400s' has stored results of cases, which this job would discard: run it as "
                       "before, or %s to start again",
                       self->spec->output_dir, trm_spec_discard_remedy(self->spec));
}

/* Runs every check before changing anything. `own`: the output points to the external state directory, whose
 * identity is damaged, or missing because a launch died before saving it. */
static trm_status begin_anew(trm_state_dir *self, const saved_job *saved, const listing *found,
                             const char *lies, bool own, trm_err *err)
{
    trm_status status = TRM_OK;
    if (found->names && !found->job)
        return refuse_as_it_is(self, found, err);
    if (found->names)
        status = trm_state_may_clear(self->fs, self->spec->output_dir, err);
    if (status == TRM_OK)
        status = trm_takeover_logs(self->spec, lies, &self->takeovers, self->fs, err);
    if (status == TRM_OK && self->elsewhere)
        status = trm_epochs_check_idle(self->fs, self->spec->state_dir, err);
    if (status == TRM_EFENCED)
        trm_err_wrap(err, "another launch is writing to the output directory '%s'", self->spec->output_dir);
    if (status == TRM_OK && self->elsewhere && !own)
        status = check_state_elsewhere(self, saved, err);
    bool with_state = self->elsewhere && (own || is_of_this(self, saved));
    if (status == TRM_OK && found->success)
        status = check_result(self, err);
    if (status == TRM_OK)
        status = put_aside(self, saved, found, with_state, err);
    if (status == TRM_OK)
        self->found = TRM_STATE_FRESH;
    return status;
}

/* If the command matches the old result that an unfinished job was going to replace, the user no longer wants
 * that job: discards it and returns true. */
static bool return_to_old(trm_state_dir *self, const char *lies, const trm_submission *submission,
                          trm_err *err)
{
    char old[PATH_BYTES];
    trm_err why = {0};
    if (!trm_replace_pending(self->fs, self->spec->output_dir))
        return false;
    trm_fs_path(old, "%s/" TRM_OLD_NAME, self->spec->state_dir);
    saved_job *saved = calloc(1, sizeof *saved);
    if (!saved)
        return false;
    read_identity(self, old, saved);
    bool same = saved->status == TRM_OK && compare(self, old, saved, submission, true, &why) == TRM_OK;
    free(saved);
    if (!same || trm_epochs_check_idle(self->fs, lies, &why) != TRM_OK ||
        trm_replace_give_up(self->fs, self->spec->output_dir, lies, &why) != TRM_OK)
        return false;
    trm_info("discarding the unfinished job that would have replaced this result");
    return true;
}

/* True if unknown. */
static bool has_work(trm_fs *fs, const char *state_dir)
{
    char path[PATH_BYTES];
    trm_fs_path(path, "%s/" TRM_IDENTITY_NAME, state_dir);
    return fs->ops->check_owner(fs, path, NULL) != TRM_ELOST && !trm_state_has_nothing_done(state_dir, fs);
}

/* If the command differs from the unfinished job only in a reduce that has not yet succeeded once, makes it
 * the job's command, so that the finished maps are kept. */
static trm_status correct_reduce(trm_state_dir *self, saved_job *saved, const trm_submission *submission,
                                 trm_err *err)
{
    uint64_t before = saved->file.params_hash;
    if (trm_metadata_stores_tasks(
            &submission->metadata)) /* the store keeps them, and the hash covers the records */
        return TRM_OK;
    if (!saved->file.maps_hash || saved->file.maps_hash != submission->metadata.maps_hash ||
        before == submission->identity.params_hash ||
        !trm_state_has_no_reduce_done(self->spec->state_dir, self->fs))
        return TRM_OK;
    saved->file.params_hash = submission->identity.params_hash;
    if (compare(self, self->spec->state_dir, saved, submission, false, &(trm_err){0}) != TRM_OK ||
        trm_epochs_check_idle(self->fs, self->spec->state_dir, &(trm_err){0}) != TRM_OK) {
        saved->file.params_hash = before;
        return TRM_OK;
    }
    trm_info("the reduce has changed; keeping the finished maps");
    return save_identity(self, &saved->file, err);
}

/* The same command must resume a job, so --overwrite spares an unfinished one that began with it. */
static bool is_to_be_replaced(const trm_state_dir *self, const saved_job *saved, bool is_done)
{
    if (!self->spec->overwrite)
        return false;
    if (is_done)
        return !self->spec->result; /* a single file has yet to be delivered, which may need the option */
    return saved->file.rules & TRM_RULE_BEGUN_PLAINLY;
}

/* Implements the table in state_dir.h. TRM_AGAIN: an old result's state was restored; call again. */
static trm_status decide(trm_state_dir *self, trm_submission *submission, listing *found, saved_job *saved,
                         trm_err *err)
{
    char private_dir[PATH_BYTES], elsewhere[PATH_BYTES];
    trm_status status = private_path(self, private_dir, err);
    if (status == TRM_OK)
        status = read_elsewhere(self, private_dir, elsewhere, err);
    if (status != TRM_OK)
        return status;
    bool overwrite = self->spec->overwrite;
    const char *lies = elsewhere[0] ? elsewhere : private_dir;
    bool here = is_same_place(self, lies, self->spec->state_dir);
    if (self->elsewhere) /* before trusting or removing anything in it */
        status = self->fs->ops->check_own(self->fs, self->spec->state_dir, err);
    if (status != TRM_OK && status != TRM_ELOST) {
        trm_err_wrap(err, "the state directory cannot be used");
        return status;
    }
    bool exists = status == TRM_OK;
    read_identity(self, self->spec->state_dir, saved);
    if (saved->status == TRM_EIO || saved->status == TRM_ENOSPACE || saved->status == TRM_ENOMEM)
        return refuse(self, saved, saved->status, err); /* it may be readable later */
    if (saved->status == TRM_EVERSION) /* only the newer release knows how to replace it safely */
        return refuse(self, saved, saved->status, err);
    /* An old/ in a directory of the user's, or in the state of another output, must stay as it is. */
    bool paired = saved->status == TRM_OK ? is_of_this(self, saved) : here, back = false;
    status = trm_replace_recover(self->fs, self->spec->output_dir, lies,
                                 paired ? self->spec->state_dir : private_dir, &back, err);
    if (status == TRM_OK)
        status = trm_replace_find_pending(self->fs, self->spec->output_dir, &found->pending, err);
    if (status != TRM_OK || back)
        return status == TRM_OK ? TRM_AGAIN : status;
    bool success = found->success && !found->pending;
    found->other_state = found->private_dir && !here && has_work(self->fs, lies);
    found->job = elsewhere[0] || trm_state_shows_job(self->spec->output_dir, self->fs);
    if (((found->names && found->private_dir && found->job && !here) || found->other_state) && !overwrite)
        return trm_err_set(
            err, TRM_EOUTPUT,
            "the state of the job in '%.400s' is in '%.400s': specify that directory with --state",
            self->spec->output_dir, lies);
    bool begun = saved->status != TRM_ELOST && found->private_dir;
    if (begun && here && saved->status == TRM_OK && (!found->names || found->pending) &&
        (status = correct_reduce(self, saved, submission, err)) != TRM_OK)
        return status;
    if (begun && here) {
        status = saved->status == TRM_OK
                     ? compare(self, self->spec->state_dir, saved, submission, success, err)
                     : saved->status;
        if (status == TRM_ENOMEM)
            return status;
        if (status == TRM_EIO || status == TRM_EVERSION) /* it may be readable later, so replace nothing */
            return refuse(self, saved, status, err);
        bool keeps = status == TRM_OK && !is_to_be_replaced(self, saved, success);
        if (keeps) {
            const trm_saved_job job = {&saved->file, self->spec->state_dir, self->fs, success};
            self->found = success ? TRM_STATE_DONE : TRM_STATE_RESUME;
            return trm_saved_job_continue(&job, self->spec, submission, err);
        }
        if (status == TRM_EREFUSED && !overwrite)
            return refuse_outdated(self, success, err);
        bool replaces = overwrite || submission->may_replace ||
                        (status == TRM_EOUTPUT && !found->names &&
                         trm_state_has_nothing_done(self->spec->state_dir, self->fs));
        if (status != TRM_OK && !replaces)
            return return_to_old(self, lies, submission, err) ? TRM_AGAIN : refuse(self, saved, status, err);
    } else if (found->names && !overwrite) {
        return refuse_as_it_is(self, found, err);
    }
    bool own = elsewhere[0] && here && (saved->status == TRM_ELOST || saved->status == TRM_ECORRUPT);
    status = spare_default_store(self, submission, err);
    return status == TRM_OK ? begin_anew(self, saved, found, lies, own && exists, err) : status;
}

/* ---- Creating the state ----------------------------------------------------------------------------- */

/* Syncs every component of `path`: a launch may have created it and died before syncing. Errors are ignored,
 * because no launch created the entries of a directory that cannot be read. */
static void sync_names(trm_fs *fs, const char *path)
{
    char part[PATH_BYTES];
    size_t len = strlen(path);
    for (size_t at = 1; at <= len && len < sizeof part; at++) {
        if ((path[at] != '/' && path[at] != '\0') || path[at - 1] == '/')
            continue;
        memcpy(part, path, at);
        part[at] = '\0';
        trm_fs_sync_name(fs, part, NULL);
    }
}

/* Later commands would take it for the store of this job. */
static trm_status remove_default_store(const trm_state_dir *self, const trm_submission *submission,
                                       trm_err *err)
{
    char path[PATH_BYTES];
    if (self->made_private || uses_default_store(self->spec, submission))
        return TRM_OK;
    trm_fs_path(path, "%s/" TRM_DEFAULT_STORE_PATH, self->spec->output_dir);
    trm_status status = trm_fs_remove_tree(self->fs, path, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* Saves the identity last: its presence means that everything else is there. */
static trm_status make_fresh(trm_state_dir *self, const trm_submission *submission, trm_sync_batch *batch,
                             trm_err *err)
{
    char private_dir[PATH_BYTES], path[PATH_BYTES];
    const char *state = self->spec->state_dir;
    uint32_t crc;
    trm_status status = private_path(self, private_dir, err);
    if (status == TRM_OK)
        status = remove_default_store(self, submission, err);
    if (status == TRM_OK && self->elsewhere) {
        status = make_one(self, state, &self->made_state, err);
        trm_fs_path(path, "%s/" TRM_ELSEWHERE_NAME, private_dir);
        if (status == TRM_OK)
            status = trm_fs_write_whole(self->fs, path, state, strlen(state), 0, err);
    }
    if (status == TRM_OK && self->elsewhere)
        status = self->fs->ops->sync_dir(self->fs, self->spec->output_dir, err);
    trm_fs_path(path, "%s/" TRM_IDENTITY_NAME, state);
    if (status == TRM_OK && batch && self->made_private) /* else a crash may bring an old job back */
        self->fs = trm_sync_batch_begin(batch, self->fs, path);
    if (status == TRM_OK)
        status = trm_plan_save(&submission->plan, self->fs, state, &crc, err);
    assert(status != TRM_OK || crc == submission->identity.plan_crc);
    if (status == TRM_OK)
        sync_names(self->fs, self->spec->output_dir);
    if (status == TRM_OK && self->elsewhere)
        sync_names(self->fs, state);
    trm_saved_identity saved = {.identity = submission->identity,
                                .params_hash = submission->identity.params_hash,
                                .maps_hash = submission->metadata.maps_hash,
                                .rules = submission->rules};
    if (!self->spec->overwrite)
        saved.rules |= TRM_RULE_BEGUN_PLAINLY;
    snprintf(saved.output_dir, sizeof saved.output_dir, "%s", self->spec->output_dir);
    return status == TRM_OK ? save_identity(self, &saved, err) : status;
}

/* The caller syncs the directory that holds it. */
static trm_status make_unsynced(trm_state_dir *self, const char *dir, const char *name, trm_err *err)
{
    char path[PATH_BYTES];
    bool made;
    return make_one(self, trm_fs_path(path, "%s/%s", dir, name), &made, err);
}

static trm_status make_rest(trm_state_dir *self, trm_err *err)
{
    char private_dir[PATH_BYTES];
    trm_status status = private_path(self, private_dir, err);
    if (status == TRM_OK)
        status = make_unsynced(self, private_dir, TRM_ATTEMPTS_NAME, err);
    if (status == TRM_OK)
        status = make_unsynced(self, self->spec->state_dir, TRM_STDERR_NAME, err);
    if (status == TRM_OK)
        status = self->fs->ops->sync_dir(self->fs, private_dir, err);
    if (status == TRM_OK && self->elsewhere)
        status = self->fs->ops->sync_dir(self->fs, self->spec->state_dir, err);
    if (status == TRM_OK)
        status = self->fs->ops->sync_dir(self->fs, self->spec->output_dir, err);
    return status;
}

static trm_status check_whole(trm_fs *fs, const char *dir, trm_err *err)
{
    trm_status status = trm_manifest_check(fs, dir, err);
    return status == TRM_OK ? trm_kept_check_whole(fs, dir, err) : status;
}

/* Makes sure that the result of a finished job is still complete, and durable: the last launch may have died
 * between renaming the files and syncing them. */
static trm_status confirm_done(trm_state_dir *self, trm_err *err)
{
    const char *dir = self->spec->output_dir;
    trm_err why = {0};
    trm_status status = self->spec->result ? TRM_OK : check_whole(self->fs, dir, &why);
    if (status == TRM_ELOST)
        return trm_err_set(err, status, "%s: %s to compute it again", why.text,
                           trm_spec_names_store(self->spec) ? "remove the output" : "use --overwrite");
    if (status != TRM_OK)
        return trm_err_pass(err, status, &why);
    return self->fs->ops->sync_dir(self->fs, dir, err);
}

/* Comes before any write, so that a refused launch finds the same warnings again. */
static trm_status judge_saved_work(trm_state_dir *self, trm_err *err)
{
    trm_status status = TRM_OK;
    if (self->found == TRM_STATE_FRESH) /* that work is being replaced */
        self->warnings.len = 0;
    if (self->found == TRM_STATE_DONE)
        status = trm_warnings_read_result(&self->warnings, self->fs, self->spec->output_dir, err);
    if (status != TRM_OK && status != TRM_ELOST)
        return status;
    return trm_warnings_judge(&self->warnings, &self->spec->warnings, err);
}

trm_status trm_state_dir_open(trm_state_dir *self, const trm_spec *spec, trm_submission *submission,
                              trm_fs *fs, trm_err *err)
{
    return trm_state_dir_open_batched(self, spec, submission, fs, NULL, err);
}

trm_status trm_state_dir_open_batched(trm_state_dir *self, const trm_spec *spec, trm_submission *submission,
                                      trm_fs *fs, trm_sync_batch *batch, trm_err *err)
{
    *self = (trm_state_dir){.fs = fs, .spec = spec};
    saved_job *saved = calloc(1, sizeof *saved);
    if (!saved)
        return trm_err_set(err, TRM_ENOMEM, "no memory to examine the output directory");
    trm_status status = take_output(self, err);
    if (status == TRM_OK)
        status = take_lock(self, submission, saved, err);
    if (status == TRM_OK)
        status = TRM_AGAIN;
    trm_warnings *outer = trm_warnings_capture(&self->warnings);
    for (unsigned i = 0; i <= LOOKS_MAX && status == TRM_AGAIN; i++) {
        listing found = {0}; /* under the lock: another launch may have written until now */
        status = fs->ops->list(fs, spec->output_dir, note_name, &found, err);
        found.private_dir = !self->made_private;
        if (status == TRM_OK)
            status = decide(self, submission, &found, saved, err);
    }
    if (status == TRM_OK && self->found != TRM_STATE_FRESH)
        status = trm_saved_libraries_compare(spec->state_dir, submission->run_store, fs,
                                             self->found == TRM_STATE_DONE, err);
    if (status == TRM_OK && self->found == TRM_STATE_DONE && !spec->farm && !spec->result)
        trm_result_warn_of_doubts(fs, spec->output_dir);
    trm_warnings_capture(outer);
    free(saved);
    if (status == TRM_OK)
        status = judge_saved_work(self, err);
    if (status == TRM_OK && self->found == TRM_STATE_RESUME) /* if they stay locked, the epoch cannot begin */
        trm_takeover_logs(spec, spec->state_dir, &self->takeovers, fs, NULL);
    if (status == TRM_OK && self->found != TRM_STATE_FRESH)
        trm_state_tidy(self->fs, self->spec);
    if (status == TRM_OK && self->found == TRM_STATE_FRESH)
        status = make_fresh(self, submission, batch, err);
    if (status == TRM_OK && self->found != TRM_STATE_DONE)
        status = trm_named_files_save(spec, self->fs, err);
    if (status == TRM_OK && self->found != TRM_STATE_DONE)
        status = trm_saved_libraries_save(spec->state_dir, submission->run_store, self->fs, err);
    if (status == TRM_OK && self->found == TRM_STATE_DONE)
        status = confirm_done(self, err);
    if (status == TRM_OK && self->found == TRM_STATE_DONE)
        trm_state_dir_remove_attempts(spec, fs); /* the last launch may have died before doing so */
    else if (status == TRM_OK)
        status = make_rest(self, err);
    self->fs = fs;
    if (status != TRM_OK)
        trm_state_dir_undo(self);
    else if (self->found == TRM_STATE_DONE)
        trm_lock_holder_clear(self->lock, self->spec, self->claim);
    return blame_output(status, err);
}

/* An attempt that is killed while it saves a skipped record leaves this (workers/task/stages/skipped.c). */
static bool is_unfinished_record(const char *name)
{
    const char *dot = strrchr(name, '.');
    return strncmp(name, "map-", 4) == 0 && dot && strcmp(dot, ".new") == 0;
}

void trm_state_dir_remove_attempts(const trm_spec *spec, trm_fs *fs)
{
    char path[PATH_BYTES];
    trm_err err = {0};
    trm_fs_path(path, "%s/" TRM_STATE_DIR_NAME "/" TRM_ATTEMPTS_NAME, spec->output_dir);
    trm_status status = trm_fs_remove_tree(fs, path, &err);
    if (status != TRM_OK && status != TRM_ELOST)
        trm_debug("cannot remove obsolete attempt files: %s", err.text);
    trm_fs_remove_some(fs, spec->state_dir, trm_state_is_side_name, &err);
    static const char *const unfinished[] = {TRM_CHECKPOINT_NAME, TRM_TASK_STATES_NAME, TRM_PRINTED_NAME};
    for (size_t i = 0; i < sizeof unfinished / sizeof unfinished[0]; i++)
        trm_fs_remove_tree(fs, trm_fs_path(path, "%s/%s", spec->state_dir, unfinished[i]), &err);
    trm_fs_remove_some(fs, trm_fs_path(path, "%s/" TRM_SKIPPED_NAME, spec->state_dir), is_unfinished_record,
                       &err);
    trm_replace_end(fs, spec);
}

static trm_status open_locked(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    trm_state_dir self = {.fs = fs, .spec = spec};
    char dir[PATH_BYTES], path[PATH_BYTES];
    trm_file *file = NULL;
    trm_status status = private_path(&self, dir, err);
    trm_fs_path(path, "%s/" TRM_LOCK_NAME, dir);
    if (status == TRM_OK)
        status = fs->ops->open(fs, path, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_CONTESTED, &file, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->lock(file, err);
    if (status != TRM_OK) {
        fs->ops->close(file);
        return status;
    }
    *out = file;
    return TRM_OK;
}

trm_status trm_state_dir_take_over(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    trm_status status = open_locked(out, spec, fs, err);
    if (status == TRM_OK)
        trm_lock_holder_write(*out, spec);
    return status;
}

trm_status trm_state_dir_hold(trm_file **out, const trm_spec *spec, trm_fs *fs, trm_err *err)
{
    trm_file *file = NULL;
    trm_status status = open_locked(&file, spec, fs, err);
    if (status != TRM_OK)
        return status;
    if (trm_lock_holder_check(file, spec, err) != TRM_OK) {
        fs->ops->close(file);
        return TRM_AGAIN;
    }
    *out = file;
    return TRM_OK;
}

trm_status trm_state_dir_submission(trm_submission *out, const trm_spec *spec, const trm_metadata *metadata,
                                    trm_fs *fs, trm_err *err)
{
    trm_state_dir self = {.fs = fs, .spec = spec};
    saved_job *saved = calloc(1, sizeof *saved);
    if (!saved)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read the job's identity");
    read_identity(&self, spec->state_dir, saved);
    trm_status status = saved->status;
    trm_plan plan;
    if (status != TRM_OK)
        *err = saved->why;
    else
        status = trm_plan_load(&plan, fs, spec->state_dir, saved->file.identity.plan_crc, err);
    if (status == TRM_OK)
        *out = (trm_submission){.metadata = *metadata,
                                .plan = plan,
                                .identity = saved->file.identity,
                                .rules = saved->file.rules,
                                .replaces = trm_replace_pending(fs, spec->output_dir)};
    if (status == TRM_OK && !trm_stages_of_plan(&out->stages, &out->plan, metadata)) {
        trm_submission_close(out);
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the stages of the job");
    }
    free(saved);
    return status;
}

/* ---- Undo and close ---------------------------------------------------------------------------------- */

/* Removes the directories that this launch created, deepest first. Non-empty ones stay. */
static void remove_made(trm_state_dir *self)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s", self->spec->output_dir);
    size_t first = strlen(self->first_made), len = strlen(path);
    while (first && len >= first) {
        trm_status status = self->fs->ops->remove(self->fs, path, NULL);
        if (status != TRM_OK && status != TRM_ELOST)
            return;
        while (len > 0 && path[len - 1] != '/')
            len--;
        while (len > 0 && path[len - 1] == '/')
            len--;
        path[len] = '\0';
    }
}

void trm_state_dir_undo(trm_state_dir *self)
{
    char private_dir[PATH_BYTES], path[PATH_BYTES];
    bool fresh = self->found == TRM_STATE_FRESH && !self->replaces;
    trm_err err = {0};
    if (self->holds && self->lock)
        trm_lock_holder_clear(self->lock, self->spec, self->claim);
    if (self->replaces &&
        trm_replace_give_up(self->fs, self->spec->output_dir, self->spec->state_dir, &err) != TRM_OK)
        trm_warn("could not restore the state of the old result; the next launch will do so: %s", err.text);
    if (private_path(self, private_dir, NULL) == TRM_OK) {
        if (fresh && self->elsewhere)
            trm_state_clear(self->fs, self->spec->state_dir, NULL);
        if (self->made_state)
            self->fs->ops->remove(self->fs, self->spec->state_dir, NULL);
        if (fresh)
            trm_state_clear(self->fs, private_dir, NULL);
        if (self->made_private || fresh) {
            if (self->claim)
                trm_launch_claims_remove(self->fs, private_dir, self->claim + 2); /* with its release */
            self->fs->ops->remove(self->fs, trm_fs_path(path, "%s/" TRM_LOCK_NAME, private_dir), NULL);
            trm_state_dir_close(self); /* on NFS an open file keeps its directory */
            self->fs->ops->remove(self->fs, private_dir, NULL);
        }
    }
    trm_state_dir_close(self);
    remove_made(self);
}

void trm_state_dir_close(trm_state_dir *self)
{
    if (self->lock)
        self->fs->ops->close(self->lock);
    self->lock = NULL;
}
