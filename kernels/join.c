/* join: joins the lines of two inputs on a common field, like join(1). Neither input needs to be sorted.
 *
 *     trireme run join left=orders.tsv right=customers.tsv -p left-field=3 -o out
 *
 * The key is the join field, and the value is the other fields, each after a separator. A key's values arrive
 * source by source. The reduce holds those of the first source in memory and streams those of the second, so
 * the left side of a key may be of any size. */
#include "fields.h"

enum { RIGHT, LEFT }; /* the output has the separator of the last source */

TRM_PARAM(const char *, left_field, "1", "the join field of left, by number or name");
TRM_PARAM(const char *, right_field, "1", "the join field of right, by number or name");
TRM_PARAM(bool, left_outer, false, "also write unmatched lines of left");
TRM_PARAM(bool, right_outer, false, "also write unmatched lines of right");
TRM_PARAM(bool, unpaired, false, "write only unmatched lines of left");

static char between;
static buffer missing[2]; /* the value of an unmatched side: empty columns with --header */

static bool has_right_columns(void)
{
    return !unpaired || right_outer;
}

static int setup(trm_task *task)
{
    between = trm_columns(task, LEFT)->separator;
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        size_t width = trm_columns(task, side)->width, others = width && has_right_columns() ? width - 1 : 0;
        missing[side].len = 0;
        memset(extend(&missing[side], others), between, others);
    }
    return expect_one_field(task, LEFT, "left-field") ? -1 : expect_one_field(task, RIGHT, "right-field");
}

/* Appends the fields other than the join field to a list of them. */
static void list_others(buffer *list, const trm_parsed *row)
{
    for (size_t i = 0; i < row->width; i++)
        if (i != row->field->column)
            append(list, &row->all[i], sizeof(trm_field));
}

static trm_field join_list(trm_task *task, const buffer *list)
{
    return trm_join(task, (const trm_field *)(const void *)list->data, list->len / sizeof(trm_field));
}

static trm_field others_of(trm_task *task, const trm_parsed *row)
{
    static buffer made;
    const trm_field *key = row->field, nothing = {.data = ""};
    bool as_written = !row->quoted && row->separator == between && between != ' ' &&
                      row->all[0].data == row->line && !row->all[row->width - 1].missing;
    made.len = 0;
    if (!as_written) {
        append(&made, &nothing, sizeof nothing);
        list_others(&made, row);
        return row->width > 1 ? join_list(task, &made) : nothing;
    }
    size_t before = (size_t)(key->data - row->line);
    trm_field behind = {.data = key->data + key->len, .len = row->len - before - key->len};
    if (!key->column)
        return behind;
    append(&made, &between, 1);
    append(&made, row->line, before - 1);
    append(&made, behind.data, behind.len);
    return (trm_field){.data = made.data, .len = made.len};
}

static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    trm_field others = others_of(task, row);
    trm_emit(task, row->field->data, row->field->len, others.data, others.len);
    return 0;
}

static const char *header(trm_task *task)
{
    static buffer names;
    const trm_parsed *left = trm_columns(task, LEFT), *right = trm_columns(task, RIGHT);
    if (!left->line && !right->line)
        return NULL;
    names.len = 0;
    append(&names, left->line ? left->field : right->field, sizeof(trm_field));
    list_others(&names, left);
    if (has_right_columns())
        list_others(&names, right);
    return join_list(task, &names).data;
}

static buffer kept; /* the values of right, each after its length */

static void keep(const char *value, size_t len)
{
    append(&kept, &len, sizeof len);
    append(&kept, value, len);
}

/* Writes the row so far with each value of right. */
static void write_rows(trm_task *task, buffer *row)
{
    size_t begin = row->len;
    for (size_t at = 0, len; at < kept.len; at += sizeof len + len) {
        memcpy(&len, kept.data + at, sizeof len);
        row->len = begin;
        append(row, kept.data + at + sizeof len, len);
        trm_emit_record(task, row->data, row->len);
    }
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    static buffer row;
    const trm_record none = {.data = missing[LEFT].data, .len = missing[LEFT].len};
    kept.len = row.len = 0;
    for (const trm_record *right; (right = trm_next_from(values, RIGHT));) {
        if (!reserve(&kept, sizeof right->len + right->len))
            return trm_fail(task, "no memory for all lines of right with \"%.80s\"", (const char *)key);
        keep(right->data, right->len);
    }
    const trm_record *left = trm_next_from(values, LEFT);
    if (unpaired && left && kept.len)
        return 0;
    if (!left && right_outer)
        left = &none;
    if (!kept.len && (left_outer || unpaired))
        keep(missing[RIGHT].data, missing[RIGHT].len);
    if (!left || !kept.len)
        return 0;
    trm_field field = trm_join(task, (trm_field[]){{.data = key, .len = len}, {.data = ""}}, 2);
    append(&row, field.data, field.len - 1); /* without the separator */
    for (; left; left = trm_next_from(values, LEFT)) {
        row.len = field.len - 1;
        append(&row, left->data, left->len);
        write_rows(task, &row);
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[LEFT].fields = left_field;
    job->in[RIGHT].fields = right_field;
    return set_separator(job);
}

TRM_JOB(join, .help = "joins lines of two inputs by a field", .setup = setup, .reduce = reduce,
        .out = {{.format = TRM_RECORDS, .header = header}},
        .in = {[RIGHT] = {.from = "right", .map = map}, [LEFT] = {.from = "left", .map = map}},
        .configure = configure);
