/* Runs an attempt by the kind of its stage, in the right process. */
#include "workers/task/task_context.h"

#include "jobs/model/warnings/warning_names.h"
#include "workers/task/cases.h"
#include "workers/task/files/failed_dirs.h"
#include "workers/watch/full_scratch.h"
#include "workers/task/files/kept_folders.h"
#include "workers/task/files/private_files.h"
#include "workers/task/loaded_code.h"
#include "workers/task/reuse/replay.h"
#include "workers/task/reuse/reuser.h"
#include "workers/task/task_process.h"
#include "workers/task/task_watch.h"
#include "workers/task/user_buffers.h"

#include <limits.h>

static trm_status run_stage(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    const trm_stage *stage = &env->stages->at[trm_stages_find(env->stages, order->task)];
    switch ((trm_stage_kind)stage->kind) {
    case TRM_STAGE_SAMPLE:
        return trm_sample_task_run(env, order, report, err);
    case TRM_STAGE_SPLIT:
        return trm_split_task_run(env, order, report, err);
    case TRM_STAGE_MAP:
        if (env->metadata->job[stage->job].sorted && stage->partitions > 1 && !env->split_points)
            return trm_err_set(err, TRM_EPEER, "a map task was assigned before the split points existed");
        return trm_map_task_run(env, order, report, err);
    case TRM_STAGE_REDUCE:
        break;
    case TRM_STAGE_FOLD:
        return trm_fold_task_run(env, order, report, err);
    case TRM_STAGE_SIDE:
        return trm_side_task_run(env, order, report, err);
    case TRM_STAGE_SCAN:
        return trm_scan_task_run(env, order, report, err);
    case TRM_STAGE_DRIVER:
        return trm_driver_task_run(env, order, report, err);
    }
    return trm_reduce_task_run(env, order, report, err);
}

static bool calls_kernel(uint32_t kind)
{
    return kind == TRM_STAGE_SAMPLE || kind == TRM_STAGE_MAP || kind == TRM_STAGE_FOLD ||
           kind == TRM_STAGE_REDUCE;
}

static trm_status run_seeded(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_status status = trm_case_set_seeds(env, order, err);
    return status == TRM_OK ? run_stage(env, order, report, err) : status;
}

static bool runs_in_fork(const trm_executor_env *env, const trm_order *order)
{
    if (trm_program_has_new_process(env))
        return env->board->kind != TRM_STAGE_DRIVER; /* it has its own process anyway */
    return trm_case_is_isolated(env, order) && trm_task_process_can_fork();
}

static void warn_of_open_file(const trm_executor_env *env, trm_report *report)
{
    const char *file = trm_task_files_find_open(&env->files);
    if (!file)
        return;
    trm_warnings *warnings = &env->attempt->warnings;
    trm_warnings_addf(
        warnings,
        "the kept file '%.200s' was still open when its task ended, so it lacks what a library such as HDF5 "
        "or a C++ stream holds back: close it before the task ends [open-file]",
        file);
    report->warnings = warnings->bytes;
    report->warnings_len = warnings->len;
}

static trm_status run_here(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    if (env->is_bundled || !calls_kernel(env->board->kind))
        return run_seeded(env, order, report, err);
    __atomic_store_n(&env->board->is_used, 1, __ATOMIC_RELAXED);
    trm_task_process_forget_executor();
    trm_status status = run_seeded(env, order, report, err);
    if (status != TRM_OK)
        return status;
    trm_user_buffers_flush();
    warn_of_open_file(env, report);
    return TRM_OK;
}

/* Overwritten code fails the attempt, for which neither a record nor an earlier task is to blame. */
static trm_status check_code(trm_executor_env *env, trm_status status, trm_err *err)
{
    if (env->is_bundled || trm_loaded_code_check(err) == TRM_OK)
        return status;
    __atomic_store_n(&env->board->record, 0, __ATOMIC_RELAXED);
    env->board->was_used = 0;
    return TRM_EKERNEL;
}

static trm_status run_in_child(trm_executor_env *env, const trm_order *order, trm_report *report,
                               trm_err *err)
{
    trm_status status = run_seeded(env, order, report, err);
    return trm_loaded_code_has_grown() ? check_code(env, status, err) : status;
}

static trm_status run_somewhere(trm_executor_env *env, const trm_order *order, trm_report *report,
                                trm_err *err)
{
    trm_status status;
    if (runs_in_fork(env, order))
        status = trm_task_process_run(env, order, run_in_child, trm_task_watch_note_crash,
                                      trm_program_has_new_process(env), report, err);
    else
        status = run_here(env, order, report, err);
    return check_code(env, status, err);
}

/* The remedy for most stops makes another job, which starts without --overwrite only if no task is done. But
 * what the user's code has computed is kept, if --allow is all that it needs. */
