/* See driver_arrays.h. */
#include "workers/task/shared/driver_arrays.h"

#include "workers/task/shared/share_file.h"

#define MEMORY_PER_BYTE 3u /* the driver's own array, and the file while it grows */
#define RANK_SHARE 8u      /* a rank keeps at most this fraction of --memory from its executors */

#define LIST TRM_SIDES_MAX
#define PINNED_FILES_MAX                                                                                     \
    16u /* a loop that has pinned more arrays will pin the next, so these share a file                       \
         */

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the arrays of trm_share");
}

static bool find(const trm_driver_arrays *self, const trm_executor_env *env, uint64_t key, trm_value *out)
{
    return trm_values_find(self->added, key, out) || trm_values_find(&env->calls->values, key, out);
}

static bool is_stored(const trm_driver_arrays *self, const trm_executor_env *env, uint64_t hash,
                      trm_value *out)
{
    trm_value released;
    return find(self, env, hash, out) && !find(self, env, out->file, &released);
}

/* Ends `file`, and sets hash[at]. Sets *out to its value, which may borrow it, or to zero if that needs no
 * entry. */
static trm_status finish(trm_driver_arrays *self, trm_value *out, trm_writer *file, unsigned at,
                         const trm_executor_env *env, bool is_replay, trm_err *err)
{
    trm_value known;
    self->hash[at] = trm_share_file_end(file);
    *out = (trm_value){0};
    if (!trm_writer_ok(file))
        return no_memory(err);
    if (is_replay || is_stored(self, env, self->hash[at], &known))
        return TRM_OK;
    *out = (trm_value){.key = self->hash[at], .len = file->len};
    if (trm_values_may_list(&env->calls->values, self->added, file->len)) {
        out->bytes = file->data;
        return TRM_OK;
    }
    trm_value_file alone = {0}, *to = self->uses.pinned.count > PINNED_FILES_MAX ? &self->lasting : &alone;
    trm_status status = trm_value_file_put(to, env->fs, env->spec->state_dir, file->data, file->len, err);
    status = trm_value_file_end(to, status, out, err);
    if (to == &alone)
        out->form = TRM_VALUE_ALONE;
    return status;
}

static_assert(TRM_LISTED_ARRAY_BYTES_MAX > TRM_LISTED_BYTES_MAX, "an unused value borrows nothing");

static void discard(trm_value *unused, const trm_executor_env *env)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_value_file_path(path, env->spec->state_dir, unused->file);
    if (unused->form == TRM_VALUE_ALONE)
        env->fs->ops->remove(env->fs, path, NULL);
    *unused = (trm_value){0};
}

static trm_status add(trm_driver_arrays *self, trm_value *value, trm_err *err)
{
    if (value->key && trm_values_add(self->added, value) != TRM_OK)
        return no_memory(err);
    *value = (trm_value){0};
    return TRM_OK;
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
    discard(&self->unused[at], env);
    self->hash[at] = self->hash[LIST] = 0;
    if (matrix->rows * matrix->columns * sizeof(double) > TRM_LISTED_ARRAY_BYTES_MAX) {
        trm_writer file = {0};
        trm_share_file_begin(&file);
        trm_array_entry_encode(&entry, &file);
        status = finish(self, &self->unused[at], &file, at, env, is_replay, err);
        entry.elsewhere = self->hash[at];
        trm_writer_close(&file);
    }
    self->count += at == self->count;
    trm_writer_reset(&self->entry[at]);
    trm_array_entry_encode(&entry, &self->entry[at]);
    if (!trm_writer_ok(&self->entry[at]))
        return no_memory(err);
    return status;
}

trm_status trm_driver_arrays_attach(trm_driver_arrays *self, const trm_executor_env *env, trm_call *call,
                                    bool is_replay, trm_err *err)
{
    trm_status status = TRM_OK;
    if (self->count && !self->hash[LIST]) {
        trm_value list;
        trm_writer file = {0};
        trm_share_file_begin(&file);
        for (unsigned i = 0; i < self->count; i++)
            trm_put_bytes(&file, self->entry[i].data, self->entry[i].len);
        status = finish(self, &list, &file, LIST, env, is_replay, err);
        if (status == TRM_OK)
            status = add(self, &list, err);
        for (unsigned i = 0; i < self->count && status == TRM_OK; i++)
            status = add(self, &self->unused[i], err);
        trm_writer_close(&file);
    }
    call->shared = self->hash[LIST];
    return status;
}

trm_status trm_driver_arrays_note(trm_driver_arrays *self, const trm_executor_env *env, uint32_t job,
                                  bool is_replay, trm_err *err)
{
    trm_value value;
    trm_status status =
        trm_array_uses_note(&self->uses, env->metadata, job, self->hash) ? TRM_OK : no_memory(err);
    for (uint64_t hash; status == TRM_OK && (hash = trm_array_uses_take(&self->uses));)
        if (!is_replay && is_stored(self, env, hash, &value) && value.form == TRM_VALUE_ALONE)
            status = add(self, &(trm_value){.key = value.file, .form = TRM_VALUE_RELEASED}, err);
    return status;
}

void trm_driver_arrays_close(trm_driver_arrays *self, const trm_executor_env *env)
{
    for (unsigned i = 0; i < self->count; i++)
        discard(&self->unused[i], env);
    trm_array_uses_close(&self->uses);
    while (self->count)
        trm_writer_close(&self->entry[--self->count]);
}
