/* See reuse_tasks.h. */
#include "jobs/reuse/reuse_tasks.h"

#include "jobs/model/names.h"
#include "runtime/base/diag.h"

#include <stdlib.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

/* ---- Tasks by key ---- */

static uint32_t *slot_of(const trm_reuse_tasks *self, trm_hash key)
{
    uint32_t at = (uint32_t)key.low & self->mask;
    while (self->slot[at] && !trm_hash_equal(self->keys[self->slot[at] - 1].hash, key))
        at = (at + 1) & self->mask;
    return &self->slot[at];
}

static uint32_t find_task(const trm_reuse_tasks *self, trm_hash key)
{
    return *slot_of(self, key) - 1;
}

static bool make_index(trm_reuse_tasks *self)
{
    for (self->mask = 1; self->mask / 2 < self->count;)
        self->mask = 2 * self->mask + 1;
    self->slot = calloc(self->mask + 1ul, sizeof *self->slot);
    if (self->slot)
        self->at = calloc(self->count + 1ul, sizeof *self->at);
    if (!self->at)
        return false;
    for (uint32_t task = 0; task < self->count; task++)
        *slot_of(self, self->keys[task].hash) = task + 1;
    return true;
}

void trm_reuse_tasks_close(trm_reuse_tasks *self)
{
    free(self->at);
    free(self->slot);
    TRM_VEC_CLOSE(&self->files);
    trm_int_map_close(&self->file_numbers);
    self->at = NULL;
    self->slot = NULL;
}

/* ---- Results ---- */

typedef struct scanning {
    trm_reuse_tasks *self;
    const trm_int_map *launches;
    uint32_t file; /* as in trm_reuse_task */
} scanning;

static bool is_newer(const trm_reuse_task *known, uint32_t file, uint64_t offset, uint32_t wall_s)
{
    if (known->file == file)
        return offset > known->offset;
    return !known->file || wall_s > known->wall_s || (wall_s == known->wall_s && file > known->file);
}

static void take_result(const scanning *it, uint32_t task, const trm_entry_head *head, uint64_t offset)
{
    trm_reuse_tasks *self = it->self;
    trm_reuse_task *known = &self->at[task];
    uint32_t wall_s = (uint32_t)(head->wall_ms / 1000);
    if (!is_newer(known, it->file, offset, wall_s))
        return;
    self->found += !known->file;
    *known = (trm_reuse_task){.offset = offset,
                              .file = it->file,
                              .wall_s = wall_s,
                              .took_ms = head->took_ms,
                              .is_adopted = head->flags & TRM_ENTRY_ADOPTED,
                              .is_own = head->job == self->job};
    if (self->news)
        TRM_PUSH(self->news, task);
}

static void take_entry(void *context, const trm_entry_head *head, uint64_t offset)
{
    const scanning *it = context;
    trm_reuse_tasks *self = it->self;
    if (head->flags & TRM_ENTRY_CHECK) {
        self->is_checked |= head->job == self->job;
        self->has_changed_result |= (head->flags & TRM_ENTRY_DIFFERS) != 0;
        return;
    }
    uint32_t task = find_task(self, head->key);
    if (task == TRM_NO_SUCH_KEY)
        return;
    if (self->ignores_places || head->place == self->keys[task].place)
        take_result(it, task, head, offset);
    else
        self->at[task].has_moved = true;
}

static trm_status scan_file(scanning *it)
{
    char path[PATH_BYTES];
    trm_reuse_tasks *self = it->self;
    trm_results_file *known = &self->files.at[it->file - 1];
    trm_fs *fs = self->dir->fs;
    trm_file *file;
    trm_err why = {0};
    trm_reuse_path(path, self->dir, TRM_RESULTS_PATH, self->version, known->id);
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &file, &why);
    if (status == TRM_OK) {
        status = trm_entries_scan(&known->cursor, file, take_entry, it, &why);
        fs->ops->close(file);
    }
    if (status != TRM_OK)
        trm_debug("cannot read all stored results: %s", why.text);
    self->has_damage |= status != TRM_OK || known->cursor.has_damage;
    return status == TRM_ENOMEM ? status : TRM_OK;
}

static bool may_grow(const scanning *it, uint64_t id)
{
    return !(id >> 32) || (it->launches && trm_int_map_get(it->launches, id >> 32));
}

static trm_status take_name(const char *name, void *context)
{
    static const char prefix[] = TRM_RESULTS_PREFIX;
    scanning *it = context;
    trm_reuse_tasks *self = it->self;
    trm_results_file added = {0};
    if (strncmp(name, prefix, sizeof prefix - 1) != 0 || strlen(name) != sizeof prefix - 1 + 16)
        return TRM_OK;
    if (!trm_reuse_read_id(name + sizeof prefix - 1, &added.id) || !added.id)
        return TRM_OK;
    it->file = (uint32_t)trm_int_map_get(&self->file_numbers, added.id);
    if (it->file)
        return may_grow(it, added.id) ? scan_file(it) : TRM_OK;
    TRM_PUSH(&self->files, added);
    it->file = (uint32_t)self->files.count;
    if (self->files.failed || !trm_int_map_put(&self->file_numbers, added.id, it->file))
        return TRM_ENOMEM;
    return scan_file(it);
}

trm_status trm_reuse_tasks_scan(trm_reuse_tasks *self, const trm_int_map *launches, trm_err *err)
{
    char path[PATH_BYTES];
    trm_status status = self->at || make_index(self) ? TRM_OK : TRM_ENOMEM;
    trm_reuse_path(path, self->dir, TRM_VERSION_DIR, self->version);
    if (status == TRM_OK)
        status = trm_reuse_list(self->dir, path, take_name, &(scanning){self, launches, 0}, err);
    if (status == TRM_ENOMEM || (self->news && self->news->failed))
        return trm_err_set(err, TRM_ENOMEM, "no memory to look up the results of %u tasks", self->count);
    return status;
}

/* ---- States ---- */

typedef struct state_listing {
    const trm_reuse_tasks *self;
    trm_state_visit *visit;
    void *context;
} state_listing;

static trm_status take_state_name(const char *name, void *context)
{
    const state_listing *it = context;
    trm_hash key;
    uint64_t place;
    if (!trm_reuse_read_id(name, &key.high) || !trm_reuse_read_id(name + 16, &key.low))
        return TRM_OK;
    if (name[32] != '.' || !trm_reuse_read_id(name + 33, &place))
        return TRM_OK;
    uint32_t task = find_task(it->self, key);
    if (task == TRM_NO_SUCH_KEY)
        return TRM_OK;
    return it->visit(it->context, task, name, place, name + TRM_STATE_KEY_BYTES - 1);
}

trm_status trm_reuse_tasks_visit_states(const trm_reuse_tasks *self, trm_state_visit *visit, void *context,
                                        trm_err *err)
{
    char path[PATH_BYTES];
    trm_reuse_path(path, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, self->version);
    return trm_reuse_list(self->dir, path, take_state_name, &(state_listing){self, visit, context}, err);
}

static trm_status note_state(void *context, uint32_t task, const char *name, uint64_t place,
                             const char *suffix)
{
    const trm_reuse_tasks *self = context;
    if (*suffix)
        return TRM_OK;
    if (place == self->keys[task].place)
        self->at[task].has_state = true;
    else
        self->at[task].has_moved = true;
    return TRM_OK;
}

trm_status trm_reuse_tasks_find_states(trm_reuse_tasks *self, trm_err *err)
{
    return trm_reuse_tasks_visit_states(self, note_state, self, err);
}
