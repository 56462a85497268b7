/* Uses the macros and functions of interface 2 as it was first released. Reads lines "WORD NUMBER", and
 * writes the sum of each word that the side input lists. */
#include <stdlib.h>
#include <string.h>
#include <trireme.h>

TRM_PARAM(uint64_t, factor, 1, "multiplies each number");

static int map(trm_task *task, const trm_record *line)
{
    const char *blank = strchr(line->data, ' ');
    if (!blank || trm_header(task, 0))
        return trm_fail(task, "no number in '%s'", line->data);
    trm_emit_u64(task, line->data, (size_t)(blank - line->data), factor * strtoull(blank, NULL, 10));
    trm_add(task, 0, 1);
    return 0;
}

static int show(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    unsigned long long sum = *(const uint64_t *)trm_next_from(values, 0)->value;
    trm_records *wanted = trm_side(task, "wanted");
    for (const trm_record *word; (word = trm_next(wanted));)
        if (strcmp(word->data, key) == 0)
            trm_emitf(task, key, key_len, "sum %llu", sum);
    return 0;
}

TRM_JOB(add, .in = {{.map = map, .value = "u", .fold = trm_sum}}, .out = {{.to = "sums"}},
        .totals = {"lines"});
TRM_JOB(select_sums, .reduce = show, .in = {{.from = "sums"}}, .side = {"wanted"});

static int drive(trm_driver *driver)
{
    trm_run(driver, &add);
    if (trm_total(driver, &add, 0) != 3 || !trm_next(trm_read(driver, "sums")))
        return 1;
    trm_run(driver, &select_sums);
    return 0;
}

TRM_DRIVER(drive, "adds up numbers");
