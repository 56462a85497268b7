/* See side_cache.h. */
#include "workers/task/side_cache.h"

#include "runtime/base/array.h"
#include "workers/task/side_file.h"

static trm_status add_file(trm_side_cache *self, const trm_executor_env *env, uint32_t task)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint8_t *bytes;
    size_t len;
    trm_status status = side_path(env, task, path, NULL);
    if (status == TRM_OK)
        status = trm_fs_read_whole(env->fs, path, TRM_SIDE_CACHE_FILE_BYTES_MAX, &bytes, &len, NULL);
    if (status != TRM_OK)
        return status;
    bool fits =
        side_is_sound(bytes, len) && self->pairs.len + len <= env->memory_bytes / TRM_SIDE_CACHE_MEMORY_SHARE;
    if (fits)
        trm_put_bytes(&self->pairs, bytes, len - SIDE_END_BYTES);
    free(bytes);
    return fits && trm_writer_ok(&self->pairs) ? TRM_OK : TRM_ENOMEM;
}

void trm_side_cache_fill(trm_side_cache *self, const trm_executor_env *env)
{
    const trm_stages *stages = env->stages;
    if (!trm_array_grow((void **)&self->stage, self->stages, stages->count, sizeof *self->stage))
        return;
    for (; self->stages < stages->count; self->stages++) {
        const trm_stage *at = &stages->at[self->stages];
        size_t begin = self->pairs.len;
        trm_status status = TRM_OK;
        if (at->kind != TRM_STAGE_SIDE)
            continue;
        for (uint32_t task = at->begin; task < at->end && status == TRM_OK; task++)
            status = add_file(self, env, task);
        if (status == TRM_OK)
            self->stage[self->stages] =
                (struct trm_side_cached){.begin = begin, .end = self->pairs.len, .is_there = true};
        else
            self->pairs.len = begin;
        if (status == TRM_ELOST)
            return; /* not complete yet */
    }
}

void trm_side_cache_close(trm_side_cache *self)
{
    trm_writer_close(&self->pairs);
    free(self->stage);
    *self = (trm_side_cache){0};
}
