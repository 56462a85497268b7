/* See cases.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/task/cases.h"

#include "workers/task/task_process.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define SEED_VARIABLE "TRIREME_SEED"

/* Returns the stage whose map the order calls, if that reads files or the cases of a data set. Otherwise
 * NULL. */
static const trm_stage *mapped_stage(const trm_executor_env *env, const trm_order *order)
{
    const trm_stages *stages = env->stages;
    uint32_t task = order->task;
    if (task >= trm_stages_tasks(stages))
        return NULL;
    if (trm_stages_has(stages, task, TRM_STAGE_SAMPLE))
        task = trm_stages_sampled(stages, task);
    const trm_stage *stage = &stages->at[trm_stages_find(stages, task)];
    if (stage->kind != TRM_STAGE_MAP)
        return NULL;
    const trm_metadata_job *of = &env->metadata->job[stage->job];
    return of->data[stage->source] && !of->pairs[stage->source] ? NULL : stage;
}

static const trm_plan_source *source_of(const trm_executor_env *env, const trm_stage *stage)
{
    return &env->plan->source[trm_plan_source_of_task(env->plan, stage->planned)];
}

static bool runs_map_command(const trm_executor_env *env)
{
    return trm_metadata_has_map_command(env->metadata, env->spec);
}

static bool has_cases(const trm_executor_env *env, const trm_stage *stage)
{
    if (!stage || (env->is_bundled && !runs_map_command(env)))
        return false;
    if (env->metadata->job[stage->job].pairs[stage->source])
        return true;
    const trm_plan_source *source = source_of(env, stage);
    if (source->task_records)
        return true;
    return !trm_metadata_has_own_driver(env->metadata) && trm_form_makes_cases(source->form.form);
}

bool trm_task_is_case(const trm_executor_env *env, const trm_order *order)
{
    return has_cases(env, mapped_stage(env, order)) &&
           trm_stages_has(env->stages, order->task, TRM_STAGE_MAP);
}

bool trm_program_has_new_process(const trm_executor_env *env)
{
    for (uint32_t i = 0; i < env->metadata->jobs_count; i++)
        if (env->jobs[i].job->new_process)
            return true;
    return false;
}

bool trm_case_is_isolated(const trm_executor_env *env, const trm_order *order)
{
    const trm_stage *stage = mapped_stage(env, order);
    if (!has_cases(env, stage) || runs_map_command(env) || trm_program_has_new_process(env))
        return false;
    return !env->spec->same_process && !env->jobs[stage->job].job->same_process;
}

bool trm_case_is_alone(const trm_executor_env *env, const trm_order *order)
{
    if (!trm_task_is_case(env, order))
        return false;
    return runs_map_command(env) || trm_program_has_new_process(env) || trm_case_is_isolated(env, order);
}

/* A fork would inherit what a reduce has left in globals. But a driver's loop must keep its executors. */
bool trm_case_needs_new_executor(const trm_executor_env *env, const trm_order *order)
{
    if (!env->board->is_used || !trm_case_is_isolated(env, order))
        return false;
    return !trm_metadata_has_own_driver(env->metadata) || !trm_task_process_can_fork();
}

/* Most programs take no larger seed, and some reject 0. */
static trm_status set_variable(trm_executor_env *env, const trm_order *order, trm_err *err)
{
    const trm_stage *stage = mapped_stage(env, order);
    char text[24];
    uint64_t seed;
    unsetenv(SEED_VARIABLE);
    if (!stage || source_of(env, stage)->task_records != 1)
        return TRM_OK;
    trm_status status = trm_case_seed(env, order, &seed, err);
    if (status != TRM_OK)
        return status;
    snprintf(text, sizeof text, "%" PRIu64, seed % INT32_MAX + 1);
    return setenv(SEED_VARIABLE, text, 1) ? trm_err_set(err, TRM_ENOMEM, "no memory for " SEED_VARIABLE)
                                          : TRM_OK;
}

trm_status trm_case_set_seeds(trm_executor_env *env, const trm_order *order, trm_err *err)
{
    uint64_t seed;
    if (runs_map_command(env))
        return set_variable(env, order, err);
    if (!trm_case_is_isolated(env, order))
        return TRM_OK;
    trm_status status = trm_case_seed(env, order, &seed, err);
    if (status != TRM_OK)
        return status;
    srand((unsigned)seed);
    srandom((unsigned)seed);
    srand48((long)seed);
    return TRM_OK;
}
