/* See driver_arrays.h. */
#include "workers/task/shared/driver_arrays.h"

#include "workers/task/shared/share_file.h"

#define MEMORY_PER_BYTE 3u /* the driver's own array, and the file while it grows */
#define RANK_SHARE 8u      /* a rank keeps at most this fraction of --memory from its executors */

/* Closes `file`. */
static trm_status finish(trm_writer *file, uint64_t *hash, const trm_executor_env *env, bool is_replay,
                         trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    *hash = trm_share_file_end(file);
    trm_share_file_path(path, env->spec->state_dir, *hash);
    if (!trm_writer_ok(file))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the arrays of trm_share");
    else if (!is_replay)
        status = trm_fs_write_whole(env->fs, path, file->data, file->len, TRM_FS_CONCURRENT, err);
    trm_writer_close(file);
    return status;
}

static bool is_taken(const trm_executor_env *env, const char *name)
{
    for (uint32_t i = 0; i < env->metadata->sides_count; i++)
        if (strcmp(env->metadata->side[i], name) == 0)
            return true;
    for (uint32_t i = 0; i < env->data->count; i++)
        if (strcmp(env->data->at[i].name, name) == 0)
            return true;
    return false;
}

static trm_status check(const trm_executor_env *env, const char *name, const trm_matrix *matrix, trm_err *err)
{
    double bytes = (double)matrix->rows * (double)matrix->columns * sizeof(double);
    if (!name || !name[0] || strlen(name) >= TRM_ARRAY_NAME_BYTES)
        return trm_err_set(err, TRM_EREFUSED, "trm_share needs a name of 1 to %u bytes",
                           TRM_ARRAY_NAME_BYTES - 1);
    if (is_taken(env, name))
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_share: '%s' is a data set or a side input: choose another name, and list it "
                           "in no job's .side",
                           name);
    if (bytes > 0 && !matrix->at)
        return trm_err_set(err, TRM_EREFUSED, "trm_share: the numbers of '%s' are NULL", name);
    if (bytes * MEMORY_PER_BYTE <= (double)env->memory_bytes)
        return TRM_OK;
    return trm_err_set(err, TRM_EREFUSED,
                       "trm_share: the %zu by %zu numbers of '%s' need %.0fM of --memory per executor: raise "
                       "--memory, or lower --executors",
                       matrix->rows, matrix->columns, name,
                       bytes * MEMORY_PER_BYTE * RANK_SHARE / (RANK_SHARE - 1) / (1 << 20) + 2);
}

trm_status trm_driver_arrays_set(trm_driver_arrays *self, const trm_executor_env *env, const char *name,
                                 const trm_matrix *matrix, bool is_replay, trm_err *err)
{
    trm_array_entry entry = {.name = name, .matrix = *matrix};
    trm_status status = check(env, name, matrix, err);
    if (status != TRM_OK)
        return status;
    unsigned at = 0;
    while (at < self->count && strcmp((const char *)self->entry[at].data, name) != 0)
        at++;
    if (at == TRM_SIDES_MAX)
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_share: a driver can share %u arrays, and '%s' is one more: use a name again",
                           TRM_SIDES_MAX, name);
    if (matrix->rows * matrix->columns * sizeof(double) > TRM_LISTED_ARRAY_BYTES_MAX) {
        trm_writer file = {0};
        trm_share_file_begin(&file);
        trm_array_entry_encode(&entry, &file);
        status = finish(&file, &entry.elsewhere, env, is_replay, err);
    }
    self->count += at == self->count;
    self->hash = 0;
    trm_writer_reset(&self->entry[at]);
    trm_array_entry_encode(&entry, &self->entry[at]);
    if (!trm_writer_ok(&self->entry[at]))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arrays of trm_share");
    return status;
}

trm_status trm_driver_arrays_attach(trm_driver_arrays *self, const trm_executor_env *env, trm_call *call,
                                    bool is_replay, trm_err *err)
{
    trm_status status = TRM_OK;
    if (self->count && !self->hash) {
        trm_writer file = {0};
        trm_share_file_begin(&file);
        for (unsigned i = 0; i < self->count; i++)
            trm_put_bytes(&file, self->entry[i].data, self->entry[i].len);
        status = finish(&file, &self->hash, env, is_replay, err);
    }
    call->shared = self->hash;
    return status;
}

void trm_driver_arrays_close(trm_driver_arrays *self)
{
    while (self->count)
        trm_writer_close(&self->entry[--self->count]);
}
