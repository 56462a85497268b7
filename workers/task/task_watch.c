/* See task_watch.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/task_watch.h"

#include "jobs/model/identity/kernel_identity.h"
#include "runtime/base/clock.h"
#include "runtime/os/claim.h"
#include "runtime/os/shared_files.h"
#include "workers/task/cases.h"
#include "workers/task/files/kept_folders.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define SYMBOLS_BYTES 65536u  /* at the start of a bundled kernel, with the names of its symbols */
#define SHARED_BYTES_MIN 256u /* fewer are not worth a list of their own */
#define TOLD_MAX 64u          /* versions of one file, which a loop may write in each round */

/* ---- Loading ---- */

static bool has_user_code(const trm_spec *spec)
{
    static char start[SYMBOLS_BYTES];
    if (spec->farm || spec->queue.dir)
        return false;
    if (spec->has_commands || spec->own_program)
        return true;
    if (!spec->kernel_path)
        return false;
    int fd = trm_shared_open(spec->kernel_path, 0);
    if (fd < 0)
        return true;
    ssize_t len = trm_shared_read(fd, start, sizeof start, 0);
    close(fd);
    return len <= 0 || !memmem(start, (size_t)len, TRM_BUNDLED_SYMBOL, sizeof TRM_BUNDLED_SYMBOL);
}

static void start(trm_task_watch *self, trm_watch_config config)
{
    config.world = &self->world;
    self->shared = trm_watch_start(&config, &self->why);
    self->has_written |= !self->shared;
}

static trm_status open_watch(trm_task_watch **out, trm_watch_config config, trm_err *err)
{
    static trm_task_watch self;
    *out = NULL;
    if (!has_user_code(config.spec))
        return TRM_OK;
    trm_status status = trm_use_world_open(&self.world, config.spec, trm_fs_posix(), "", err);
    if (status != TRM_OK)
        return status;
    trm_writer *variables = &self.world.variables;
    trm_claim_once(trm_fs_posix(), config.run_store, TRM_USE_VARIABLES_NAME, variables->data, variables->len,
                   NULL);
    start(&self, config);
    *out = &self;
    return TRM_OK;
}

trm_status trm_task_watch_open(trm_task_watch **out, const trm_spec *spec, const char *run_store,
                               trm_board *board, trm_err *err)
{
    return open_watch(out, (trm_watch_config){.spec = spec, .run_store = run_store, .board = board}, err);
}

trm_status trm_task_watch_open_loader(trm_task_watch **out, const trm_spec *spec, const char *run_store,
                                      trm_board *board, trm_err *err)
{
    return open_watch(
        out, (trm_watch_config){.spec = spec, .run_store = run_store, .board = board, .may_leave = true},
        err);
}

void trm_task_watch_leave(trm_task_watch *self)
{
    if (!self || !self->shared)
        return;
    trm_watch_leave();
    self->shared = NULL;
}

/* Lists without the inputs of `load` would mislead. */
void trm_task_watch_rejoin(trm_task_watch *self, const trm_spec *spec, const char *run_store,
                           trm_board *board)
{
    if (self && self->why == TRM_WATCHED)
        start(self, (trm_watch_config){.spec = spec, .run_store = run_store, .board = board});
}

static void take_uses(trm_task_watch *self, trm_watch_command command, trm_writer *out)
{
    trm_writer_reset(out);
    if (!__atomic_load_n(&self->shared->is_touched, __ATOMIC_RELAXED))
        return;
    trm_watch_ask(command);
    if (self->shared->len > sizeof self->shared->bytes)
        out->failed = true;
    else
        trm_put_bytes(out, self->shared->bytes, self->shared->len);
}

static bool next_use(trm_use *use, const trm_writer *uses, size_t *at)
{
    trm_reader in;
    if (*at >= uses->len)
        return false;
    trm_reader_init(&in, uses->data + *at, uses->len - *at);
    bool is_there = trm_use_next(use, &in);
    *at = uses->len - trm_reader_left(&in);
    return is_there;
}

