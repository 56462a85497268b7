/* See reuser.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/reuse/reuser.h"

#include "jobs/model/names.h"
#include "jobs/model/stages/save_interval.h"
#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "runtime/os/file_copy.h"
#include "runtime/os/shared_files.h"
#include "workers/task/cases.h"
#include "workers/task/place_page.h"
#include "workers/task/task_watch.h"
#include "workers/task/version_watch.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX

static const char *find_other_library(const trm_executor_env *env, const trm_code_version *version)
{
    size_t count;
    const trm_library *libraries = trm_version_watch_libraries(env->versions, &count);
    for (size_t i = 0; i < count; i++) {
        trm_version_part part = trm_version_part_of_library(&libraries[i]);
        if (!trm_code_version_has(version, &part))
            return libraries[i].path;
    }
    return NULL;
}

/* Whether the attempt's work is of the job's version. Otherwise the warning stops the job. */
static bool is_of_version(const trm_reuser *self, trm_warnings *warnings)
{
    if (self->other_library)
        trm_warnings_addf(
            warnings,
            "the library '%.400s' has changed since the job began, or differs between hosts, so "
            "the tasks that use it are not stored: run the same command again, once all hosts "
            "have one version [changed-library]",
            self->other_library);
    return !self->other_library;
}

/* A result without a list has the key that covers the size and the time of a file of TRM_PATH. */
static trm_hash key_of(const trm_order *order, bool has_list)
{
    return has_list ? order->keyed.key.watched : order->keyed.key.hash;
}

static trm_status create(trm_executor_env *env, trm_err *err)
{
    trm_reuser *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to store results");
    trm_status status = trm_reuse_note_load(&self->note, env->fs, env->spec->state_dir, err);
    if (status == TRM_OK)
        status = trm_transcript_open(&self->transcript, env, err);
    if (status != TRM_OK) {
        trm_reuse_note_close(&self->note);
        free(self);
        return status == TRM_ENOMEM ? status : TRM_EIO;
    }
    self->dir = (trm_reuse_dir){.fs = env->fs, .path = self->note.dir};
    trm_shared_refresh(env->fs,
                       trm_reuse_path(self->version_dir, &self->dir, TRM_VERSION_DIR, self->note.version));
    self->other_library = find_other_library(env, &self->note.code);
    self->first_ns = trm_clock_now_ns();
    env->reuser = self;
    return TRM_OK;
}

/* ---- Kept files ---- */

typedef trm_status kept_action(const trm_executor_env *env, const trm_kept_file *file, const char *stored,
                               const char *waiting, trm_err *err);

/* `waiting` is the name under which the attempt's file waits to be published. */
static trm_status for_kept_files(const trm_executor_env *env, const trm_order *order, trm_hash key,
                                 trm_string list, kept_action *act, trm_err *err)
{
    const trm_reuser *self = env->reuser;
    const trm_kept_list of = {.task = order->task, .epoch = (uint32_t)env->epoch, .attempt = order->attempt};
    char stored[PATH_BYTES], waiting[PATH_BYTES];
    trm_status status = TRM_OK;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, list.data, list.len);
    for (uint32_t number = 0; status == TRM_OK && trm_kept_file_next(&file, &in); number++) {
        trm_reuse_kept_path(stored, &self->dir, self->note.version, key, &file);
        status = trm_kept_attempt_name(&of, waiting, sizeof waiting, env->spec->output_dir, number, err);
        if (status == TRM_OK)
            status = act(env, &file, stored, waiting, err);
        if (status == TRM_OK && !trm_reader_left(&in))
            status = trm_fs_sync_name(env->fs, waiting, err);
    }
    return status;
}

static trm_status store_kept_file(const trm_executor_env *env, const trm_kept_file *file, const char *stored,
                                  const char *waiting, trm_err *err)
{
    return trm_reuse_share_file(env->fs, waiting, stored, err);
}

/* A link does not take the group that a new file would get. */
static bool has_other_group(const char *waiting, const struct stat *file)
{
    char folder[PATH_BYTES];
    struct stat about;
    trm_fs_path(folder, "%.*s", (int)(strrchr(waiting, '/') - waiting), waiting);
    return trm_shared_stat(folder, true, &about) == 0 && about.st_mode & S_ISGID &&
           about.st_gid != file->st_gid;
}

