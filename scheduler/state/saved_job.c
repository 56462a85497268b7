#include "scheduler/state/saved_job.h"

#include "jobs/model/identity/kernel_identity.h"
#include "runtime/base/diag.h"
#include "scheduler/state/named_files.h"
#include "scheduler/state/old_inputs.h"

#include <stdio.h>
#include <string.h>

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

/* Version 1 has no checksum for a standalone program, and knows it by its job's name alone. */
static bool is_unchecked_program(const trm_saved_identity *saved)
{
    return saved->version == 1 && !saved->identity.kernel[0];
}

/* Rewrites a saved identity as this release would have written it for the same command. */
static trm_job_age translate(trm_identity *then, const trm_saved_identity *saved,
                             const trm_submission *submission)
{
    const trm_identity *now = &submission->identity;
    unsigned was = revision_of(saved), is = trm_kernel_revision(now->kernel_crc);
    trm_job_age age = saved->version == 1 ? TRM_JOB_OLD_STATE : TRM_JOB_CURRENT;
    *then = saved->identity;
    then->params_hash = saved->params_hash;
    if (was && is) {
        then->kernel_crc = now->kernel_crc;
        age = was < is ? TRM_JOB_OLD_KERNEL : age;
    }
    if (is_unchecked_program(saved) && !now->kernel[0])
        then->kernel_crc = now->kernel_crc;
    if (saved->version == 1)
        then->params_hash += now->params_hash - submission->metadata.params_hash_version1;
    if (saved->version < 3 && age != TRM_JOB_CURRENT) /* 0.1 had its defaults without any parameter */
        then->params_hash += submission->metadata.old_defaults_hash;
    if (age == TRM_JOB_OLD_KERNEL &&
        then->params_hash + submission->metadata.typed_fields_hash == now->params_hash)
        then->params_hash = now->params_hash; /* a number was a position then, given or not */
    if (age != TRM_JOB_CURRENT) {             /* the job's description may have changed with its code */
        then->metadata_crc = now->metadata_crc;
        then->outputs = now->outputs;
        then->totals = now->totals;
        then->sorted = now->sorted;
    }
    return age;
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

trm_status trm_saved_job_compare(const trm_saved_identity *saved, const char *state_dir, trm_fs *fs,
                                 const trm_submission *submission, bool done, trm_job_age *age, trm_err *err)
{
    const trm_identity *now = &submission->identity;
    trm_identity then;
    trm_plan plan;
    trm_job_age found = translate(&then, saved, submission);
    unsigned revision = trm_kernel_revision(now->kernel_crc);
    if (revision && revision_of(saved) > revision && strcmp(then.name, now->name) == 0)
        return trm_err_set(
            err, TRM_EVERSION,
            "a newer Trireme began it, with revision %u of '%s', and this one has revision %u: "
            "use the newer one, or name another output",
            revision_of(saved), now->name, revision);
    if (!trm_identity_same_job(&then, now, err))
        return TRM_EOUTPUT;
    trm_status status = saved->version == 1 ? trm_plan_load_version1(&plan, fs, state_dir, then.plan_crc, err)
                                            : trm_plan_load(&plan, fs, state_dir, then.plan_crc, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_ECORRUPT : status;
    status = TRM_EOUTPUT;
    if (has_same_records(&plan, &submission->plan, err))
        status = trm_old_inputs_compare(&plan, &submission->plan, saved->output_dir, fs, done, err);
    trm_plan_close(&plan);
    if (status != TRM_OK)
        return status;
    *age = found;
    return TRM_OK;
}

void trm_saved_job_explain(const trm_saved_identity *saved, const char *state_dir, trm_fs *fs,
                           const trm_spec *spec, const trm_submission *submission, trm_err *err)
{
    const trm_identity *now = &submission->identity;
    trm_identity then;
    translate(&then, saved, submission);
    bool is_same_kernel = strcmp(then.name, now->name) == 0 && then.kernel_crc == now->kernel_crc;
    bool has_same_hashes = then.params_hash == now->params_hash && then.metadata_crc == now->metadata_crc;
    if (saved->version < TRM_STATE_VERSION_WITH_SETTINGS || !is_same_kernel || has_same_hashes)
        return;
    trm_err file;
    bool differs = trm_settings_differ(saved->settings, spec->settings, err); /* perhaps only in spelling */
    if (spec->has_commands && trm_named_files_find_change(spec, state_dir, fs, &file)) {
        const trm_err options = *err;
        trm_err_set(err, TRM_EOUTPUT, differs ? "%s; %s" : "%s", file.text, options.text);
    } else if (!differs && then.params_hash != now->params_hash) {
        trm_err_set(err, TRM_EOUTPUT,
                    "the options are the same, but a file that they name, the inputs' format or a default "
                    "has changed");
    }
}

void trm_saved_job_say_age(const trm_saved_identity *saved, trm_job_age age, bool done)
{
    const char *name = saved->identity.name;
    if (age == TRM_JOB_OLD_KERNEL && done)
        trm_warn_named(
            "an earlier release made this result, and '%s' has been revised since (see NEWS); --overwrite "
            "computes it again [old-result]",
            name);
    else if (age == TRM_JOB_OLD_KERNEL)
        trm_warn("an earlier release began this job, and '%s' has been revised since (see NEWS): starting "
                 "again; the old parts stay until the new ones are complete",
                 name);
    else if (is_unchecked_program(saved) && done)
        trm_warn_named(
            "an earlier release made this result, and did not record the program's checksum: if the "
            "program has changed since, use --overwrite [old-result]");
    else if (age == TRM_JOB_OLD_STATE && !done)
        trm_warn("an earlier release began this job, and its state (version 1) cannot be resumed: starting "
                 "again; the old parts stay until the new ones are complete");
}

void trm_saved_job_say_cut(const trm_saved_identity *saved, const trm_spec *spec,
                           const trm_submission *submission)
{
    if (spec->maps_by_command && !spec->records.file && submission->plan.tasks == 1 &&
        saved->identity.tasks > 1)
        trm_warn_named(
            "in this output's job the input stays cut into %u pieces, and a new job would keep it "
            "whole: unless --map treats each line alone, remove the output and start again [old-result]",
            saved->identity.tasks);
}