static uint64_t put_shared(const trm_writer *uses, uint64_t parent, uint32_t stage, trm_writer *out)
{
    uint64_t key = trm_hash_more((trm_hash){parent, stage}, uses->data, uses->len).low | 1;
    trm_use_list_encode(&(trm_use_list){.parent = parent, .stage = stage}, (trm_hash){.low = key},
                        TRM_ENTRY_SHARED, uses, out);
    return key;
}

static void add_lasting(trm_task_watch *self, const trm_writer *uses, uint32_t stage)
{
    trm_put_bytes(&self->lasting, uses->data, uses->len);
    self->lasting.failed |= uses->failed;
    if (uses->len)
        self->parent = put_shared(uses, self->parent, stage, &self->parents);
}

static bool is_named_like(const trm_use *use, const char *path)
{
    return path && use->kind != TRM_USE_VARIABLE && strcmp(basename(use->name), basename(path)) == 0;
}

void trm_task_watch_loaded(trm_task_watch *self, const trm_spec *spec, const trm_library *libraries,
                           size_t count)
{
    trm_use use;
    if (!self || !self->shared)
        return;
    take_uses(self, TRM_WATCH_END, &self->uses);
    for (size_t at = 0; next_use(&use, &self->uses, &at);) {
        /* The kernel of commands reads their scripts only for the job's identity. */
        bool is_code = spec->has_commands || is_named_like(&use, spec->kernel_path);
        for (size_t i = 0; i < count; i++)
            is_code |= is_named_like(&use, libraries[i].path);
        if (!is_code)
            trm_use_encode(&use, &self->loading);
        self->has_written |= trm_use_is_write(use.kind);
    }
    self->loading.failed |= self->uses.failed;
    add_lasting(self, &self->loading, TRM_USE_STAGE_LOADING);
}

/* ---- An attempt ---- */

static uint64_t id_of_host(const trm_executor_env *env)
{
    return trm_hash_text((trm_hash){.low = env->epoch}, trm_executor_host_store(env)).low;
}

static void copy_path(char to[TRM_FS_PATH_BYTES_MAX], const char *path)
{
    if (strcmp(to, path) != 0)
        snprintf(to, TRM_FS_PATH_BYTES_MAX, "%s", path);
}

/* Stored results may come from a launch with --private-dir, although this one has none. */
static void describe_step(trm_watched_attempt *out, const trm_executor_env *env, const trm_stage *stage)
{
    const trm_metadata_job *job = &env->metadata->job[stage->job];
    bool has_driver = trm_metadata_has_own_driver(env->metadata), is_reduce = stage->kind == TRM_STAGE_REDUCE;
    bool may_hide = env->spec->private_dir || trm_metadata_stores_tasks(env->metadata);
    uint32_t earlier_jobs = has_driver ? env->metadata->jobs_count : (uint32_t)stage->job + is_reduce;
    for (uint32_t i = 0; i < earlier_jobs; i++)
        may_hide |= env->jobs[i].job->private_dir;
    out->step = has_driver ? stage->call : stage->job;
    out->is_one_of_several = stage->end - stage->begin > 1;
    out->has_later_job = job->data_sets;
    out->has_later_stage = job->data_sets || !job->map_only;
    out->hiding_steps = may_hide && !env->spec->farm ? out->step + is_reduce : 0;
}

