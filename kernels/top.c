/* top: the N lines with the largest numbers in a field, the largest first.
 *
 * All pairs have one key, and values that are marked, ">f>is": they arrive by number. Each map passes on its
 * first N, so that little is left for the end. */
#include "fields.h"

TRM_PARAM(uint64_t, n, 10, "how many");
TRM_PARAM(const char *, field, "2", "the field with the number, by number or name");

static bool warned;

static int setup(trm_task *task)
{
    warned = false;
    return expect_one_field(task, 0, "field");
}

static int map(trm_task *task, const trm_record *line)
{
    static buffer item;
    const trm_parsed *row = trm_fields(task, line);
    exact number;
    if (!read_exact(task, row->field, &number)) {
        expect_null(task, row->field);
        if (!warned)
            trm_warning(task, "rows with a missing value were left out, such as \"%.80s\"", row->line);
        warned = true;
        return 0;
    }
    item.len = 0;
    append(&item, &number, sizeof number);
    append(&item, row->line, row->len);
    trm_emit(task, "", 0, item.data, item.len);
    return 0;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit(task, key, key_len, item->data, item->len);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    (void)key, (void)key_len;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit_record(task, item->data + sizeof(exact), item->len - sizeof(exact));
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[0].fields = field;
    return set_separator(job);
}

TRM_JOB(
    top, .help = "finds the lines with the largest numbers", .key = "", .setup = setup, .reduce = reduce,
    .out = {{.format = TRM_RECORDS, .header = same_header}},
    .in = {{.map = map, .value = ">f>is", .combine = combine, .reading = TRM_READ_TABLE | TRM_READ_NOTES}},
    .configure = configure);
