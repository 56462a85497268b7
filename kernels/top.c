/* top: the N lines with the largest numbers in a field, the largest first.
 *
 * All pairs have one key, and values that are marked, ">fs": they arrive by number. Each map passes on its
 * first N, so that little is left for the end. */
#include "fields.h"

#include <math.h>
#include <stdlib.h>

TRM_PARAM(uint64_t, n, 10, "how many");
TRM_PARAM(uint64_t, field, 2, "the field with the number");

static int map(trm_task *task, const trm_record *line)
{
    static struct {
        double number;
        char line[1 << 20];
    } item;
    size_t len;
    const char *at = find_field(line, field, &len);
    char *end = NULL;
    if (at) {
        at = read_field(at, &len);
        item.number = strtod(at, &end);
    }
    if (end == at || end != at + len || isnan(item.number))
        return trm_fail(task, "no number in field %d: \"%.80s\"%s", (int)field, line->data,
                        line->offset ? "" : " (use --header to skip a header line)");
    if (line->len > sizeof item.line)
        return trm_fail(task, "a line of %zu bytes is too long", line->len);
    memcpy(item.line, line->data, line->len);
    trm_emit(task, "", 0, &item, sizeof item.number + line->len);
    return 0;
}

static int pass_on(trm_task *task, trm_records *items, size_t skip, bool ends)
{
    const trm_record *item;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++) {
        item->data[item->len] = '\n'; /* replaces the terminating zero */
        trm_emit(task, "", 0, item->data + skip, item->len - skip + ends);
    }
    return 0;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    (void)key, (void)key_len;
    return pass_on(task, items, 0, false);
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    (void)key, (void)key_len;
    return pass_on(task, items, sizeof(double), quotes); /* without the number */
}

/* Writes CSV rows raw, so that quoted fields stay unchanged. */
static const char *configure(trm_job *job)
{
    const char *wrong = check_separator(job);
    job->out[0].format = quotes ? TRM_RAW : TRM_TEXT;
    return wrong;
}

TRM_JOB(top, .help = "finds the lines with the largest numbers", .key = "", .reduce = reduce,
        .out = {{.header = same_header}}, .in = {{.map = map, .value = ">fs", .combine = combine}},
        .configure = configure);
