/* See reuse_launch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/reuse_launch_internal.h"

#include "jobs/model/names.h"
#include "jobs/model/warnings/warning_policy.h"
#include "jobs/reuse/job_uses.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/state/reuse/chosen_cases.h"
#include "scheduler/state/reuse/present_version.h"
#include "scheduler/state/state_clear.h"
#include "scheduler/state/state_replace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLAUSES_SHOWN_MAX 3u
#define COLUMN_SEARCH_BYTES (256u << 20) /* that a launch without --adopt may read to find new columns */

/* ---- Looking up ---- */

static trm_status open_store(trm_reuse_launch *self, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    self->dir = (trm_reuse_dir){.fs = self->of.fs, .path = spec->reuse.dir};
    trm_status status = trm_reuse_dir_open(&self->dir, !trm_spec_only_looks(spec), err);
    if (status == TRM_ENOSPACE || (status == TRM_ELOST && spec->reuse.is_dry_run)) /* saving will warn */
        return TRM_OK;
    return status == TRM_ELOST ? TRM_EOUTPUT : status;
}

/* Returns NULL if the cases of the source are not stored. */
static const trm_metadata_job *find_storing_job(const trm_metadata *all, uint32_t source)
{
    for (const trm_metadata_job *job = all->job; job < all->job + all->jobs_count; job++)
        for (uint32_t i = 0; i < job->sources_count; i++)
            if (!job->data[i] && trm_job_file_source(job, i) == source)
                return job->stored >> i & 1 ? job : NULL;
    return NULL;
}

static trm_status read_source(trm_reuse_launch *self, const trm_record_cutter *of, trm_err *err)
{
    const trm_metadata_job *job = find_storing_job(of->metadata, of->source);
    uint32_t first = trm_plan_first_task(of->plan, of->source);
    if (!job)
        return TRM_OK;
    if (!TRM_PUSH(&self->list.ranges, (trm_case_range){first, (uint32_t)(job - of->metadata->job)}))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the cases of a source");
    return self->of.read_keys(of, self->list.keys.at + first, err);
}

static trm_status read_keys(trm_reuse_launch *self, trm_err *err)
{
    const trm_submission *submission = self->of.submission;
    const trm_plan *plan = &submission->plan;
    trm_record_cutter of = {.spec = self->of.spec,
                            .metadata = &submission->metadata,
                            .plan = plan,
                            .memory_bytes = self->of.memory_bytes};
    self->list.keys.at = calloc(plan->tasks, sizeof *self->list.keys.at);
    self->list.keys.count = self->list.keys.room = self->planned = plan->tasks;
    if (!self->list.keys.at)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the keys of %u tasks", plan->tasks);
    self->columns =
        (trm_new_columns){.of = of,
                          .read_keys = self->of.read_keys,
                          .present = &self->stored,
                          .bytes_left = self->of.spec->reuse.adopts ? UINT64_MAX : COLUMN_SEARCH_BYTES};
    trm_status status = TRM_OK;
    of.texts = &self->list;
    for (; of.source < plan->sources_count && status == TRM_OK; of.source++)
        status = read_source(self, &of, err);
    self->planned_texts = self->list.texts.len;
    if (status != TRM_OK || !submission->metadata.drives_itself)
        return status;
    status = trm_case_list_load_steps(&self->list, self->dir.fs, self->dir.path, true, err);
    return status == TRM_ECORRUPT || status == TRM_ELOST ? TRM_OK : status; /* the driver writes them again */
}

/* Stored jobs have this value in their identity. Returns 0 without memory. */
static uint64_t hash_job(const trm_reuse_launch *self)
{
    bool by_content = is_by_content(self);
    trm_writer all = {0};
    for (const trm_task_key *key = self->list.keys.at; key < self->list.keys.at + self->planned; key++) {
        const uint64_t facts[] = {key->hash.low, key->hash.high, by_content ? 0 : key->place, key->content};
        trm_put_bytes(&all, facts, sizeof facts);
    }
    uint64_t job = trm_hash_more((trm_hash){.low = self->note.version}, all.data, all.len).low | 1;
    job = trm_writer_ok(&all) ? job : 0;
    trm_writer_close(&all);
    return job;
}

