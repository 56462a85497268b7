/* See adoption.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/state/reuse/adoption.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define FLUSH_BYTES (1u << 20)

typedef struct adoption {
    const trm_reuse_dir *dir;
    const trm_adoption *how;
    const trm_reuse_tasks *present;
    trm_use_check check;
    uint64_t now_ms;
    trm_int_map has_state;
    trm_reuse_tasks source; /* a task whose result cannot be adopted loses its file */
    trm_adopted *counts;
    trm_entry entry;
    trm_file *in, *out;
    uint32_t in_number; /* as in trm_reuse_task */
    trm_writer pending;
    uint64_t written, synced, state_begin;
    trm_err *err;
} adoption;

/* The user's word on another version says nothing about places. Work that has moved then keeps its old place,
 * so that the next launch asks. */
static uint64_t adopted_place(const adoption *self, uint32_t task, uint64_t old_place)
{
    bool is_within = self->source.version == self->present->version;
    return old_place && is_within ? self->present->keys[task].place : old_place;
}

static trm_hash adopted_key(const adoption *self, uint32_t task, trm_hash old_key)
{
    const trm_task_key *now = &self->present->keys[task];
    return trm_hash_equal(old_key, self->source.keys[task].hash) ? now->hash : now->watched;
}

static bool holds(adoption *self, uint32_t list)
{
    return !list || trm_use_check_judge(&self->check, list) == TRM_USES_HOLD;
}

static trm_status renew_inputs(adoption *self)
{
    char changes[600];
    trm_u32_vec lists = {0};
    for (const trm_reuse_task *at = self->source.at; at < self->source.at + self->source.count; at++)
        if (at->list || at->state_list)
            TRM_PUSH(&lists, at->list ? at->list : at->state_list);
    bool has_chosen =
        lists.count && trm_use_check_choose_renewals(&self->check, &lists, self->how->takes_any_change);
    if (has_chosen)
        trm_use_check_say_changes(&self->check, changes, sizeof changes);
    trm_use_check_end_choice(&self->check);
    bool has_failed = lists.failed || self->check.lacks_memory;
    TRM_VEC_CLOSE(&lists);
    if (has_failed)
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to adopt results");
    if (has_chosen && self->how->asks_about_inputs)
        return trm_err_set(self->err, TRM_EOUTPUT,
                           "nothing is adopted, because %s too, on which all results depend: if they hold in "
                           "spite of that, add --allow changed-file; otherwise undo that change, or %s",
                           changes, trm_reuse_start_again(self->how->world->spec));
    if (has_chosen)
        trm_info("%s", changes);
    return TRM_OK;
}

/* Whether the parameter now names another file. */
static bool find_successor(trm_use_successor *out, const trm_param_arg *param, const trm_adoption *how)
{
    char start[PATH_BYTES], old[PATH_BYTES];
    const char *line = strstr(how->old_settings, trm_fs_path(start, "-p %s=", param->name));
    if (!param->value)
        return false;
    line = line ? line + strlen(start) : "";
    trm_fs_path(old, "%.*s", (int)strcspn(line, "\n"), line);
    if (strcmp(old, param->value) == 0)
        return false;
    snprintf(out->old_name, sizeof out->old_name, "%.255s", basename(old));
    out->use = (trm_use){.kind = TRM_USE_READ, .name = param->value};
    trm_use_renew(&out->use, how->world);
    return out->use.value;
}

/* ---- Results ---- */

static void close_input(adoption *self)
{
    if (self->in)
        self->dir->fs->ops->close(self->in);
    self->in = NULL;
}

static bool read_result(adoption *self, uint32_t task)
{
    char path[PATH_BYTES];
    trm_fs *fs = self->dir->fs;
    const trm_reuse_task *at = &self->source.at[task];
    if (at->file != self->in_number) {
        close_input(self);
        self->in_number = at->file;
        trm_reuse_path(path, self->dir, TRM_RESULTS_PATH, self->source.version,
                       trm_reuse_tasks_file(&self->source, task));
        fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &self->in, NULL);
    }
    return self->in && trm_entry_read(&self->entry, self->in, at->offset, NULL) == TRM_OK;
}