/* The store has one name, the attempt another, and the result that this launch replaces may have a third. */
static bool may_be_in_other_output(const trm_executor_env *env, const char *waiting, const char *name,
                                   nlink_t names)
{
    static const char *const places[] = {"", "/" TRM_STATE_DIR_NAME "/" TRM_REPLACED_NAME
                                             "/" TRM_OLD_OUTPUT_NAME};
    char published[PATH_BYTES];
    bool is_same = false;
    if (names <= 2)
        return false;
    for (size_t i = 0; i < sizeof places / sizeof places[0] && names == 3 && !is_same; i++) {
        trm_fs_path(published, "%s%s/" TRM_KEPT_NAME "/%s", env->spec->output_dir, places[i], name);
        env->fs->ops->same(env->fs, waiting, published, &is_same, NULL);
    }
    return !is_same;
}

/* Links first and counts afterwards, so that of two launches at once at most one keeps its link. */
static trm_status take_from_store(const trm_executor_env *env, const trm_kept_file *file, const char *stored,
                                  const char *waiting, trm_err *err)
{
    struct stat about;
    trm_status status = trm_reuse_share_file(env->fs, stored, waiting, err);
    if (status != TRM_OK)
        return status;
    bool may_share = trm_shared_stat(waiting, false, &about) == 0 && !has_other_group(waiting, &about) &&
                     !may_be_in_other_output(env, waiting, file->name, about.st_nlink);
    return may_share ? TRM_OK : trm_reuse_copy_file(env->fs, stored, waiting, err);
}

/* The user may have edited the file through its name in an output. */
static trm_status restore_kept_file(const trm_executor_env *env, const trm_kept_file *file,
                                    const char *stored, const char *waiting, trm_err *err)
{
    trm_fs *fs = env->fs;
    trm_fs_source in = {0};
    trm_status status = fs->ops->open(fs, stored, TRM_FS_READ, &in.file, err);
    if (status == TRM_ELOST) {
        trm_shared_refresh(fs, stored);
        status = fs->ops->open(fs, stored, TRM_FS_READ, &in.file, err);
    }
    if (status != TRM_OK)
        return trm_err_set(err, status, "its kept file '%.300s' is missing", file->name);
    status = trm_fs_checksum(&in, err);
    fs->ops->close(in.file);
    if (status == TRM_OK && (in.bytes != file->bytes || in.crc != file->crc))
        return trm_err_set(err, TRM_ECORRUPT, "its kept file '%.300s' has changed", file->name);
    return status == TRM_OK ? take_from_store(env, file, stored, waiting, err) : status;
}

/* ---- Before an attempt ---- */

/* Opening makes a network file system show what other hosts have appended. */
static trm_status open_to_read(trm_reuser *self, uint64_t id, trm_err *err)
{
    char path[PATH_BYTES];
    trm_fs *fs = self->dir.fs;
    if (self->read_file)
        fs->ops->close(self->read_file);
    self->read_file = NULL;
    self->read_id = id;
    trm_reuse_path(path, &self->dir, TRM_RESULTS_PATH, self->note.version, id);
    trm_status status = fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &self->read_file, err);
    if (status != TRM_ELOST)
        return status;
    trm_shared_refresh(fs, path);
    return fs->ops->open(fs, path, TRM_FS_READ | TRM_FS_CONTESTED, &self->read_file, err);
}

static trm_status read_entry(trm_reuser *self, const trm_keyed_order *order, trm_err *err)
{
    bool is_open = self->read_file && self->read_id == order->file;
    if (is_open && trm_entry_read(&self->entry, self->read_file, order->offset, err) == TRM_OK)
        return TRM_OK;
    trm_status status = open_to_read(self, order->file, err);
    return status == TRM_OK ? trm_entry_read(&self->entry, self->read_file, order->offset, err) : status;
}

static trm_status load(const trm_executor_env *env, const trm_order *order, trm_err *err)
{
    trm_reuser *self = env->reuser;
    const trm_entry *entry = &self->entry;
    trm_status status = read_entry(self, &order->keyed, err);
    if (status != TRM_OK)
        return status;
    bool has_key = trm_hash_equal(entry->head.key, key_of(order, true)) ||
                   trm_hash_equal(entry->head.key, key_of(order, false));
    if (!has_key || (entry->head.place && entry->head.place != order->keyed.key.place))
        return trm_err_set(err, TRM_ECORRUPT, "its file has been replaced");
    if (entry->body.partitions && entry->body.partitions != env->plan->partitions)
        return trm_err_set(err, TRM_EREFUSED, "it has asked for the number of partitions, which was %u",
                           entry->body.partitions);
    if (self->way != TRM_REUSE_REPLAY || env->spec->reuse.is_partial)
        return TRM_OK;
    return for_kept_files(env, order, entry->head.key, entry->body.kept, restore_kept_file, err);
}

