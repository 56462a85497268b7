/* Saves a data set that a driver, or every task of a job (.side), can read in full. Each side task writes
 * one partition to the state directory. The file stays until the program ends, because a driver replay or
 * a recomputed task may read it again. Tasks are repeatable, so it does not matter which attempt wrote it.
 *
 *   pairs: u32 key length · u32 value length · key · value, each zero-terminated and padded to 8 bytes
 *   end:   u32 magic "TRMK" · u32 CRC-32C of all before it */
#include "jobs/names.h"
#include "runtime/crc32c.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/task/task_context.h"

#include <stdio.h>
#include <stdlib.h>

#define SIDE_MAGIC 0x4b4d5254u          /* "TRMK" */
#define SIDE_TASK_BYTES_MAX (64u << 20) /* per partition; readers load it into memory */

static trm_status side_path(const trm_executor_env *env, uint32_t task, char out[TRM_FS_PATH_BYTES_MAX],
                            trm_err *err)
{
    int len = snprintf(out, TRM_FS_PATH_BYTES_MAX, "%s/" TRM_SIDE_NAME "%u", env->spec->state_dir, task);
    return len > 0 && len < (int)TRM_FS_PATH_BYTES_MAX
               ? TRM_OK
               : trm_err_set(err, TRM_EOUTPUT, "%s: the path is too long", env->spec->state_dir);
}

/* ---- Writing ---------------------------------------------------------------------------------- */

static size_t padded(size_t len)
{
    return (len / 8 + 1) * 8;
}

static void put_padded(trm_writer *out, const void *bytes, size_t len)
{
    uint8_t *at = trm_writer_extend(out, padded(len));
    if (!at)
        return;
    if (len)
        memcpy(at, bytes, len);
    memset(at + len, 0, padded(len) - len);
}

static trm_status put_pair(trm_attempt *self, size_t key_len, const void *value, size_t value_len,
                           trm_writer *out)
{
    trm_put_u32(out, (uint32_t)key_len);
    trm_put_u32(out, (uint32_t)value_len);
    put_padded(out, self->rooms->key, key_len);
    put_padded(out, value, value_len);
    if (!trm_writer_ok(out))
        return trm_err_set(&self->err, TRM_ENOMEM, "no memory for a data set that all tasks read");
    if (out->len > SIDE_TASK_BYTES_MAX)
        return trm_err_set(&self->err, TRM_EREFUSED,
                           "the data set '%s' is too large for a side input: one partition has more than %u "
                           "MB; join it instead (.in)",
                           self->env->data->at[self->stage.source].name, SIDE_TASK_BYTES_MAX >> 20);
    return TRM_OK;
}

static trm_status read_key(trm_attempt *self, trm_group *group, trm_writer *out)
{
    const void *value;
    size_t len,
        key_len = trm_key_decode(&self->data->order, group->key, group->key_len, (uint8_t *)self->rooms->key);
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_group_next(group, &value, &len, &self->err)) == TRM_OK)
        status = put_pair(self, key_len, value, len, out);
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status read_all(trm_attempt *self, trm_writer *out)
{
    trm_group *group;
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_merge_next(self->merge, &group, &self->err)) == TRM_OK)
        status = read_key(self, group, out);
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status save(trm_attempt *self, trm_writer *out, trm_report *report)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = side_path(self->env, self->order.task, path, &self->err);
    trm_put_u32(out, SIDE_MAGIC);
    trm_put_u32(out, trm_crc32c(0, out->data, out->len));
    if (status == TRM_OK && !trm_writer_ok(out))
        status = trm_err_set(&self->err, TRM_ENOMEM, "no memory for a data set that all tasks read");
    if (status == TRM_OK)
        status = trm_fs_write_whole(self->env->fs, path, out->data, out->len, TRM_FS_CONCURRENT, &self->err);
    report->output[0].bytes = out->len;
    return status;
}

trm_status trm_side_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_reduce_inputs inputs;
    trm_writer out = {0};
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    status = trm_attempt_open_inputs(self, &inputs);
    if (status == TRM_OK)
        status = trm_attempt_open_merge(self, &inputs);
    if (status == TRM_OK)
        status = read_all(self, &out);
    trm_attempt_close_inputs(self, &inputs, status, report);
    if (status == TRM_OK)
        status = save(self, &out, report);
    trm_writer_close(&out);
    return trm_attempt_end(self, status, report, err);
}

/* ---- Reading ------------------------------------------------------------------------------------ */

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
    size_t len = cursor->len;
    if (len < 8 || trm_load_u32(cursor->bytes + len - 8) != SIDE_MAGIC ||
        trm_load_u32(cursor->bytes + len - 4) != trm_crc32c(0, cursor->bytes, len - 4))
        return trm_err_set(&self->err, TRM_ECORRUPT, "%s is damaged", path);
    cursor->len -= 8;
    return TRM_OK;
}

trm_status trm_attempt_open_side(trm_attempt *self, uint32_t stage, trm_records **out)
{
    const trm_stage *of = &self->env->stages->at[stage];
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_file *file;
    trm_status status = TRM_OK;
    for (uint32_t i = of->begin; i < of->end && status == TRM_OK; i++) {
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
    uint8_t *at = cursor->bytes + cursor->at;
    *record = (trm_record){.key_len = trm_load_u32(at), .len = trm_load_u32(at + 4), .path = ""};
    record->key = at + 8;
    record->value = at + 8 + padded(record->key_len);
    cursor->at += 8 + padded(record->key_len) + padded(record->len);
    return TRM_OK;
}

void trm_side_close(trm_side_cursor *cursor)
{
    if (cursor)
        free(cursor->bytes);
    free(cursor);
}
