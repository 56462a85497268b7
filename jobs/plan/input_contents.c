/* Examines the contents of the listed files: trm_inputs_look of inputs.h. */
#include "jobs/plan/inputs.h"

#include "jobs/model/options/job_rules.h"
#include "jobs/plan/input_file.h"
#include "jobs/plan/science_records.h"
#include "jobs/plan/typed_sources.h"
#include "runtime/os/parallel.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define WHOLE_FILES_AN_EXECUTOR 4u

typedef struct looking {
    trm_plan *plan;
    const trm_spec *spec;
    trm_file_look *looks; /* by file */
    uint32_t stride;
    uint64_t whole_bytes_max;
    uint32_t executors;
    bool wants_bytes, accepts_bytes, has_user_code;
} looking;

/* With the delimiter "||", a reader that starts within "|||||" cannot tell where records end. */
static bool overlaps_itself(const char *delimiter)
{
    for (size_t len = strlen(delimiter), shift = 1; shift < len; shift++)
        if (memcmp(delimiter, delimiter + shift, len - shift) == 0)
            return true;
    return false;
}

/* To count its lines, the scan decompresses a file once more. That does not pay for a file that is so small a
 * part of the input that all executors are busy without splitting it. */
static bool is_cut_at_blocks(const looking *self, uint32_t index)
{
    const trm_plan *plan = self->plan;
    uint32_t source = trm_plan_source_of_file(plan, index), form = plan->source[source].form.form;
    uint64_t files = (uint64_t)self->executors * WHOLE_FILES_AN_EXECUTOR;
    if (plan->files[index].science)
        return false;
    if (form == TRM_FORM_LINES)
        return !trm_plan_counts_lines(plan, source) || plan->files[index].bytes >= plan->bytes / files;
    return form == TRM_FORM_LINE || form == TRM_FORM_BLOCK || form == TRM_FORM_BEGIN || form == TRM_FORM_END;
}

/* A command or a user's kernel may put its task's lines together again. A bundled job takes each alone. */
static trm_science_format science_of(const looking *self, const trm_plan_file *file,
                                     const trm_record_form *form)
{
    if (form->form == TRM_FORM_SCIENCE)
        return form->size;
    if (form->form > TRM_FORM_BLOCK || !self->has_user_code)
        return TRM_SCIENCE_NONE;
    return trm_science_format_of_name(file->path);
}

static trm_status look_at_bytes(const looking *self, uint32_t index, const trm_record_form *form, int fd,
                                trm_err *err)
{
    trm_plan_file *file = &self->plan->files[index];
    trm_compression compression = TRM_PLAIN;
    trm_status status = trm_input_file_look(file, fd, form->form == TRM_FORM_FILE, &compression, err);
    bool ambiguous = form->form == TRM_FORM_END && overlaps_itself(form->begin);
    bool text = trm_form_is_text(form->form) || form->form == TRM_FORM_END;
    bool is_sequential = ambiguous || (self->spec->encoding && trm_form_has_encoding(form->form));
    file->whole =
        compression != TRM_PLAIN || is_sequential || (text && !trm_input_file_is_plain_text(file, fd));
    file->science = science_of(self, file, form);
    file->blocks = (compression == TRM_BGZF || compression == TRM_ZSTD) && !is_sequential &&
                   is_cut_at_blocks(self, index);
    file->sample_crc = trm_file_sample(fd, file->bytes);
    return status;
}

static trm_status look_into_file(void *context, uint32_t index, trm_err *err)
{
    const looking *self = context;
    trm_plan_file *file = &self->plan->files[index];
    trm_file_look *look = &self->looks[index];
    uint32_t source = trm_plan_source_of_file(self->plan, index);
    const trm_record_form *form = &self->plan->source[source].form;
    if (look->examined || file->fixed)
        return TRM_OK;
    bool is_sampled = index % self->stride == 0 || index == trm_plan_first_file(self->plan, source);
    if (!is_sampled && file->bytes && file->bytes <= self->whole_bytes_max) {
        file->whole = true;
        return TRM_OK;
    }
    int fd = trm_shared_open(file->path, 0);
    if (fd < 0)
        return trm_inputs_refuse(file->path, errno, err);
    look->examined = true;
    trm_status status = trm_signature_recognise(&look->format, self->spec, file, fd, err);
    if (!self->wants_bytes && self->accepts_bytes && trm_form_is_text(form->form) &&
        trm_has_only_bytes(&look->format))
        look->as_bytes = look->format.signature;
    if (self->wants_bytes || look->as_bytes)
        look->format = (trm_recognised){.own = look->format.own};
    if (status == TRM_OK && !(trm_is_recognised(&look->format) && trm_form_is_text(form->form)))
        status = look_at_bytes(self, index, form, fd, err);
    close(fd);
    return status;
}

static trm_status look_and_decide(looking *self, trm_err *err)
{
    trm_status status = trm_parallel(self->plan->files_count, look_into_file, self, err);
    if (status != TRM_OK)
        return status;
    return trm_typed_sources_decide(self->plan, self->spec, self->looks, err);
}

trm_status trm_inputs_look(trm_plan *plan, const trm_spec *spec, uint64_t whole_bytes_max, uint32_t executors,
                           bool has_user_code, trm_err *err)
{
    looking self = {.plan = plan,
                    .spec = spec,
                    .looks = calloc(plan->files_count + 1, sizeof *self.looks),
                    .stride = (plan->files_count + TRM_INPUTS_LOOKS_MAX - 1) / TRM_INPUTS_LOOKS_MAX,
                    .whole_bytes_max = whole_bytes_max,
                    .executors = executors,
                    .has_user_code = has_user_code || spec->maps_by_command,
                    .accepts_bytes = spec->maps_by_command,
                    .wants_bytes = trm_rules_asked(spec) & TRM_RULE_BYTES};
    if (!self.looks)
        return trm_err_set(err, TRM_ENOMEM, "no memory to examine the inputs");
    trm_status status = look_and_decide(&self, err);
    if (status == TRM_AGAIN) {
        self.stride = 1;
        status = look_and_decide(&self, err);
    }
    free(self.looks);
    return status;
}