trm_status trm_reuser_begin(trm_executor_env *env, const trm_order *order, trm_err *err)
{
    trm_status status = env->reuser ? TRM_OK : create(env, err);
    if (status != TRM_OK)
        return status;
    trm_reuser *self = env->reuser;
    trm_err why = {0};
    assert(self && order->has_key);
    self->way = order->keyed.way;
    if ((self->way == TRM_REUSE_REPLAY || self->way == TRM_REUSE_CHECK) && load(env, order, &why) != TRM_OK) {
        trm_board_tell_trouble(env->board, "cannot use its stored result", why.text);
        self->way = env->spec->reuse.is_partial ? TRM_REUSE_OMIT : TRM_REUSE_COMPUTE;
    }
    if (self->way == TRM_REUSE_OMIT)
        self->entry.body.calls = (trm_string){"", 0};
    trm_transcript_clear(&self->transcript);
    self->transcript.shared->place_use = TRM_PLACE_UNREAD;
    env->watches_place = trm_reuser_computes(self) && !env->is_bundled && trm_case_is_alone(env, order);
    self->began_ns = trm_clock_now_ns();
    return TRM_OK;
}

void trm_attempt_note_place(trm_attempt *self)
{
    uint8_t *known = &self->env->reuser->transcript.shared->place_use;
    trm_place_use now = self->env->is_bundled ? TRM_PLACE_UNREAD : trm_place_page_find_use(self);
    *known = now > *known ? now : *known;
}

/* ---- Saved states ---- */

static void name_state(trm_attempt *self, bool has_list, bool has_place)
{
    trm_hash key = key_of(&self->order, has_list);
    trm_reuse_state_name(self->env->reuser->state_name, key, has_place ? self->order.keyed.key.place : 0);
    self->saving.file.job = key.low;
}

static bool has_state(trm_attempt *self, bool has_list, bool has_place)
{
    char path[TRM_TASK_STATE_PATH_BYTES];
    name_state(self, has_list, has_place);
    trm_task_state_path(&self->saving.file, path, "");
    return trm_fs_find(self->env->fs, path, NULL) == TRM_OK;
}

/* A state has its place in its name once the task has read that. */
void trm_attempt_find_stored_state(trm_attempt *self)
{
    char dir[PATH_BYTES];
    trm_task_state_file *file = &self->saving.file;
    trm_reuser *reuser = self->env->reuser;
    if (!self->order.has_key || reuser->way != TRM_REUSE_COMPUTE) {
        file->state_dir = self->order.has_key ? NULL : file->state_dir;
        return;
    }
    file->state_dir = reuser->version_dir;
    file->name = reuser->state_name;
    file->task = 0;
    file->attempt = (uint32_t)(reuser->note.token >> 32) + self->order.attempt; /* launches count alike */
    file->epoch = reuser->note.token;
    trm_fs_refresh(file->fs, file->state_dir, NULL);
    trm_fs_refresh(file->fs, trm_fs_path(dir, "%s/" TRM_TASK_STATES_NAME, file->state_dir), NULL);
    bool has_two_keys = !trm_hash_equal(key_of(&self->order, true), key_of(&self->order, false));
    for (unsigned other = 0; other <= has_two_keys; other++) {
        bool has_list = trm_is_watched(self->env) != other;
        if (has_state(self, has_list, true)) {
            reuser->transcript.shared->place_use =
                self->about->by_content ? TRM_PLACE_READ : TRM_PLACE_IN_DOUBT;
            return;
        }
        if (has_state(self, has_list, false))
            return;
    }
}

bool trm_attempt_may_store_state(trm_attempt *self)
{
    trm_reuser *reuser = self->env->reuser;
    reuser->transcript.shared->has_state = true;
    trm_attempt_note_place(self);
    name_state(self, trm_is_watched(self->env), reuser->transcript.shared->place_use != TRM_PLACE_UNREAD);
    return is_of_version(reuser, &self->warnings);
}

typedef struct state_removal {
    const trm_reuser *self;
    char dir[PATH_BYTES], name[2][TRM_STATE_KEY_BYTES];
} state_removal;

