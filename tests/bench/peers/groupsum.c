/* Lines "id TAB amount": the sum of each id. */
#include <trireme.h>

static int map(trm_task *task, const trm_record *line)
{
    const trm_field *field = trm_fields(task, line)->field;
    uint64_t id = trm_field_u64(task, &field[0]);
    trm_emit_u64(task, &id, sizeof id, trm_field_u64(task, &field[1]));
    return 0;
}

TRM_JOB(groupsum, .in = {{.map = map, .fields = "1,2", .value = "u", .fold = trm_sum}}, .key = "u");
