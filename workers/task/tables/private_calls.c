/* Functions of jobs/trireme_private.h, which has their contracts. */
#include "workers/task/tables/input_table.h"

#include "jobs/trireme_private.h"
#include "workers/task/task_watch.h"

bool trm_private_has_rule(trm_task *task, const char *setting)
{
    return trm_rules_have(trm_attempt_of(task)->env->rules, setting);
}

static void take_sample(trm_attempt *self, trm_column_sample *out, unsigned source, uint32_t column)
{
    const trm_input_table *table = trm_attempt_table(self, source);
    trm_text_rules rules = *table->rules;
    trm_file_head head;
    out->count = 0;
    if (!table->first.file || table->first.head.typed)
        return;
    rules.surveys = true;
    rules.surveyed_from = column;
    rules.sample = out;
    trm_status status =
        trm_file_head_read(&head, &rules, table->first.file, self->reader.stream.memory_bytes, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
}

bool trm_private_columns_meet(trm_task *task, const uint32_t column[2])
{
    trm_attempt *self = trm_attempt_of(task);
    trm_column_sample one, other;
    if (!(self->env->rules & TRM_RULE_COMPARE_KEYS))
        return false;
    take_sample(self, &one, 0, column[0]);
    take_sample(self, &other, 1, column[1]);
    for (uint32_t i = 0; i < one.count; i++)
        for (uint32_t j = 0; j < other.count; j++)
            if (one.crc[i] == other.crc[j])
                return true;
    return false;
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
