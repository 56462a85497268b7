/* distinct: counts the distinct lines, or values of some fields, and all lines. The two totals appear in
 * _SUCCESS and on the terminal. With -p lines it also writes the distinct values.
 *
 * A pair is a key without a value. The map drops repeats that it still remembers, the combiner all others. */
#include "long_keys.h"

#include <trireme_private.h>

#define RECENT_BITS 15u
#define RECENT_BYTES (1u << 20)
#define RECENT_KEY_BYTES_MAX 256u
#define TRIAL_KEYS 65536u /* remembering pauses after this many keys if few were repeats … */
#define PAUSED_TRIALS 15u /* … for this many times as long */

enum { DISTINCT, ALL };

static const char whole_line[] = "0"; /* as the default, it is never a column's name */

TRM_PARAM(const char *, field, whole_line, "the fields to compare, by number or name; 0: the whole line");
TRM_PARAM(bool, lines, false, "write each distinct line or field once");

/* Keys that this task has emitted. A key replaces another with the same slot. */
static struct {
    uint32_t slot[1u << RECENT_BITS]; /* offset in `bytes` * 512 + length + 1; 0: free */
    char bytes[RECENT_BYTES];
    uint32_t used, keys, repeats, paused;
} recent;

static uint64_t records;
static bool splits, is_csv;
static const trm_field *named; /* the column that is called 0, if `field` means it */
static buffer names;           /* the header, if the output is several chosen columns of CSV */

static void forget(void)
{
    memset(recent.slot, 0, sizeof recent.slot);
    recent.used = 0;
}

static uint32_t slot_of(const char *key, size_t len)
{
    uint64_t hash = len, word = 0;
    for (; len >= sizeof word; key += sizeof word, len -= sizeof word) {
        memcpy(&word, key, sizeof word);
        hash = (hash ^ hash >> 29 ^ word) * 0x9e3779b97f4a7c15u;
    }
    for (word = 0; len; len--)
        word = word << 8 | (unsigned char)*key++;
    return (uint32_t)((hash ^ hash >> 29 ^ word) * 0x9e3779b97f4a7c15u >> (64 - RECENT_BITS));
}

static bool is_recent(const char *key, size_t len)
{
    if (++recent.keys == TRIAL_KEYS) {
        recent.paused = recent.paused                     ? recent.paused - 1
                        : recent.repeats < TRIAL_KEYS / 8 ? PAUSED_TRIALS
                                                          : 0;
        recent.keys = recent.repeats = 0;
    }
    if (recent.paused || len > RECENT_KEY_BYTES_MAX)
        return false;
    uint32_t *slot = &recent.slot[slot_of(key, len)];
    if (*slot % 512 == len + 1 && memcmp(recent.bytes + *slot / 512, key, len) == 0) {
        recent.repeats++;
        return true;
    }
    if (recent.used + len > RECENT_BYTES)
        forget();
    memcpy(recent.bytes + recent.used, key, len);
    *slot = recent.used * 512 + (uint32_t)len + 1;
    recent.used += (uint32_t)len;
    return false;
}

static int setup(trm_task *task)
{
    const trm_parsed *columns = trm_columns(task, 0);
    splits = columns->count || columns->is_table;
    named = NULL;
    if (!columns->count && field != whole_line && trm_private_has_rule(task, "column-numbers=names"))
        named = find_named(columns, (trm_field){.data = field, .len = strlen(field)});
    if (named)
        trm_warning(task,
                    "-p field=0 means the column of that name: leave it out to compare whole rows [note]");
    for (size_t i = 0; i < columns->count; i++)
        trm_private_use_as_key(task, columns->field[i].column);
    for (uint32_t i = 0; !columns->count && i < columns->width; i++)
        trm_private_use_as_key(task, i);
    names.len = 0;
    if ((is_csv || trm_schema(task, 0)) && columns->line && columns->count > 1) {
        trm_field row = trm_join(task, columns->field, columns->count);
        append(&names, row.data, row.len);
    }
    records = recent.keys = recent.repeats = recent.paused = 0;
    forget();
    return 0;
}

/* The key is a row with as few quotes as possible, so that "Oslo" equals Oslo. */
static int map(trm_task *task, const trm_record *line)
{
    trm_field key = {.data = line->data, .len = line->len};
    if (named) {
        key = trm_join(task, &trm_fields(task, line)->all[named->column], 1);
    } else if (splits) {
        const trm_parsed *row = trm_fields(task, line);
        bool whole = !row->quoted && !row->all[row->width - 1].missing;
        key = row->count ? trm_join(task, row->field, row->count)
              : whole    ? (trm_field){.data = row->line, .len = row->len}
                         : trm_join(task, row->all, row->width);
    }
    records++;
    if (!is_recent(key.data, key.len))
        emit_keyed(task, key.data, key.len, "", 0);
    return 0;
}

static int cleanup(trm_task *task)
{
    trm_add(task, ALL, (double)records);
    return 0;
}

/* Some columns of a row may equal the header, or all be empty. The next job would leave such a line out,
 * unless its first field is in quotes. */
static void write_columns(trm_task *task, const char *row, size_t len)
{
    static buffer quoted;
    const trm_parsed *columns = trm_columns(task, 0);
    bool is_header = len == names.len && memcmp(row, names.data, len) == 0 && *row != '"';
    if (!is_header && len >= columns->count) {
        trm_emit_record(task, row, len);
        return;
    }
    size_t first = is_header ? columns->field->len : 0;
    quoted.len = 0;
    append(&quoted, "\"", 1);
    append(&quoted, row, first);
    append(&quoted, "\"", 1);
    append(&quoted, row + first, len - first);
    trm_emit_record(task, quoted.data, quoted.len);
}

static void count(trm_task *task, const char *key, size_t key_len, const char *value, size_t len)
{
    (void)value, (void)len;
    trm_add(task, DISTINCT, 1);
    if (lines && names.len)
        write_columns(task, key, key_len);
    else if (lines)
        trm_emit_record(task, key, key_len);
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    if (len == HEAD_BYTES)
        each_long_pair(task, key, values, true, count);
    else
        count(task, key, len, "", 0);
    return 0;
}

static const char *header(trm_task *task)
{
    const trm_parsed *columns = trm_columns(task, 0);
    if (!lines || !columns->line)
        return NULL;
    if (named)
        return trm_join(task, named, 1).data;
    return columns->count ? trm_join(task, columns->field, columns->count).data : columns->line;
}

static const char *configure(trm_job *job)
{
    if (field[strspn(field, "0")]) {
        job->in[0].fields = field;
        job->in[0].reading = TRM_READ_CHOSEN;
    } else {
        job->in[0].reading = TRM_READ_TEXT; /* a blank line is a line */
    }
    const char *wrong = set_separator(job);
    is_csv = job->in[0].input == TRM_CSV;
    return wrong;
}

TRM_JOB(distinct, .help = "counts distinct lines", .in = {{.map = map, .combine = keep_first, .fields = ""}},
        .setup = setup, .cleanup = cleanup, .reduce = reduce, .configure = configure,
        .out = {{.format = TRM_RECORDS, .header = header}},
        .totals = {[DISTINCT] = "distinct", [ALL] = "lines"});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS);
