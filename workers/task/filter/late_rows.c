/* Reads the other columns of a table only for the rows that a bundled job chooses. jobs/trireme_private.h
 * has the contracts. */
#include "workers/task/tables/batch_state.h"

#include "jobs/trireme_private.h"

#include <assert.h>

void trm_private_defer_rows(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    if (task->reducing || !trm_attempt_typed_schema(self, 0))
        return;
    const trm_input_table *table = trm_attempt_table(self, 0);
    if (!self->reader.one_line) /* a skipped record is saved whole */
        trm_typed_table_defer(self->reader.typed_tables[table->source], table->columns.field,
                              table->columns.count);
}

bool trm_private_row_place(trm_task *task, size_t row, uint64_t *file, uint64_t *number)
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_batches *batches = trm_attempt_current_batches(self, row);
    const trm_typed_table *table = self->reader.typed;
    if (!batches->is_typed || !table->defers || !table->own->raw.module->pick)
        return false;
    *file = (uint64_t)(self->reader.file - self->env->plan->files);
    *number = trm_typed_file_record(table->own, row);
    return true;
}

void trm_private_read_rows(trm_task *task, uint64_t file, const uint64_t *numbers, size_t count,
                           void (*take)(size_t index, trm_string line))
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_batch *schema = trm_attempt_typed_schema(self, 0);
    assert(schema && task->reducing && file < self->env->plan->files_count);
    trm_typed_table *table = self->reader.typed_tables[trm_attempt_source_in_plan(self, 0)];
    trm_status status =
        trm_typed_table_pick(table, &self->env->plan->files[file], numbers, count, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    for (size_t i = 0; i < count; i++) {
        if (!trm_typed_table_write_row(table, i))
            trm_attempt_lack_memory(self);
        take(i, (trm_string){table->text.line, table->text.len});
    }
}
