/* See submission.h. */
#include "scheduler/state/submission.h"

#include "jobs/model/output_name.h"
#include "jobs/model/options/job_rules.h"
#include "jobs/plan/bundled_inputs.h"
#include "jobs/plan/input_file.h"
#include "jobs/plan/input_sums.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Identity ------------------------------------------------------------------------------- */

static uint32_t crc_of_plan(const trm_plan *plan)
{
    trm_writer bytes;
    trm_writer_init(&bytes);
    trm_plan_encode(plan, &bytes);
    uint32_t crc = trm_writer_ok(&bytes) ? trm_load_u32(bytes.data + bytes.len - sizeof crc) : 0;
    trm_writer_close(&bytes);
    return crc;
}

static bool take_plan(trm_submission *self)
{
    self->identity.tasks = self->plan.tasks;
    self->identity.partitions = self->plan.partitions;
    return trm_stages_of_plan(&self->stages, &self->plan, &self->metadata);
}

/* Only the plan knows whether format modules take part. A job without them or --skip-bytes adds 0. */
static void add_reading(trm_metadata *metadata, const trm_plan *plan)
{
    uint64_t hash = plan->skip_bytes * 0x9e3779b97f4a7c15u + ((uint64_t)plan->formats_crc << 32);
    metadata->params_hash += hash;
    if (metadata->maps_hash)
        metadata->maps_hash += hash;
}

trm_status trm_submission_init(trm_submission *self, const trm_spec *spec, const trm_metadata *metadata,
                               const trm_capacity *capacity, trm_err *err)
{
    trm_submission made = {.metadata = *metadata, .rules = trm_rules_of_new_job(spec)};
    trm_identity *identity = &made.identity;
    const char *kernel = spec->kernel_path ? spec->kernel_path : ""; /* a standalone job has none */
    if ((size_t)snprintf(identity->kernel, sizeof identity->kernel, "%s", kernel) >= sizeof identity->kernel)
        return trm_err_set(err, TRM_EJOB, "the path of the kernel is too long: %.80s…", kernel);
    trm_status status = trm_plan_build_for(&made.plan, spec, metadata, capacity, err);
    if (status != TRM_OK)
        return status;
    memcpy(identity->name, metadata->name, sizeof identity->name);
    add_reading(&made.metadata, &made.plan);
    if (trm_plan_has_formats(&made.plan))
        made.rules |= TRM_RULE_ARRAY_MEANINGS | TRM_RULE_DECLARED_ORDERS | TRM_RULE_DOUBTED_WRITERS;
    if (metadata->has_driver)
        made.rules |= TRM_RULE_FOLD_GROUPS;
    /* Parts of two formats must not mix, but the results that maps have stored serve any. */
    identity->params_hash = made.metadata.params_hash + trm_output_named_text(spec);
    identity->kernel_crc = metadata->kernel_crc + trm_bundled_inputs_revisions(&made.plan, spec, metadata);
    identity->asked_partitions = trm_partitions_asked(metadata, spec);
    identity->asked_split_bytes = spec->split_bytes;
    identity->metadata_crc = trm_metadata_checksum(metadata);
    identity->outputs = metadata->outputs_count;
    identity->totals = metadata->totals_count;
    identity->without_input = trm_plan_is_without_input(&made.plan);
    if (spec->tasks && !spec->split_bytes && !identity->without_input)
        identity->asked_split_bytes = TRM_ASKED_TASKS + spec->tasks;
    identity->sorted = metadata->sorted;
    identity->pack = spec->written == TRM_WRITES_PARQUET ? TRM_PACK_PARQUET : spec->pack;
    identity->plan_crc = crc_of_plan(&made.plan);
    if (!take_plan(&made) || !identity->plan_crc || !identity->metadata_crc) {
        trm_submission_close(&made);
        return trm_err_set(err, TRM_ENOMEM, "no memory for a plan of %u tasks", identity->tasks);
    }
    *self = made;
    return TRM_OK;
}

void trm_submission_close(trm_submission *self)
{
    trm_plan_close(&self->plan);
    trm_stages_close(&self->stages);
}

static uint64_t bytes_of(const trm_plan *plan)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < plan->files_count; i++)
        bytes += plan->files[i].bytes;
    return bytes;
}

/* One file may belong to several inputs. */
static bool is_same_place(const trm_plan *saved, uint32_t i, const trm_plan *now, uint32_t at)
{
    return strcmp(saved->files[i].path, now->files[at].path) == 0 &&
           trm_plan_source_of_file(saved, i) == trm_plan_source_of_file(now, at);
}

