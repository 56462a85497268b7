/* Functions of jobs/trireme_private.h, which has their contracts. */
#include "workers/task/tables/input_table.h"

#include "jobs/trireme_private.h"
#include "workers/task/task_watch.h"

bool trm_private_has_rule(trm_task *task, const char *setting)
{
    return trm_rules_have(trm_attempt_of(task)->env->rules, setting);
}

void trm_private_count_pairs(trm_task *task, uint64_t pairs, uint64_t bytes)
{
    uint64_t *value = trm_attempt_of(task)->counters.value;
    value[TRM_COUNTER_MAP_RECORDS_OUT] += pairs;
    value[TRM_COUNTER_MAP_BYTES_OUT] += bytes;
}

bool trm_private_is_watched(trm_task *task)
{
    const trm_executor_env *env = trm_attempt_of(task)->env;
    return trm_is_watched(env) && (trm_metadata_stores_tasks(env->metadata) || env->spec->private_dir);
}
