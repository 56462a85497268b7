/* A population of --tasks members as a data set. In each round, each member takes one step. */
#include "config.h" /* system extensions, before any header of the system */

#include <trireme.h>

#include "tests/bench/costly/spend.h"

TRM_PARAM(uint64_t, rounds, 15, "steps of each member");
TRM_PARAM(bool, tail, false, "one step in 25 takes 8 s and the others 0.1 s, instead of all 1 s");

static int create(trm_task *task, const trm_record *none)
{
    trm_emit_u64(task, &task->index, sizeof task->index, 0);
    return 0;
}

static int step(trm_task *task, const trm_record *member)
{
    const uint64_t *number = member->key, *steps = member->value;
    double uneven = (*number + 3 * *steps) % 25 ? 0.1 : 8;
    spend(tail ? uneven : 1);
    trm_emit_u64(task, number, sizeof *number, *steps + 1);
    return 0;
}

TRM_JOB(start, .in = {{.input = TRM_NONE, .map = create, .value = "u"}}, .key = "u", .dense = true,
        .out = {{.to = "members"}});
TRM_JOB(advance, .in = {{.from = "members", .map = step, .value = "u"}}, .key = "u",
        .out = {{.to = "members"}});
TRM_JOB(show, .in = {{.from = "members"}});

static int sleeping_rounds(trm_driver *driver)
{
    trm_run(driver, &start);
    for (uint64_t i = 0; i < rounds; i++)
        trm_run(driver, &advance);
    trm_run(driver, &show);
    return 0;
}

TRM_DRIVER(sleeping_rounds, "an ensemble in segments");
