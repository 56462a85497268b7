/* See reuse_tasks.h. */
#include "jobs/reuse/reuse_tasks.h"

#include "jobs/model/names.h"
#include "runtime/base/diag.h"
#include "runtime/base/min_max.h"

#include <assert.h>
#include <stdlib.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define WITNESSES_MAX 64u /* results whose common inputs stand in for a check */

/* ---- Tasks by key ---- */

/* A slot holds 1 + twice the task, and one more for its key `watched`. */
static uint32_t *slot_of(const trm_reuse_tasks *self, trm_hash key)
{
    for (uint32_t at = (uint32_t)key.low & self->mask;; at = (at + 1) & self->mask) {
        uint32_t number = self->slot[at];
        const trm_task_key *known = number ? &self->keys[(number - 1) / 2] : NULL;
        if (!known || trm_hash_equal(number % 2 ? known->hash : known->watched, key))
            return &self->slot[at];
    }
}

uint32_t trm_reuse_tasks_find(const trm_reuse_tasks *self, trm_hash key)
{
    uint32_t number = *slot_of(self, key);
    return number ? (number - 1) / 2 : TRM_NO_SUCH_KEY;
}

uint32_t trm_reuse_tasks_find_id(const trm_reuse_tasks *self, uint64_t id)
{
    for (uint32_t at = (uint32_t)id & self->mask; self->slot[at]; at = (at + 1) & self->mask)
        if (trm_task_key_id(&self->keys[(self->slot[at] - 1) / 2]) == id)
            return (self->slot[at] - 1) / 2;
    return TRM_NO_SUCH_KEY;
}

bool trm_reuse_tasks_index(trm_reuse_tasks *self)
{
    for (self->mask = 1; self->mask / 3 <= self->count;)
        self->mask = 2 * self->mask + 1;
    self->slot = calloc(self->mask + 1ul, sizeof *self->slot);
    if (self->slot)
        self->at = calloc(self->count + 1ul, sizeof *self->at);
    if (!self->at)
        return false;
    for (uint32_t task = 0; task < self->count; task++) {
        *slot_of(self, self->keys[task].hash) = 2 * task + 1;
        *slot_of(self, self->keys[task].watched) = 2 * task + 2;
    }
    return true;
}

void trm_reuse_tasks_close(trm_reuse_tasks *self)
{
    free(self->at);
    free(self->slot);
    TRM_VEC_CLOSE(&self->files);
    TRM_VEC_CLOSE(&self->unjudged);
    TRM_VEC_CLOSE(&self->checks);
    trm_int_map_close(&self->file_numbers);
    trm_int_map_close(&self->checked_ms);
    trm_int_map_close(&self->checked_keys);
    trm_int_map_close(&self->left_out_ms);
    trm_int_map_close(&self->redo_ms);
    trm_int_map_close(&self->latest_ms);
    trm_writer_close(&self->others);
    self->at = NULL;
    self->slot = NULL;
}

/* ---- Results ---- */

typedef struct scanning {
    trm_reuse_tasks *self;
    const trm_int_map *launches;
    uint32_t file; /* as in trm_reuse_task */
    uint32_t list; /* of the last entry, if it was a task's; else 0 */
    uint64_t list_end;
} scanning;

typedef struct trm_found_result {
    uint32_t task; /* or TRM_NO_SUCH_KEY */
    bool is_in_place;
    uint64_t key;
    trm_reuse_task as;
} found_result;

typedef struct trm_found_check {
    uint32_t task, job, list;
    uint64_t key, wall_ms;
    bool differs;
} found_check;

static bool is_newer(const trm_reuse_task *known, const trm_reuse_task *found)
{
    if (known->file == found->file)
        return found->offset > known->offset;
    return !known->file || found->wall_ms > known->wall_ms ||
           (found->wall_ms == known->wall_ms && found->file > known->file);
}

static bool is_in_place(const trm_reuse_tasks *self, uint32_t task, uint64_t place)
{
    return !place || place == self->keys[task].place;
}

/* A running job compares its own results only before it publishes. */
static trm_use_verdict judge(const trm_reuse_tasks *self, uint32_t list)
{
    if (!list || (self->news && self->check->lists.at[list - 1].is_relied_on))
        return TRM_USES_HOLD;
    return trm_use_check_judge(self->check, list);
}