static bool awaits_check(const trm_reuse_launch *self)
{
    uint32_t end = self->stored.count;
    for (size_t i = self->list.ranges.count; i-- > 0; end = self->list.ranges.at[i].first) {
        uint32_t first = self->list.ranges.at[i].first;
        uint64_t checked_ms = trm_reuse_tasks_checked_ms(&self->stored, first, end);
        for (uint32_t task = first; task < end; task++)
            if (trm_reuse_task_needs_check(&self->stored.at[task], checked_ms))
                return true;
    }
    return false;
}

static bool lacks_products(const trm_reuse_launch *self)
{
    uint32_t stale = 0, lacking = 0;
    for (const trm_reuse_task *at = self->stored.at; at < self->stored.at + self->planned; at++) {
        stale += at->stale_list != 0;
        lacking += at->stale_list && trm_use_check_has_changed_product(&self->check, at->stale_list);
    }
    return lacking > stale / 2;
}

static void count_work(trm_reuse_launch *self)
{
    bool has_users_word = !self->of.spec->reuse.is_default || self->of.spec->unwatched.is_all;
    trm_use_check_forget_changes(&self->check);
    self->awaits_check = awaits_check(self);
    self->failed_jobs = 0;
    self->with_state = self->misplaced = self->stale = self->unlisted = self->planned_found = 0;
    for (uint32_t task = 0; task < self->stored.count; task++) {
        const trm_reuse_task *at = &self->stored.at[task];
        self->planned_found += at->file && task < self->planned;
        bool is_unlisted = at->file && !at->list;
        self->with_state += at->has_state && !at->file;
        self->misplaced += !trm_reuse_task_has_work(at) && at->has_moved;
        if (!trm_reuse_task_has_work(at) && !at->has_moved && at->stale_list) {
            self->stale++;
            trm_use_check_judge(&self->check, at->stale_list);
        }
        self->unlisted += is_unlisted && !at->is_own && !has_users_word;
        self->has_unlisted |= is_unlisted;
        uint32_t job = at->is_adopted ? trm_case_list_job_of(&self->list, task) : 0;
        if (at->is_adopted && at->wall_ms <= self->stored.differed_ms[job])
            self->failed_jobs |= 1u << job;
    }
    trm_use_check_say_changes(&self->check, self->changes, sizeof self->changes);
    self->lacks_products = lacks_products(self);
}

static trm_status scan(trm_reuse_launch *self, trm_err *err)
{
    trm_reuse_tasks_close(&self->stored);
    trm_use_check_close(&self->check);
    self->stored = (trm_reuse_tasks){.dir = &self->dir,
                                     .version = self->note.version,
                                     .job = self->note.job,
                                     .keys = self->list.keys.at,
                                     .count = (uint32_t)self->list.keys.count,
                                     .token = self->of.spec->reuse.token,
                                     .check = &self->check};
    trm_status status = trm_reuse_tasks_scan(&self->stored, NULL, err);
    if (status == TRM_OK)
        status = trm_reuse_tasks_find_states(&self->stored, err);
    if (status == TRM_OK)
        count_work(self);
    return status;
}

static trm_status look_up(trm_reuse_launch *self, trm_err *err)
{
    trm_reuse_note *note = &self->note;
    snprintf(note->dir, sizeof note->dir, "%s", self->dir.path);
    note->dir_id = self->dir.id;
    note->version = self->versions.present.id;
    note->job = hash_job(self);
    if (!note->job)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the keys of %u tasks", self->planned);
    trm_use_world *world = &self->check.world;
    trm_status status =
        trm_use_world_open(world, self->of.spec, self->of.fs, self->of.submission->run_store, err);
    trm_put_bytes(&note->variables, world->variables.data, world->variables.len);
    return status == TRM_OK ? scan(self, err) : status;
}

