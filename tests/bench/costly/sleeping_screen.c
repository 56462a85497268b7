/* Each line is its own cost in seconds. The result is the sorted lines. */
#include "config.h" /* system extensions, before any header of the system */

#include <trireme.h>

#include "tests/bench/costly/spend.h"

static int map(trm_task *task, const trm_record *line)
{
    double seconds = trm_field_f64(task, trm_fields(task, line)->field);
    spend(seconds);
    trm_emit(task, &seconds, sizeof seconds, "", 0);
    return 0;
}

TRM_JOB(sleeping_screen, .in = {{.map = map, .fields = "1", .value = "", .task_records = 1}}, .key = "f",
        .sorted = true);