/* Notes why work is of no use. Returns whether it is to be taken. */
static bool is_usable(const trm_reuse_tasks *self, uint32_t task, uint32_t list, bool in_place,
                      uint64_t wall_ms)
{
    trm_use_verdict verdict = judge(self, list);
    if (verdict == TRM_USES_CONFLICT || self->to_adopt)
        return verdict != TRM_USES_CONFLICT;
    if (verdict == TRM_USES_CHANGED && wall_ms >= self->at[task].stale_ms) {
        self->at[task].stale_list = list;
        self->at[task].stale_ms = wall_ms;
    }
    self->at[task].has_moved |= verdict == TRM_USES_HOLD && !in_place;
    return verdict == TRM_USES_HOLD && in_place;
}

static void raise_time(trm_reuse_tasks *self, trm_int_map *times, uint64_t key, uint64_t ms)
{
    if (ms > trm_int_map_get(times, key))
        self->unjudged.failed |= !trm_int_map_put(times, key, ms);
}

static void take_result(trm_reuse_tasks *self, const found_result *found)
{
    assert(self->at);
    trm_reuse_task *known = &self->at[found->task];
    self->knows_any_task = true;
    if (self->token)
        raise_time(self, &self->latest_ms, found->task + 1ull, found->as.wall_ms);
    if (trm_reuse_task_is_void(self, found->task, found->as.wall_ms))
        return;
    if (self->to_adopt && found->as.wall_ms <= trm_int_map_get(&self->left_out_ms, found->key))
        return;
    if (!is_usable(self, found->task, found->as.list, found->is_in_place, found->as.wall_ms))
        return;
    bool holds = judge(self, found->as.list) == TRM_USES_HOLD;
    bool held = known->file && judge(self, known->list) == TRM_USES_HOLD;
    if (holds == held ? !is_newer(known, &found->as) : held)
        return;
    self->found += !known->file;
    *known = found->as;
    if (self->news)
        TRM_PUSH(self->news, found->task);
}

static void note_result(const scanning *it, const trm_entry_head *head, uint64_t offset)
{
    trm_reuse_tasks *self = it->self;
    uint32_t task = trm_reuse_tasks_find(self, head->key);
    bool needs_list = self->check && head->flags & TRM_ENTRY_WATCHED;
    if (task == TRM_NO_SUCH_KEY && self->to_adopt)
        trm_put_bytes(&self->others, &head->key, sizeof head->key);
    if (needs_list && (!it->list || it->list_end != offset))
        return;
    if (task == TRM_NO_SUCH_KEY && !needs_list) /* a list may still tell of the adopted results */
        return;
    bool is_listed = task != TRM_NO_SUCH_KEY;
    TRM_PUSH(&self->unjudged, (found_result){.task = task,
                                             .is_in_place = is_listed && is_in_place(self, task, head->place),
                                             .key = head->key.low | 1,
                                             .as = {.offset = offset,
                                                    .file = it->file,
                                                    .wall_ms = head->wall_ms,
                                                    .took_ms = head->took_ms,
                                                    .list = needs_list ? it->list : 0,
                                                    .is_adopted = head->flags & TRM_ENTRY_ADOPTED,
                                                    .is_own = head->job == self->job}});
}

/* A scan may see an entry twice, and each has a later time than those before it. */
static void note_redo(trm_reuse_tasks *self, const trm_entry_head *head)
{
    uint32_t task = trm_reuse_tasks_find(self, head->key);
    self->has_own_redo |= head->job == self->token;
    if (task == TRM_NO_SUCH_KEY)
        return;
    uint64_t known_ms = trm_int_map_get(&self->redo_ms, task + 1ull);
    if (head->wall_ms > known_ms)
        self->redo_sum += (head->wall_ms - known_ms) * (head->key.low | 1);
    raise_time(self, &self->redo_ms, task + 1ull, head->wall_ms);
}

static void note_check(const scanning *it, const trm_entry_head *head, uint64_t offset)
{
    bool has_list = head->flags & TRM_ENTRY_WATCHED && it->list_end == offset;
    if (head->place < TRM_JOBS_MAX)
        TRM_PUSH(&it->self->checks, (found_check){.task = trm_reuse_tasks_find(it->self, head->key),
                                                  .key = head->key.low | 1,
                                                  .job = (uint32_t)head->place,
                                                  .list = has_list ? it->list : 0,
                                                  .wall_ms = head->wall_ms,
                                                  .differs = head->flags & TRM_ENTRY_DIFFERS});
}