static trm_status share_kept_files(const adoption *self, uint32_t task)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    trm_hash key = adopted_key(self, task, self->entry.head.key);
    if (self->source.version == self->present->version && trm_hash_equal(key, self->entry.head.key))
        return TRM_OK;
    trm_reader_init(&in, self->entry.body.kept.data, self->entry.body.kept.len);
    while (status == TRM_OK && trm_kept_file_next(&file, &in)) {
        trm_reuse_kept_path(from, self->dir, self->source.version, self->entry.head.key, &file);
        trm_reuse_kept_path(to, self->dir, self->present->version, key, &file);
        status = trm_reuse_share_file(self->dir->fs, from, to, self->err);
    }
    return status;
}

static trm_status flush(adoption *self, bool is_last)
{
    const trm_fs_ops *ops = self->dir->fs->ops;
    if (!trm_writer_ok(&self->pending))
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to adopt a result");
    trm_status status =
        ops->write_at(self->out, self->written, self->pending.data, self->pending.len, self->err);
    self->written += self->pending.len;
    trm_writer_reset(&self->pending);
    if (status != TRM_OK || (!is_last && self->written - self->synced < TRM_FS_UNSYNCED_BYTES_MAX))
        return status;
    self->synced = self->written;
    return ops->sync(self->out, self->err);
}

static trm_status adopt_result(adoption *self, uint32_t task)
{
    uint8_t bytes[TRM_ENTRY_HEAD_BYTES];
    trm_status status = read_result(self, task) ? share_kept_files(self, task) : TRM_ELOST;
    if (status == TRM_ELOST)
        self->source.at[task].file = 0;
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_OK : status;

    trm_entry_head head = self->entry.head;
    self->counts->results++;
    bool has_place = !self->how->by_content || head.flags & TRM_ENTRY_READS_PLACE;
    head.place = has_place ? adopted_place(self, task, head.place) : 0;
    head.key = adopted_key(self, task, head.key);
    head.job = self->present->job;
    head.wall_ms = self->now_ms;
    head.flags |= TRM_ENTRY_ADOPTED;
    if (self->source.at[task].list)
        trm_use_check_put_renewed(&self->check, self->source.at[task].list, head.key, 0, &self->pending);
    trm_entry_head_encode(&head, bytes);
    trm_put_bytes(&self->pending, bytes, sizeof bytes);
    trm_put_bytes(&self->pending, self->entry.bytes.data, head.len);
    return self->pending.len < FLUSH_BYTES ? TRM_OK : flush(self, false);
}

static int compare_places(const void *one, const void *other, void *context)
{
    const trm_reuse_task *all = context, *a = &all[*(const uint32_t *)one],
                         *b = &all[*(const uint32_t *)other];
    if (a->file != b->file)
        return a->file < b->file ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static bool is_wanted(adoption *self, uint32_t task)
{
    const trm_reuse_task *has = &self->present->at[task];
    bool is_unlisted = self->how->takes_unlisted && !has->list && !has->is_own;
    return self->source.at[task].file && (!has->file || is_unlisted) &&
           holds(self, self->source.at[task].list);
}

/* Reads each file from its start to its end. */
static trm_status write_results(adoption *self)
{
    uint32_t *tasks = malloc((self->source.found + 1ul) * sizeof *tasks), count = 0;
    if (!tasks)
        return trm_err_set(self->err, TRM_ENOMEM, "no memory to adopt %u results", self->source.found);
    for (uint32_t task = 0; task < self->source.count; task++)
        if (is_wanted(self, task))
            tasks[count++] = task;
    qsort_r(tasks, count, sizeof *tasks, compare_places, self->source.at);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < count && status == TRM_OK; i++)
        status = adopt_result(self, tasks[i]);
    free(tasks);
    return status == TRM_OK ? flush(self, true) : status;
}