/* Whether only its bytes can tell that the file is the planned one. */
static bool has_new_stamp(const trm_plan_file *saved, const trm_plan_file *now)
{
    bool is_stamped_anew = saved->mtime_ns != now->mtime_ns || saved->inode != now->inode;
    return trm_input_has_sum(saved) && saved->bytes == now->bytes && is_stamped_anew;
}

/* Executors know a file by its stamp. Those of `now` were taken before the bytes were compared, so any later
 * change is noticed. Returns whether a file that has grown has no sum. */
static bool take_stamps(trm_submission *self, trm_plan *saved)
{
    const trm_plan *now = &self->plan;
    bool is_growth_unchecked = false;
    for (uint32_t i = 0, at = 0; i < saved->files_count; i++, at++) {
        trm_plan_file *file = &saved->files[i];
        while (at < now->files_count && !is_same_place(saved, i, now, at))
            at++;
        if (at >= now->files_count)
            break;
        is_growth_unchecked |= now->files[at].bytes > file->bytes && !trm_input_has_sum(file);
        if (!has_new_stamp(file, &now->files[at]))
            continue;
        file->mtime_ns = now->files[at].mtime_ns;
        file->inode = now->files[at].inode;
        self->has_new_stamps = true;
    }
    return is_growth_unchecked;
}

trm_status trm_submission_resume(trm_submission *self, const trm_identity *saved, trm_fs *fs,
                                 const char *state_dir, trm_err *err)
{
    trm_plan plan;
    trm_status status = trm_plan_load(&plan, fs, state_dir, saved->plan_crc, err);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_ECORRUPT : status;
    if (plan.tasks != saved->tasks || plan.partitions != saved->partitions) {
        trm_plan_close(&plan);
        return trm_err_set(err, TRM_ECORRUPT, "%s/%s: not the plan of this job", state_dir, TRM_PLAN_NAME);
    }
    bool is_growth_unchecked = take_stamps(self, &plan);
    if (is_growth_unchecked)
        trm_warn_named(
            "the inputs have grown, and may also have been edited, but this job would read only as "
            "much as they held when it began: remove the output to start again [grown-input]");
    else if (bytes_of(&self->plan) > bytes_of(&plan))
        trm_warn_named("the inputs have grown, but this job would read only what they held when it began: "
                       "remove the output to start again [grown-input]");
    trm_plan_close(&self->plan);
    self->plan = plan;
    self->identity.plan_crc = saved->plan_crc;
    self->identity.kernel_crc =
        saved->kernel_crc; /* as the log has it, which an earlier release may have begun */
    self->identity.params_hash = saved->params_hash;
    self->identity.asked_split_bytes = saved->asked_split_bytes;
    take_plan(self);
    return TRM_OK;
}

/* ---- Comparing jobs ---------------------------------------------------------------------------- */

static bool differ(trm_err *err, const char *what, unsigned long long saved, unsigned long long now)
{
    trm_err_set(err, TRM_EOUTPUT, "%s was %llu and is now %llu", what, saved, now);
    return false;
}

/* `saved` and `now` are the option's values; 0: not given. */
static bool differ_asked(trm_err *err, const char *option, unsigned long long saved, unsigned long long now)
{
    if (!now)
        trm_err_set(err, TRM_EOUTPUT, "%s was %llu and is not given now", option, saved);
    else if (!saved)
        trm_err_set(err, TRM_EOUTPUT, "%s was not given and is %llu now", option, now);
    else
        return differ(err, option, saved, now);
    return false;
}

static bool differ_text(trm_err *err, const char *what, const char *saved, const char *now)
{
    trm_err_set(err, TRM_EOUTPUT, "%s was '%.200s' and is now '%.200s'", what, saved[0] ? saved : "(none)",
                now[0] ? now : "(none)");
    return false;
}

static bool differ_plain(trm_err *err, const char *sentence)
{
    trm_err_set(err, TRM_EOUTPUT, "%s", sentence);
    return false;
}

static uint64_t asked_tasks(const trm_identity *self)
{
    return self->asked_split_bytes > TRM_ASKED_TASKS ? self->asked_split_bytes - TRM_ASKED_TASKS : 0;
}

