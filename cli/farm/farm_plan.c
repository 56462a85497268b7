#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_plan.h"

#include "cli/farm/farm_repair.h"
#include "cli/farm/farm_setting.h"
#include "cli/farm/farm_successes.h"
#include "cli/farm/farm_warnings.h"
#include "jobs/commands/child_program.h"
#include "jobs/farm/farm_uses.h"
#include "jobs/model/results/manifest.h"
#include "jobs/queue/queue_output.h"
#include "jobs/queue/queue_scan.h"
#include "jobs/queue/queue_warnings.h"
#include "runtime/base/array.h"
#include "runtime/base/decimal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#define CHECKED_BYTES_MAX (256u << 20)
#define READ_COST_BYTES 4096u

typedef struct kept_success {
    uint32_t number;
    trm_reader result;
} kept_success;

typedef struct plan {
    trm_farm *farm;
    trm_farm_submission submission;
    const trm_farm_submission *base; /* the one whose successes count; NULL: none */
    bool resumes;                    /* an interrupted submission, in spite of --overwrite */
    bool has_other_shell;
    trm_farm_successes successes;
    trm_farm_uses uses;
    trm_queue_output output;
    bool is_sorted;
    trm_u32_vec to_run; /* numbers, if they are sorted */
    TRM_VEC(kept_success) kept;
    trm_writer forgotten;
    uint64_t stale, damaged;        /* successes that /bin/sh may have made otherwise; whose output is gone */
    uint64_t unlisted, conflicting; /* whose list of uses is gone; is in a conflict */
    trm_writer variables;
    uint64_t redone; /* the set of the values of --redo that some command has */
    trm_queue_key hash;
    trm_writer hashed, tagged;
} plan;

static uint32_t count_kept(const plan *self)
{
    return (uint32_t)self->kept.count;
}

static uint32_t count_to_run(const plan *self)
{
    assert(count_kept(self) <= self->farm->values.commands);
    return (uint32_t)self->farm->values.commands - count_kept(self);
}

/* The first walk over the commands, which must be in order, also computes the list's hash. That is stored. */
static trm_status expand(plan *self, uint32_t number, trm_queue_command *out, trm_err *err)
{
    char count[32];
    trm_status status = trm_farm_template_expand(&self->farm->commands, number, false, out, err);
    if (status != TRM_OK || self->farm->list_hash)
        return status;
    count[trm_decimal_u64(out->words_count, count)] = 0;
    const char *strings[] = {out->text, out->values, out->tag, out->results, count};
    trm_writer_reset(&self->hashed);
    for (size_t i = 0; i < sizeof strings / sizeof strings[0]; i++)
        trm_put_bytes(&self->hashed, strings[i], strlen(strings[i]) + 1);
    trm_put_bytes(&self->hashed, out->words, out->words_bytes);
    if (!trm_writer_ok(&self->hashed))
        return trm_queue_no_memory(err);
    trm_queue_key_add(&self->hash, self->hashed.data, self->hashed.len);
    if (number + 1 == self->farm->values.commands)
        self->farm->list_hash = self->hash.half[0];
    return TRM_OK;
}

trm_status trm_farm_hash_list(trm_farm *farm, trm_err *err)
{
    plan self = {.farm = farm};
    trm_queue_command command;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < farm->values.commands && !farm->list_hash && status == TRM_OK; i++)
        status = expand(&self, i, &command, err);
    trm_writer_close(&self.hashed);
    return status;
}

/* A folder in _files is named by its values. */
static trm_status refuse_repeated_values(trm_farm *farm, trm_err *err)
{
    trm_int_map seen = {};
    trm_queue_command command;
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < farm->values.commands && status == TRM_OK; i++) {
        status = trm_farm_template_expand(&farm->commands, i, false, &command, err);
        uint64_t key = status == TRM_OK ? trm_farm_text_hash(command.values) | 1 : 0;
        if (key && trm_int_map_get(&seen, key))
            status = trm_err_set(err, TRM_EINPUT,
                                 "two commands have the value '%.200s', and with --private-dir one would "
                                 "replace the other's files: "
                                 "number the replicates by a further list, as in ::: 1 2 3",
                                 command.values);
        else if (key && !trm_int_map_put(&seen, key, 1))
            status = trm_queue_no_memory(err);
    }
    trm_int_map_close(&seen);
    return status;
}

