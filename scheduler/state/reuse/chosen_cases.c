/* See chosen_cases.h. */
#include "scheduler/state/reuse/chosen_cases.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/json.h"
#include "runtime/base/min_max.h"
#include "runtime/os/terminal.h"

#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define LIST_BYTES_MAX (1u << 30)
#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* ---- Names ---- */

/* All that `trireme cases` shows for a byte that it cannot print is alike. */
static uint64_t hash_of(trm_string text)
{
    char shown[TRM_FS_PATH_BYTES_MAX];
    size_t len = 0;
    const uint8_t *at = (const uint8_t *)text.data, *end = at + trm_smaller(text.len, sizeof shown);
    while (at < end) {
        size_t step = trm_utf8_bytes(at, (size_t)(end - at));
        bool is_odd = !trm_terminal_can_show(at, step) || (step == 3 && memcmp(at, "\ufffd", 3) == 0);
        memcpy(shown + len, is_odd ? (const uint8_t *)"?" : at, is_odd ? 1 : step);
        len += is_odd ? 1 : step;
        at += step ? step : 1;
    }
    return trm_hash_more((trm_hash){}, shown, len).low | 1;
}

/* Takes the next line that is not blank from *rest. */
static bool next_name(trm_string *name, trm_string *rest)
{
    *name = (trm_string){};
    while (rest->len && !name->len) {
        const char *end = memchr(rest->data, '\n', rest->len);
        size_t len = end ? (size_t)(end - rest->data) + 1 : rest->len;
        *name = trm_case_text_of(rest->data, len);
        *rest = (trm_string){rest->data + len, rest->len - len};
    }
    return name->len;
}

/* Returns a set of at most one. */
static uint32_t job_of_name(trm_string name, const trm_metadata *all)
{
    char text[sizeof TRM_REDO_JOB_PREFIX + TRM_JOB_NAME_BYTES];
    for (uint32_t job = 0; job < all->jobs_count; job++) {
        size_t len = (size_t)snprintf(text, sizeof text, TRM_REDO_JOB_PREFIX "%s", all->job[job].name);
        if (name.len == len && memcmp(name.data, text, len) == 0)
            return 1u << job;
    }
    return 0;
}

static uint32_t find_named_jobs(const char *names, const trm_metadata *all)
{
    uint32_t jobs = 0;
    trm_string name;
    for (trm_string rest = {names, strlen(names)}; next_name(&name, &rest);)
        jobs |= job_of_name(name, all);
    return jobs;
}

static trm_status choose_jobs(trm_int_map *chosen, const trm_case_list *list, const char *names,
                              const trm_metadata *all, trm_err *err)
{
    uint32_t named = find_named_jobs(names, all), lacking = named;
    for (uint32_t task = 0; named && task < list->keys.count; task++) {
        uint32_t job = 1u << trm_case_list_job_of(list, task);
        if (!(named & job) || !trm_task_key_id(&list->keys.at[task]))
            continue;
        if (!trm_int_map_put(chosen, task + 1ull, 1))
            return trm_err_set(err, TRM_ENOMEM, "no memory for the records of --redo");
        lacking &= ~job;
    }
    if (!lacking)
        return TRM_OK;
    return trm_err_set(err, TRM_EINPUT, "--redo: the job '%s' has no stored cases, so leave it out",
                       all->job[__builtin_ctz(lacking)].name);
}

