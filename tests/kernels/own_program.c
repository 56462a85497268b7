/* A program of a user's own: counts lines. With -p fail its map says something and fails. */
#include "jobs/trireme.h"

#include <stdlib.h>

#include <stdio.h>

TRM_PARAM(bool, fail, false, "fails");

static int map(trm_task *task, const trm_record *line)
{
    if (fail) {
        fprintf(stderr, "said by task %llu\n", (unsigned long long)task->index);
        return trm_fail(task, "as it was told");
    }
    trm_emit_u64(task, line->data, line->len, 1);
    trm_add(task, 0, 1);
    return 0;
}

TRM_JOB(own, .in = {{.map = map, .value = "u", .fold = trm_sum}}, .totals = {"lines_seen"});

/* Only the process that was started first. */
__attribute__((constructor)) static void crash_at_exit_if_asked(void)
{
    if (getenv("CRASH_AT_EXIT") && unsetenv("CRASH_AT_EXIT") == 0)
        atexit(abort);
}
