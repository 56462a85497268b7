#include "scheduler/state/saved_rules.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/model/identity/kernel_identity.h"
#include "scheduler/state/saved_job.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_look.h"
#include "scheduler/state/state_replace.h"

#include <stdlib.h>
#include <string.h>

#define OF_HEADERS (TRM_RULE_POSITIONS | TRM_RULE_KEEP_HEADERS)

/* ---- The rules that can change a job's result ---- */

static bool reduces_numbers(const trm_spec *spec)
{
    static const char *const names[] = {"sum", "min", "max", "mean"};
    for (unsigned i = 0; i < spec->params_count; i++) {
        const trm_param_arg *param = &spec->params[i];
        for (size_t n = 0; param->value && n < sizeof names / sizeof names[0]; n++)
            if (strcmp(param->name, "reduce") == 0 && strcmp(param->value, names[n]) == 0)
                return true;
    }
    return false;
}

static uint32_t rules_of_bundled(const char *job, const trm_spec *spec)
{
    static const struct {
        const char *job;
        uint32_t rules;
    } rows[] = {
        {"collapse", TRM_RULE_PLAIN_NUMBERS},    {"group", TRM_RULE_PLAIN_NUMBERS | TRM_RULE_KEEP_EMPTY_ROWS},
        {"join", TRM_RULE_FIRST_COLUMN},         {"mean", TRM_RULE_SKIP_MARKED_ROWS | TRM_RULE_NAN_IS_NUMBER},
        {"pagerank", TRM_RULE_SKIP_MARKED_ROWS}, {"sessions", TRM_RULE_SKIP_MARKED_ROWS},
        {"suggest", TRM_RULE_SKIP_MARKED_ROWS},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (strcmp(rows[i].job, job) == 0)
            return rows[i].rules;
    if (strcmp(job, "sort") == 0 && spec->skips_max)
        return TRM_RULE_TEXT_IS_BAD;
    return reduces_numbers(spec) ? TRM_RULE_NAN_IS_NUMBER : 0;
}

/* Release 0.3.0 took TRIREME_DEFAULTS, but followed the default rules. */
static bool has_chosen_rules(const trm_saved_identity *saved)
{
    return saved->rules & TRM_RULES_OF_0_2 && !(saved->rules & TRM_RULES_OF_RELEASE);
}

/* Returns the rules in which the stored job differs from the command, as far as they may matter. */
static uint32_t differences(const trm_saved_identity *saved, const trm_spec *spec,
                            const trm_submission *submission)
{
    uint32_t matter = spec->rules_given & ~(uint32_t)TRM_RULE_WARN_OF_FILES;
    if (spec->header && !spec->maps_by_command)
        matter |= OF_HEADERS;
    if (submission->has_stored_formats)
        matter |= TRM_RULE_BYTES;
    if (trm_kernel_revision(submission->metadata.kernel_crc))
        matter |= rules_of_bundled(submission->metadata.name, spec);
    else if (!(saved->rules & TRM_RULES_OF_RELEASE)) /* the interface has had these since 0.3 */
        matter |= TRM_RULE_KEEP_EMPTY_ROWS | TRM_RULE_SKIP_MARKED_ROWS | TRM_RULE_PLAIN_NUMBERS;
    if (has_chosen_rules(saved) && strcmp(submission->metadata.name, "sort") == 0)
        matter |= TRM_RULE_TEXT_IS_BAD;
    if (trm_plan_has_formats(&submission->plan))
        matter |= TRM_RULE_POSITIONS;
    return matter & (saved->rules ^ submission->rules);
}

trm_status trm_saved_rules_compare(const trm_saved_identity *saved, const trm_spec *spec,
                                   const trm_submission *submission, trm_err *err)
{
    char then[TRM_RULES_TEXT_BYTES];
    uint32_t differing = differences(saved, spec, submission);
    if (!has_chosen_rules(saved))
        differing &= spec->rules_given;
    if (!differing)
        return TRM_OK;
    trm_rules_format(then, saved->rules, differing);
    return trm_err_set(err, TRM_EOUTPUT, "it has --rule %s", then);
}

bool trm_saved_rules_bind(const trm_saved_identity *saved, const trm_spec *spec,
                          const trm_submission *submission, trm_fs *fs)
{
    if (saved->rules & TRM_RULES_OF_RELEASE && !differences(saved, spec, submission))
        return true;
    return saved->rules == submission->rules || !trm_state_has_nothing_done(spec->state_dir, fs);
}

void trm_saved_rules_keep(trm_submission *submission, const trm_saved_identity *saved, const trm_spec *spec)
{
    char then[TRM_RULES_TEXT_BYTES];
    trm_rules_format(then, saved->rules, differences(saved, spec, submission));
    if (*then)
        trm_warn_named(
            "this output's job keeps the rules with which it began, and a new job may have another result: "
            "confirm them with --rule %s, or remove the output and start again [old-result]",
            then);
    submission->rules = saved->rules;
}

/* ---- Binary files, whose rule shapes the plan ---- */

static bool is_finished(const trm_spec *spec, trm_fs *fs)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    return trm_state_path(path, spec->output_dir, TRM_SUCCESS_NAME, NULL) == TRM_OK &&
           fs->ops->check_owner(fs, path, NULL) == TRM_OK && !trm_replace_pending(fs, spec->output_dir);
}