void trm_task_watch_begin(trm_executor_env *env, const trm_order *order)
{
    trm_task_watch *self = env->watch;
    __atomic_store_n(&env->board->runs_alone, self && self->has_written, __ATOMIC_RELAXED);
    if (!self)
        return;
    if (self->why == TRM_UNWATCHED_PROGRAM && !self->has_told_why && !env->executor)
        trm_board_tell_trouble(
            env->board, "runs unwatched, as will this rank's later tasks",
            "a program cannot run under ptrace, so a changed file or a conflict will go unnoticed");
    self->has_told_why = true;
    if (!self->shared)
        return;
    trm_watched_attempt *attempt = &self->shared->attempt;
    uint32_t stage = trm_stages_find(env->stages, order->task);
    attempt->task = order->has_key ? order->keyed.key.watched.low : order->task + 1ull;
    attempt->stage = order->has_key ? trm_use_stage_of_stored(env->stages->at[stage].job) : stage + 1;
    describe_step(attempt, env, &env->stages->at[stage]);
    attempt->has_products = order->has_key && attempt->has_later_job;
    attempt->is_second = order->is_second;
    attempt->has_succeeded = false;
    copy_path(attempt->host_store, trm_executor_host_store(env));
    attempt->has_store = trm_metadata_stores_tasks(env->metadata);
    self->shared->names_task = self->shared->names_file = false;
    self->shared->company[0] = 0;
    self->list = (trm_use_list){.began_us = trm_clock_wall_us(), .stage = attempt->stage};
}

