#include "scheduler/state/saved_job.h"

#include "jobs/model/identity/kernel_identity.h"
#include "jobs/model/options/job_rules.h"
#include "jobs/plan/bundled_inputs.h"
#include "runtime/base/diag.h"
#include "scheduler/state/named_files.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* ---- Is it the same job? ---- */

static bool lies_in(const trm_identity *identity, const char *dir)
{
    char end[TRM_JOB_NAME_BYTES + 32];
    size_t len = strlen(identity->kernel);
    size_t end_len = (size_t)snprintf(end, sizeof end, "/%s/%s.so", dir, identity->name);
    return len >= end_len && strcmp(identity->kernel + len - end_len, end) == 0;
}

/* Returns the revision of a saved job's kernel; 0 if it is not a bundled one. Before version 3 of the state,
 * only the path tells: that of an installed tree or of a build directory. */
static unsigned revision_of(const trm_saved_identity *saved)
{
    const trm_identity *identity = &saved->identity;
    if (saved->version >= 3)
        return trm_kernel_revision(identity->kernel_crc);
    return lies_in(identity, "trireme/kernels") || lies_in(identity, "examples/.libs") ? 1 : 0;
}

static bool is_revised(const trm_saved_identity *saved, const trm_submission *submission)
{
    unsigned was = revision_of(saved);
    return was && was < trm_kernel_revision(submission->identity.kernel_crc);
}

/* Rewrites a saved identity as this release would have written it for the same command. */
static void translate(trm_identity *then, const trm_saved_identity *saved, const trm_submission *submission)
{
    const trm_identity *now = &submission->identity;
    *then = saved->identity;
    then->params_hash = saved->params_hash;
    if (revision_of(saved) && trm_kernel_revision(now->kernel_crc))
        then->kernel_crc = now->kernel_crc;
    if (!is_revised(saved, submission))
        return;
    if (then->params_hash + submission->metadata.typed_fields_hash == now->params_hash)
        then->params_hash = now->params_hash; /* a number was a position then, given or not */
    then->metadata_crc = now->metadata_crc;   /* the job's description may have changed with its code */
    then->outputs = now->outputs;
    then->totals = now->totals;
    then->sorted = now->sorted;
}

/* Where only a hash differs, replaces the message with one that names the option or the file. */
static void explain(const trm_saved_job *self, const trm_spec *spec, const trm_identity *then,
                    const trm_identity *now, trm_err *err)
{
    const trm_saved_identity *saved = self->saved;
    bool is_same_kernel = strcmp(then->name, now->name) == 0 && then->kernel_crc == now->kernel_crc;
    bool has_same_hashes = then->params_hash == now->params_hash && then->metadata_crc == now->metadata_crc;
    if (saved->version < TRM_STATE_VERSION_WITH_SETTINGS || !is_same_kernel || has_same_hashes)
        return;
    trm_err file;
    bool differs = trm_settings_differ(saved->settings, spec->settings, err); /* perhaps only in spelling */
    if (spec->has_commands && trm_named_files_find_change(spec, self->state_dir, self->fs, &file)) {
        const trm_err options = *err;
        trm_err_set(err, TRM_EOUTPUT, differs ? "%s; %s" : "%s", file.text, options.text);
    } else if (!differs && then->params_hash != now->params_hash) {
        trm_err_set(err, TRM_EOUTPUT,
                    "the options are the same, but a file that they name, the inputs' format or a default "
                    "has changed");
    }
}

static trm_status compare_identity(const trm_saved_job *self, const trm_spec *spec,
                                   const trm_submission *submission, trm_err *err)
{
    const trm_identity *now = &submission->identity;
    unsigned was = revision_of(self->saved), is = trm_kernel_revision(now->kernel_crc);
    trm_identity then;
    translate(&then, self->saved, submission);
    if (is && was > is && strcmp(then.name, now->name) == 0)
        return trm_err_set(
            err, TRM_EVERSION,
            "a newer Trireme began it, with revision %u of '%s', and this one has revision %u: "
            "use the newer one, or name another output",
            was, now->name, is);
    if (trm_identity_same_job(&then, now, err))
        return TRM_OK;
    explain(self, spec, &then, now, err);
    return TRM_EOUTPUT;
}

/* Whether a kernel takes lines singly or in blocks is its own affair. */
static bool is_same_form(const trm_record_form *a, const trm_record_form *b)
{
    if (a->form <= TRM_FORM_BLOCK && b->form <= TRM_FORM_BLOCK)
        return true;
    return a->form == b->form && a->size == b->size && strcmp(a->begin, b->begin) == 0;
}

/* The description covers --records, so this matters only where descriptions cannot be compared. */
static bool has_same_records(const trm_plan *saved, const trm_plan *now, trm_err *err)
{
    for (uint32_t i = 0; i < saved->sources_count && i < now->sources_count; i++)
        if (!is_same_form(&saved->source[i].form, &now->source[i].form)) {
            trm_err_set(err, TRM_EOUTPUT, "--records has changed");
            return false;
        }
    return true;
}

