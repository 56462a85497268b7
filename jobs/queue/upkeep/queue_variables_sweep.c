#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/upkeep/queue_variables_sweep.h"

#include "jobs/queue/queue_environment.h"
#include "jobs/queue/queue_list.h"
#include "jobs/queue/upkeep/queue_names.h"
#include "runtime/base/clock.h"
#include "runtime/base/int_map.h"

#include <inttypes.h>
#include <stdio.h>

#define FOLDER "environments"

typedef struct sweeping {
    const trm_queue_dir *dir;
    trm_int_map lists; /* that have been read */
    trm_int_map used;  /* the first half of each key, made odd */
} sweeping;

/* The submitter of a list that is not whole has not stored its variables yet. */
static trm_status note_list(void *context, const char *name, const char *path, trm_err *err)
{
    sweeping *self = context;
    trm_queue_list list = {0};
    uint64_t token = trm_queue_name_token(name);
    if (!token || trm_int_map_get(&self->lists, token))
        return TRM_OK;
    trm_status status = trm_queue_list_open(&list, self->dir, token, err);
    uint64_t key = list.settings.environment.half[0] | 1;
    trm_queue_list_close(&list);
    if (status == TRM_EINPUT || trm_queue_is_stale(status, err))
        return TRM_OK;
    if (status == TRM_OK &&
        !(trm_int_map_put(&self->lists, token, 1) && trm_int_map_put(&self->used, key, 1)))
        return trm_queue_no_memory(err);
    return status;
}

static bool is_used(const sweeping *self, const char *name)
{
    char half[TRM_QUEUE_ENVIRONMENT_DIGITS / 2 + 1] = "";
    memcpy(half, name, sizeof half - 1);
    return trm_int_map_get(&self->used, trm_queue_name_token(half) | 1);
}

static trm_status move(const sweeping *self, const char *from, const char *to, trm_err *err)
{
    trm_status status = self->dir->fs->ops->rename(self->dir->fs, from, to, err);
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status move_if_unused(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    trm_queue_path old;
    if (strlen(name) != TRM_QUEUE_ENVIRONMENT_DIGITS || is_used(self, name))
        return TRM_OK;
    trm_fs_path(old, "%s.%016" PRIx64 TRM_QUEUE_ENVIRONMENT_OLD, path, trm_clock_entropy());
    return move(self, path, old, err);
}

static trm_status settle(void *context, const char *name, const char *path, trm_err *err)
{
    const sweeping *self = context;
    trm_queue_path proper;
    if (!trm_queue_environment_is_old(name))
        return TRM_OK;
    if (!is_used(self, name))
        return trm_queue_name_remove(self->dir, path, err);
    return move(self, path,
                trm_queue_name(self->dir, proper, FOLDER "/%.*s", TRM_QUEUE_ENVIRONMENT_DIGITS, name), err);
}

trm_status trm_queue_variables_sweep(const trm_queue_dir *dir, trm_err *err)
{
    sweeping self = {.dir = dir};
    trm_writer moved = {0};
    trm_status status = trm_queue_names_walk(dir, "lists", note_list, &self, err);
    if (status == TRM_OK)
        status = trm_queue_names_walk(dir, FOLDER, move_if_unused, &self, err);
    if (status == TRM_OK)
        status = trm_queue_names_list(dir, FOLDER, &moved, err);
    if (status == TRM_OK)
        status = trm_queue_names_walk(dir, "lists", note_list, &self, err);
    if (status == TRM_OK)
        status = trm_queue_names_visit(dir, FOLDER, &moved, settle, &self, err);
    trm_writer_close(&moved);
    trm_int_map_close(&self.lists);
    trm_int_map_close(&self.used);
    return status;
}
