/* See side_copies.h. */
#include "workers/task/side/side_copies.h"

#include "jobs/model/names.h"
#include "workers/task/attempt.h"
#include "workers/task/side/side_file.h"

#include <assert.h>
#include <stdio.h>

#define NAME_BYTES 32u

static const char *name_of(char out[NAME_BYTES], uint32_t stage, trm_side_form form)
{
    snprintf(out, NAME_BYTES, TRM_SIDE_NAME "%u.%s", stage, form == TRM_SIDE_PAIRS ? "pairs" : "matrix");
    return out;
}

trm_status trm_side_copy_map(trm_executor_env *env, const trm_host_file **out, uint32_t stage,
                             trm_side_form form, trm_host_file_make make, void *context, trm_err *err)
{
    char name[NAME_BYTES];
    assert(stage && env->stages->at[stage].kind == TRM_STAGE_SIDE);
    struct trm_side_copy *copy = &env->sides.of[env->stages->at[stage].source][form];
    *out = &copy->file;
    if (copy->stage == stage)
        return TRM_OK;
    if (copy->stage && copy->stage < stage && !copy->file.is_copy)
        trm_host_file_remove(env, name_of(name, copy->stage, form));
    trm_host_file_unmap(&copy->file);
    trm_status status =
        trm_side_is_listed(env, stage)
            ? trm_host_file_map_copy(&copy->file, make, context, err)
            : trm_host_file_map(&copy->file, env, name_of(name, stage, form), make, context, err);
    copy->stage = status == TRM_OK ? stage : 0;
    return status;
}

void trm_side_copies_close(trm_side_copies *self)
{
    for (uint32_t data = 0; data < TRM_DATA_SETS_MAX; data++) {
        for (uint32_t form = 0; form < TRM_SIDE_FORMS; form++) {
            trm_host_file_unmap(&self->of[data][form].file);
            self->of[data][form].stage = 0;
        }
    }
}