static trm_status compare_inputs(const trm_saved_job *self, const trm_plan *now, trm_err *err)
{
    trm_plan plan;
    trm_status status = trm_plan_load(&plan, self->fs, self->state_dir, self->saved->identity.plan_crc, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_ECORRUPT : status;
    bool is_same = has_same_records(&plan, now, err) && trm_plan_same_inputs(&plan, now, !self->is_done, err);
    trm_plan_close(&plan);
    return is_same ? TRM_OK : TRM_EOUTPUT;
}

/* Returns the rules that can change a result, and in which the stored job differs from the command. */
static uint32_t other_rules(const trm_saved_identity *saved, const trm_submission *submission)
{
    return (saved->rules ^ submission->rules) & TRM_RULES_NAMED & ~(uint32_t)TRM_RULE_WARN_OF_FILES;
}

/* Where nobody chose the rules, the very same command may have begun the job. */
static trm_status compare_rules(const trm_saved_identity *saved, const trm_spec *spec,
                                const trm_submission *submission, trm_err *err)
{
    char then[TRM_RULES_TEXT_BYTES];
    uint32_t differing = other_rules(saved, submission);
    if (saved->rules & TRM_RULES_OF_RELEASE)
        differing &= spec->rules_given;
    if (!differing)
        return TRM_OK;
    trm_rules_format(then, saved->rules, differing);
    return trm_err_set(err, TRM_EOUTPUT, "it has --rule %s", then);
}

/* ---- Is it outdated? ---- */

static bool has_file(const trm_plan *plan, bool (*is_such)(const trm_plan_file *file))
{
    for (uint32_t i = 0; i < plan->files_count; i++)
        if (is_such(&plan->files[i]))
            return true;
    return false;
}

/* Returns what this release does otherwise than the one that began the job; NULL if nothing. */
static const char *find_correction(const trm_saved_identity *saved, const trm_spec *spec,
                                   const trm_submission *submission)
{
    const trm_plan *plan = &submission->plan;
    if (is_revised(saved, submission))
        return "the bundled job has been revised since";
    if (!(saved->rules & TRM_RULE_ARRAY_MEANINGS) && has_file(plan, trm_plan_file_may_hold_arrays))
        return "the reading of arrays has been corrected since";
    if (!(saved->rules & TRM_RULE_WHOLE_DAYS) && spec->where && has_file(plan, trm_plan_file_may_hold_arrays))
        return "--where on arrays has been corrected since";
    /* The statistics decide which task reads a row group, so tasks that trust others would lose rows. */
    bool uses_statistics = spec->where && has_file(plan, trm_plan_file_may_be_parquet);
    if (!(saved->rules & TRM_RULE_DOUBTED_WRITERS) && uses_statistics)
        return "--where on Parquet has been corrected since";
    return NULL;
}

/* ---- The verdict ---- */

trm_status trm_saved_job_judge(const trm_saved_job *self, const trm_spec *spec,
                               const trm_submission *submission, trm_err *err)
{
    const trm_saved_identity *saved = self->saved;
    if (saved->version == 1)
        return trm_err_set(err, TRM_EREFUSED, "its state has version 1");
    trm_status status = compare_identity(self, spec, submission, err);
    if (status == TRM_OK)
        status = compare_inputs(self, &submission->plan, err);
    if (status != TRM_OK)
        return status;
    if (saved->rules & TRM_RULES_REMOVED)
        return trm_err_set(err, TRM_EREFUSED, "it has a rule that no longer exists");
    const char *correction = find_correction(saved, spec, submission);
    if (correction && !self->is_done)
        return trm_err_set(err, TRM_EREFUSED, "%s", correction);
    return compare_rules(saved, spec, submission, err);
}

trm_status trm_saved_job_continue(const trm_saved_job *self, const trm_spec *spec, trm_submission *submission,
                                  trm_err *err)
{
    const trm_saved_identity *saved = self->saved;
    const char *correction = find_correction(saved, spec, submission);
    char then[TRM_RULES_TEXT_BYTES];
    trm_rules_format(then, saved->rules, other_rules(saved, submission));
    assert(self->is_done || !correction);
    if (correction)
        trm_warn_named("an earlier release made this result, and %s (see NEWS); --overwrite computes it "
                       "again [old-result]",
                       correction);
    else if (*then)
        trm_warn_named(
            "this output's job keeps the rules with which it began, and a new job may have another result: "
            "confirm them with --rule %s, or remove the output and start again [old-result]",
            then);
    if (is_revised(saved, submission)) /* its plan may not fit today's description */
        return TRM_OK;
    submission->rules = saved->rules & ~(uint32_t)TRM_RULE_BEGUN_PLAINLY;
    return trm_submission_resume(submission, &saved->identity, self->fs, self->state_dir, err);
}