/* Returns the adopted result with which the check was compared, if this scan has found it. */
static const trm_reuse_task *find_checked(const trm_reuse_tasks *self, const found_check *check)
{
    const trm_reuse_task *newest = NULL;
    TRM_FOR_EACH (found, &self->unjudged) {
        bool is_earlier =
            found->key == check->key && found->as.is_adopted && found->as.wall_ms <= check->wall_ms;
        if (is_earlier && (!newest || found->as.wall_ms > newest->wall_ms))
            newest = &found->as;
    }
    return newest;
}

static uint32_t stage_of(const trm_reuse_tasks *self, uint32_t list)
{
    return self->check->lists.at[list - 1].stage;
}

/* Adds the list `more`, which may be 0, to the results of its stage that were adopted until then. */
static void extend_adopted(trm_reuse_tasks *self, uint32_t more, uint64_t wall_ms)
{
    if (!more)
        return;
    TRM_FOR_EACH (found, &self->unjudged) {
        bool is_covered = found->as.is_adopted && found->as.list && found->as.wall_ms <= wall_ms;
        if (is_covered && stage_of(self, found->as.list) == stage_of(self, more))
            found->as.list = trm_use_check_extend(self->check, found->as.list, more);
    }
}

static bool follows(const trm_reuse_tasks *self, uint32_t list, uint64_t wall_ms,
                    const trm_reuse_task *adopted)
{
    return list && wall_ms >= adopted->wall_ms && stage_of(self, list) == stage_of(self, adopted->list);
}

static bool is_witness(const trm_reuse_tasks *self, const found_result *found, const trm_reuse_task *adopted)
{
    return !found->as.is_adopted && follows(self, found->as.list, found->as.wall_ms, adopted);
}

/* Returns a list of the new inputs that the later results have in common, as the first has seen them; or 0.
 * One task alone does not show which inputs are its own. */
static uint32_t find_common_news(trm_reuse_tasks *self, const trm_reuse_task *adopted)
{
    const found_result *first = NULL;
    unsigned others = 0;
    TRM_FOR_EACH (check, &self->checks)
        if (follows(self, check->list, check->wall_ms, adopted))
            return 0;
    TRM_FOR_EACH (found, &self->unjudged)
        if (is_witness(self, found, adopted) && (!first || found->as.wall_ms < first->as.wall_ms))
            first = found;
    if (!first)
        return 0;
    uint32_t common = trm_use_check_subtract(self->check, first->as.list, adopted->list);
    TRM_FOR_EACH (found, &self->unjudged) {
        if (!common || others == WITNESSES_MAX)
            break;
        if (found->key == first->key || !is_witness(self, found, adopted))
            continue;
        common = trm_use_check_intersect(self->check, common, found->as.list);
        others++;
    }
    return others ? common : 0;
}

/* All results of one adoption have the same time. */
static void extend_unchecked(trm_reuse_tasks *self)
{
    trm_int_map done = {};
    TRM_FOR_EACH (found, &self->unjudged) {
        if (!found->as.is_adopted || !found->as.list)
            continue;
        uint64_t key =
            trm_hash_number((trm_hash){.low = found->as.wall_ms}, stage_of(self, found->as.list)).low | 1;
        if (trm_int_map_get(&done, key))
            continue;
        self->unjudged.failed |= !trm_int_map_put(&done, key, 1);
        extend_adopted(self, find_common_news(self, &found->as), found->as.wall_ms);
    }
    trm_int_map_close(&done);
}

/* A check vouches only for the source of its task. A failure counts even after that task has left the list,
 * but not once the user has voided the result that differed. */
static void take_check(trm_reuse_tasks *self, const found_check *check)
{
    bool is_listed = check->task != TRM_NO_SUCH_KEY;
    const trm_reuse_task *old = find_checked(self, check);
    if (check->differs && is_listed && trm_reuse_task_is_void(self, check->task, old ? old->wall_ms : 1))
        return;
    if (is_listed)
        raise_time(self, &self->checked_ms, check->task + 1ull, check->wall_ms);
    if (check->differs)
        self->differed_ms[check->job] = trm_larger(self->differed_ms[check->job], check->wall_ms);
    raise_time(self, &self->checked_keys, check->key, 1);
    if (old && old->list && check->list)
        extend_adopted(self, trm_use_check_subtract(self->check, check->list, old->list), check->wall_ms);
}

