/* See relied_inputs.h. */
#include "scheduler/state/relied_inputs.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/reuse/job_uses.h"
#include "jobs/reuse/reuse_note.h"
#include "jobs/reuse/reuse_tasks.h"
#include "scheduler/state/old_parameters.h"

#include <stdlib.h>

bool trm_job_has_inputs_to_compare(const trm_spec *spec, const trm_submission *submission)
{
    if (spec->farm || spec->queue.dir)
        return false;
    return spec->has_commands || submission->metadata.has_user_code;
}

/* With a store, a change costs only the tasks that have read the file. */
static bool allows_change(const trm_spec *spec, bool is_stored)
{
    if (is_stored)
        return false;
    return spec->rules & TRM_RULE_WARN_OF_FILES || trm_warning_is_allowed(&spec->warnings, "changed-file");
}

static trm_status load_stored(trm_use_check *check, const trm_spec *spec, const char *state_dir, trm_fs *fs,
                              trm_err *err)
{
    trm_reuse_note *note = calloc(1, sizeof *note);
    if (!note)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the job's store");
    trm_status status = trm_reuse_note_load(note, fs, state_dir, err);
    trm_reuse_tasks stored = {
        .dir = &(trm_reuse_dir){.fs = fs, .path = spec->reuse.dir}, .version = note->version, .check = check};
    check->life = note->life;
    if (status == TRM_OK && note->life)
        status = trm_reuse_tasks_scan(&stored, NULL, err);
    trm_reuse_tasks_close(&stored);
    trm_reuse_note_close(note);
    free(note);
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status judge(trm_use_check *check, trm_err *err)
{
    char changes[600];
    trm_status status = trm_use_check_find_conflict(check, err);
    if (status != TRM_OK)
        return status;
    if (!trm_use_check_count_changes(check))
        return TRM_OK;
    trm_use_check_say_changes(check, changes, sizeof changes);
    return trm_err_set(err, TRM_EINPUT, "%s", changes);
}

static trm_status compare(trm_use_check *check, const trm_spec *spec, const char *state_dir,
                          const char *run_store, trm_fs *fs, trm_err *err)
{
    trm_status status = trm_use_world_open(&check->world, spec, fs, run_store, err);
    if (status == TRM_OK && spec->reuse.dir)
        status = load_stored(check, spec, state_dir, fs, err);
    if (status == TRM_OK)
        status = trm_job_uses_load(check, fs, state_dir, err);
    if (status == TRM_OK)
        status = judge(check, err);
    trm_use_check_close(check);
    trm_use_world_close(&check->world);
    return status;
}

trm_status trm_relied_inputs_compare(const trm_spec *spec, const trm_submission *submission,
                                     const char *state_dir, trm_fs *fs, trm_err *err)
{
    trm_err why = {0};
    bool is_stored = trm_metadata_stores_tasks(&submission->metadata);
    if (!trm_job_has_inputs_to_compare(spec, submission))
        return TRM_OK;
    trm_status status = compare(&(trm_use_check){0}, spec, state_dir, submission->run_store, fs, &why);
    if (status == TRM_OK && !is_stored)
        status = trm_old_parameters_compare(spec, state_dir, fs, &why);
    if (status == TRM_EINPUT && allows_change(spec, is_stored)) {
        trm_warn_named("%s since the work in this output was done [note]", why.text);
        return TRM_OK;
    }
    if (status == TRM_EINPUT || status == TRM_EUSAGE)
        status = TRM_EOUTPUT;
    return status == TRM_OK ? TRM_OK : trm_err_pass(err, status, &why);
}

static void run(trm_work *work)
{
    trm_last_comparison *self = (trm_last_comparison *)work;
    const trm_spec *spec = self->spec;
    trm_use_check check = {.is_running = true, .moved = &self->moved};
    self->status = compare(&check, spec, spec->state_dir, "", self->fs, &self->err);
    if (self->status != TRM_EINPUT)
        return;
    const trm_err changes = self->err;
    self->status = allows_change(spec, self->is_stored) ? TRM_OK : TRM_EINPUT;
    trm_err_set(
        &self->err, TRM_EINPUT,
        "%.600s while the job ran, so it publishes nothing: %s; if that does not matter, give "
        "--unwatched=PATH",
        changes.text,
        self->is_stored
            ? "run the same command again, which repeats the tasks that read it, or offers --adopt if all did"
            : "run it again with --overwrite");
}

static void destroy(trm_work *work)
{
    free(work);
}

trm_last_comparison *trm_last_comparison_create(const trm_spec *spec, bool is_stored, trm_fs *fs)
{
    trm_last_comparison *self = malloc(sizeof *self);
    if (self)
        *self = (trm_last_comparison){
            .work = {.run = run, .destroy = destroy}, .spec = spec, .is_stored = is_stored, .fs = fs};
    return self;
}
