/* See job_warnings.h. */
#include "scheduler/master/status/job_warnings.h"

#include "jobs/model/options/job_rules.h"
#include "runtime/base/diag.h"

#include <inttypes.h>
#include <string.h>

/* Returns 0 if the job has no such total. */
static double total_named(const trm_exact_total *totals, const trm_metadata *metadata, const char *name)
{
    for (uint32_t i = 0; i < metadata->totals_count; i++)
        if (strcmp(metadata->totals[i], name) == 0)
            return trm_total_round(&totals[i]);
    return 0;
}

/* The warnings of sort and join that no single task can give. */
static void warn_of_totals(trm_warnings *out, const trm_exact_total *totals, const trm_metadata *metadata,
                           const trm_spec *spec)
{
    double not_numbers = total_named(totals, metadata, "not_numbers");
    /* A join counts either keys or, with -p unsorted, lines. */
    double left =
        total_named(totals, metadata, "keys_only_left") + total_named(totals, metadata, "lines_only_left");
    double right =
        total_named(totals, metadata, "keys_only_right") + total_named(totals, metadata, "lines_of_right");
    double matched =
        total_named(totals, metadata, "keys_matched") + total_named(totals, metadata, "lines_matched");
    if (not_numbers > 0 && !(spec->rules_given & TRM_RULE_TEXT_IS_BAD))
        trm_warnings_addf(
            out,
            "%.0f numeric fields are not wholly numbers: for exponents and missing values write g "
            "in place of n, or sort by their start, as sort(1) does, with --rule sort-text=keep "
            "[not-numbers]",
            not_numbers);
    if (left > 0 && right > 0 && matched == 0)
        trm_warnings_addf(out,
                          "no key of left matches a key of right: check -p left-field and -p right-field "
                          "(-p left-outer -p right-outer shows them) "
                          "[note]");
}

static void warn_of_counters(trm_warnings *out, const trm_counters *counters, const trm_spec *spec)
{
    uint64_t skipped = counters->value[TRM_COUNTER_MAP_RECORDS_SKIPPED],
             escaped = counters->value[TRM_COUNTER_PAIRS_ESCAPED];
    if (spec->where && !counters->value[TRM_COUNTER_MAP_RECORDS_IN])
        trm_warnings_addf(out, "nothing in the input matches --where: check the spelling and the units of "
                               "its constants [note]");
    if (escaped)
        trm_warnings_addf(out,
                          "%" PRIu64 " pair%s a newline or a tab in a column; the output has \\n and \\t "
                          "there, and \\\\ for a backslash "
                          "(--format csv keeps them) [note]",
                          escaped, escaped == 1 ? " had" : "s had");
    if (skipped && (spec->result || !trm_spec_can_resume(spec))) /* its state will be removed */
        trm_warnings_addf(out, "%" PRIu64 " bad record%s skipped: a job with -o DIR keeps a copy [note]",
                          skipped, skipped == 1 ? " was" : "s were");
    else if (skipped)
        trm_warnings_addf(out, "%" PRIu64 " bad record%s skipped: see %s/" TRM_SKIPPED_NAME " [note]",
                          skipped, skipped == 1 ? " was" : "s were", spec->state_dir);
}

static void announce(const trm_job_warnings *self, uint32_t from)
{
    trm_warnings_show(&self->all, from, &self->turn->config->spec->warnings);
    for (trm_named_warning one; trm_warnings_next(&self->all, &from, &one);)
        trm_events_warning(self->events, one.name, one.text);
}

static void derive(trm_job_warnings *self)
{
    const trm_master_config *config = self->turn->config;
    const trm_table_job *job = self->turn->job;
    trm_table_stage output = trm_table_output(job);
    uint32_t from = self->all.len;
    self->has_derived = output.committed == output.tasks;
    if (!self->has_derived || config->spec->queue.dir)
        return;
    warn_of_counters(&self->all, &job->counters, config->spec);
    if (job->totals)
        warn_of_totals(&self->all, job->totals, &config->submission->metadata, config->spec);
    announce(self, from);
    const uint64_t *count = job->counters.value;
    bool has_records = count[TRM_COUNTER_MAP_RECORDS_IN] || count[TRM_COUNTER_MAP_TASKS_REUSED];
    if (count[TRM_COUNTER_MAP_RECORDS_SKIPPED] && !has_records)
        trm_turn_end(self->turn, TRM_ENDING_FAIL, TRM_EKERNEL,
                     "every record has failed and was skipped, so there is no result: correct the cause, and "
                     "start again with a new output");
}

/* The same command resumes an unfinished job even with --overwrite, so it would be refused for ever. */
static void say_how_to_start_again(const trm_job_warnings *self)
{
    const trm_spec *spec = self->turn->config->spec;
    if (spec->queue.dir || !trm_spec_can_resume(spec))
        return;
    if (trm_warnings_judge(&self->all, &spec->warnings, &(trm_err){0}) != TRM_OK)
        trm_info("the unfinished job keeps the warnings of earlier launches, also if their cause is gone: to "
                 "start again, remove '%s'",
                 spec->output_dir);
}

void trm_job_warnings_begin(trm_job_warnings *self)
{
    self->all = self->turn->table->warnings;
    if (!self->turn->follows) {
        announce(self, 0);
        say_how_to_start_again(self);
    }
    trm_job_warnings_step(self);
}

void trm_job_warnings_take(trm_job_warnings *self, const void *bytes, size_t len)
{
    uint32_t from = self->all.len;
    trm_warnings_merge(&self->all, bytes, len);
    if (self->all.len == from)
        return;
    announce(self, from);
    trm_put_blob(trm_proposals_begin(self->proposals, TRM_COMMAND_WARN), self->all.bytes + from,
                 self->all.len - from);
    trm_proposals_end(self->proposals);
}

void trm_job_warnings_step(trm_job_warnings *self)
{
    trm_err err;
    if (!self->has_derived)
        derive(self);
    if (self->judged_len == self->all.len)
        return;
    self->judged_len = self->all.len;
    trm_status status = trm_warnings_judge(&self->all, &self->turn->config->spec->warnings, &err);
    if (status != TRM_OK)
        trm_turn_end(self->turn, TRM_ENDING_FAIL, status, "%s", err.text);
}