static trm_status choose_and_void(trm_reuse_launch *self, bool voids, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    trm_status status = trm_case_list_load_ever(&self->list, self->dir.fs, self->dir.path, err);
    if (status != TRM_ENOMEM)
        status = trm_cases_choose(&self->chosen, &self->list, spec->reuse.redo,
                                  &self->of.submission->metadata, self->of.fs, err);
    if (status != TRM_OK || !voids || !self->chosen.count)
        return status;
    status = trm_known_versions_use(&self->versions, &self->dir, &self->note.code, err);
    const trm_reuse_tasks of = {.dir = &self->dir,
                                .version = self->note.version,
                                .keys = self->list.keys.at,
                                .count = (uint32_t)self->list.keys.count,
                                .token = spec->reuse.adopts ? trm_clock_entropy() | 1 : spec->reuse.token};
    return status == TRM_OK ? trm_cases_void(&self->chosen, &of, err) : status;
}

trm_status trm_reuse_launch_redo(trm_reuse_launch *self, bool voids, trm_err *err)
{
    size_t tasks = self->list.keys.count, texts = self->list.texts.len, ranges = self->list.ranges.count;
    uint32_t last_task = self->list.last_task;
    if (!self->of.spec->reuse.redo || self->stored.has_own_redo)
        return TRM_OK;
    trm_status status = choose_and_void(self, voids, err);
    self->list.keys.count = tasks;
    self->list.texts.len = texts;
    self->list.ranges.count = ranges;
    self->list.last_task = last_task;
    self->redone = 0;
    for (size_t task = 0; task < tasks; task++)
        self->redone += (uint32_t)trm_int_map_get(&self->chosen, task + 1);
    return status == TRM_OK ? scan(self, err) : status;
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

static bool has_several_steps(const trm_reuse_launch *self)
{
    const trm_metadata *all = &self->of.submission->metadata;
    uint32_t count = 0;
    for (uint32_t job = 0; job < all->jobs_count; job++)
        count += all->job[job].stored != 0;
    return count > 1;
}

static trm_status refuse(const trm_reuse_launch *self, const char *cause, const char *detail, trm_err *err)
{
    return trm_err_set(err, TRM_EOUTPUT,
                       "the results in '%.200s' %s%s: if they still hold, run this command once with "
                       "--adopt%s; otherwise %s",
                       place_of_results(self), cause, detail,
                       has_several_steps(self) ? ", and with --redo " TRM_REDO_JOB_PREFIX
                                                 "NAME for a job whose results do not"
                                               : "",
                       trm_reuse_start_again(self->of.spec));
}

trm_status trm_reuse_launch_judge_check(const trm_reuse_launch *self, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    if (!self->failed_jobs)
        return TRM_OK;
    const char *remedy = trm_reuse_after_check(spec, &self->of.submission->metadata,
                                               (uint32_t)__builtin_ctz(self->failed_jobs));
    if (!trm_warning_is_allowed(&spec->warnings, "changed-result"))
        return trm_err_set(err, TRM_EOUTPUT, TRM_CHANGED_RESULT_TEXT, remedy);
    if (!spec->reuse.adopts)
        trm_warn_named(TRM_CHANGED_RESULT_TEXT, remedy);
    return TRM_OK;
}

trm_status trm_reuse_launch_judge_products(const trm_reuse_launch *self, trm_err *err)
{
    if (!is_all_stale(self) || !self->lacks_products)
        return TRM_OK;
    return trm_err_set(err, TRM_EOUTPUT,
                       "the results in '%.200s' are all out of date, because %s: restore the files that its "
                       "cases have made for a later step, or make them again with --redo " TRM_REDO_JOB_PREFIX
                       "%s and without --adopt",
                       place_of_results(self), self->changes,
                       self->of.submission->metadata.job[trm_case_list_job_of(&self->list, 0)].name);
}

static trm_status judge(const trm_reuse_launch *self, trm_err *err)
{
    clauses found = {0};
    if (!self->versions.present.has_work && self->versions.other.id) {
        trm_known_versions_explain(&self->versions, &self->dir, &self->note.code, add_clause, &found);
        return refuse(self, "are of another version, because ", found.text, err);
    }
    if (is_all_stale(self) && self->lacks_products)
        return self->of.spec->reuse.redo ? TRM_OK : trm_reuse_launch_judge_products(self, err);
    if (is_all_stale(self))
        return refuse(self, "are all out of date, because ", self->changes, err);
    if (self->misplaced > self->stored.found + self->with_state)
        return refuse(self, "are of tasks that may have read their index, count, path or offset, ",
                      "which have changed", err);
    if (self->unlisted)
        return refuse(self, "were computed unwatched, for other records, ",
                      "so nothing shows whether a file has changed too", err);
    return trm_reuse_launch_judge_check(self, err);
}

static trm_status judge_columns(trm_reuse_launch *self, trm_err *err)
{
    if (!self->versions.present.has_work || self->stored.found || self->with_state)
        return TRM_OK;
    trm_status status = trm_new_columns_find(&self->columns, self->note.version, err);
    return self->columns.keys ? refuse(self, "are of other records, because ", self->columns.text, err)
                              : status;
}

/* ---- The job's identity ---- */

/* A changed file that a command names would not show in results without a list. */
static bool has_same_store(const trm_reuse_launch *self, const char *state_dir)
{
    trm_reuse_note *then = calloc(1, sizeof *then);
    if (!then)
        return false;
    bool is_same = trm_reuse_note_load(then, self->of.fs, state_dir, NULL) == TRM_OK;
    is_same &= strcmp(then->dir, self->dir.path) == 0 || (then->dir_id && then->dir_id == self->dir.id);
    is_same &= !(self->has_unlisted && self->of.spec->has_commands && then->job == self->note.job);
    trm_reuse_note_close(then);
    free(then);
    return is_same;
}

static bool has_skips(const trm_reuse_launch *self)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_fs_path(path, "%s/" TRM_SKIPPED_NAME, self->of.spec->state_dir);
    return trm_fs_find(self->of.fs, path, NULL) == TRM_OK;
}

