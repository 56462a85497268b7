/* join: joins the lines of two inputs on a common field, like join(1). Neither input needs to be sorted.
 *
 *     trireme run join left=orders.tsv right=customers.tsv -p left-field=3 -o out
 *
 * A key's values arrive source by source. The reduce holds those of the first source in memory and streams
 * those of the second, so the left side of a key may be of any size. */
#define _GNU_SOURCE
#include "fields.h"

#include <stdio.h>
#include <stdlib.h>

enum { RIGHT, LEFT };

TRM_PARAM(uint64_t, left_field, 1, "the join field of left");
TRM_PARAM(uint64_t, right_field, 1, "the join field of right");
TRM_PARAM(bool, left_outer, false, "also write unmatched lines of left");
TRM_PARAM(bool, right_outer, false, "also write unmatched lines of right");
TRM_PARAM(bool, unpaired, false, "write only unmatched lines of left");

/* The key is the unquoted join field. The value is the other fields, each preceded by a separator. */
static int map(trm_task *task, const trm_record *line)
{
    uint64_t number = line->source == LEFT ? left_field : right_field;
    size_t len;
    char *field = find_field(line, number, &len);
    if (!field)
        return trm_fail(task, "no field %d in \"%.80s\"", (int)number, line->data);
    if (strlen(line->data) < line->len)
        return trm_fail(task, "unexpected zero byte after \"%.80s\"", line->data);
    char *behind = field + len;
    const char *key = read_field(field, &len);
    if (quotes && behind[0] && line->data[line->len - 1] == '\r')
        line->data[line->len - 1] = '\0';
    if (number == 1)
        trm_emitf(task, key, len, "%s", behind);
    else
        trm_emitf(task, key, len, "%c%.*s%s", field[-1], (int)(field - line->data - 1), line->data, behind);
    return 0;
}

/* Returns the column names of a joined line. */
static const char *header(trm_task *task)
{
    static char *made;
    char *side[] = {[RIGHT] = NULL, [LEFT] = NULL}, *field[2];
    size_t len[2];
    free(made);
    made = NULL;
    for (unsigned i = RIGHT; i <= LEFT; i++) {
        const char *names = trm_header(task, i);
        side[i] = names ? strdup(names) : NULL;
        if (!side[i])
            break;
        side[i][strcspn(side[i], "\r")] = '\0';
        trm_record line = {.data = side[i], .len = strlen(side[i])};
        field[i] = find_field(&line, i == LEFT ? left_field : right_field, &len[i]);
    }
    if (side[LEFT] && field[LEFT] && field[RIGHT]) {
        const char *left = side[LEFT], *right = side[RIGHT];
        if (unpaired && !right_outer) { /* no line has columns of right */
            right = field[RIGHT];
            field[RIGHT][len[RIGHT]] = '\0';
        }
        int left_before = (int)(field[LEFT] - left), right_before = (int)(field[RIGHT] - right);
        if (asprintf(&made, "%.*s%.*s%.*s%s%.*s%.*s%s", (int)len[LEFT], field[LEFT], left_before > 0,
                     &between, left_before - (left_before > 0), left, field[LEFT] + len[LEFT],
                     right_before > 0, &between, right_before - (right_before > 0), right,
                     field[RIGHT] + len[RIGHT]) < 0)
            made = NULL;
    }
    free(side[LEFT]);
    free(side[RIGHT]);
    return made;
}

static char *missing[2]; /* filler for an unmatched side: empty columns with --header */

static int setup(trm_task *task)
{
    for (unsigned i = RIGHT; task->reducing && i <= LEFT; i++) {
        const char *names = unpaired && !right_outer ? NULL : trm_header(task, i);
        free(missing[i]);
        if (!(missing[i] = strdup(names ? names : "")))
            return -1;
        trm_record line = {.data = missing[i], .len = strlen(missing[i])};
        size_t others = 0, len;
        while (find_field(&line, others + 2, &len))
            others++;
        memset(missing[i], between, others);
        missing[i][others] = '\0';
    }
    return 0;
}

static char *kept; /* values of right, each zero-terminated; grows */
static size_t kept_room;

/* Appends `value` to `kept`. Returns the new length, or 0 if out of memory. */
static size_t keep(size_t kept_len, const char *value)
{
    size_t len = strlen(value) + 1;
    if (kept_len + len > kept_room) {
        char *more = realloc(kept, 2 * (kept_len + len));
        if (!more)
            return 0;
        kept = more;
        kept_room = 2 * (kept_len + len);
    }
    memcpy(kept + kept_len, value, len);
    return kept_len + len;
}

/* Turns the key back into a field, with CSV quotes if needed. */
static const char *write_field(const char *key, size_t *len)
{
    static char field[2 * TRM_KEY_BYTES_MAX + 2];
    const char special[] = {between, '"', '\n', '\r', '\0'};
    size_t field_len = 0;
    if (!quotes || !key[strcspn(key, special)])
        return key;
    field[field_len++] = '"';
    for (; *key; key++) {
        if (*key == '"')
            field[field_len++] = '"';
        field[field_len++] = *key;
    }
    field[field_len++] = '"';
    *len = field_len;
    return field;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    const trm_record none = {.data = missing[LEFT]};
    size_t kept_len = 0;
    for (const trm_record *right; (right = trm_next_from(values, RIGHT));)
        if (!(kept_len = keep(kept_len, right->data)))
            return trm_fail(task, "no memory for all lines of right with \"%.80s\"", (const char *)key);
    const trm_record *left = trm_next_from(values, LEFT);
    if (unpaired && left && kept_len)
        return 0;
    if (!left && right_outer)
        left = &none;
    if (!kept_len && (left_outer || unpaired))
        kept_len = keep(0, missing[RIGHT]);
    const char *field = write_field(key, &len);
    for (; left; left = trm_next_from(values, LEFT))
        for (const char *right = kept; right < kept + kept_len; right += strlen(right) + 1)
            trm_emitf(task, field, len, "%s%s\n", left->data, right);
    return 0;
}

TRM_JOB(join, .help = "joins lines of two inputs by a field", .setup = setup, .reduce = reduce,
        .out = {{.format = TRM_RAW, .header = header}},
        .in = {[RIGHT] = {.from = "right", .map = map}, [LEFT] = {.from = "left", .map = map}},
        .configure = check_separator);
