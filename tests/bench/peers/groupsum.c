/* Lines "id TAB amount": the sum of each id. */
#include <trireme.h>

static int map(trm_task *task, const trm_batch *batch)
{
    const int64_t *id = trm_column_i64(task, &batch->column[0]);
    const int64_t *amount = trm_column_i64(task, &batch->column[1]);
    for (size_t i = 0; i < batch->rows; i++)
        trm_emit(task, &id[i], sizeof *id, &amount[i], sizeof *amount);
    return 0;
}

TRM_JOB(groupsum, .in = {{.map_batch = map, .fields = "1,2", .value = "i", .fold = trm_sum}}, .key = "i");