/* ---- Which successes count ---- */

static trm_status choose_base(plan *self, trm_err *err)
{
    trm_farm *farm = self->farm;
    const trm_farm_submission *latest = &farm->submissions.latest, *base = &farm->submissions.published;
    if (latest->command == self->submission.command)
        base = latest;
    bool has_base = base->id && base->command == self->submission.command;
    if (!has_base && latest->id && !farm->run.spec.overwrite)
        return trm_err_set(err, TRM_EOUTPUT,
                           "the farm in '%.600s' has a different command: name another output, or use "
                           "--overwrite to start again",
                           farm->output);
    bool may_resume = farm->run.spec.overwrite && has_base && base == latest && !latest->has_ended &&
                      !latest->began_plainly;
    trm_status status = may_resume ? trm_farm_hash_list(farm, err) : TRM_OK;
    self->resumes = may_resume && (!latest->list || latest->list == farm->list_hash);
    if (has_base && (self->resumes || !farm->run.spec.overwrite)) {
        self->base = base;
        self->submission.since = base->since;
        self->has_other_shell = base->shell && base->shell != self->submission.shell;
    }
    return status;
}

/* Whether `value` is all of `values`, or adjacent ones among them. */
static bool has_value(const char *values, const char *value)
{
    size_t len = strlen(value);
    for (const char *at = values;; at++) {
        if (strncmp(at, value, len) == 0 && (!at[len] || at[len] == '\t'))
            return true;
        at = strchr(at, '\t');
        if (!at)
            return false;
    }
}

static bool is_to_be_redone(plan *self, const trm_queue_command *command)
{
    uint64_t found = 0;
    for (unsigned i = 0; i < self->farm->options.redos; i++)
        found |= (uint64_t)has_value(command->values, self->farm->options.redo[i]) << i;
    self->redone |= found;
    return found;
}

static void forget(plan *self, const trm_queue_command *command)
{
    trm_queue_result result = {.flags = TRM_RESULT_FORGETS, .key = trm_queue_command_key(command, "")};
    trm_queue_result_encode(&result, &self->forgotten);
    result.key = trm_queue_command_key(command, command->tag);
    if (command->tag[0])
        trm_queue_result_encode(&result, &self->forgotten);
}

static bool keeps_changed(const trm_farm *farm)
{
    return !farm->options.redoes_changed && trm_warning_is_allowed(&farm->run.spec.warnings, "changed-file");
}

static bool may_differ_in_bash(const trm_farm *farm, const trm_queue_command *command,
                               const trm_queue_result *result)
{
    if (!farm->settings.bash || (result->flags & TRM_RESULT_BY_BASH))
        return false;
    if (farm->commands.shell.has_brace_list)
        return true;
    return strstr(command->text, "echo") && strchr(command->text, '\\');
}

static bool is_outdated(plan *self, const trm_queue_command *command, const trm_queue_result *result)
{
    trm_farm_verdict verdict = trm_farm_uses_judge(&self->uses, command, result);
    self->unlisted += verdict == TRM_FARM_LIST_LOST;
    self->conflicting += verdict == TRM_FARM_CONFLICT;
    return verdict == TRM_FARM_CHANGED ? !keeps_changed(self->farm) : verdict != TRM_FARM_HOLDS;
}

static void sort_command(plan *self, const trm_queue_command *command)
{
    kept_success one = {command->number, trm_farm_successes_take(&self->successes, command)};
    trm_reader in = one.result;
    trm_queue_result result;
    bool is_redone = is_to_be_redone(self, command), has_success = trm_queue_result_next(&result, &in);
    if (has_success && !is_redone)
        is_redone = is_outdated(self, command, &result);
    if (has_success && !is_redone) {
        self->stale += may_differ_in_bash(self->farm, command, &result);
        if (trm_queue_killed_rest(&result))
            trm_warn_named("'%.100s': " PROGRAM_HELPERS_KILLED " [background-killed]", command->text);
        TRM_PUSH(&self->kept, one);
        return;
    }
    if (has_success)
        forget(self, command);
    TRM_PUSH(&self->to_run, command->number);
}