static trm_status judge_warnings(trm_executor_env *env, const trm_report *report, trm_err *err)
{
    static trm_warnings all, due;
    trm_named_warning one;
    all.len = due.len = 0;
    trm_warnings_merge(&all, report->warnings, report->warnings_len);
    for (uint32_t at = 0; trm_warnings_next(&all, &at, &one);) {
        trm_warning_class of = trm_warning_class_of(one.name);
        if (of == TRM_WARNING_CHOICE || (of == TRM_WARNING_STOP && env->is_bundled))
            trm_warnings_add(&due, &one);
    }
    if (trm_warnings_judge(&due, &env->spec->warnings, err) == TRM_OK)
        return TRM_OK;
    __atomic_store_n(&env->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
    return TRM_ETEXT;
}

static trm_status compute(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_status status = trm_private_files_begin(env, order, err);
    if (status == TRM_OK)
        status = run_somewhere(env, order, report, err);
    if (status == TRM_OK)
        status = judge_warnings(env, report, err);
    return status == TRM_OK ? trm_private_files_collect(env, err) : status;
}

/* The files that count are the stored ones, and not those that a setup names. */
static trm_status run_keyed(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_status status = trm_reuser_begin(env, order, err);
    if (status != TRM_OK)
        return status;
    if (trm_reuser_computes(env->reuser)) {
        env->board->case_id = trm_task_key_id(&order->keyed.key);
        return compute(env, order, report, err);
    }
    if (!trm_replay_calls_kernel(&env->jobs[env->stages->at[trm_stages_find(env->stages, order->task)].job]))
        return run_stage(env, order, report, err);
    status = run_somewhere(env, order, report, err);
    trm_writer_reset(&env->files.text);
    return status;
}

/* A trial run must notice a missing file too. A sample only chooses partitions. */
static trm_status keep_files(trm_executor_env *env, const trm_order *order, uint32_t kind, trm_report *report,
                             trm_err *err)
{
    trm_kept_list list = {.task = order->task, .epoch = (uint32_t)env->epoch, .attempt = order->attempt};
    if (kind == TRM_STAGE_SAMPLE)
        return TRM_OK;
    trm_status status =
        trm_task_files_check_room(&env->files, env->run_store, trm_executor_host_store(env), err);
    trm_task_files all = {0};
    if (status == TRM_OK)
        status = trm_kept_folders_unfold(&all, &env->files, err);
    if (status == TRM_OK)
        status = trm_task_files_take(&env->files, &all, &list, env->fs,
                                     order->probe ? NULL : env->spec->output_dir, err);
    trm_writer_close(&all.text);
    report->kept = list.bytes;
    report->kept_len = list.len;
    return status;
}

static void remove_output(const trm_executor_env *env, const trm_order *order, const trm_stage *stage,
                          uint32_t output)
{
    char path[PATH_MAX];
    trm_status status = TRM_EOF;
    if (trm_stage_leaves_parts(stage))
        status =
            trm_part_attempt_name(env->spec->output_dir, output, trm_stages_part(env->stages, order->task),
                                  env->epoch, order->attempt, path, sizeof path);
    else if (stage->partitions)
        status = trm_run_name(env->run_store, env->epoch, order->task, order->attempt, path, sizeof path);
    if (status == TRM_OK)
        env->fs->ops->remove(env->fs, path, NULL);
}

/* For an attempt that has failed, perhaps only after it had prepared its output. */
static void withdraw(const trm_executor_env *env, const trm_order *order, const trm_stage *stage,
                     trm_report *report)
{
    for (uint32_t i = 0; i < TRM_OUTPUTS_MAX; i++)
        if (report->output[i].bytes)
            remove_output(env, order, stage, i);
    memset(report->output, 0, sizeof report->output);
    report->partitions = (trm_partition_set){0};
    report->totals_len = report->values_len = report->warnings_len = 0;
    if (stage->kind == TRM_STAGE_MAP && env->spec->skips_max && env->board->record < UINT32_MAX)
        report->record = (uint32_t)env->board->record;
}

static trm_status run_attempt(trm_executor_env *env, const trm_order *order, const trm_stage *stage,
                              trm_report *report, trm_err *err)
{
    trm_task_watch_begin(env, order);
    trm_status status =
        order->has_key ? run_keyed(env, order, report, err) : compute(env, order, report, err);
    env->watches_place = false;
    if (status == TRM_OK && env->files.text.len)
        status = keep_files(env, order, stage->kind, report, err);
    trm_task_watch_end(env, order, status, err);
    bool has_stored_uses = status == TRM_OK && order->has_key && trm_reuser_end(env, order, report);
    report->is_unstored = status == TRM_OK && order->has_key && !has_stored_uses && env->reuser &&
                          env->reuser->way == TRM_REUSE_COMPUTE;
    if (status == TRM_OK && !has_stored_uses && !order->probe)
        status = trm_task_watch_tell_job(env, err);
    if (status == TRM_OK && stage->kind == TRM_STAGE_MAP && !order->probe)
        report->is_unstored |= trm_task_is_unstorable(env, order);
    if (env->files.has_dirs)
        trm_full_mark_renew(env->run_store, trm_executor_host_store(env));
    if (status != TRM_OK && env->files.has_dirs && env->board->case_id)
        trm_failed_dir_keep(env->spec, env->run_store, env->executor, env->board->case_id);
    trm_task_files_end(&env->files, env->run_store, env->executor);
    if (status != TRM_OK)
        withdraw(env, order, stage, report);
    return status;
}

trm_status trm_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    uint32_t number = trm_stages_find(env->stages, order->task);
    if (number == env->stages->count)
        return trm_err_set(err, TRM_EPEER, "task %u was assigned, but the job has %u", order->task,
                           trm_stages_tasks(env->stages));
    report->would_write = order->is_second && env->watch && env->watch->has_written;
    if (report->would_write)
        return trm_err_set(err, TRM_EFENCED, "as a second attempt, it could write a file unnoticed");
    env->board->kind = env->stages->at[number].kind;
    env->board->number = trm_stages_number(env->stages, order->task);
    const trm_stage stage = env->stages->at[number]; /* a driver moves the list */
    return run_attempt(env, order, &stage, report, err);
}
