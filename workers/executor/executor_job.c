/* Carries out an executor's orders: runs the job's kernel on the tasks of its plan. */
#include "jobs/model/stages/placement.h"
#include "jobs/model/identity/launch_mark.h"
#include "jobs/model/stages/split_points.h"
#include "workers/executor/executor.h"
#include "workers/executor/memory_cap.h"
#include "workers/executor/memory_limit.h"
#include "workers/executor/memory_watch.h"
#include "workers/executor/shared_plan.h"
#include "workers/runs/reused_runs.h"
#include "workers/runs/pooled_fs.h"
#include "workers/runs/run_store.h"
#include "workers/runs/timed_fs.h"
#include "workers/task/cases.h"
#include "workers/watch/full_scratch.h"
#include "workers/task/kernel_jobs.h"
#include "workers/task/loaded_code.h"
#include "workers/task/task_process.h"
#include "workers/task/task_watch.h"
#include "workers/task/version_watch.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

typedef struct executor_job {
    trm_executor_env env; /* must be first: partition_is_remote casts from it */
    const trm_pool_setup_msg *setup;
    uint32_t plan_crc, split_points_crc; /* of the last successful setup */
    trm_shared_plan shared;              /* plan.tasks == 0: not loaded */
    trm_split_points split_points;
    bool is_always_capped;
} executor_job;

/* ---- Open --------------------------------------------------------------------------- */

/* Removes the files left by a predecessor that was killed during a merge. */
static void remove_rest(const trm_executor_place *place)
{
    char path[PATH_MAX];
    if (trm_executor_scratch_name(place->run_store, place->executor, path, sizeof path) == TRM_OK)
        trm_fs_remove_tree(trm_fs_posix(), path, NULL); /* any leftovers are removed with the run store */
}

/* What a loader does once for all its forks. */
typedef struct loaded_kernel {
    trm_kernel kernel;
    trm_task_watch *watch;
    trm_version_watch *versions;
    trm_status status;
    trm_err err;
    bool is_of_loader;
} loaded_kernel;

static loaded_kernel loaded;

static trm_status run_load(const trm_kernel *kernel, trm_err *err)
{
    trm_status status = trm_kernel_load(kernel, err);
    if (status == TRM_OK && !trm_task_process_can_fork())
        status =
            trm_err_set(err, TRM_EJOB,
                        "threads are running after .load, and the executors would lack them: end them there, "
                        "or load in .configure, which runs in each executor");
    trm_task_process_forget_executor();
    return status;
}

static trm_status load_kernel(const trm_executor_place *place, trm_err *err)
{
    const trm_spec *spec = place->spec;
    trm_status status = (loaded.is_of_loader ? trm_task_watch_open_loader : trm_task_watch_open)(
        &loaded.watch, spec, place->run_store, place->board, err);
    if (status == TRM_OK)
        status = trm_kernel_open_kept(&loaded.kernel, spec, place->run_store, err);
    if (status != TRM_OK)
        return status;
    if (!trm_kernel_is_bundled(&loaded.kernel))
        loaded.versions = trm_version_watch_open(&loaded.kernel, spec, place->run_store);
    if (loaded.is_of_loader)
        status = run_load(&loaded.kernel, err);
    size_t count;
    const trm_library *libraries = trm_version_watch_libraries(loaded.versions, &count);
    trm_task_watch_loaded(loaded.watch, spec, libraries, count);
    return status;
}

static void job_load(const trm_executor_place *place)
{
    loaded.is_of_loader = true;
    loaded.status = load_kernel(place, &loaded.err);
    trm_task_watch_leave(loaded.watch);
}

