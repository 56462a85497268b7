/* Groups lines by their first word and counts them, as slowly as its parameters say. It sleeps, so that the
 * load of the machine matters little. The line "loop" never ends, "bad" fails, and "big" needs 200 MB. */
#include "jobs/trireme.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BIG_BYTES 200000000u

TRM_PARAM(const char *, gate, "/", "reduce tasks wait until this file exists");
TRM_PARAM(uint64_t, map_ms, 0, "per map task");
TRM_PARAM(uint64_t, value_us, 0, "per value that a reduce reads");

static int setup(trm_task *task)
{
    while (task->reducing && access(gate, F_OK) != 0)
        usleep(10000);
    return task->reducing ? 0 : usleep((useconds_t)map_ms * 1000);
}

static int map(trm_task *task, const trm_record *line)
{
    static char *volatile big;
    while (strcmp(line->data, "loop") == 0)
        usleep(1000);
    if (strcmp(line->data, "bad") == 0)
        return trm_fail(task, "</script><img src=x onerror=alert(1)> \033[2J \302\2332J \377 is no number");
    if (strcmp(line->data, "big") == 0) {
        big = malloc(BIG_BYTES);
        memset(big, 1, BIG_BYTES);
        free(big);
    }
    trm_emit(task, line->data, strcspn(line->data, " "), line->data, line->len);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t count = 0;
    while (trm_next(values))
        count++;
    if (value_us)
        usleep((useconds_t)(count * value_us));
    trm_emit_u64(task, key, len, count);
    return 0;
}

TRM_JOB(slow, .setup = setup, .in = {{.map = map}}, .reduce = reduce, .out = {{.value = "u"}});