static bool has_memory(const plan *self)
{
    return !self->kept.failed && !self->to_run.failed && trm_writer_ok(&self->forgotten) &&
           trm_farm_uses_ok(&self->uses);
}

static trm_status sort_commands(plan *self, trm_err *err)
{
    trm_farm *farm = self->farm;
    trm_status status = trm_farm_uses_open(&self->uses, &farm->run.spec, &farm->queue.dir, err);
    self->uses.counts_variables = farm->options.redoes_changed;
    if (status == TRM_OK)
        status = trm_farm_uses_load(&self->uses, self->submission.since, farm->queue.table.applied, err);
    if (status == TRM_OK)
        status = trm_farm_successes_load(&self->successes, &farm->queue.dir, self->submission.since,
                                         farm->queue.table.applied, err);
    self->is_sorted = self->successes.index.count || farm->options.redos;
    for (uint32_t i = 0; i < farm->values.commands && self->is_sorted && status == TRM_OK; i++) {
        trm_queue_command command;
        status = expand(self, i, &command, err);
        if (status == TRM_OK)
            sort_command(self, &command);
    }
    for (unsigned i = 0; i < farm->options.redos && status == TRM_OK; i++)
        if (!(self->redone >> i & 1))
            return trm_err_set(err, TRM_EUSAGE, "--redo '%.200s': no command has this value",
                               farm->options.redo[i]);
    return has_memory(self) ? status : trm_queue_no_memory(err);
}

static trm_status run_again(plan *self, uint32_t number, trm_err *err)
{
    trm_queue_command command;
    trm_status status = expand(self, number, &command, err);
    if (status == TRM_OK)
        forget(self, &command);
    TRM_PUSH(&self->to_run, number);
    self->damaged++;
    return status;
}

/* Reading much saved output takes long, so all is checked only after a failure to write the output. */
static trm_status drop_damaged(plan *self, trm_err *err)
{
    const trm_farm *farm = self->farm;
    bool checks_all = farm->latest.has_ended && farm->submissions.latest.id != farm->submissions.published.id;
    kept_success *kept = self->kept.at;
    trm_status status = TRM_OK;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < count_kept(self) && status == TRM_OK; i++) {
        trm_reader in = kept[i].result;
        trm_queue_result result;
        trm_queue_result_next(&result, &in);
        bytes += result.output.bytes + READ_COST_BYTES;
        if (checks_all || bytes <= CHECKED_BYTES_MAX)
            status = trm_queue_output_read(&self->output, &result, "", NULL, NULL, err);
        if (status == TRM_EINPUT)
            status = run_again(self, kept[i].number, err);
        else
            kept[i - self->damaged] = kept[i];
    }
    self->kept.count -= self->damaged;
    return has_memory(self) ? status : trm_queue_no_memory(err);
}

/* TRM_EOF: the published output is what this submission would write. */
static trm_status compare_with_output(const plan *self, trm_err *err)
{
    trm_farm *farm = self->farm;
    const trm_farm_submission *published = &farm->submissions.published;
    /* An import lacks the results whose files were purged, but the output may still be whole. */
    bool needs_results = !trm_farm_is_imported(published) || farm->options.redos;
    if (count_to_run(self) && needs_results)
        return TRM_OK;
    trm_status status = trm_farm_hash_list(farm, err);
    if (status != TRM_OK)
        return status;
    if (!farm->is_farm || !farm->has_result || !published->id || published->id != farm->submissions.latest.id)
        return TRM_OK;
    if (published->since != self->submission.since || published->list != farm->list_hash)
        return TRM_OK;
    if (published->layout && published->layout != self->submission.layout)
        return TRM_OK;
    if (farm->options.redoes_changed && trm_farm_result_warns(farm, "changed-file"))
        return TRM_OK;
    status = trm_farm_repair_check(farm, err);
    if (status == TRM_ELOST && farm->warns)
        trm_warn("%s, so the output is written again from the saved results", err->text);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;
    trm_each_counts counts;
    if (trm_each_read_counts(&counts, farm->output, NULL) != TRM_OK || counts.failed ||
        counts.commands != farm->values.commands)
        return TRM_OK;
    return TRM_EOF;
}

