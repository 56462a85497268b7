/* A chain of `jobs` equal jobs over lines "number TAB number": each gives every pair a new key, and adds up
 * the values of equal keys. With jobs=1 it is one job from text to text, to be chained by hand. A
 * chain over one line measures the time between jobs. */
#include <trireme.h>

#include <stdlib.h>

TRM_PARAM(uint64_t, jobs, 1, "in the chain");
TRM_PARAM(uint64_t, batch, 1, "jobs that the driver asks for before it reads a total");

static int move(trm_task *task, uint64_t key, uint64_t value)
{
    key = (key * 48271 + value) % 2147483647;
    trm_emit_u64(task, &key, sizeof key, value);
    return 0;
}

static int move_line(trm_task *task, const trm_record *line)
{
    char *tab;
    uint64_t key = strtoull(line->data, &tab, 10);
    return move(task, key, strtoull(tab, NULL, 10));
}

static int move_pair(trm_task *task, const trm_record *pair)
{
    return move(task, *(uint64_t *)pair->key, *(uint64_t *)pair->value);
}

#define LINES .in = {{.map = move_line, .value = "u", .fold = trm_sum}}, .key = "u"
#define PAIRS .in = {{.from = "pairs", .map = move_pair, .value = "u", .fold = trm_sum}}, .key = "u"
TRM_JOB(alone, LINES, .out = {{.file = "alone"}});
TRM_JOB(first, LINES, .out = {{.to = "pairs"}});
TRM_JOB(middle, PAIRS, .out = {{.to = "pairs"}}, .totals = {"nothing"});
TRM_JOB(last, PAIRS);

static int steps(trm_driver *driver)
{
    trm_run(driver, jobs == 1 ? &alone : &first);
    for (uint64_t i = 2; i < jobs; i++) {
        trm_run(driver, &middle);
        if (i % batch == 0)
            trm_total(driver, &middle, 0);
    }
    if (jobs > 1)
        trm_run(driver, &last);
    return 0;
}
TRM_DRIVER(steps, "moves numbers from key to key");
