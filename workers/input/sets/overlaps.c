/* See overlaps.h. */
#include "workers/input/sets/overlaps.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/os/claim.h"

#include <inttypes.h>
#include <stdlib.h>

#define SURVEY_FILES_MAX 2000u /* one task opens them in turn, and the job waits for it */

typedef struct checker {
    trm_typed_file *first;
    const trm_format_context *context;
    const trm_plan_file *begin, *end; /* of the source */
    trm_task *user;
    trm_err *err;
} checker;

/* Leaves *out as it is if the file has none of the job's arrays. */
static trm_status look_at(const checker *self, trm_footprint *out, const trm_plan_file *of)
{
    trm_typed_file file = {0}, *first = self->first;
    if (of == first->raw.file)
        return trm_footprint_take(out, first, first, self->err);
    if (!of->typed || !of->bytes)
        return TRM_OK;
    trm_status status = trm_typed_file_open(&file, self->context, of, self->err);
    if (status == TRM_OK && !trm_typed_file_is_absent(&file, first)) {
        status = trm_typed_file_bind(&file, first, first->names, first->wanted, self->err);
        if (status == TRM_OK)
            status = trm_footprint_take(out, &file, first, self->err);
    }
    trm_typed_file_close(&file);
    return status;
}

static bool reads(const trm_typed_file *file, const char *name)
{
    for (size_t i = 0; i < file->wanted->count; i++)
        if (strcmp(file->names->all.field[file->wanted->column[i]].data, name) == 0)
            return true;
    return false;
}

static bool is_grouped_by(const checker *self, const char *name)
{
    const char *at = trm_spec_param(self->context->spec, "by");
    for (size_t len = strlen(name); at && *at; at += strcspn(at, ","), at += *at == ',')
        if (strncmp(at, name, len) == 0 && strchr(",.", at[len]))
            return true;
    return false;
}

/* Whether the job tells steps apart by their numbers, and not by their times. */
static bool goes_by_numbers(const checker *self, const trm_footprint *own)
{
    if (is_grouped_by(self, own->along))
        return !is_grouped_by(self, own->time);
    return self->first->wanted->narrowed && reads(self->first, own->along) && !reads(self->first, own->time);
}

static bool warn_of_overlap(const checker *self, const trm_footprint *one, const trm_footprint *other)
{
    if (!one->file || !other->file)
        return false;
    if (trm_footprint_restarts(one, other) && !goes_by_numbers(self, other))
        return false;
    uint64_t shared = trm_footprint_shared(one, other);
    if (shared)
        trm_warning(self->user,
                    "inputs '%s' and '%s' share %" PRIu64
                    " of their steps along '%.80s', which would count twice, as the members of an ensemble "
                    "do: cut one of them [overlap]",
                    one->file->path, other->file->path, shared, one->along);
    return shared;
}

static void warn_of_limit(const checker *self, const char *along)
{
    trm_warning(self->user,
                "'%s' and the other inputs are too many to check for repeated steps: give them in the order "
                "of '%.80s' [note]",
                self->begin->path, along);
}

/* Only one task surveys a source. The first to ask claims STATE/surveys/SOURCE with the number of the input
 * that gave it the reason. So every later attempt of that task wins too, and its findings are committed with
 * it. Returns false only if another file is known to have the claim: a failure just costs a second survey. */
static bool claim_survey(const trm_format_context *context, uint32_t file)
{
    char dir[TRM_FS_PATH_BYTES_MAX], path[TRM_FS_PATH_BYTES_MAX];
    trm_fs *fs = context->fs;
    uint8_t *owner = NULL;
    size_t len = 0;
    if (!fs || !context->spec->state_dir)
        return true;
    trm_fs_path(dir, "%s/" TRM_SURVEYS_NAME, context->spec->state_dir);
    trm_fs_path(path, "%s/%u", dir, trm_plan_source_of_file(context->plan, file));
    if (trm_fs_read_whole(fs, path, sizeof file, &owner, &len, NULL) != TRM_OK) {
        trm_claim claim = {
            .fs = fs, .dir = dir, .token = trm_clock_entropy(), .bytes = &file, .len = sizeof file};
        trm_fs_make_own_dir(fs, dir, NULL);
        trm_claim_settle(&claim, path, sizeof file, &owner, &len, NULL);
    }
    bool has_lost = len == sizeof file && trm_load_u32(owner) != file;
    free(owner);
    return !has_lost;
}