/* ---- The guard of the old result ---- */

static trm_status stop_unless_kept(void *context, const trm_queue_command *command,
                                   const trm_queue_result *result, trm_err *err)
{
    return !trm_queue_succeeded(result) || trm_farm_successes_put_back(context, result->key) ? TRM_OK
                                                                                             : TRM_AGAIN;
}

/* Whether the plan keeps each success of `old`. It uses up the record of what was
 * taken, so a second call may fail where the first succeeded. */
static bool keeps_all_of(plan *self, trm_queue_scan *scan, const trm_queue_summary *old)
{
    return trm_queue_scan_read(scan, old->last_entry, stop_unless_kept, &self->successes, NULL) == TRM_OK;
}

/* A halted submission may replace a result all of whose successes it has taken over, or another halted one.
 * But one that has itself taken over successes may hold a whole result. */
static bool may_replace_when_halted(plan *self, bool starts_again)
{
    const trm_farm *farm = self->farm;
    trm_queue_summary old;
    trm_queue_scan scan;
    if (!farm->is_farm ||
        trm_queue_summarise(&farm->queue, farm->submissions.published.id, &old, NULL) != TRM_OK)
        return false;
    bool is_known = trm_queue_scan_open(&scan, &farm->queue.dir, &old, NULL) == TRM_OK;
    bool was_halted =
        old.succeeded + old.failed < old.commands && old.commands == scan.list.settings.commands;
    bool is_covered = is_known && !starts_again && !self->forgotten.len && keeps_all_of(self, &scan, &old);
    trm_queue_scan_close(&scan);
    return is_known && (was_halted || is_covered);
}

static void choose_guard(plan *self)
{
    const trm_farm_submissions *submissions = &self->farm->submissions;
    bool starts_again = self->submission.since > submissions->published.id;
    bool follows_guarded = submissions->latest.id != submissions->published.id &&
                           (submissions->latest.guard & TRM_FARM_GUARD_FAILED);
    bool redoes_all = !count_kept(self) && (self->forgotten.len || follows_guarded);
    if (!self->farm->has_result)
        return;
    if (starts_again || redoes_all)
        self->submission.guard |= TRM_FARM_GUARD_FAILED;
    if (self->farm->halt.count && !may_replace_when_halted(self, starts_again))
        self->submission.guard |= TRM_FARM_GUARD_PARTIAL;
}

/* ---- The guard of a farm with old rules ---- */

static bool extends_base(plan *self)
{
    const trm_queue *queue = &self->farm->queue;
    trm_queue_summary old;
    trm_queue_scan scan;
    if (!count_kept(self)) /* the output of an import may have successes that its queue lacks */
        return false;
    if (trm_queue_summarise(queue, self->base->id, &old, NULL) != TRM_OK)
        return false;
    bool is_known = trm_queue_scan_open(&scan, &queue->dir, &old, NULL) == TRM_OK;
    bool extends = is_known && keeps_all_of(self, &scan, &old);
    trm_queue_scan_close(&scan);
    return extends;
}

/* Earlier rules made other commands of some command lines. Such a farm goes on only if today's reading drops
 * none of its finished commands. */
static trm_status check_reading(plan *self, trm_err *err)
{
    const trm_farm_submission *base = self->base;
    /* Not every importer has noted the rules. The oldest format has no hash of its list to compare with. */
    if (!base || !base->list || !(base->has_old_rules || trm_farm_is_imported(base)))
        return TRM_OK;
    trm_status status = trm_farm_hash_list(self->farm, err);
    if (status != TRM_OK)
        return status;
    if (base->list == self->farm->list_hash || extends_base(self))
        return TRM_OK;
    return trm_err_set(err, TRM_EOUTPUT,
                       "the farm in '%.600s' has the rules of an earlier release, and this command line now "
                       "gives other commands: go on with release 0.6.0, name another output, or %s",
                       self->farm->output,
                       self->resumes ? "remove it to start again" : "use --overwrite to start again");
}