/* Whether the launch will leave the stored job as it is, or resume it. */
static bool is_kept(const trm_saved_identity *saved, const trm_spec *spec, const trm_submission *submission,
                    trm_fs *fs)
{
    trm_job_age age;
    trm_err ignored = {0};
    bool done = is_finished(spec, fs);
    if (trm_saved_job_compare(saved, spec->state_dir, fs, submission, done, &age, &ignored) != TRM_OK ||
        trm_saved_rules_compare(saved, spec, submission, &ignored) != TRM_OK)
        return false;
    if (done)
        return !spec->overwrite;
    return age == TRM_JOB_CURRENT && !trm_state_has_nothing_done(spec->state_dir, fs);
}

typedef struct trial {
    trm_saved_identity saved;
    trm_submission submission;
    trm_warnings warnings;
} trial;

/* Returns whether self->submission is now the stored job. `asked`: NULL if the command's own rule gave no
 * plan. */
static bool try_stored(trial *self, const trm_spec *spec, const trm_submission *asked,
                       const trm_metadata *metadata, const trm_capacity *capacity, trm_fs *fs)
{
    trm_err ignored = {0};
    if (trm_saved_identity_load(&self->saved, fs, spec->state_dir, &ignored) != TRM_OK)
        return false;
    if (!((self->saved.rules ^ trm_rules_asked(spec)) & TRM_RULE_BYTES))
        return false;
    if (asked && asked->identity.params_hash == self->saved.params_hash)
        return false;
    trm_spec stored = *spec;
    stored.rules_given |= TRM_RULE_BYTES;
    stored.rules |= self->saved.rules & TRM_RULE_BYTES;
    if (trm_submission_init(&self->submission, &stored, metadata, capacity, &ignored) != TRM_OK)
        return false;
    self->submission.rules = trm_rules_of_new_job(spec, metadata->sources_count);
    self->submission.has_stored_formats =
        !asked || asked->plan.formats_crc != self->submission.plan.formats_crc;
    if (self->submission.has_stored_formats && is_kept(&self->saved, spec, &self->submission, fs))
        return true;
    trm_submission_close(&self->submission);
    return false;
}

static bool may_have_binary_files(const trm_submission *asked, trm_status status)
{
    if (status != TRM_OK)
        return status == TRM_EINPUT || status == TRM_EUSAGE;
    return asked->plan.formats_crc || asked->rules & TRM_RULE_BYTES;
}

trm_status trm_saved_rules_submit(trm_submission *out, const trm_spec *spec, const trm_metadata *metadata,
                                  const trm_capacity *capacity, trm_fs *fs, trm_err *err)
{
    trm_status status = trm_submission_init(out, spec, metadata, capacity, err);
    if (spec->rules_given & TRM_RULE_BYTES || !may_have_binary_files(out, status))
        return status;
    trial *other = calloc(1, sizeof *other);
    if (!other)
        return status;
    trm_warnings *warnings = trm_warnings_capture(&other->warnings);
    if (try_stored(other, spec, status == TRM_OK ? out : NULL, metadata, capacity, fs)) {
        if (status == TRM_OK)
            trm_submission_close(out);
        *out = other->submission;
        if (warnings) /* they are about a plan that is not used */
            *warnings = other->warnings;
        status = TRM_OK;
    }
    trm_warnings_capture(warnings);
    free(other);
    return status;
}
