/* Reads the files of side tasks. */
#include "workers/task/side_file.h"

#include <stdlib.h>

/* Loads the next partition, freeing the previous one. */
static trm_status load(trm_attempt *self, trm_side_cursor *cursor)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    free(cursor->bytes);
    *cursor = (trm_side_cursor){.task = cursor->task, .end = cursor->end};
    if (cursor->task == cursor->end)
        return TRM_EOF;
    trm_status status = side_path(self->env, cursor->task++, path, &self->err);
    if (status == TRM_OK)
        status = trm_fs_read_whole(self->env->fs, path, 2 * SIDE_TASK_BYTES_MAX, &cursor->bytes, &cursor->len,
                                   &self->err);
    if (status != TRM_OK)
        return status;
    if (!side_is_sound(cursor->bytes, cursor->len))
        return trm_err_set(&self->err, TRM_ECORRUPT, "%s is damaged", path);
    cursor->pairs = cursor->bytes;
    cursor->len -= SIDE_END_BYTES;
    return TRM_OK;
}

trm_status trm_attempt_open_side(trm_attempt *self, uint32_t stage, trm_records **out)
{
    const trm_stage *of = &self->env->stages->at[stage];
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_file *file;
    const trm_side_cache *cache = &self->env->sides;
    bool is_cached =
        self->stage.kind == TRM_STAGE_DRIVER && stage < cache->stages && cache->stage[stage].is_there;
    trm_status status = TRM_OK;
    for (uint32_t i = of->begin; i < of->end && !is_cached && status == TRM_OK; i++) {
        status = side_path(self->env, i, path, &self->err);
        if (status == TRM_OK)
            status = self->env->fs->ops->open(self->env->fs, path, TRM_FS_READ, &file, &self->err);
        if (status == TRM_OK)
            self->env->fs->ops->close(file);
    }
    if (status != TRM_OK)
        return status;
    trm_records *records = trm_attempt_add_cursor(self);
    records->side = calloc(1, sizeof *records->side);
    if (!records->side)
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory to read a data set");
    *records->side = (trm_side_cursor){.task = of->begin, .end = of->end};
    if (is_cached)
        *records->side = (trm_side_cursor){
            .pairs = cache->pairs.data, .at = cache->stage[stage].begin, .len = cache->stage[stage].end};
    *out = records;
    return TRM_OK;
}

trm_status trm_side_next(trm_attempt *self, trm_side_cursor *cursor, trm_record *record)
{
    while (cursor->at == cursor->len) {
        trm_status status = load(self, cursor);
        if (status != TRM_OK)
            return status;
    }
    uint8_t *at = cursor->pairs + cursor->at;
    *record = (trm_record){.key_len = trm_load_u32(at), .len = trm_load_u32(at + 4), .path = ""};
    record->key = at + 8;
    record->value = at + 8 + padded(record->key_len);
    cursor->at += 8 + padded(record->key_len) + padded(record->len);
    return TRM_OK;
}