/* ---- Submitting ---- */

/* The format of 0.2.0 has output with its tag, and only the key shows whether it had one. */
static trm_status mark_if_tagged(plan *self, trm_queue_command *command, trm_err *err)
{
    trm_queue_key key = trm_queue_command_key(command, command->tag);
    trm_reader in = command->earlier;
    trm_queue_result result;
    if (!trm_queue_result_next(&result, &in) || memcmp(&result.key, &key, sizeof key) != 0)
        return TRM_OK;
    result.flags |= TRM_RESULT_TAGGED;
    trm_writer_reset(&self->tagged);
    trm_queue_result_encode(&result, &self->tagged);
    command->earlier = trm_queue_bytes(&self->tagged);
    return trm_writer_ok(&self->tagged) ? TRM_OK : trm_queue_no_memory(err);
}

static trm_status command_at(void *context, uint32_t position, trm_queue_command *out, trm_err *err)
{
    plan *self = context;
    assert(position < self->farm->values.commands);
    if (position < count_to_run(self))
        return expand(self, self->is_sorted ? self->to_run.at[position] : position, out, err);
    const kept_success *kept = self->kept.at + (position - count_to_run(self));
    trm_status status = expand(self, kept->number, out, err);
    out->earlier = kept->result;
    return status == TRM_OK && out->tag[0] ? mark_if_tagged(self, out, err) : status;
}

static trm_status write_list(plan *self, uint64_t *list, trm_err *err)
{
    trm_queue_settings settings = self->farm->settings;
    trm_writer annex = {0};
    trm_queue_annex_encode(
        &(trm_queue_annex){.warnings = self->farm->warnings, .stamps = trm_queue_bytes(&self->variables)},
        &annex);
    settings.annex = trm_queue_bytes(&annex);
    trm_status status =
        trm_writer_ok(&annex) && trm_writer_ok(&self->variables)
            ? trm_queue_list_write(&self->farm->queue.dir, &settings, command_at, self, list, err)
            : trm_queue_no_memory(err);
    trm_writer_close(&annex);
    return status;
}

static bool never(void *context, const trm_queue_table *table)
{
    return false;
}

static trm_status append(plan *self, uint64_t list, uint64_t *allocation, trm_err *err)
{
    trm_farm *farm = self->farm;
    trm_writer cancels = {0}, groups = {0}, note = {0};
    trm_int_pair unfinished;
    for (size_t at = 0; trm_int_map_next(&farm->queue.table.submissions, &at, &unfinished);)
        trm_put_varint(&cancels, unfinished.key);
    if (count_to_run(self))
        trm_queue_group_encode(&(trm_queue_group){count_to_run(self), {.cores = 1}}, &groups);
    self->submission.list = farm->list_hash;
    trm_farm_submissions_encode(
        &(trm_farm_submissions){self->submission, farm->submissions.latest, farm->submissions.published},
        &note);
    trm_queue_entry entry = {
        .cancels = trm_queue_bytes(&cancels),
        .request = {.terms = {.list = list, .halt = farm->halt}, .groups = trm_queue_bytes(&groups)},
        .note = trm_queue_bytes(&note),
        .remarks = trm_queue_bytes(&self->forgotten)};
    snprintf(entry.request.text, sizeof entry.request.text, "%s", farm->options.command);
    *allocation = trm_queue_member_join(&entry, true);
    trm_status status =
        trm_writer_ok(&cancels) && trm_writer_ok(&groups) && trm_writer_ok(&note)
            ? trm_queue_append(&farm->queue, &entry, &(trm_queue_append_options){.is_wanted = never}, err)
            : trm_queue_no_memory(err);
    trm_writer_close(&cancels);
    trm_writer_close(&groups);
    trm_writer_close(&note);
    if (status == TRM_AGAIN)
        trm_queue_list_remove(&farm->queue.dir, list);
    return status;
}