static void leave_out(adoption *self, trm_hash key)
{
    uint8_t bytes[TRM_ENTRY_HEAD_BYTES];
    trm_entry_head_encode(&(trm_entry_head){.key = key, .wall_ms = self->now_ms, .flags = TRM_ENTRY_LEFT_OUT},
                          bytes);
    trm_put_bytes(&self->pending, bytes, sizeof bytes);
}

static trm_status write_left_out(adoption *self)
{
    const trm_writer *others = &self->source.others;
    for (size_t i = 0; i < others->len / sizeof(trm_hash); i++)
        leave_out(self, ((const trm_hash *)(const void *)others->data)[i]);
    for (uint32_t task = 0; task < self->source.count; task++)
        if (!holds(self, self->source.at[task].list))
            leave_out(self, self->source.keys[task].watched);
    return flush(self, true);
}

/* Makes `path` appear whole. */
static trm_status write_file(adoption *self, const char *path, trm_status (*write_all)(adoption *self))
{
    char aside[PATH_BYTES];
    trm_fs *fs = self->dir->fs;
    self->written = self->synced = 0;
    trm_reuse_path(aside, self->dir, TRM_VERSION_DIR "/adopted.%" PRIx64 ".new", self->present->version,
                   trm_clock_entropy());
    trm_status status = fs->ops->open(
        fs, aside, TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_EXCLUSIVE | TRM_FS_SHARED, &self->out, self->err);
    if (status != TRM_OK)
        return status == TRM_AGAIN ? TRM_EIO : status;
    status = write_all(self);
    fs->ops->close(self->out);
    if (status == TRM_OK)
        status = fs->ops->rename(fs, aside, path, self->err);
    if (status == TRM_OK)
        return trm_fs_sync_name(fs, path, self->err);
    fs->ops->remove(fs, aside, NULL);
    return status;
}

static trm_status add_results_file(adoption *self, uint64_t version, trm_status (*write_all)(adoption *self))
{
    char path[PATH_BYTES];
    uint64_t id = (uint32_t)trm_clock_entropy() | 1;
    return write_file(self, trm_reuse_path(path, self->dir, TRM_RESULTS_PATH, version, id), write_all);
}

/* ---- States ---- */

/* Copies self->in from self->state_begin on, after the list that is pending. */
static trm_status write_state(adoption *self)
{
    static uint8_t piece[FLUSH_BYTES];
    trm_status status = TRM_OK;
    size_t got = sizeof piece;
    for (uint64_t at = self->state_begin; status == TRM_OK && got == sizeof piece; at += got) {
        status = self->dir->fs->ops->read_at(self->in, at, piece, sizeof piece, &got, self->err);
        if (status != TRM_OK)
            break;
        trm_put_bytes(&self->pending, piece, got);
        status = flush(self, got < sizeof piece);
    }
    return status;
}

/* Its list gets the flag by which the task knows that the state may have another layout. */
static trm_status adopt_state(adoption *self, uint32_t task, const char *from, const char *to)
{
    trm_fs *fs = self->dir->fs;
    const trm_entry_head *head = &self->entry.head;
    close_input(self);
    trm_status status = fs->ops->open(fs, from, TRM_FS_READ | TRM_FS_CONTESTED, &self->in, self->err);
    if (status != TRM_OK)
        return status;
    bool has_list = trm_entry_read_bytes(&self->entry, self->in, 0, NULL) == TRM_OK;
    uint32_t list = has_list ? trm_use_check_add(&self->check, head, self->entry.bytes.data, false) : 0;
    if (!holds(self, list))
        return TRM_OK;
    self->state_begin = has_list ? TRM_ENTRY_HEAD_BYTES + head->len : 0;
    if (list)
        trm_use_check_put_renewed(&self->check, list, head->key, TRM_ENTRY_ADOPTED, &self->pending);
    else
        trm_use_list_encode(&(trm_use_list){0}, (trm_hash){0}, TRM_ENTRY_USES | TRM_ENTRY_ADOPTED,
                            &(trm_writer){0}, &self->pending);
    trm_int_map_put(&self->has_state, task + 1ull, 1);
    self->counts->states++;
    return write_file(self, to, write_state);
}

