/* See task_arrays.h. */
#include "workers/task/shared/task_arrays.h"

#include "workers/task/attempt.h"
#include "workers/task/shared/value_file.h"

#include <stdio.h>
#include <stdlib.h>

typedef struct original {
    trm_fs *fs;
    char path[TRM_FS_PATH_BYTES_MAX];
    uint64_t hash;
    trm_value value; /* zero for a file of 0.4.0 */
} original;

static trm_status damaged(const original *from, trm_err *err)
{
    return trm_err_set(err, TRM_EIO,
                       "'%.600s', which holds arrays of trm_share, is missing or damaged: remove the output, "
                       "and start again",
                       from->path);
}

static trm_status read_value(const original *from, uint8_t **bytes, size_t *len, trm_err *err)
{
    trm_file *file;
    if (!from->value.key)
        return trm_fs_read_whole(from->fs, from->path, SIZE_MAX / 2, bytes, len, err);
    *bytes = malloc(from->value.len + 1);
    if (!*bytes)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arrays of trm_share");
    trm_status status = from->fs->ops->open(from->fs, from->path, TRM_FS_READ, &file, err);
    if (status != TRM_OK)
        return status;
    status = from->fs->ops->read_at(file, from->value.offset, *bytes, from->value.len, len, err);
    from->fs->ops->close(file);
    return status;
}

static trm_status copy(trm_file *to, void *context, trm_err *err)
{
    const original *from = context;
    uint8_t *bytes = NULL;
    size_t len = 0;
    trm_status status = read_value(from, &bytes, &len, err);
    if (status == TRM_ELOST || (status == TRM_OK && !trm_share_file_is_sound(bytes, len, from->hash)))
        status = damaged(from, err);
    if (status == TRM_OK)
        status = to->fs->ops->write_at(to, 0, bytes, len, err);
    free(bytes);
    return status;
}

static trm_status copy_listed(trm_file *to, void *context, trm_err *err)
{
    const trm_value *from = context;
    return to->fs->ops->write_at(to, 0, from->bytes, from->len, err);
}

static trm_status map(trm_mapped_arrays *self, const trm_executor_env *env, uint64_t hash, trm_err *err)
{
    if (self->hash == hash)
        return TRM_OK;
    char copy_path[TRM_FS_PATH_BYTES_MAX];
    original from = {.fs = env->fs, .hash = hash};
    if (self->hash && !self->file.is_copy)
        trm_host_file_remove(env, trm_value_file_path(copy_path, "", self->hash));
    trm_host_file_unmap(&self->file);
    bool is_known = trm_values_find(&env->calls->values, hash, &from.value);
    trm_value_file_path(from.path, env->spec->state_dir, is_known ? from.value.file : hash);
    trm_status status;
    if (from.value.bytes)
        status = trm_host_file_map_copy(&self->file, copy_listed, &from.value, err);
    else
        status =
            trm_host_file_map(&self->file, env, trm_value_file_path(copy_path, "", hash), copy, &from, err);
    self->hash = status == TRM_OK ? hash : 0;
    return status;
}

/* A driver has at most as many names as there are places. */
static struct trm_task_array *place_of(trm_task_arrays *self, const char *name)
{
    struct trm_task_array *at = self->array;
    while (at + 1 < self->array + TRM_SIDES_MAX && at->name[0] && strcmp(at->name, name) != 0)
        at++;
    if (!at->name[0])
        snprintf(at->name, sizeof at->name, "%s", name);
    return at;
}

trm_status trm_task_arrays_find(trm_executor_env *env, const trm_matrix **out, uint64_t hash,
                                const char *name, trm_err *err)
{
    trm_task_arrays *self = &env->arrays;
    trm_array_entry entry;
    *out = NULL;
    trm_status status = map(&self->list, env, hash, err);
    if (status != TRM_OK || !trm_share_file_find(&entry, self->list.file.bytes, self->list.file.len, name))
        return status;
    struct trm_task_array *array = place_of(self, name);
    if (entry.elsewhere) {
        status = map(&array->own, env, entry.elsewhere, err);
        if (status != TRM_OK ||
            !trm_share_file_find(&entry, array->own.file.bytes, array->own.file.len, name))
            return status;
    }
    array->matrix = entry.matrix;
    *out = &array->matrix;
    return TRM_OK;
}

void trm_task_arrays_close(trm_task_arrays *self)
{
    trm_host_file_unmap(&self->list.file);
    for (unsigned i = 0; i < TRM_SIDES_MAX; i++)
        trm_host_file_unmap(&self->array[i].own.file);
    memset(self, 0, sizeof *self);
}