/* --allow changed-file would also keep the commands whose own inputs have changed, so it is not advised. */
static trm_status judge_changes(const trm_farm *farm, const trm_farm_changes *changes, trm_err *err)
{
    char files[sizeof changes->named + 64];
    size_t len = 0;
    if (!changes->files)
        return TRM_OK;
    for (unsigned i = 0; i < changes->files && i < TRM_FARM_CHANGES_NAMED; i++)
        len += (size_t)snprintf(files + len, sizeof files - len, "%s%s", i ? ", " : "", changes->named[i]);
    if (changes->files > TRM_FARM_CHANGES_NAMED)
        snprintf(files + len, sizeof files - len, " and %" PRIu64 " more",
                 changes->files - TRM_FARM_CHANGES_NAMED);
    bool is_shared = changes->widest > 1 && changes->widest == changes->checked;
    bool stops = is_shared && !farm->options.redoes_changed && !keeps_changed(farm);
    if (stops && changes->widest_file[0])
        return trm_err_set(err, TRM_EINPUT,
                           "'%s' changed after all %" PRIu64
                           " finished commands began: --redo-changed runs them again; "
                           "if their results still hold, give --unwatched='%s' from now on",
                           changes->widest_file, changes->commands, changes->widest_file);
    if (stops)
        return trm_err_set(err, TRM_EINPUT,
                           "%s changed after all %" PRIu64
                           " finished commands began: --redo-changed runs them again",
                           files, changes->commands);
    if (keeps_changed(farm))
        trm_warn_named("%s changed after %" PRIu64
                       " of the finished commands began: --redo-changed runs them "
                       "again [changed-file]",
                       files, changes->commands);
    else if (farm->warns)
        trm_info("%s changed or went missing, so %" PRIu64 " of the finished commands will run again", files,
                 changes->commands);
    return TRM_OK;
}

static trm_status judge_kept(const plan *self, trm_err *err)
{
    trm_farm *farm = self->farm;
    if (self->resumes)
        trm_warn_named(
            "this repeats an interrupted run with --overwrite, and keeps the results that it had: to "
            "start again, remove '%s' [note]",
            farm->output);
    /* In another directory, all that the commands have made would seem to be gone. */
    if (count_kept(self) || (self->uses.changes.commands && !farm->options.redoes_changed))
        trm_farm_setting_compare(farm, self->base, &self->submission);
    if (self->uses.variable)
        trm_warn_named(TRM_CHANGED_VARIABLE_TEXT, self->uses.variable);
    bool misses_input = self->uses.gone_input && !farm->options.redoes_changed;
    if (misses_input)
        trm_warn_named(
            "'%.200s' is gone, which a finished command has read: --redo-changed runs such commands "
            "again [changed-file]",
            self->uses.gone_input);
    /* A change of the directory or of a variable may be the cause of all others. */
    trm_status status = trm_warnings_judge(&farm->warnings, &farm->run.spec.warnings, err);
    if (status == TRM_OK && !misses_input)
        status = judge_changes(farm, &self->uses.changes, err);
    if (self->stale && count_to_run(self))
        trm_warn_named(TRM_QUEUE_SHELL
                       " made %" PRIu64
                       " of the saved results, and bash treats braces or backslashes otherwise: "
                       "go on with --shell /bin/sh, or use --overwrite [old-result]",
                       self->stale);
    return status;
}

static void say_what_is_kept(const plan *self, bool submits)
{
    const trm_farm *farm = self->farm;
    if (!farm->warns)
        return;
    if (self->damaged || self->unlisted)
        trm_warn("the saved output of %" PRIu64 " commands is damaged, so they run again",
                 self->damaged + self->unlisted);
    if (self->conflicting)
        trm_info("%" PRIu64 " of the finished commands got in each other's way, so they run again",
                 self->conflicting);
    if (self->has_other_shell && count_to_run(self) && !count_kept(self))
        trm_warn("--shell differs from that of the last run, whose results therefore do not count");
    if (count_kept(self) && submits && !farm->quiet)
        trm_info("%u of %" PRIu64 " commands are done already", count_kept(self), farm->values.commands);
}

