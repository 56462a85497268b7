/* See private_files.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/files/private_files.h"

#include "workers/task/cases.h"
#include "workers/task/task_watch.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#define PATH_BYTES TRM_FS_PATH_BYTES_MAX
#define RECORD_BYTES_MAX 40u /* in CASE */

static bool is_asked(const trm_executor_env *env, const trm_order *order)
{
    uint32_t job = env->stages->at[trm_stages_find(env->stages, order->task)].job;
    return (env->spec->private_dir || env->jobs[job].job->private_dir) && trm_task_is_case(env, order);
}

/* The name lies in the watcher's memory, because the case's process makes it and the executor uses it. */
static char *name_of_case(const trm_executor_env *env)
{
    return env->watch->shared->attempt.name;
}

void trm_private_files_expect_dirs(trm_executor_env *env)
{
    __atomic_store_n(&env->board->has_had_dirs, 1, __ATOMIC_RELAXED);
    trm_task_files_expect_dirs(&env->files, env->run_store, trm_executor_host_store(env));
}

trm_status trm_private_files_begin(trm_executor_env *env, const trm_order *order, trm_err *err)
{
    uint64_t seed;
    if (env->spec->farm) /* the option is for its commands */
        return TRM_OK;
    bool has_one_source = env->metadata->sources_count == 1 && env->metadata->jobs_count == 1;
    if (env->spec->private_dir && has_one_source && env->board->kind == TRM_STAGE_MAP &&
        !is_asked(env, order))
        return trm_err_set(err, TRM_EUSAGE,
                           "--private-dir is for cases, but the input is cut by size: add --task-records N");
    if (!is_asked(env, order))
        return TRM_OK;
    if (!trm_is_watched(env))
        return trm_err_set(err, TRM_EUSAGE,
                           "a private directory needs the watcher, which %s: call trm_enter_dir in its place",
                           env->spec->unwatched.is_all ? "--unwatched turns off" : "cannot run here");
    trm_watched_attempt *attempt = &env->watch->shared->attempt;
    trm_status status = trm_case_seed(env, order, &seed, err);
    if (status != TRM_OK)
        return status;
    snprintf(attempt->name, sizeof attempt->name, "%012" PRIx64, seed >> 16);
    trm_private_files_expect_dirs(env);
    env->files.is_automatic = true;
    env->files.mirror = env->watch->shared;
    attempt->is_kept_by_kernel = false;
    return trm_task_dirs_enter_private(&env->files.dirs, attempt->private_root, env->run_store, env->executor,
                                       env->watch->world.launch_dir, err);
}

void trm_private_files_name_case(trm_executor_env *env, const trm_record *record)
{
    const trm_attempt *attempt = env->attempt;
    uint32_t form = attempt->reader.form->form;
    const char *text = form == TRM_FORM_PATH ? basename(record->path) : record->data;
    if (form == TRM_FORM_NONE && env->metadata->jobs_count == 1)
        snprintf(name_of_case(env), TRM_CASE_NAME_BYTES, "%" PRIu64, attempt->index);
    else
        trm_private_files_name_text(env,
                                    (trm_string){text, form == TRM_FORM_PATH ? strlen(text) : record->len});
}

void trm_private_files_name_text(trm_executor_env *env, trm_string record)
{
    char start[RECORD_BYTES_MAX + 1], seed[16];
    const char *text = record.data;
    size_t text_len = record.len, len = 0;
    for (size_t i = 0; i < text_len && len < RECORD_BYTES_MAX && text[i] != '\n'; i++) {
        bool is_plain = isalnum((unsigned char)text[i]) || (len && (text[i] == '.' || text[i] == '-'));
        if (is_plain)
            start[len++] = text[i];
        else if (len && start[len - 1] != '_' && i + 1 < text_len)
            start[len++] = '_';
    }
    snprintf(seed, sizeof seed, "%.12s", name_of_case(env));
    snprintf(name_of_case(env), TRM_CASE_NAME_BYTES, "%.*s%s%s", (int)len, start, len ? "-" : "", seed);
}

/* A state that was saved before the kernel's first call has brought all files back as kept ones. */
static bool has_only_automatic_files(const trm_executor_env *env)
{
    trm_task_file file;
    size_t at = 0, len = strlen(name_of_case(env));
    return !trm_task_files_next(&env->files, &at, &file) ||
           (strncmp(file.name, name_of_case(env), len) == 0 && file.name[len] == '/');
}

void trm_private_files_give_way(trm_executor_env *env, bool stops_fetching)
{
    if (!env->files.is_automatic)
        return;
    trm_watched_attempt *attempt = &env->watch->shared->attempt;
    if (!attempt->is_kept_by_kernel && has_only_automatic_files(env))
        trm_writer_reset(&env->files.text);
    attempt->is_kept_by_kernel = true;
    if (stops_fetching)
        attempt->private_root[0] = 0;
}

trm_status trm_private_files_collect(trm_executor_env *env, trm_err *err)
{
    char name[PATH_BYTES];
    trm_task_file added;
    if (!env->files.is_automatic)
        return TRM_OK;
    const trm_watch *shared = env->watch->shared;
    if (shared->attempt.is_kept_by_kernel || !has_only_automatic_files(env)) {
        env->files.is_automatic = false;
        return TRM_OK;
    }
    trm_writer_reset(&env->files.text);
    trm_watch_ask(TRM_WATCH_LEFT);
    if (shared->len > sizeof shared->bytes)
        return trm_err_set(err, TRM_EREFUSED,
                           "it has left too many files in its private directory: remove some");
    trm_status status = TRM_OK;
    for (size_t at = 0; at < shared->len && status == TRM_OK;
         at += strlen((const char *)shared->bytes + at) + 1) {
        const char *path = (const char *)shared->bytes + at,
                   *inside = trm_task_dirs_relative(&env->files.dirs, path);
        if (inside)
            trm_fs_path(name, "%s/%s", name_of_case(env), inside);
        else
            trm_fs_path(name, "%s/_outside%s", name_of_case(env),
                        path + strlen(shared->attempt.private_root));
        status = trm_task_files_add(&env->files, &added, path, name, err);
    }
    if (status == TRM_EREFUSED)
        trm_err_wrap(err,
                     "all that it leaves in its private directory is kept, unless it calls trm_keep_file");
    return status;
}