static trm_status job_open(const trm_executor_place *place, void **out, trm_metadata *metadata, trm_err *err)
{
    remove_rest(place);
    trm_pooled_fs_probe(place->run_store);
    if (loaded.is_of_loader)
        trm_task_watch_rejoin(loaded.watch, place->spec, place->run_store, place->board);
    else
        loaded.status = load_kernel(place, &loaded.err);
    if (loaded.status != TRM_OK)
        return trm_err_pass(err, loaded.status, &loaded.err);
    *metadata = loaded.kernel.metadata;
    metadata->has_user_code = !trm_kernel_is_bundled(&loaded.kernel);
    metadata->unwatched = loaded.watch ? loaded.watch->why : TRM_WATCHED;
    if (!loaded.is_of_loader && trm_kernel_has_load(&loaded.kernel))
        return TRM_AGAIN;
    executor_job *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the job");
    trm_fs *fs = trm_timed_fs();
    self->env = (trm_executor_env){
        .fs = trm_metadata_stores_tasks(&loaded.kernel.metadata) ? trm_reused_runs_fs(fs) : fs,
        .spec = place->spec,
        .jobs = loaded.kernel.jobs,
        .data = &loaded.kernel.data,
        .metadata = &loaded.kernel.metadata,
        .plan = &self->shared.plan,
        .params = &loaded.kernel.params,
        .run_store = place->run_store,
        .memory_bytes = place->memory_bytes,
        .is_bundled = trm_kernel_is_bundled(&loaded.kernel),
        .executor = place->executor,
        .host_count = 1,
        .logs_runs = true,
        .board = place->board,
        .lists = place->lists,
        .watch = loaded.watch,
        .versions = loaded.versions,
    };
    self->is_always_capped = trm_spec_limits_memory(place->spec) && !trm_memory_watch_applies(place->spec);
    *out = self;
    return TRM_OK;
}

/* ---- Setup ---------------------------------------------------------------------------- */

static bool partition_is_remote(const trm_executor_env *env, uint32_t partition)
{
    const executor_job *self = (const executor_job *)env;
    uint32_t home = trm_partition_home(partition, env->plan->partitions, self->setup->ranks);
    for (uint32_t i = 0; i < self->setup->near_count; i++)
        if (home >= self->setup->near[i].first && home < self->setup->near[i].end)
            return false;
    return true;
}

/* A different plan means a different job: discards all state from earlier attempts. */
static trm_status take_plan(executor_job *self, uint32_t crc, uint64_t mark, trm_err *err)
{
    if (self->shared.plan.tasks && self->plan_crc == crc)
        return TRM_OK;
    trm_executor_env_close(&self->env);
    trm_shared_plan_close(&self->shared);
    trm_status status = trm_launch_mark_join(self->env.spec, mark, trm_fs_posix(), err);
    if (status == TRM_OK)
        status = trm_shared_plan_load(&self->shared, self->env.fs, self->env.spec->state_dir, crc,
                                      self->env.run_store, err);
    if (status == TRM_ELOST) { /* the leader has read it, so no task is to blame */
        trm_err_wrap(err, "the state directory is not mounted on this host, or was removed");
        status = TRM_EPEER;
    }
    return status;
}

static trm_status take_split_points(executor_job *self, uint32_t crc, trm_err *err)
{
    if (crc == 0 || (self->env.split_points && self->split_points_crc == crc))
        return TRM_OK;
    trm_split_points split_points;
    trm_status status =
        trm_split_points_load(&split_points, self->env.fs, self->env.spec->state_dir, crc, err);
    if (status != TRM_OK)
        return status;
    if (split_points.partitions != self->shared.plan.partitions) {
        status = trm_err_set(err, TRM_ECORRUPT, "the split points are for %u partitions, the plan has %u",
                             split_points.partitions, self->shared.plan.partitions);
        trm_split_points_close(&split_points);
        return status;
    }
    trm_split_points_close(&self->split_points);
    self->split_points = split_points;
    self->env.split_points = &self->split_points;
    return TRM_OK;
}

static void cap_memory(const trm_executor_env *env)
{
    trm_memory_cap_set(trm_memory_watch_limit_bytes(env->board, env->memory_bytes));
}

