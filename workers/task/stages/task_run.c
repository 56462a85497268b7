/* Runs an attempt by the kind of its stage. */
#include "workers/task/task_context.h"

#include "workers/task/user_buffers.h"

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

/* A driver has a process of its own. */
static bool calls_kernel(uint32_t kind)
{
    return kind == TRM_STAGE_SAMPLE || kind == TRM_STAGE_MAP || kind == TRM_STAGE_FOLD ||
           kind == TRM_STAGE_REDUCE;
}

trm_status trm_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    uint32_t stage = trm_stages_find(env->stages, order->task);
    if (stage == env->stages->count)
        return trm_err_set(err, TRM_EPEER, "task %u was assigned, but the job has %u", order->task,
                           trm_stages_tasks(env->stages));
    uint32_t kind = env->stages->at[stage].kind;
    env->board->kind = kind;
    env->board->number = trm_stages_number(env->stages, order->task);
    if (env->is_bundled || !calls_kernel(kind))
        return run_stage(env, order, report, err);
    __atomic_store_n(&env->board->is_used, 1, __ATOMIC_RELAXED);
    trm_status status = run_stage(env, order, report, err);
    if (status == TRM_OK)
        trm_user_buffers_flush();
    return status;
}