/* Trireme's own calls are not watched, but its copy of a kept file is a reading like any other. */
static void read_kept_files(const trm_executor_env *env)
{
    trm_task_files all;
    trm_task_file file;
    if (env->files.is_automatic || !env->files.text.len)
        return;
    trm_kept_folders_unfold(&all, &env->files, &(trm_err){}); /* after an error, no file is kept */
    for (size_t at = 0; trm_task_files_next(&all, &at, &file);) {
        int fd = open(file.path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (fd >= 0)
            close(fd);
    }
    trm_writer_close(&all.text);
}

/* What the attempt has read may stay in the process's memory. */
static void keep_in_process(trm_task_watch *self, bool is_case)
{
    trm_writer added = {.failed = self->uses.failed};
    trm_use use;
    for (size_t at = 0; next_use(&use, &self->uses, &at);) {
        self->has_written |= trm_use_is_write(use.kind);
        if (!is_case || use.kind >= TRM_USE_TAKEN || trm_int_map_get(&self->is_lasting, trm_use_hash(&use)))
            continue;
        trm_use_encode(&use, &added);
        added.failed |= !trm_int_map_put(&self->is_lasting, trm_use_hash(&use), 1);
    }
    add_lasting(self, &added, self->list.stage);
    trm_writer_close(&added);
}

/* If the case is skipped, a later launch must know whether another try could end otherwise. */
static void tell_of_failure(const trm_executor_env *env, const trm_order *order)
{
    trm_task_watch *self = env->watch;
    trm_writer inputs = {0}, entry = {0};
    trm_use use;
    if (!env->spec->skips_max || !order->has_key)
        return;
    for (size_t at = 0; next_use(&use, &self->uses, &at);)
        if (use.kind < TRM_USE_TAKEN && use.kind != TRM_USE_UPDATED)
            trm_use_encode(&use, &inputs);
    trm_use_list_encode(&(trm_use_list){0}, order->keyed.key.watched, TRM_ENTRY_USES, &inputs, &entry);
    trm_job_uses file = {
        .fs = env->fs, .state_dir = env->spec->state_dir, .id = id_of_host(env), .of_failures = true};
    if (inputs.len)
        trm_job_uses_append(&file, &entry, true, &(trm_err){0});
    trm_job_uses_close(&file);
    trm_writer_close(&inputs);
    trm_writer_close(&entry);
}

void trm_task_watch_note_crash(trm_executor_env *env, const trm_order *order)
{
    if (!trm_is_watched(env) || !env->spec->skips_max)
        return;
    take_uses(env->watch, TRM_WATCH_END, &env->watch->uses);
    tell_of_failure(env, order);
}

void trm_task_watch_end(trm_executor_env *env, const trm_order *order, trm_status status, trm_err *err)
{
    trm_task_watch *self = env->watch;
    if (!trm_is_watched(env))
        return;
    if (status == TRM_OK)
        read_kept_files(env);
    self->shared->attempt.has_succeeded = status == TRM_OK;
    take_uses(self, TRM_WATCH_END, &self->uses);
    self->list.ended_us = trm_clock_wall_us();
    self->shared->attempt.is_second = false;
    self->shared->attempt.private_root[0] = 0;
    bool is_in_process = !env->is_bundled && !trm_case_is_alone(env, order);
    if (is_in_process && (self->uses.len || self->uses.failed))
        keep_in_process(self, trm_task_is_case(env, order));
    if (is_in_process && status != TRM_OK)
        trm_task_watch_tell_job(env, NULL);
    if (status != TRM_OK)
        tell_of_failure(env, order);
    if (status == TRM_OK || !self->shared->company[0])
        return;
    const trm_err failure = *err;
    trm_err_set(err, status,
                "%.600s; another task wrote '%.200s' meanwhile: if that is the cause, give --private-dir",
                failure.text, self->shared->company);
}

/* ---- The store ---- */

/* What two cases in a row have read, the next will probably read too. */
static void divide(trm_task_watch *self, trm_writer *common, trm_writer *own)
{
    trm_int_map now = {0};
    trm_use use;
    for (size_t at = 0; next_use(&use, &self->uses, &at);) {
        uint64_t hash = trm_use_hash(&use);
        bool is_common = use.kind < TRM_USE_TAKEN && trm_int_map_get(&self->previous, hash);
        trm_use_encode(&use, is_common ? common : own);
        trm_int_map_put(&now, hash, 1);
    }
    trm_int_map_close(&self->previous);
    self->previous = now;
}

bool trm_task_watch_put_list(trm_executor_env *env, trm_hash key, uint64_t life, trm_writer *out)
{
    trm_task_watch *self = env->watch;
    trm_writer common = {0}, own = {0};
    if (!trm_is_watched(env) || self->uses.failed || self->lasting.failed || self->parents.failed)
        return false;
    trm_use_list list = self->list;
    list.life = life;
    list.parent = self->parent;
    if (self->parents_stored < self->parents.len)
        trm_put_bytes(out, self->parents.data + self->parents_stored,
                      self->parents.len - self->parents_stored);
    self->parents_stored = self->parents.len;
    divide(self, &common, &own);
    size_t len = out->len;
    if (common.len < SHARED_BYTES_MIN)
        trm_put_bytes(&own, common.data, common.len);
    else
        list.parent = put_shared(&common, list.parent, list.stage, out);
    if (common.len >= SHARED_BYTES_MIN && trm_int_map_get(&self->stored_lists, list.parent))
        out->len = len;
    else if (common.len >= SHARED_BYTES_MIN)
        trm_int_map_put(&self->stored_lists, list.parent, 1);
    own.failed |= common.failed;
    trm_use_list_encode(&list, key, TRM_ENTRY_USES, &own, out);
    trm_writer_close(&common);
    trm_writer_close(&own);
    return true;
}

void trm_task_watch_forget_store(trm_task_watch *self)
{
    if (!self)
        return;
    self->parents_stored = 0;
    trm_int_map_close(&self->stored_lists);
}

/* ---- The job's list ---- */

/* The same write by another task is news, because two such may overlap. */
static bool is_news(trm_task_watch *self, const trm_use *use, bool notes)
{
    uint64_t exact = trm_use_hash(use),
             name = trm_use_hash(&(trm_use){.kind = use->kind, .stamp = 1, .name = use->name});
    uint64_t count = trm_int_map_get(&self->told, name);
    if (count >= TOLD_MAX || (use->kind != TRM_USE_READ_BACK && trm_int_map_get(&self->told, exact)))
        return false;
    if (notes && trm_int_map_put(&self->told, name, count + 1))
        trm_int_map_put(&self->told, exact, 1);
    return true;
}

static void put_news(trm_task_watch *self, const trm_writer *uses, const trm_use_list *list, trm_writer *out,
                     bool *has_input)
{
    trm_writer news = {0};
    trm_use use;
    for (size_t at = 0; next_use(&use, uses, &at);) {
        if (!is_news(self, &use, false))
            continue;
        trm_use_encode(&use, &news);
        *has_input |= !trm_use_is_write(use.kind);
    }
    if (news.len || news.failed)
        trm_use_list_encode(list, (trm_hash){.low = self->shared->attempt.task}, TRM_ENTRY_USES, &news, out);
    trm_writer_close(&news);
}

static void note_told(trm_task_watch *self, const trm_writer *uses)
{
    trm_use use;
    for (size_t at = 0; next_use(&use, uses, &at);)
        is_news(self, &use, true);
}

trm_status trm_task_watch_tell_job(trm_executor_env *env, trm_err *err)
{
    trm_task_watch *self = env->watch;
    trm_writer entries = {0};
    bool has_input = false;
    if (!trm_is_watched(env))
        return TRM_OK;
    if (self->uses.failed || self->loading.failed)
        return trm_err_set(
            err, TRM_EREFUSED,
            "it has used more files than Trireme can list: leave out their directory with --unwatched=DIR");
    if (!self->has_told_loading)
        put_news(self, &self->loading, &(trm_use_list){.stage = TRM_USE_STAGE_LOADING}, &entries, &has_input);
    put_news(self, &self->uses, &self->list, &entries, &has_input);
    self->of_job.fs = env->fs;
    self->of_job.state_dir = env->spec->state_dir;
    trm_status status = TRM_OK;
    if (entries.len || entries.failed) {
        self->of_job.id = id_of_host(env);
        status = trm_job_uses_append(&self->of_job, &entries, has_input, err);
    }
    trm_writer_close(&entries);
    if (status != TRM_OK)
        return status == TRM_ELOST ? TRM_EIO : status;
    note_told(self, &self->uses);
    self->has_told_loading = true;
    return TRM_OK;
}

/* ---- Saved states ---- */

void trm_task_watch_put_so_far(const trm_executor_env *env, trm_writer *out)
{
    trm_writer uses = {0};
    if (!trm_is_watched(env))
        return;
    take_uses(env->watch, TRM_WATCH_SO_FAR, &uses);
    trm_put_bytes(&uses, env->watch->lasting.data, env->watch->lasting.len);
    trm_hash task = {.low = env->watch->shared->attempt.task};
    trm_use_list_encode(&(trm_use_list){.stage = env->watch->list.stage}, task, TRM_ENTRY_USES, &uses, out);
    trm_writer_close(&uses);
}

bool trm_task_watch_inherit(const trm_executor_env *env, const trm_entry *list, trm_err *why)
{
    char changes[sizeof why->text];
    trm_use_list about;
    trm_reader in;
    if (!env->watch || !list->head.len)
        return true;
    trm_use_check check = {.world = env->watch->world};
    uint32_t number = trm_use_check_add(&check, &list->head, list->bytes.data, false);
    bool holds = !number || trm_use_check_judge(&check, number) == TRM_USES_HOLD;
    trm_use_check_say_changes(&check, changes, sizeof changes);
    trm_use_check_close(&check);
    if (!holds)
        trm_err_set(why, TRM_ECORRUPT, "%s", changes);
    trm_watch *shared = env->watch->shared;
    trm_reader_init(&in, list->bytes.data, list->head.len);
    trm_use_list_decode(&about, &in);
    if (!holds || !shared || trm_reader_left(&in) > sizeof shared->bytes)
        return holds;
    shared->len = trm_reader_left(&in);
    memcpy(shared->bytes, in.at, shared->len);
    trm_watch_ask(TRM_WATCH_INHERIT);
    return true;
}
