/* suggest: reads acquaintances as lines "person TAB person". For each person, finds the strangers with the
 * most acquaintances in common.
 *
 *     trireme run suggest edges.tsv -o out
 *
 * A program of three jobs:
 *
 *     lines ─▶ acquaint ─┬─▶ known ──┬─▶ compare ─▶ strangers ─▶ suggest ─▶ files
 *                        └─▶ common ─┘
 *
 * `known` and `common` have a key for each pair of people. `compare` merges them without sorting. */
#include <trireme.h>

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TRM_PARAM(uint64_t, n, 5, "suggestions per person");
TRM_PARAM(uint64_t, most, 1000, "ignore common acquaintances who know more people than this");
TRM_PARAM(const char *, fields, "1,2", "the two fields of an acquaintance, by number or name");

/* Other fields, such as weights, are ignored. */
static const char *choose_fields(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : "\t,; ";
    job->in[0].reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_MARKED_ROWS;
    return NULL;
}

static int acquaintance(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p fields takes two fields: people who know each other");
    const trm_field *one = &row->field[0], *other = &row->field[1];
    if (!one->len || !other->len || memchr(one->data, '\t', one->len) ||
        memchr(other->data, '\t', other->len))
        return trm_fail(task, "expected two names without tabs: \"%.80s\"", line->data);
    trm_emit(task, one->data, one->len, other->data, other->len);
    trm_emit(task, other->data, other->len, one->data, one->len);
    return 0;
}

static void emit_pair(trm_task *task, unsigned output, const char *one, const char *other, const void *value,
                      size_t value_len)
{
    static char key[TRM_KEY_BYTES_MAX];
    int len = snprintf(key, sizeof key, "%s\t%s", one, other);
    trm_emit_to(task, output, key, (size_t)len, value, value_len);
}

enum { KNOWN, COMMON };

static int introduce(trm_task *task, const void *person, size_t len, trm_records *acquaintances)
{
    static char **all;
    uint64_t count = 0, one = 1;
    const trm_record *next;
    all = realloc(all, most * sizeof *all);
    while ((next = trm_next(acquaintances))) {
        emit_pair(task, KNOWN, person, next->data, "", 0);
        if (count++ < most)
            all[count - 1] = strdup(next->data);
    }
    for (uint64_t i = 0; i < count && count <= most; i++)
        for (uint64_t other = 0; other < count; other++)
            if (strcmp(all[i], all[other]) != 0)
                emit_pair(task, COMMON, all[i], all[other], &one, sizeof one);
    for (uint64_t i = 0; i < count && i < most; i++)
        free(all[i]);
    return 0;
}

static int leave_strangers(trm_task *task, const void *pair, size_t len, trm_records *values)
{
    static struct {
        uint64_t common;
        char name[TRM_KEY_BYTES_MAX];
    } stranger;
    size_t person = strcspn(pair, "\t");
    if (trm_next_from(values, KNOWN))
        return 0;
    stranger.common = *(uint64_t *)trm_next_from(values, COMMON)->value;
    memcpy(stranger.name, (const char *)pair + person + 1, len - person - 1);
    trm_emit(task, pair, person, &stranger, sizeof stranger.common + len - person - 1);
    return 0;
}

/* Strangers arrive sorted by their number of common acquaintances, highest first. */
static int choose(trm_task *task, const void *person, size_t len, trm_records *strangers)
{
    const trm_record *next;
    for (uint64_t i = 0; i < n && (next = trm_next(strangers)); i++)
        trm_emitf(task, person, len, "%s\t%" PRIu64, next->data + sizeof(uint64_t), *(uint64_t *)next->value);
    return 0;
}

TRM_JOB(acquaint, .help = "suggests people who have acquaintances in common", .in = {{.map = acquaintance}},
        .configure = choose_fields, .reduce = introduce,
        .out = {[KNOWN] = {.to = "known", .value = ""}, [COMMON] = {.to = "common", .value = "u"}});
TRM_JOB(compare, .in = {[KNOWN] = {.from = "known"}, [COMMON] = {.from = "common", .fold = trm_sum}},
        .reduce = leave_strangers, .out = {{.to = "strangers", .value = ">us"}});
TRM_JOB(suggest, .in = {{.from = "strangers"}}, .reduce = choose);
