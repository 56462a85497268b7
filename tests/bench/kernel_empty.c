/* A job that does nothing, as often as --tasks says: what is left is the framework's own cost. */
#include <trireme.h>

static int map(trm_task *task, const trm_record *record)
{
    return 0;
}

TRM_JOB(empty, .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}}, .same_process = true);