/* The job has skipped a record, and another try might end otherwise. Only its unstored tasks are computed
 * again. */
static bool has_outdated_skips(const trm_reuse_launch *self)
{
    const trm_spec *spec = self->of.spec;
    if (!has_skips(self))
        return false;
    if (!spec->skips_max)
        return true;
    trm_use_check check = {.world = self->check.world};
    trm_job_uses_load_failed(&check, self->of.fs, spec->state_dir, &(trm_err){0});
    bool has_changed = trm_use_check_count_changes(&check);
    trm_use_check_close(&check);
    return has_changed;
}

/* The sizes count, so that no job is resumed with inputs that have grown. */
static void identify(trm_reuse_launch *self)
{
    char old[TRM_FS_PATH_BYTES_MAX];
    trm_submission *submission = self->of.submission;
    const char *state_dir = self->of.spec->state_dir;
    trm_hash hash = {self->note.job, self->dir.id};
    for (uint32_t i = 0; i < submission->plan.files_count; i++)
        hash = trm_hash_number(hash, submission->plan.files[i].bytes);
    submission->identity.params_hash += hash.low + self->stored.redo_sum;
    trm_hash goal = {self->note.job + self->stored.redo_sum, self->of.spec->skips_max > 0};
    self->note.goal = trm_hash_text(goal, self->of.spec->settings).low | 1;
    submission->may_replace = has_same_store(self, state_dir);
    if (!submission->may_replace)
        submission->may_replace = has_same_store(self, trm_fs_path(old, "%s/" TRM_OLD_NAME, state_dir));
}

static bool may_empty_store(const trm_spec *spec)
{
    return spec->overwrite && spec->reuse.is_default && !spec->reuse.helps && !spec->reuse.is_partial;
}

trm_status trm_reuse_launch_create(trm_reuse_launch **out, const trm_reuse_launch_config *config,
                                   trm_err *err)
{
    trm_reuse_launch *self = *out = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for --reuse");
    self->of = *config;
    self->versions.spec = config->spec;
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
    status = judge(self, err);
    if (status == TRM_OK)
        status = judge_columns(self, err);
    config->submission->cannot_resume = status != TRM_OK || has_outdated_skips(self);
    if (may_empty_store(config->spec))
        status = TRM_OK;
    else if (status == TRM_OK)
        status = trm_reuse_launch_redo(self, !config->spec->reuse.is_dry_run, err);
    identify(self);
    if (!config->spec->reuse.is_dry_run)
        trm_use_check_close(&self->check);
    return status;
}

