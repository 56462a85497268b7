/* See shared_survey.h. */
#include "workers/task/columns/shared_survey.h"

#include "workers/task/attempt.h"

#include <stdio.h>

typedef struct request {
    const trm_format_context *context;
    const trm_typed_names *names;
    uint32_t source;
} request;

/* Each write shows those who wait that the maker lives. */
static trm_status write_survey(trm_file *out, void *context, trm_err *err)
{
    const request *self = context;
    uint32_t files[TRM_SURVEY_FILES_MAX];
    uint32_t count = trm_survey_sample(files, self->context->plan, self->source, self->names);
    trm_survey_list list = {0};
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < count && status == TRM_OK; i++) {
        status = trm_survey_add(&list, self->context, files[i], err);
        if (status == TRM_OK && list.count)
            status = out->fs->ops->write_at(out, 0, list.at, i + 1 < count ? 1 : list.count * sizeof *list.at,
                                            err);
    }
    TRM_VEC_CLOSE(&list);
    return status;
}

trm_status trm_shared_survey(const trm_format_context *context, trm_survey *out, uint32_t source,
                             const trm_typed_names *names, trm_err *err)
{
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *found;
    request self = {context, names, source};
    snprintf(name, sizeof name, "columns-%u-%d", source, names && names->where.count);
    trm_status status = trm_mapped_files_get(context->owner, &found, name, write_survey, &self, err);
    if (status == TRM_OK)
        *out = (trm_survey){(const void *)found->file.bytes, found->file.len / sizeof *out->column};
    return status;
}