static uint32_t hash_directory(void)
{
    char *path = getcwd(NULL, 0);
    uint64_t hash = trm_farm_text_hash(path ? path : "");
    free(path);
    return (uint32_t)hash;
}

static uint32_t hash_redo(const trm_farm_options *options)
{
    uint64_t hash = options->redoes_changed;
    for (unsigned i = 0; i < options->redos; i++)
        hash += trm_farm_text_hash(options->redo[i]);
    return (uint32_t)hash;
}

static uint32_t hash_limits(const trm_farm *farm)
{
    const uint64_t limits[] = {farm->settings.retries, farm->settings.timeout_ms, farm->halt.count,
                               farm->halt.on, farm->halt.now};
    trm_queue_key hash = {{0}};
    trm_queue_key_add(&hash, limits, sizeof limits);
    return (uint32_t)hash.half[0];
}

trm_farm_submission trm_farm_describe_submission(const trm_farm *farm)
{
    const trm_spec *spec = &farm->run.spec;
    uint64_t id = farm->queue.table.applied + 1;
    return (trm_farm_submission){
        .id = id,
        .since = id,
        .command = trm_farm_text_hash(farm->options.command),
        .shell = (uint32_t)trm_farm_text_hash(farm->options.shell ? farm->options.shell : "") | 1,
        .layout = spec->partitions << 8 | (uint32_t)spec->format,
        .began_plainly = !spec->overwrite,
        .directory = hash_directory(),
        .redo = hash_redo(&farm->options),
        .limits = hash_limits(farm)};
}

trm_status trm_farm_submit(trm_farm *farm, uint64_t *allocation, trm_err *err)
{
    plan self = {
        .farm = farm, .submission = trm_farm_describe_submission(farm), .output.dir = &farm->queue.dir};
    uint64_t list = 0;
    trm_farm_setting_encode(farm, &self.variables);
    trm_status status = farm->run.spec.private_dir ? refuse_repeated_values(farm, err) : TRM_OK;
    if (status == TRM_OK)
        status = choose_base(&self, err);
    if (status == TRM_OK)
        status = sort_commands(&self, err);
    if (status == TRM_OK)
        status = check_reading(&self, err);
    uint32_t of_results = farm->warnings.len;
    if (status == TRM_OK)
        status = compare_with_output(&self, err);
    if (status == TRM_OK) /* warnings about the old output go with it */
        farm->warnings.len = of_results;
    if (status == TRM_OK)
        status = drop_damaged(&self, err);
    if (status == TRM_OK || status == TRM_EOF) {
        trm_status verdict = judge_kept(&self, err);
        status = verdict == TRM_OK ? status : verdict;
    }
    if (status == TRM_OK)
        status = trm_warnings_judge(&farm->warnings, &farm->run.spec.warnings, err);
    if (status == TRM_OK)
        status = trm_farm_repair_keep_edits(farm, err);
    if (status == TRM_OK) {
        /* Each command either runs or keeps a result. */
        assert(!self.is_sorted || self.to_run.count == count_to_run(&self));
        choose_guard(&self);
        status = write_list(&self, &list, err);
    }
    if (status == TRM_OK)
        status = append(&self, list, allocation, err);
    if (status == TRM_OK || status == TRM_EOF)
        say_what_is_kept(&self, status == TRM_OK);
    trm_farm_successes_close(&self.successes);
    trm_farm_uses_close(&self.uses);
    trm_queue_output_close(&self.output);
    TRM_VEC_CLOSE(&self.to_run);
    TRM_VEC_CLOSE(&self.kept);
    trm_writer_close(&self.forgotten);
    trm_writer_close(&self.tagged);
    trm_writer_close(&self.variables);
    trm_writer_close(&self.hashed);
    return status;
}