/* A predecessor may have been killed in a task. */
static void remove_old_dirs(const trm_executor_env *env)
{
    trm_full_mark_renew(env->run_store, trm_executor_host_store(env));
    trm_task_dirs_remove(env->run_store, env->executor);
}

static trm_status job_setup(void *job, trm_pool_setup_msg *setup, trm_err *err)
{
    executor_job *self = job;
    trm_status status = take_plan(self, setup->plan_crc, setup->mark, err);
    if (status == TRM_OK)
        status = take_split_points(self, setup->split_points_crc, err);
    if (status != TRM_OK)
        return status;
    trm_version_watch_join(self->env.versions);
    __atomic_store_n(&self->env.board->is_bundled, self->env.is_bundled, __ATOMIC_RELAXED);
    __atomic_store_n(&self->env.board->reads_formats, trm_plan_has_formats(self->env.plan), __ATOMIC_RELAXED);
    if (self->is_always_capped && !self->setup) /* the libraries and formats are known now */
        cap_memory(&self->env);
    bool is_first = !self->setup;
    self->setup = setup;
    self->plan_crc = setup->plan_crc;
    self->split_points_crc = setup->split_points_crc;
    self->env.stages = &setup->stages;
    self->env.calls = &setup->calls;
    self->env.rules = setup->rules;
    self->env.epoch = setup->epoch;
    self->env.host_count = setup->hosts;
    self->env.host_store = strcmp(setup->host_store, self->env.run_store) != 0 ? setup->host_store : NULL;
    self->env.partition_is_remote = setup->hosts > 1 && setup->ranks ? partition_is_remote : NULL;
    if (is_first && !self->env.is_bundled)
        remove_old_dirs(&self->env);
    return TRM_OK;
}

/* ---- Run ------------------------------------------------------------------------------ */

static void name_memory_limit(const trm_executor_env *env, trm_err *err)
{
    char limit[TRM_MEMORY_LIMIT_BYTES];
    trm_err_wrap(err, "at %s" TRM_EXECUTOR_MEMORY_REMEDY, trm_memory_limit_name(limit, env->memory_bytes));
}

/* The order has been killed at the limit before, which explains a failure better than the kernel may. */
static trm_status run_capped(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    __atomic_store_n(&env->board->is_capped, 1, __ATOMIC_RELAXED);
    cap_memory(env);
    trm_status status = trm_task_run(env, order, report, err);
    trm_memory_cap_lift();
    __atomic_store_n(&env->board->is_capped, 0, __ATOMIC_RELAXED);
    if (status != TRM_EKERNEL && status != TRM_ENOMEM)
        return status;
    name_memory_limit(env, err);
    return TRM_EKERNEL;
}

static trm_status run_task(executor_job *self, const trm_order *order, trm_report *report, trm_err *err)
{
    if (order->is_capped)
        return run_capped(&self->env, order, report, err);
    trm_status status = trm_task_run(&self->env, order, report, err);
    if (status == TRM_EKERNEL && self->is_always_capped && self->env.board->kernel_errno == ENOMEM)
        name_memory_limit(&self->env, err);
    return status;
}

static trm_status job_run(void *job, const trm_order *order, trm_report *report, trm_err *err)
{
    executor_job *self = job;
    trm_status status = trm_version_watch_judge(self->env.versions, self->env.spec, err);
    if (status == TRM_OK)
        status = run_task(self, order, report, err);
    trm_version_watch_report(self->env.versions, status, report);
    return status;
}

static bool needs_new_executor(void *job, const trm_order *order)
{
    trm_executor_env *env = &((executor_job *)job)->env;
    if (!env->is_bundled && trm_loaded_code_check(NULL) != TRM_OK)
        return true;
    return env->board->was_used && trm_case_needs_new_executor(env, order);
}

const trm_executor_ops *trm_executor_job_ops(void)
{
    static const trm_executor_ops ops = {.open = job_open,
                                         .setup = job_setup,
                                         .run = job_run,
                                         .needs_new_executor = needs_new_executor,
                                         .load = job_load};
    return &ops;
}