uint64_t trm_reuse_tasks_checked_ms(const trm_reuse_tasks *self, uint32_t first, uint32_t end)
{
    uint64_t last_ms = 0;
    trm_int_pair one;
    for (size_t at = 0; trm_int_map_next(&self->checked_ms, &at, &one);)
        if (one.key > first && one.key <= end)
            last_ms = trm_larger(last_ms, one.value);
    return last_ms;
}

static void take_entry(void *context, const trm_entry_head *head, uint64_t offset, const uint8_t *body)
{
    scanning *it = context;
    trm_reuse_tasks *self = it->self;
    if (body) {
        it->list = self->check ? trm_use_check_add(self->check, head, body, false) : 0;
        it->list_end = offset + TRM_ENTRY_HEAD_BYTES + head->len;
    } else if (head->flags & TRM_ENTRY_CHECK) {
        note_check(it, head, offset);
    } else if (head->flags & TRM_ENTRY_REDO) {
        note_redo(self, head);
    } else if (head->flags & TRM_ENTRY_LEFT_OUT) {
        raise_time(self, &self->left_out_ms, head->key.low | 1, head->wall_ms);
    } else {
        note_result(it, head, offset);
    }
}

static trm_status scan_file(scanning *it)
{
    char path[PATH_BYTES];
    trm_reuse_tasks *self = it->self;
    trm_results_file *known = &self->files.at[it->file - 1];
    trm_fs *fs = self->dir->fs;
    trm_file *file;
    trm_err why = {0};
    it->list = 0;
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
    trm_status status = self->at || trm_reuse_tasks_index(self) ? TRM_OK : TRM_ENOMEM;
    trm_reuse_path(path, self->dir, TRM_VERSION_DIR, self->version);
    if (status == TRM_OK)
        status =
            trm_reuse_list(self->dir, path, take_name, &(scanning){.self = self, .launches = launches}, err);
    TRM_FOR_EACH (check, &self->checks)
        take_check(self, check);
    extend_unchecked(self);
    TRM_FOR_EACH (found, &self->unjudged)
        if (found->task != TRM_NO_SUCH_KEY)
            take_result(self, found);
    bool lacks_memory = self->unjudged.failed || self->checks.failed || self->others.failed ||
                        (self->check && self->check->lacks_memory);
    TRM_VEC_CLOSE(&self->unjudged);
    TRM_VEC_CLOSE(&self->checks);
    if (status == TRM_ENOMEM || lacks_memory || (self->news && self->news->failed))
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
    uint32_t task = trm_reuse_tasks_find(it->self, key);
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

/* The file of a watched state begins with its list. */
static uint32_t add_list_of_state(const trm_reuse_tasks *self, const char *name)
{
    char path[PATH_BYTES];
    trm_fs *fs = self->dir->fs;
    trm_entry entry = {0};
    trm_file *file;
    uint32_t list = 0;
    trm_reuse_path(path, self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME "/%s", self->version, name);
    if (!self->check || fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &file, NULL) != TRM_OK)
        return 0;
    if (trm_entry_read_bytes(&entry, file, 0, NULL) == TRM_OK)
        list = trm_use_check_add(self->check, &entry.head, entry.bytes.data, false);
    fs->ops->close(file);
    trm_writer_close(&entry.bytes);
    return list;
}

static trm_status note_state(void *context, uint32_t task, const char *name, uint64_t place,
                             const char *suffix)
{
    const trm_reuse_tasks *self = context;
    trm_reuse_task *at = &self->at[task];
    if (*suffix || at->file)
        return TRM_OK;
    uint32_t list = add_list_of_state(self, name);
    if (!is_usable(self, task, list, is_in_place(self, task, place), UINT64_MAX))
        return TRM_OK;
    at->has_state = true;
    at->state_list = list;
    return TRM_OK;
}

trm_status trm_reuse_tasks_find_states(trm_reuse_tasks *self, trm_err *err)
{
    return trm_reuse_tasks_visit_states(self, note_state, self, err);
}