static bool has_same_splits(const trm_identity *saved, const trm_identity *now, trm_err *err)
{
    if (saved->asked_split_bytes == now->asked_split_bytes)
        return true;
    if (asked_tasks(saved) || asked_tasks(now))
        return differ_asked(err, "--tasks", asked_tasks(saved), asked_tasks(now));
    return differ_asked(err, "--split-size", saved->asked_split_bytes, now->asked_split_bytes);
}

bool trm_identity_same_job(const trm_identity *saved, const trm_identity *now, trm_err *err)
{
    if (strcmp(saved->name, now->name) != 0)
        return differ_text(err, "the job", saved->name, now->name);
    bool has_same_content = saved->kernel_crc && saved->kernel_crc == now->kernel_crc;
    if (strcmp(saved->kernel, now->kernel) != 0 && !has_same_content)
        return differ_text(err, "the kernel", saved->kernel, now->kernel);
    if (saved->kernel_crc != now->kernel_crc)
        return differ_plain(err, now->kernel[0] ? "the kernel's file has changed"
                                                : "the program has been rebuilt");
    if (saved->params_hash != now->params_hash)
        return differ_plain(err, "a parameter (-p), --format, --header, another option for reading, a "
                                 "command or a file that it names has changed");
    if (saved->asked_partitions != now->asked_partitions)
        return differ_asked(err, "--partitions", saved->asked_partitions, now->asked_partitions);
    if (!has_same_splits(saved, now, err))
        return false;
    if (saved->without_input && now->without_input && saved->tasks != now->tasks)
        return differ(err, "--tasks", saved->tasks, now->tasks);
    if (saved->pack != now->pack) {
        static const char *const options[] = {"", "--gzip", "--zstd", "--xz", "--bzip2", "--format parquet"};
        char what[64];
        snprintf(what, sizeof what, saved->pack ? "%s was given and is not now" : "%s was not given before",
                 options[saved->pack ? saved->pack : now->pack]);
        return differ_plain(err, what);
    }
    if (saved->metadata_crc != now->metadata_crc || saved->sorted != now->sorted ||
        saved->outputs != now->outputs || saved->totals != now->totals)
        return differ_plain(err, "the job's own description has changed");
    return true;
}

/* A file that has grown is the same for a resumed job, which reads only the planned bytes, but makes a
 * finished job's result stale. */
static bool is_same_file(const trm_plan_file *saved, const trm_plan_file *now, bool goes_on)
{
    if (has_new_stamp(saved, now))
        return trm_input_has_same_bytes(saved, now);
    if (saved->bytes == now->bytes && saved->mtime_ns == now->mtime_ns)
        return trm_input_file_is_as(saved, now);
    if (!goes_on && saved->bytes != now->bytes)
        return false;
    if (trm_input_file_check_path(saved, NULL) != TRM_OK)
        return false;
    return !trm_input_has_sum(saved) || trm_input_has_same_bytes(saved, now);
}

bool trm_plan_same_inputs(const trm_plan *saved, const trm_plan *now, bool goes_on, trm_err *err)
{
    bool may_be_more = goes_on && saved->named_crc && saved->named_crc == now->named_crc;
    /* A revised job may read the same inputs once more, in further sources. */
    bool again = saved->sources_count && saved->sources_count < now->sources_count;
    uint32_t files = again ? now->source[saved->sources_count - 1].files_end : now->files_count;
    uint32_t at = 0; /* index into now->files */
    for (uint32_t i = 0; i < saved->files_count; i++, at++) {
        const trm_plan_file *file = &saved->files[i];
        while (may_be_more && at < now->files_count && !is_same_place(saved, i, now, at))
            at++;
        if (at < now->files_count && strcmp(file->path, now->files[at].path) != 0)
            return differ_text(err, "an input file", file->path, now->files[at].path);
        if (at < now->files_count && saved->files_count == now->files_count &&
            !is_same_place(saved, i, now, at)) {
            trm_err_set(err, TRM_EOUTPUT, "the input file '%.400s' was given under another name", file->path);
            return false;
        }
        if (at >= now->files_count || !is_same_file(file, &now->files[at], goes_on)) {
            trm_err_set(err, TRM_EOUTPUT, "the input file '%.400s' %s", file->path,
                        at < now->files_count ? "has changed" : "is not among the inputs any more");
            return false;
        }
    }
    if (saved->files_count != files && !may_be_more)
        return differ(err, "the number of input files", saved->files_count, files);
    if (saved->files_count != files)
        trm_warn_named(
            "this job would not read the %u input files that were added after it began: remove the "
            "output to start again [grown-input]",
            files - saved->files_count);
    return true;
}