static trm_status survey(const checker *self, const char *along)
{
    size_t files = (size_t)(self->end - self->begin);
    trm_footprint *all = calloc(files, sizeof *all);
    if (!all)
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to compare the inputs");
    trm_status status = TRM_OK;
    uint64_t bytes = 0;
    bool has_warned = false;
    for (size_t i = 0; i < files && status == TRM_OK && !has_warned; i++) {
        if (bytes > self->context->memory_bytes / 2) {
            warn_of_limit(self, along);
            break;
        }
        status = look_at(self, &all[i], &self->begin[i]);
        bytes += all[i].steps.count * sizeof(double);
        for (size_t k = 0; k < i && status == TRM_OK && !has_warned; k++)
            has_warned = warn_of_overlap(self, &all[k], &all[i]);
    }
    for (size_t i = 0; i < files; i++)
        trm_footprint_close(&all[i]);
    free(all);
    return status;
}

static void warn_of_indexes(const checker *self, const trm_footprint *own)
{
    const trm_typed_file *first = self->first;
    if (own->counts_again && first->wanted->narrowed && reads(first, own->counter) &&
        !reads(first, own->along))
        trm_warning(
            self->user,
            "'%.80s' counts from 0 again in input '%s', so steps of different times would be combined: name "
            "'%.80s' in its place [merged-times]",
            own->counter, own->file->path, own->along);
}

static trm_status compare(const checker *self, trm_footprint *before, const trm_footprint *own)
{
    const trm_plan_file *previous = own->file;
    if (!own->along || (self->context->checks_axes && !own->is_auxiliary))
        return TRM_OK;
    trm_status status = TRM_OK;
    do {
        if (previous == self->begin)
            return TRM_OK;
        previous--;
        if (before->file != previous)
            status = look_at(self, before, previous);
    } while (status == TRM_OK && before->file != previous);
    warn_of_indexes(self, own);
    if (own->is_too_long && self->context->periods)
        trm_warning(self->user,
                    "input '%s' has too many coordinates of '%.80s' to check for repeated steps [note]",
                    own->file->path, own->along);
    if (status != TRM_OK || trm_footprint_precedes(before, own) || warn_of_overlap(self, before, own))
        return status;
    bool are_in_order = trm_footprint_restarts(before, own) && before->times.high < own->times.low;
    if (are_in_order && !goes_by_numbers(self, own))
        return TRM_OK;
    size_t files = (size_t)(self->end - self->begin);
    if (files > SURVEY_FILES_MAX)
        warn_of_limit(self, own->along);
    else if (files > 2 && claim_survey(self->context, (uint32_t)(own->file - self->context->plan->files)))
        status = survey(self, own->along);
    return status;
}

trm_status trm_overlaps_check(trm_footprint *last, trm_typed_file *own, trm_typed_file *first, trm_task *user,
                              trm_err *err)
{
    const trm_plan *plan = first->raw.context->plan;
    uint32_t source = trm_plan_source_of_file(plan, (uint32_t)(own->raw.file - plan->files));
    const checker self = {.first = first,
                          .context = first->raw.context,
                          .begin = &plan->files[trm_plan_first_file(plan, source)],
                          .end = &plan->files[plan->source[source].files_end],
                          .user = user,
                          .err = err};
    trm_footprint taken = {0};
    trm_status status = trm_footprint_take(&taken, own, first, err);
    if (status == TRM_OK)
        status = compare(&self, last, &taken);
    trm_footprint_close(last);
    *last = taken;
    return status;
}
