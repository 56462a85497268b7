/* Saves a data set that a driver, or every task of a job (.side), can read in full. Each side task writes
 * one partition to the state directory. The file stays until the program ends, because a driver replay or
 * a recomputed task may read it again. Tasks are repeatable, so it does not matter which attempt wrote it. */
#include "jobs/model/names.h"
#include "runtime/base/crc32c.h"
#include "workers/runs/reduce_inputs.h"
#include "workers/task/side_file.h"

#include <stdio.h>
#include <stdlib.h>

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
                           "the data set '%s' is too large for a side input: one partition has more than %lu "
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