/* Leaves out the names of jobs. */
static trm_status expand_lists(trm_writer *out, const char *names, const trm_metadata *all, trm_fs *fs,
                               trm_err *err)
{
    char path[PATH_BYTES];
    trm_string name, rest = {names, strlen(names)};
    while (next_name(&name, &rest)) {
        uint8_t *bytes = nullptr;
        if (job_of_name(name, all))
            continue;
        if (name.data[0] == '@') {
            trm_fs_path(path, "%.*s", (int)name.len - 1, name.data + 1);
            if (trm_fs_read_whole(fs, path, LIST_BYTES_MAX, &bytes, &name.len, err) != TRM_OK) {
                trm_err_wrap(err, "the list of --redo cannot be read");
                return TRM_EINPUT;
            }
            size_t mark = name.len >= 3 && memcmp(bytes, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0;
            name = (trm_string){(const char *)bytes + mark, name.len - mark};
        }
        trm_put_bytes(out, name.data, name.len);
        trm_put_u8(out, '\n');
        free(bytes);
    }
    return TRM_OK;
}

static trm_status match(trm_int_map *chosen, trm_int_map *wanted, const trm_case_list *list,
                        const trm_writer *names, trm_err *err)
{
    enum { SOUGHT = 1, FOUND };
    const trm_string all = {(const char *)names->data, names->len};
    bool has_memory = trm_writer_ok(names);
    trm_string name;
    trm_reader in;
    for (trm_string rest = all; next_name(&name, &rest);)
        has_memory &= trm_int_map_put(wanted, hash_of(name), SOUGHT);
    trm_reader_init(&in, list->texts.data, list->texts.len);
    for (trm_case_text text = {}; trm_case_text_next(&text, &in, list->keys.count);)
        if (trm_int_map_get(wanted, hash_of(text.text)))
            has_memory &= trm_int_map_put(wanted, hash_of(text.text), FOUND) &&
                          trm_int_map_put(chosen, text.task + 1ull, 1);
    if (!has_memory)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the records of --redo");
    for (trm_string rest = all; next_name(&name, &rest);)
        if (trm_int_map_get(wanted, hash_of(name)) != FOUND)
            return trm_err_set(err, TRM_EINPUT,
                               "--redo: no case has the record '%.*s': give its whole first line, as "
                               "`trireme cases` shows it",
                               (int)trm_smaller(name.len, 200), name.data);
    return TRM_OK;
}

trm_status trm_cases_choose(trm_int_map *chosen, const trm_case_list *list, const char *names,
                            const trm_metadata *all, trm_fs *fs, trm_err *err)
{
    trm_writer records = {};
    trm_int_map wanted = {};
    trm_status status = expand_lists(&records, names, all, fs, err);
    if (status == TRM_OK)
        status = match(chosen, &wanted, list, &records, err);
    trm_int_map_close(&wanted);
    trm_writer_close(&records);
    return status == TRM_OK ? choose_jobs(chosen, list, names, all, err) : status;
}

/* ---- Voiding ---- */

typedef struct voiding {
    const trm_int_map *chosen;
    const trm_reuse_tasks *stored;
    bool has_removed;
    trm_err *err;
} voiding;

static trm_status remove_state(void *context, uint32_t task, const char *name, uint64_t place,
                               const char *suffix)
{
    voiding *self = context;
    const trm_reuse_dir *dir = self->stored->dir;
    char path[PATH_BYTES];
    if (!trm_int_map_get(self->chosen, task + 1ull))
        return TRM_OK;
    self->has_removed = true;
    trm_reuse_path(path, dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME "/%s", self->stored->version, name);
    trm_status status = dir->fs->ops->remove(dir->fs, path, self->err);
    return status == TRM_ELOST ? TRM_OK : status;
}

/* An entry names the time of what it voids, and not the present, so that no two clocks are compared. */
static trm_status void_scanned(const trm_int_map *chosen, const trm_reuse_tasks *stored, trm_err *err)
{
    char path[PATH_BYTES];
    const trm_reuse_dir *dir = stored->dir;
    voiding self = {.chosen = chosen, .stored = stored, .err = err};
    trm_writer entries = {};
    trm_int_pair one;
    for (size_t at = 0; trm_int_map_next(chosen, &at, &one);) {
        uint8_t bytes[TRM_ENTRY_HEAD_BYTES];
        uint64_t ms = trm_larger(trm_int_map_get(&stored->latest_ms, one.key),
                                 trm_int_map_get(&stored->redo_ms, one.key) + 1);
        trm_entry_head_encode(&(trm_entry_head){.key = stored->keys[one.key - 1].watched,
                                                .job = stored->token,
                                                .wall_ms = ms,
                                                .flags = TRM_ENTRY_REDO},
                              bytes);
        trm_put_bytes(&entries, bytes, sizeof bytes);
    }
    trm_status status = trm_reuse_tasks_visit_states(stored, remove_state, &self, err);
    if (status == TRM_OK && self.has_removed)
        status = dir->fs->ops->sync_dir(
            dir->fs, trm_reuse_path(path, dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, stored->version),
            err);
    trm_reuse_path(path, dir, TRM_RESULTS_PATH, stored->version, (uint64_t)(uint32_t)trm_clock_entropy() | 1);
    if (status == TRM_OK)
        status = trm_fs_save(dir->fs, path, &entries, TRM_FS_SHARED, err);
    trm_writer_close(&entries);
    return status;
}

static trm_status void_in(const voiding *self, uint64_t version)
{
    trm_reuse_tasks stored = *self->stored;
    stored.version = version;
    trm_status status = trm_reuse_tasks_scan(&stored, nullptr, self->err);
    if (status == TRM_OK && (stored.files.count || version == self->stored->version))
        status = void_scanned(self->chosen, &stored, self->err);
    trm_reuse_tasks_close(&stored);
    return status;
}

static trm_status void_in_other(const char *name, void *context)
{
    const voiding *self = context;
    uint64_t version = 0;
    bool is_version = strlen(name) == 16 && trm_reuse_read_id(name, &version);
    return is_version && version != self->stored->version ? void_in(self, version) : TRM_OK;
}

/* The present version comes last, because its entries tell that the command has done this. */
trm_status trm_cases_void(const trm_int_map *chosen, const trm_reuse_tasks *of, trm_err *err)
{
    voiding self = {.chosen = chosen, .stored = of, .err = err};
    trm_status status = trm_reuse_list(of->dir, of->dir->path, void_in_other, &self, err);
    return status == TRM_OK ? void_in(&self, of->version) : status;
}

/* ---- Foretelling ---- */

/* Returns NULL if the task would be reused. */
static const char *find_reason(char change[256], const trm_reuse_tasks *stored, uint32_t task)
{
    const trm_reuse_task *at = &stored->at[task];
    if (at->file)
        return nullptr;
    if (at->has_state)
        return "it goes on from a saved state";
    if (at->has_moved)
        return "it may have read its place in the input, which has changed";
    if (!at->stale_list)
        return "it is new, changed or unfinished";
    trm_use_check_say_change(stored->check, at->stale_list, change, 256);
    return change;
}

uint32_t trm_cases_foretell(const trm_case_list *list, const trm_reuse_tasks *stored,
                            const trm_int_map *chosen, bool overwrites)
{
    char change[256];
    uint32_t count = 0, last = TRM_NO_SUCH_KEY;
    trm_reader in;
    trm_reader_init(&in, list->texts.data, list->texts.len);
    for (trm_case_text text = {}; trm_case_text_next(&text, &in, list->keys.count);) {
        const char *reason = overwrites ? "--overwrite" : find_reason(change, stored, text.task);
        if (trm_int_map_get(chosen, text.task + 1ull))
            reason = "--redo";
        if (!reason)
            continue;
        trm_terminal_print(stdout, text.text.data, text.text.len);
        putchar('\t');
        trm_terminal_print(stdout, reason, strlen(reason));
        putchar('\n');
        count += text.task != last;
        last = text.task;
    }
    fflush(stdout);
    return count;
}