static trm_status adopt_state_file(void *context, uint32_t task, const char *name, uint64_t place,
                                   const char *suffix)
{
    adoption *self = context;
    char dir[PATH_BYTES], from[PATH_BYTES], to[PATH_BYTES];
    bool has_result = self->source.at[task].file && holds(self, self->source.at[task].list);
    if (trm_reuse_task_has_work(&self->present->at[task]) || has_result || strstr(suffix, ".new"))
        return TRM_OK;
    if (!trm_hash_equal(self->source.keys[task].hash, self->present->keys[task].hash))
        return TRM_OK; /* a state has its key inside */
    trm_reuse_path(from, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME "/%s", self->source.version,
                   name);
    trm_reuse_path(dir, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, self->present->version);
    trm_fs_path(to, "%s/%.33s%016" PRIx64 "%s", dir, name, adopted_place(self, task, place), suffix);
    trm_status status = trm_fs_make_dirs(self->dir->fs, dir, TRM_FS_SHARED, self->err);
    if (status == TRM_OK && *suffix && strcmp(from, to) != 0)
        status = trm_reuse_share_file(self->dir->fs, from, to, self->err);
    if (status == TRM_OK && !*suffix && !trm_int_map_get(&self->has_state, task + 1ull))
        status = adopt_state(self, task, from, to);
    return status == TRM_ELOST ? TRM_OK : status;
}

static trm_status adopt_all(adoption *self)
{
    trm_status status = trm_reuse_tasks_scan(&self->source, NULL, self->err);
    if (status == TRM_OK)
        status = trm_reuse_tasks_find_states(&self->source, self->err);
    if (status == TRM_OK)
        status = renew_inputs(self);
    if (status == TRM_OK)
        status = add_results_file(self, self->source.version, write_left_out);
    if (status == TRM_OK)
        status = add_results_file(self, self->present->version, write_results);
    return status == TRM_OK ? trm_reuse_tasks_visit_states(&self->source, adopt_state_file, self, self->err)
                            : status;
}

trm_status trm_adopt(trm_adopted *out, const trm_adoption *how, trm_err *err)
{
    const trm_reuse_tasks *present = how->present;
    adoption self = {.dir = present->dir,
                     .how = how,
                     .present = present,
                     .check.world = *how->world,
                     .now_ms = trm_clock_wall_ms(),
                     .counts = out,
                     .err = err};
    self.source = (trm_reuse_tasks){.dir = present->dir,
                                    .version = how->from_version,
                                    .keys = how->from_keys ? how->from_keys : present->keys,
                                    .count = present->count,
                                    .check = &self.check,
                                    .to_adopt = true};
    *out = (trm_adopted){0};
    const trm_spec *spec = how->world->spec;
    TRM_VEC(trm_use_successor) successors = {};
    trm_use_successor one;
    for (unsigned i = 0; i < spec->params_count; i++)
        if (find_successor(&one, &spec->params[i], how))
            TRM_PUSH(&successors, one);
    self.check.successors = successors.at;
    self.check.successors_count = successors.count;
    self.check.lacks_memory = successors.failed;
    trm_status status = adopt_all(&self);
    TRM_VEC_CLOSE(&successors);
    close_input(&self);
    trm_writer_close(&self.pending);
    trm_writer_close(&self.entry.bytes);
    trm_int_map_close(&self.has_state);
    trm_use_check_close(&self.check);
    trm_reuse_tasks_close(&self.source);
    return status;
}
