/* Each record sleeps, and notes its call if asked to. */
#include "config.h" /* system extensions, before any header of the system */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <trireme.h>
#include <unistd.h>

TRM_PARAM(uint64_t, ms, 0, "the cost of a record, which is then noted in the file `calls`");
TRM_PARAM(bool, has_bug, false,
          "fails at the record `bad`; a change of it needs --adopt, like one of the code");

static int map(trm_task *task, const trm_record *line)
{
    if (has_bug && strcmp(line->data, "bad") == 0)
        return trm_fail(task, "a bug");
    trm_emit_u64(task, line->data, line->len, trm_seed(task));
    if (!ms)
        return 0;
    usleep((useconds_t)ms * 1000);
    FILE *calls = fopen("calls", "a");
    if (!calls)
        return 1;
    fprintf(calls, "%s\n", line->data);
    return fclose(calls);
}

/* With --same-process, nothing else shows that map does not read its place. */
TRM_JOB(campaign_screen, .in = {{.map = map, .value = "u", .task_records = 1}}, .by_content = true);