void trm_reuse_launch_destroy(trm_reuse_launch *self)
{
    if (!self)
        return;
    trm_reuse_tasks_close(&self->stored);
    trm_use_world_close(&self->check.world);
    trm_known_versions_close(&self->versions);
    trm_use_check_close(&self->check);
    trm_case_list_close(&self->list);
    trm_int_map_close(&self->chosen);
    free(self->columns.keys);
    trm_reuse_note_close(&self->note);
    free(self);
}

/* ---- Foretelling ---- */

trm_status trm_reuse_launch_foretell(trm_reuse_launch *self, trm_err *err)
{
    uint32_t count =
        trm_cases_foretell(&self->list, &self->stored, &self->chosen, may_empty_store(self->of.spec));
    trm_info("%u of %u cases would be computed%s", count, trm_case_list_count_stored(&self->list),
             self->of.submission->metadata.drives_itself ? ", and those that are new in a data set" : "");
    if (count && has_skips(self) && !has_outdated_skips(self))
        trm_info("those that were skipped are tried again only if there are others");
    if (self->awaits_check)
        trm_info("one adopted case%s would be computed again, as a check",
                 has_several_steps(self) ? " of each source" : "");
    return ferror(stdout) ? trm_err_set(err, TRM_EOUTPUT, "standard output cannot be written") : TRM_OK;
}

/* ---- Beginning ---- */

/* A state has no note until its first launch has come this far. */
static trm_status continue_life(trm_reuse_launch *self, trm_err *err)
{
    trm_reuse_note *then = calloc(1, sizeof *then);
    if (!then)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the job's store");
    trm_status status = trm_reuse_note_load(then, self->of.fs, self->of.spec->state_dir, err);
    self->note.life = then->life ? then->life : trm_clock_entropy() | 1;
    trm_reuse_note_close(then);
    free(then);
    if (status != TRM_ELOST)
        return status == TRM_ECORRUPT ? TRM_OK : status;
    return may_empty_store(self->of.spec) ? trm_known_versions_remove(&self->versions, &self->dir, err)
                                          : TRM_OK;
}

trm_status trm_reuse_launch_save(trm_reuse_launch *self, trm_fs *state_fs, uint64_t token, trm_err *err)
{
    const trm_spec *spec = self->of.spec;
    trm_err why = {0};
    trm_status status = self->note.life ? TRM_OK : continue_life(self, err);
    if (status != TRM_OK)
        return status;
    if (!spec->reuse.is_partial &&
        trm_known_versions_use(&self->versions, &self->dir, &self->note.code, &why) != TRM_OK)
        trm_warn("this launch may store no results for later jobs: %s", why.text);
    self->note.token = token;
    status = trm_reuse_note_save(&self->note, state_fs, spec->state_dir, err);
    self->list.keys.count = self->planned;
    self->list.texts.len = self->planned_texts;
    return status == TRM_OK ? trm_case_list_save(&self->list, state_fs, spec->state_dir, TRM_NO_STEP, err)
                            : status;
}

static void say_reused(const trm_reuse_launch *self)
{
    uint32_t tasks = trm_case_list_count_stored(&self->list), found = self->planned_found,
             left = tasks - found;
    char rest[128] = "";
    if (!tasks)
        return;
    if (!self->versions.present.has_work) {
        if (!self->of.spec->reuse.is_default)
            trm_info("'%s' has no results yet: computing %u map task%s", self->dir.path, tasks,
                     plural(tasks));
        return;
    }
    if (left)
        snprintf(rest, sizeof rest, "; %u %s new, changed or unfinished%s", left, left == 1 ? "is" : "are",
                 self->stored.has_damage ? ", or lost in a damaged file" : "");
    trm_info("reusing %u of %u map task%s from '%s'%s", found, tasks, plural(tasks), place_of_results(self),
             rest);
    if (self->stale)
        trm_info("%u task%s will run again, because %s", self->stale, plural(self->stale), self->changes);
    if (self->redone)
        trm_info("%u task%s will run again for --redo", self->redone, plural(self->redone));
    if (tasks > 1 && !self->with_state && !self->stored.knows_any_task && self->stored.files.count)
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
    if (!self->of.spec->overwrite && !self->awaits_check)
        withdraw_old_result(self);
}