static trm_status remove_state_file(const char *name, void *context)
{
    const state_removal *it = context;
    trm_fs *fs = it->self->dir.fs;
    char path[PATH_BYTES];
    size_t key_len = strcspn(it->name[0], ".");
    if (strncmp(name, it->name[0], key_len) != 0 && strncmp(name, it->name[1], key_len) != 0)
        return TRM_OK;
    fs->ops->remove(fs, trm_fs_path(path, "%s/%s", it->dir, name), NULL);
    return TRM_OK;
}

static void remove_state(const trm_reuser *self, const trm_order *order)
{
    state_removal it = {.self = self};
    for (unsigned has_list = 0; has_list < 2; has_list++)
        trm_reuse_state_name(it.name[has_list], key_of(order, has_list), 0);
    trm_reuse_path(it.dir, &self->dir, TRM_VERSION_DIR "/" TRM_TASK_STATES_NAME, self->note.version);
    trm_reuse_list(&self->dir, it.dir, remove_state_file, &it, NULL);
}

/* ---- After an attempt ---- */

/* Only the processes of one host can safely append to a file on NFS, so each host has its own. The path of
 * the host's run store is random, and so tells hosts of one name apart. */
static trm_status open_own_file(const trm_executor_env *env, trm_err *err)
{
    const int flags = TRM_FS_WRITE | TRM_FS_CREATE | TRM_FS_APPEND | TRM_FS_SHARED;
    trm_reuser *self = env->reuser;
    char path[PATH_BYTES];
    trm_hash host = trm_hash_text((trm_hash){.low = self->note.token}, trm_executor_host_store(env));
    uint64_t id = (uint64_t)env->spec->reuse.launch << 32 | (uint32_t)host.low | 1;
    trm_reuse_path(path, &self->dir, TRM_RESULTS_PATH, self->note.version, id);
    return env->fs->ops->open(env->fs, path, flags, &self->own_file, err);
}

static trm_status sync_own_file(trm_reuser *self, trm_err *err)
{
    trm_fs *fs = self->dir.fs;
    uint64_t began_ns = trm_clock_now_ns();
    trm_status status = fs->ops->sync(self->own_file, err);
    if (status == TRM_OK && !self->sync_ns)
        status = fs->ops->sync_dir(fs, self->version_dir, err);
    uint64_t now_ns = trm_clock_now_ns();
    self->sync_ns = now_ns + trm_save_interval_ns(now_ns - began_ns, now_ns - self->first_ns);
    return status;
}

/* A list that has no room before the transcript needs a copy of both. */
static trm_status write_entries(trm_reuser *self, uint8_t *start, size_t len, trm_err *err)
{
    const trm_fs_ops *ops = self->dir.fs->ops;
    trm_writer *list = &self->list;
    if (list->len <= (size_t)(start - self->transcript.shared->head)) {
        if (list->len)
            memcpy(start - list->len, list->data, list->len);
        return ops->write_at(self->own_file, 0, start - list->len, list->len + len, err);
    }
    trm_put_bytes(list, start, len);
    trm_status status = trm_writer_ok(list) ? ops->write_at(self->own_file, 0, list->data, list->len, err)
                                            : trm_err_set(err, TRM_ENOMEM, "no memory for it");
    trm_writer_close(list);
    return status;
}

/* One write with self->list, so that the entries of several executors do not mix. `body` is NULL for a check.
 */
static trm_status append(const trm_executor_env *env, trm_entry_head head, const trm_entry_body *body,
                         trm_err *err)
{
    trm_reuser *self = env->reuser;
    trm_transcript_shared *shared = self->transcript.shared;
    trm_writer_reset(&self->head);
    if (body)
        trm_entry_body_begin(body, &self->head);
    if (!trm_writer_ok(&self->head) || !trm_writer_ok(&self->list))
        return trm_err_set(err, TRM_ENOMEM, "no memory for it");
    assert(self->head.len + TRM_ENTRY_HEAD_BYTES <= sizeof shared->head);
    uint8_t *start = (uint8_t *)shared + offsetof(trm_transcript_shared, calls) - self->head.len;
    if (body)
        memcpy(start, self->head.data, self->head.len);
    head.len = body ? (uint32_t)(self->head.len + shared->len) : 0;
    head.crc = trm_crc32c(0, start, head.len);
    start -= TRM_ENTRY_HEAD_BYTES;
    trm_entry_head_encode(&head, start);
    trm_status status = self->own_file ? TRM_OK : open_own_file(env, err);
    if (status == TRM_OK)
        status = write_entries(self, start, TRM_ENTRY_HEAD_BYTES + head.len, err);
    if (status == TRM_OK && (shared->has_state || trm_clock_now_ns() >= self->sync_ns))
        status = sync_own_file(self, err);
    return status;
}

