/* sort: sorts lines like sort(1). The concatenation of the parts is sorted.
 *
 * The framework orders keys as memcmp does, so the sort fields are encoded to make byte order the
 * requested order:
 *
 *     text      its bytes, 0 as 0 1 · 0 0                      so that a prefix comes first
 *     number    128 · u16 count of digits before the point · all digits · 0
 *     negative  the same, each byte subtracted from 255        likewise for a reversed field
 */
#include "fields.h"

#include <ctype.h>
#include <stdlib.h>

#define FIELDS_MAX 16

enum { WITHOUT_FIELD };

TRM_PARAM(const char *, key, "",
          "fields to sort by, such as 2n,1r: n is numeric, r reverse; n alone: the line");
TRM_PARAM(bool, unique, false, "keep only the first line for each key");

static struct field {
    uint64_t number; /* from 1; 0: the whole line */
    bool numeric, reverse;
} fields[FIELDS_MAX];
static unsigned fields_count;

static unsigned char made[TRM_KEY_BYTES_MAX + 1], flip; /* flip: 255 reverses the order */
static size_t made_len;

static void put(int byte)
{
    made[made_len] = (unsigned char)byte ^ flip;
    made_len += made_len < TRM_KEY_BYTES_MAX;
}

static void put_text(const char *at, const char *end)
{
    for (; at < end; at++) {
        put(*at);
        if (!*at)
            put(1);
    }
    put(0);
    put(0);
}

/* Encodes the number, of any length, at the start of the text. A missing number counts as 0. */
static void put_number(const char *at, const char *end)
{
    while (at < end && isblank((unsigned char)*at))
        at++;
    bool negative = at < end && *at == '-';
    for (at += negative; at < end && *at == '0';)
        at++;
    const char *point = at;
    while (point < end && isdigit((unsigned char)*point))
        point++;
    const char *last = point; /* excludes the fraction's trailing zeros */
    for (const char *i = point + 1; i < end && *point == '.' && isdigit((unsigned char)*i); i++)
        last = *i != '0' ? i + 1 : last;
    negative = negative && last > at;
    flip ^= negative ? 255 : 0;
    put(128);
    put((int)((point - at) >> 8));
    put((int)(point - at));
    for (; at < last; at++)
        if (at != point)
            put(*at);
    put(0);
    flip ^= negative ? 255 : 0;
}

static int map(trm_task *task, const trm_record *line)
{
    if (!fields_count) {
        trm_emit(task, line->data, line->len, "\n", 1);
        return 0;
    }
    made_len = 0;
    for (const struct field *field = fields; field < fields + fields_count; field++) {
        size_t len = line->len;
        const char *at = field->number ? find_field(line, field->number, &len) : line->data;
        if (!at) {
            trm_add(task, WITHOUT_FIELD, 1);
            at = "", len = 0;
        } else if (field->number) {
            at = read_field(at, &len);
        }
        flip = field->reverse ? 255 : 0;
        (field->numeric ? put_number : put_text)(at, at + len);
    }
    if (made_len == TRM_KEY_BYTES_MAX)
        return trm_fail(task, "the fields to sort by are too long: \"%.80s\"", line->data);
    line->data[line->len] = '\n'; /* replaces the terminating zero */
    trm_emit(task, made, made_len, line->data, line->len + 1);
    return 0;
}

static int first(trm_task *task, const void *its, size_t len, trm_records *lines)
{
    const trm_record *line = trm_next(lines);
    trm_emit(task, its, len, line->data, line->len);
    return 0;
}

/* Without fields the line is the key, and its value is the newline. */
static int reduce(trm_task *task, const void *line, size_t len, trm_records *lines)
{
    for (const trm_record *next = trm_next(lines); next; next = unique ? NULL : trm_next(lines))
        trm_emit(task, line, fields_count ? 0 : len, next->data, next->len);
    return 0;
}

static const char *configure(trm_job *job)
{
    fields_count = 0;
    for (char *at = (char *)key; *at; at += *at == ',') {
        struct field field = {.number = isdigit((unsigned char)*at) ? strtoull(at, &at, 10) : 0};
        for (; *at == 'n' || *at == 'r'; at++)
            *(*at == 'n' ? &field.numeric : &field.reverse) = true;
        if ((*at && *at != ',') || fields_count == FIELDS_MAX)
            return "the key must be up to 16 fields, such as 2n,1r: a number, n for numeric, r for reverse";
        fields[fields_count++] = field;
    }
    if (unique)
        job->in[0].combine = first;
    return check_separator(job);
}

TRM_JOB(sort, .help = "sorts lines, whole or by fields", .in = {{.map = map}}, .reduce = reduce,
        .sorted = true, .out = {{.format = TRM_RAW, .header = same_header}}, .configure = configure,
        .totals = {[WITHOUT_FIELD] = "without_field"});
