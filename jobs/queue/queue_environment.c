#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_environment.h"

#include "runtime/host/variables.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TAKES_REST "=both" /* stored among the variables, of which none has an empty name */
#define LOAD_TRIES_MAX 8u  /* while clean-ups rename the file */

static const char *name_of(const trm_queue_dir *dir, trm_queue_key key, trm_queue_path out)
{
    return trm_queue_name(dir, out, "environments/%016" PRIx64 "%016" PRIx64, key.half[0], key.half[1]);
}

static bool is_of_allocation(const char *variable)
{
    return trm_variable_is_of_host(variable) || trm_variable_is_of_batch_job(variable) ||
           trm_variable_is(variable, "TRIREME_SCRATCH");
}

/* A command that submits must not pass on the number of threads that it was given. */
static bool is_stored(const char *variable)
{
    static const char *const of_command[] = {"TRIREME_ID", "TRIREME_ATTEMPT", "TRIREME_SLOT", "TRIREME_CORES",
                                             "_"};
    const char *cores = getenv("TRIREME_CORES");
    for (size_t i = 0; i < sizeof of_command / sizeof of_command[0]; i++)
        if (trm_variable_is(variable, of_command[i]))
            return false;
    if (cores && trm_variable_is(variable, "OMP_NUM_THREADS"))
        return strcmp(strchr(variable, '=') + 1, cores) != 0;
    return !is_of_allocation(variable) && !trm_variable_is_of_rank(variable) &&
           !trm_variable_is_internal(variable);
}

trm_status trm_queue_environment_pack(trm_writer *frame, trm_queue_key *key, char *const *own,
                                      bool takes_rest, trm_err *err)
{
    trm_queue_frame_begin(frame, TRM_FRAME_QUEUE_VARIABLES);
    if (takes_rest)
        trm_put_bytes(frame, TAKES_REST, sizeof TAKES_REST);
    for (; *own; own++)
        if (is_stored(*own))
            trm_put_bytes(frame, *own, strlen(*own) + 1);
    trm_status status = trm_queue_frame_end(frame, err);
    *key = (trm_queue_key){{0}};
    if (status == TRM_OK)
        trm_queue_key_add(key, frame->data, frame->len);
    return status;
}

trm_status trm_queue_environment_store(const trm_queue_dir *dir, const trm_writer *frame, trm_queue_key key,
                                       trm_err *err)
{
    trm_queue_path path;
    trm_writer stored = {0};
    trm_reader body;
    trm_status status = trm_queue_refresh(dir, trm_queue_name(dir, path, "environments"), err);
    if (status != TRM_OK)
        return status;
    status =
        trm_queue_file_load(dir, name_of(dir, key, path), TRM_FRAME_QUEUE_VARIABLES, &stored, &body, NULL);
    trm_writer_close(&stored);
    if (status == TRM_OK)
        return trm_fs_sync_name(dir->fs, path, err); /* its writer may have died before that */
    return trm_fs_write_whole(dir->fs, path, frame->data, frame->len, TRM_FS_CONCURRENT, err);
}

bool trm_queue_environment_is_old(const char *name)
{
    const char *suffix = strrchr(name, '.');
    return suffix && suffix - name > TRM_QUEUE_ENVIRONMENT_DIGITS &&
           strcmp(suffix, TRM_QUEUE_ENVIRONMENT_OLD) == 0;
}

static trm_status take_old_name(const char *name, void *context)
{
    char *path = context, *last = strrchr(path, '/') + 1;
    if (trm_queue_environment_is_old(name) && strncmp(name, last, TRM_QUEUE_ENVIRONMENT_DIGITS) == 0)
        snprintf(last, sizeof(trm_queue_path) - (size_t)(last - path), "%s", name);
    return TRM_OK;
}

static trm_status load_by_any_name(const trm_queue_dir *dir, trm_queue_key key, trm_writer *bytes,
                                   trm_reader *body, trm_err *err)
{
    trm_queue_path folder, path;
    trm_status status = TRM_ELOST;
    trm_queue_name(dir, folder, "environments");
    for (unsigned i = 0; i < LOAD_TRIES_MAX && (status == TRM_ELOST || trm_queue_is_stale(status, err));
         i++) {
        name_of(dir, key, path);
        status = i % 2 ? dir->fs->ops->list(dir->fs, folder, take_old_name, path, err) : TRM_OK;
        if (status == TRM_OK)
            status = trm_queue_file_load(dir, path, TRM_FRAME_QUEUE_VARIABLES, bytes, body, err);
    }
    return status;
}

static void add(trm_queue_environment *self, const char *variable)
{
    TRM_PUSH(&self->variables, (char *)variable);
}

static trm_status add_stored(trm_queue_environment *self, const trm_queue_dir *dir, trm_queue_key key,
                             trm_err *err)
{
    trm_queue_path path;
    trm_reader in;
    trm_status status;
    name_of(dir, key, path);
    if (memcmp(&key, &self->key, sizeof key) == 0)
        status = trm_queue_frame_open(self->bytes.data, self->bytes.len, TRM_FRAME_QUEUE_VARIABLES, path, &in,
                                      err);
    else
        status = load_by_any_name(dir, key, &self->bytes, &in, err);
    self->key = status == TRM_OK ? key : (trm_queue_key){{0}};
    if (status == TRM_ELOST || (status == TRM_OK && trm_reader_left(&in) && in.end[-1]))
        return trm_queue_damaged(path, err);
    while (status == TRM_OK && trm_reader_left(&in)) {
        const char *variable = (const char *)trm_get_bytes(&in, strlen((const char *)in.at) + 1);
        if (strcmp(variable, TAKES_REST) == 0)
            self->takes_rest = true;
        else
            add(self, variable);
    }
    return status;
}

static bool has(const trm_queue_environment *self, const char *variable)
{
    TRM_FOR_EACH (given, &self->variables)
        if (trm_variable_is(*given, variable))
            return true;
    return false;
}

static void offer(trm_queue_environment *self, const char *variable)
{
    if (!is_stored(variable) || has(self, variable))
        return;
    if (self->takes_rest || trm_variable_may_be_of_batch_job(variable))
        add(self, variable);
}

trm_status trm_queue_environment_load(trm_queue_environment *self, const trm_queue_dir *dir,
                                      trm_queue_key key, char *const *own, trm_err *err)
{
    bool has_stored = key.half[0] || key.half[1];
    TRM_VEC_RESET(&self->variables);
    self->takes_rest = false;
    trm_status status = has_stored ? add_stored(self, dir, key, err) : TRM_OK;
    for (; *own; own++)
        if (!has_stored || is_of_allocation(*own))
            add(self, *own);
        else
            offer(self, *own);
    add(self, NULL);
    return self->variables.failed ? trm_queue_no_memory(err) : status;
}

void trm_queue_environment_close(trm_queue_environment *self)
{
    trm_writer_close(&self->bytes);
    TRM_VEC_CLOSE(&self->variables);
}