static trm_entry_head head_of(const trm_reuser *self, const trm_order *order, uint32_t flags)
{
    uint64_t took_ms = (trm_clock_now_ns() - self->began_ns) / TRM_NS_PER_MS;
    bool is_known = !self->transcript.shared->is_resumed && took_ms < TRM_TOOK_UNKNOWN;
    return (trm_entry_head){.key = key_of(order, flags & TRM_ENTRY_WATCHED),
                            .job = self->note.job,
                            .wall_ms = trm_clock_wall_ms(),
                            .took_ms = is_known ? (uint32_t)took_ms : TRM_TOOK_UNKNOWN,
                            .flags = flags};
}

/* The others are about this job's launches, and not about the task. */
static void take_lasting_warnings(trm_warnings *out, const trm_warnings *all)
{
    trm_named_warning one;
    out->len = 0;
    for (uint32_t at = 0; trm_warnings_next(all, &at, &one);)
        if (strcmp(one.name, "changed-library") != 0)
            trm_warnings_add(out, &one);
}

static bool maps_paths(const trm_executor_env *env, const trm_order *order)
{
    const trm_stage *stage = &env->stages->at[trm_stages_find(env->stages, order->task)];
    const trm_metadata_job *job = &env->metadata->job[stage->job];
    return !job->data[stage->source] &&
           env->plan->source[trm_job_file_source(job, stage->source)].form.form == TRM_FORM_PATH;
}

/* A command learns its place only from variables, or by the header that the first part alone gets. */
static trm_place_use find_place_use(const trm_executor_env *env, const trm_order *order)
{
    if (!env->is_bundled)
        return env->reuser->transcript.shared->place_use;
    if (!trm_is_watched(env) || (env->spec->reuse.is_joined && env->spec->header))
        return TRM_PLACE_IN_DOUBT;
    const trm_watch *seen = env->watch->shared;
    bool is_path = maps_paths(env, order);
    return seen->names_task || (seen->names_file && !is_path) ? TRM_PLACE_READ : TRM_PLACE_UNREAD;
}

/* A record of TRM_PATH is absolute, but its key is not. */
static void note_location(trm_executor_env *env, const trm_order *order, trm_string kept)
{
    const trm_transcript_shared *calls = env->reuser->transcript.shared;
    if (!trm_is_watched(env) || !maps_paths(env, order))
        return;
    const char *dir = env->watch->world.launch_dir;
    trm_use use = {.kind = TRM_USE_LOCATION, .name = "."};
    if (!memmem(calls->calls, calls->len, dir, strlen(dir)) &&
        !memmem(kept.data, kept.len, dir + 1, strlen(dir + 1)))
        return;
    trm_use_renew(&use, &env->watch->world);
    trm_use_encode(&use, &env->watch->uses);
}

static trm_status store(trm_executor_env *env, const trm_order *order, const trm_report *report, trm_err *err)
{
    static trm_warnings lasting;
    trm_reuser *self = env->reuser;
    take_lasting_warnings(&lasting, &self->warnings);
    const trm_entry_body body = {
        .records_in = report->counters.value[TRM_COUNTER_MAP_RECORDS_IN],
        .bytes_in = report->counters.value[TRM_COUNTER_MAP_BYTES_IN],
        .partitions = self->transcript.shared->partitions,
        .warnings = {(const char *)lasting.bytes, lasting.len},
        .kept = {report->kept_len ? (const char *)report->kept : "", report->kept_len}};
    note_location(env, order, body.kept);
    bool has_list = trm_task_watch_put_list(env, key_of(order, true), self->note.life, &self->list);
    trm_place_use place = find_place_use(env, order);
    uint32_t flags =
        (has_list ? TRM_ENTRY_WATCHED : 0) | (place == TRM_PLACE_READ ? TRM_ENTRY_READS_PLACE : 0);
    trm_entry_head head = head_of(self, order, flags);
    head.place = place == TRM_PLACE_UNREAD ? 0 : order->keyed.key.place;
    trm_status status = for_kept_files(env, order, head.key, body.kept, store_kept_file, err);
    if (status == TRM_OK)
        status = append(env, head, &body, err);
    if (status != TRM_OK)
        trm_task_watch_forget_store(env->watch);
    if (status == TRM_OK && self->transcript.shared->has_state)
        remove_state(self, order);
    return status;
}

