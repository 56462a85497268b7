/* See first_match.h. */
#include "workers/task/filter/first_match.h"

#include "workers/task/attempt.h"

#include <stdio.h>

typedef struct search {
    const trm_format_context *context;
    const trm_naming *naming;
    uint32_t source, file;
} search;

/* Each write shows those who wait that the maker lives. */
static trm_status write_first(trm_file *out, void *context, trm_err *err)
{
    const search *self = context;
    const trm_plan *plan = self->context->plan;
    trm_status status = TRM_OK;
    uint64_t records = 0;
    for (uint32_t i = self->file + 1; i < plan->source[self->source].files_end && !records; i++) {
        if (plan->files[i].typed && plan->files[i].bytes)
            status = trm_typed_table_count(&records, self->context, i, self->naming, err);
        if (status == TRM_OK)
            status = out->fs->ops->write_at(out, 0, records ? &i : &self->file, sizeof i, err);
        if (status != TRM_OK)
            break;
    }
    return status;
}

trm_status trm_find_first_match(const trm_format_context *context, uint32_t *file, uint32_t source,
                                const trm_naming *naming, trm_err *err)
{
    char name[TRM_MAPPED_NAME_BYTES];
    trm_mapped_file *found;
    search self = {context, naming, source, *file};
    snprintf(name, sizeof name, "first-%u", source);
    trm_status status = trm_mapped_files_get(context->owner, &found, name, write_first, &self, err);
    if (status == TRM_OK)
        memcpy(file, found->file.bytes, sizeof *file);
    return status;
}
