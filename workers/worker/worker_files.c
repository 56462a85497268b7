/* A worker's own file operations, all in the background: it writes the input lists of reduces, removes
 * leftover attempt files, and marks the scratch directory to be kept. */
#include "workers/worker/worker_self.h"

#include "workers/runs/run_store.h"
#include "workers/runs/shared_lists.h"

#include <stdlib.h>
#include <string.h>

/* ---- Lists --------------------------------------------------------------------------------------- */

struct worker_list {
    trm_work work;
    trm_fs *fs;
    trm_order order;
    trm_reduce_list list;
    uint32_t map; /* index of the next input to list */
    bool is_composed, needs_no_file;
    trm_status status; /* TRM_AGAIN: an input was lost while listing */
    trm_err err;
    char path[TRM_FETCH_PATH_BYTES];
};

static void write_list(trm_work *work)
{
    worker_list *self = (worker_list *)work;
    self->status = trm_reduce_list_write(&self->list, self->fs, self->path, &self->err);
}

static void destroy_list(trm_work *work)
{
    worker_list *self = (worker_list *)work;
    trm_reduce_list_close(&self->list);
    free(self);
}

bool worker_list_begin(trm_worker *self, const trm_order *order)
{
    worker_list *made = self->lists_count < LISTS_MAX ? calloc(1, sizeof *made) : NULL;
    if (!made)
        return false;
    made->work = (trm_work){.run = write_list, .destroy = destroy_list};
    made->fs = self->fs;
    made->order = *order;
    made->order.lacks_inputs = false;
    if (trm_reduce_list_name(self->run_store, self->sender.epoch, order->task, order->attempt, made->path,
                             sizeof made->path) != TRM_OK) {
        free(made);
        return false;
    }
    trm_reduce_list_begin(&made->list, order->task, order->attempt);
    self->lists[self->lists_count++] = made;
    return true;
}

static trm_shared_lists *shared_lists(const trm_worker *self)
{
    return self->pool ? trm_pool_lists(self->pool) : NULL;
}

void worker_list_remove(trm_worker *self, const trm_order *order)
{
    char path[TRM_FETCH_PATH_BYTES];
    if (trm_shared_lists_remove(shared_lists(self), order))
        return;
    if (trm_reduce_list_name(self->run_store, self->sender.epoch, order->task, order->attempt, path,
                             sizeof path) == TRM_OK)
        worker_remove(self, path);
}

/* Builds the lists one batch per step, because there may be a million maps. */
bool worker_lists_step(trm_worker *self)
{
    bool any = false;
    for (unsigned i = 0; i < self->lists_count; i++) {
        worker_list *at = self->lists[i];
        if (at->is_composed || at->needs_no_file || at->status != TRM_OK)
            continue;
        any = true;
        at->status = trm_shuffle_state(self->shuffle, at->order.task, &at->err);
        if (at->status != TRM_OK || !trm_shuffle_list(self->shuffle, at->order.task, &at->map, &at->list))
            continue;
        at->order.read_attempts = at->list.read_attempts;
        at->order.lacks_inputs = !at->list.maps;
        at->needs_no_file = at->order.lacks_inputs || trm_shared_lists_put(shared_lists(self), &at->list);
        if (at->needs_no_file)
            continue;
        at->is_composed = true;
        trm_background_submit(self->background, &at->work);
    }
    return any;
}

static bool has_ended(const worker_list *self)
{
    if (self->is_composed)
        return trm_work_is_done(&self->work);
    return self->needs_no_file || self->status != TRM_OK;
}

bool worker_list_next(trm_worker *self, trm_order *order, trm_status *status, trm_err *err)
{
    for (unsigned i = 0; i < self->lists_count; i++) {
        worker_list *done = self->lists[i];
        if (!has_ended(done))
            continue;
        *order = done->order;
        *status = done->status;
        *err = done->err;
        destroy_list(&done->work);
        self->lists[i] = self->lists[--self->lists_count];
        return true;
    }
    return false;
}

/* ---- Removals ------------------------------------------------------------------------------------- */

struct worker_removal {
    trm_work work;
    trm_fs *fs;
    trm_writer paths; /* NUL-terminated paths */
};

static void remove_all(trm_work *work)
{
    worker_removal *self = (worker_removal *)work;
    const char *at = (const char *)self->paths.data;
    for (const char *end = at + self->paths.len; at < end; at += strlen(at) + 1)
        self->fs->ops->remove(self->fs, at, NULL);
}

static void destroy_removal(trm_work *work)
{
    worker_removal *self = (worker_removal *)work;
    trm_writer_close(&self->paths);
    free(self);
}

void worker_remove(trm_worker *self, const char *path)
{
    size_t before = self->useless.len;
    trm_put_bytes(&self->useless, path, strlen(path) + 1);
    if (trm_writer_ok(&self->useless))
        return;
    self->useless.failed = false; /* the file is removed later with its directory */
    self->useless.len = before;
}

/* Attempt numbers are unique, so a path that is queued for removal is never written again. */
void worker_removals_step(trm_worker *self)
{
    if (self->removal && !trm_work_is_done(&self->removal->work))
        return;
    if (self->removal)
        destroy_removal(&self->removal->work);
    self->removal = self->useless.len ? calloc(1, sizeof *self->removal) : NULL;
    if (!self->removal)
        return;
    *self->removal = (worker_removal){
        .work = {.run = remove_all, .destroy = destroy_removal}, .fs = self->fs, .paths = self->useless};
    trm_writer_init(&self->useless);
    trm_background_submit(self->background, &self->removal->work);
}

/* ---- The keep mark --------------------------------------------------------------------------------- */

typedef struct marking {
    trm_work work;
    trm_pool *pool; /* not stopped until this work item has run */
} marking;

static void mark(trm_work *work)
{
    trm_pool_keep_scratch(((marking *)work)->pool, true);
}

static void destroy_mark(trm_work *work)
{
    free(work);
}

void worker_keep_scratch(trm_worker *self)
{
    marking *made = self->mark ? NULL : malloc(sizeof *made);
    if (!made)
        return;
    *made = (marking){.work = {.run = mark, .destroy = destroy_mark}, .pool = self->pool};
    self->mark = &made->work;
    trm_background_submit(self->background, self->mark);
}

void worker_files_close(trm_worker *self)
{
    trm_work_detach(self->removal ? &self->removal->work : NULL);
    self->removal = NULL;
    worker_removals_step(self);
    trm_work_detach(self->removal ? &self->removal->work : NULL);
    self->removal = NULL;
    while (self->lists_count)
        trm_work_detach(&self->lists[--self->lists_count]->work);
    trm_writer_close(&self->useless);
}