/* A kernel may emit its pairs in any order. */
static uint64_t sum_calls(const void *calls, size_t len)
{
    uint64_t sum = 0;
    trm_noted_call call;
    trm_reader in;
    trm_reader_init(&in, calls, len);
    for (const uint8_t *start = in.at; trm_noted_call_next(&call, &in); start = in.at)
        sum += trm_hash_more((trm_hash){0}, start, (size_t)(in.at - start)).low;
    return sum;
}

static uint64_t sum_kept(const void *list, size_t len)
{
    uint64_t sum = 0;
    trm_kept_file file;
    trm_reader in;
    trm_reader_init(&in, list, len);
    while (trm_kept_file_next(&file, &in))
        sum += trm_hash_text((trm_hash){file.bytes, file.crc}, file.name).low;
    return sum;
}

/* Warnings name places, and a private directory has logs with the time, so those do not count. */
static trm_status conclude_check(trm_executor_env *env, const trm_order *order, const trm_report *report,
                                 trm_err *err)
{
    trm_reuser *self = env->reuser;
    const trm_transcript_shared *now = self->transcript.shared;
    const trm_entry_body *then = &self->entry.body;
    uint32_t job = env->stages->at[trm_stages_find(env->stages, order->task)].job;
    trm_entry_head head = head_of(self, order, TRM_ENTRY_CHECK);
    head.key = self->entry.head.key;
    head.place = job;
    bool differs = sum_calls(then->calls.data, then->calls.len) != sum_calls(now->calls, now->len);
    if (!env->files.is_automatic)
        differs |= sum_kept(then->kept.data, then->kept.len) != sum_kept(report->kept, report->kept_len);
    if (differs) {
        head.flags |= TRM_ENTRY_DIFFERS;
        trm_warnings_addf(&self->warnings, TRM_CHANGED_RESULT_TEXT,
                          trm_reuse_after_check(env->spec, env->metadata, job));
    }
    if (trm_task_watch_put_list(env, head.key, self->note.life, &self->list))
        head.flags |= TRM_ENTRY_WATCHED;
    trm_status status = append(env, head, NULL, err);
    if (status != TRM_OK)
        trm_task_watch_forget_store(env->watch);
    return status;
}

static void end_replay(const trm_executor_env *env, trm_report *report)
{
    const trm_entry *entry = &env->reuser->entry;
    report->counters.value[TRM_COUNTER_MAP_RECORDS_IN] = entry->body.records_in;
    report->counters.value[TRM_COUNTER_MAP_BYTES_IN] = entry->body.bytes_in;
    report->counters.value[TRM_COUNTER_MAP_TASKS_REUSED] = 1;
    report->counters.value[TRM_COUNTER_MAP_TASKS_ADOPTED] = (entry->head.flags & TRM_ENTRY_ADOPTED) != 0;
    trm_warnings_merge(&env->reuser->warnings, entry->body.warnings.data, entry->body.warnings.len);
    if (env->spec->reuse.is_partial || !entry->body.kept.len)
        return;
    report->kept = (const uint8_t *)entry->body.kept.data;
    report->kept_len = (uint32_t)entry->body.kept.len;
}

static bool end_computing(trm_executor_env *env, const trm_order *order, const trm_report *report)
{
    trm_reuser *self = env->reuser;
    trm_err why = {0};
    if (!is_of_version(self, &self->warnings) || self->transcript.shared->is_unstorable)
        return false;
    trm_writer_reset(&self->list);
    trm_status status = self->way == TRM_REUSE_CHECK ? conclude_check(env, order, report, &why)
                                                     : store(env, order, report, &why);
    if (status != TRM_OK)
        trm_board_tell_trouble(env->board, "cannot store its result for later jobs", why.text);
    return status == TRM_OK && self->way == TRM_REUSE_COMPUTE;
}

bool trm_reuser_end(trm_executor_env *env, const trm_order *order, trm_report *report)
{
    trm_reuser *self = env->reuser;
    bool has_uses = self->way == TRM_REUSE_OMIT;
    self->warnings.len = 0;
    trm_warnings_merge(&self->warnings, report->warnings, report->warnings_len);
    if (self->way == TRM_REUSE_REPLAY)
        end_replay(env, report);
    else if (self->way != TRM_REUSE_OMIT)
        has_uses = end_computing(env, order, report);
    else if (order->keyed.way != TRM_REUSE_OMIT) /* the leader knows of the others */
        trm_warnings_addf(&self->warnings,
                          "the result lacks a task whose stored result cannot be used [note]");
    report->warnings = self->warnings.bytes;
    report->warnings_len = self->warnings.len;
    return has_uses;
}
