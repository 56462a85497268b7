/* join: joins the lines of two inputs on a common field, like join(1). Neither input needs to be sorted.
 *
 *     trireme run join left=orders.tsv right=customers.tsv -p left-field=3 -o out
 *
 * The key is the join field, or several as a row, and the value is the other fields, each after a separator.
 * A key's values arrive source by source. The reduce keeps those of the first source, in a file if there are
 * many, and streams those of the second.
 *
 * With `spread`, every key ends with a zero byte and the number of a share, which is 0 for ordinary keys. The
 * left lines of a frequent key are dealt out to all shares, and each share gets a copy of its right lines. */
#define _GNU_SOURCE
#include "join_keys.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define SPREAD_KEYS_MAX 64
#define SHARES_MAX 65536u
#define SUFFIX_BYTES 3u
#define KEPT_BYTES_MAX (2u << 20) /* in memory */

enum { MATCHED, ONLY_LEFT, ONLY_RIGHT, TOTALS };

static const char not_given[] = "1";

TRM_PARAM(const char *, left_field, not_given, "the join fields of left, by number or name");
TRM_PARAM(const char *, right_field, not_given, "the join fields of right, by number or name");
TRM_PARAM(const char *, suffix, "", "added to the name of a column of right if left has that name too");
TRM_PARAM(bool, left_outer, false, "also write unmatched lines of left");
TRM_PARAM(bool, right_outer, false, "also write unmatched lines of right");
TRM_PARAM(bool, unpaired, false, "write only unmatched lines of left");
TRM_PARAM(const char *, spread, "", "very frequent keys of left, separated by commas, that many tasks share");
TRM_PARAM(uint64_t, shares, 256, "into how many shares each key of spread is divided");

static struct frequent {
    trm_field key;
    uint64_t lines; /* of left, in this task */
} frequent[SPREAD_KEYS_MAX];
static unsigned frequent_count;

static key_columns keys[2];
static uint64_t counts[TOTALS]; /* of keys, in this task */
static char between;
static bool lacks_header; /* this task's source, although the other has one */
static buffer missing[2]; /* the value of an unmatched side: empty columns with --header */

static bool has_right_columns(void)
{
    return !unpaired || right_outer;
}

static int setup(trm_task *task)
{
    const char *const given[] = {[LEFT] = left_field == not_given ? NULL : left_field,
                                 [RIGHT] = right_field == not_given ? NULL : right_field};
    if (choose_keys(task, keys, given))
        return -1;
    if (frequent_count && keys[LEFT].count > 1)
        return trm_fail(task, "-p spread needs a key of one field: leave it out");
    lacks_header = !trm_columns(task, task->source)->line && trm_columns(task, !task->source)->line;
    memset(counts, 0, sizeof counts);
    between = trm_columns(task, LEFT)->separator;
    for (unsigned i = 0; i < frequent_count; i++)
        frequent[i].lines = 0;
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        size_t width = trm_columns(task, side)->width, others = 0;
        for (size_t i = 0; i < width && has_right_columns(); i++)
            others += !is_key_column(&keys[side], i);
        missing[side].len = 0;
        memset(extend(&missing[side], others), between, others);
    }
    return 0;
}

/* These append the join fields, or the others, to a list of fields. */
static void list_keys(buffer *list, const trm_parsed *row, unsigned side)
{
    for (size_t i = 0; i < keys[side].count; i++)
        append(list, &row->all[keys[side].at[i]], sizeof(trm_field));
}

static void list_others(buffer *list, const trm_parsed *row, unsigned side)
{
    for (size_t i = 0; i < row->width; i++)
        if (!is_key_column(&keys[side], i))
            append(list, &row->all[i], sizeof(trm_field));
}

static trm_field join_list(trm_task *task, const buffer *list)
{
    return trm_join(task, (const trm_field *)(const void *)list->data, list->len / sizeof(trm_field));
}

static trm_field join_others(trm_task *task, const trm_parsed *row)
{
    static buffer list;
    const trm_field nothing = {.data = ""};
    list.len = 0;
    append(&list, &nothing, sizeof nothing);
    list_others(&list, row, task->source);
    return list.len > sizeof nothing ? join_list(task, &list) : nothing;
}

/* The same for a key of one field, but mostly without copying. */
static trm_field others_of(trm_task *task, const trm_parsed *row, const trm_field *key)
{
    static buffer made;
    bool as_written = !row->quoted && row->separator == between && between != ' ' &&
                      row->all[0].data == row->line && !row->all[row->width - 1].missing;
    made.len = 0;
    if (!as_written)
        return join_others(task, row);
    size_t before = (size_t)(key->data - row->line);
    trm_field behind = {.data = key->data + key->len, .len = row->len - before - key->len};
    if (!key->column)
        return behind;
    append(&made, &between, 1);
    append(&made, row->line, before - 1);
    append(&made, behind.data, behind.len);
    return (trm_field){.data = made.data, .len = made.len};
}

static void emit_to_share(trm_task *task, const trm_field *key, uint64_t share, const trm_field *others)
{
    static buffer made;
    made.len = 0;
    append(&made, key->data, key->len);
    append(&made, (unsigned char[SUFFIX_BYTES]){0, (unsigned char)(share >> 8), (unsigned char)share},
           SUFFIX_BYTES);
    trm_emit(task, made.data, made.len, others->data, others->len);
}

/* A task's first line of a key goes to share 0, so that share knows whether left has the key at all. */
static void emit_spread(trm_task *task, const trm_field *key, const trm_field *others)
{
    struct frequent *at = frequent, *end = frequent + frequent_count;
    while (at < end && (at->key.len != key->len || memcmp(at->key.data, key->data, key->len) != 0))
        at++;
    if (at == end) {
        emit_to_share(task, key, 0, others);
    } else if (task->source == LEFT) {
        emit_to_share(task, key, at->lines ? (task->index + at->lines) % shares : 0, others);
        at->lines++;
    } else {
        for (uint64_t share = 0; share < shares; share++)
            emit_to_share(task, key, share, others);
    }
}

static int map_by_several(trm_task *task, const trm_parsed *row)
{
    static buffer made;
    const key_columns *own = &keys[task->source];
    for (size_t i = 0; i < own->count; i++)
        if (own->at[i] >= row->width)
            return trm_fail(task, "no field %u in \"%.80s\"", own->at[i] + 1, row->line);
    made.len = 0;
    list_keys(&made, row, task->source);
    trm_field key = join_list(task, &made);
    made.len = 0;
    append(&made, key.data, key.len);
    trm_field others = join_others(task, row);
    trm_emit(task, made.data, made.len, others.data, others.len);
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (lacks_header)
        trm_refuse_input(task,
                         "input '%s' needs names for its columns, like the other input: use --header, and "
                         "for CSV --records csv",
                         line->path);
    if (keys[LEFT].count > 1)
        return map_by_several(task, row);
    const trm_field *key = &row->all[keys[task->source].at[0]];
    trm_field others = others_of(task, row, key);
    if (frequent_count)
        emit_spread(task, key, &others);
    else
        trm_emit(task, key->data, key->len, others.data, others.len);
    return 0;
}

/* Adds the suffix to those of right's `names` that left has too. */
static void tell_apart(trm_task *task, trm_field *names, size_t count)
{
    static buffer text;
    text.len = 0;
    char *at = extend(&text, trm_columns(task, RIGHT)->len + count * strlen(suffix));
    for (trm_field *name = names; name < names + count; name++) {
        const trm_field *same = find_named(trm_columns(task, LEFT), *name);
        if (!same || !is_same_text(same, name))
            continue;
        if (!*suffix)
            trm_warning(task,
                        "the output has two columns '%.*s': to choose them by name in another job, rename "
                        "that of right with -p suffix=_right",
                        (int)name->len, name->data);
        char *end = mempcpy(mempcpy(at, name->data, name->len), suffix, strlen(suffix));
        *name = (trm_field){.data = at, .len = (size_t)(end - at)};
        at = end;
    }
}

static const char *header(trm_task *task)
{
    static buffer names;
    const trm_parsed *left = trm_columns(task, LEFT), *right = trm_columns(task, RIGHT);
    if (!left->line && !right->line)
        return NULL;
    names.len = 0;
    if (left->line)
        list_keys(&names, left, LEFT);
    else
        list_keys(&names, right, RIGHT);
    list_others(&names, left, LEFT);
    size_t begin = names.len;
    if (has_right_columns())
        list_others(&names, right, RIGHT);
    tell_apart(task, (trm_field *)(void *)(names.data + begin), (names.len - begin) / sizeof(trm_field));
    return join_list(task, &names).data;
}

/* The values of right, each after its length: the earlier ones in `file`, if there is one, then the rest. */
static struct {
    FILE *file;
    uint64_t in_file; /* values */
    uint64_t count;   /* all values */
    buffer rest;
} kept;

static const char *temporary_directory(void)
{
    const char *dir = getenv("TRIREME_SCRATCH");
    dir = dir ? dir : getenv("TMPDIR");
    return dir && *dir ? dir : "/tmp";
}

/* The file has no name, so it ends with the process at the latest. */
static FILE *create_file(void)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/join-XXXXXX", temporary_directory());
    int fd = mkstemp(path);
    if (fd < 0)
        return NULL;
    unlink(path);
    FILE *file = fdopen(fd, "w+");
    if (!file)
        close(fd);
    return file;
}

static void forget(void)
{
    if (kept.file)
        fclose(kept.file);
    kept.file = NULL;
    kept.in_file = kept.count = kept.rest.len = 0;
}

static int cleanup(trm_task *task)
{
    forget();
    for (unsigned i = 0; i < TOTALS; i++)
        trm_add(task, i, (double)counts[i]);
    return 0;
}

/* Returns false, with errno, if the file cannot be written. */
static bool keep(const char *value, size_t len)
{
    if (kept.rest.len > KEPT_BYTES_MAX) {
        kept.file = kept.file ? kept.file : create_file();
        if (!kept.file || fwrite(kept.rest.data, kept.rest.len, 1, kept.file) != 1 || fflush(kept.file) != 0)
            return false;
        kept.in_file = kept.count;
        kept.rest.len = 0;
    }
    append(&kept.rest, &len, sizeof len);
    append(&kept.rest, value, len);
    kept.count++;
    return true;
}

/* Writes the row so far with each value of right. Returns false, with errno, if the file cannot be read. */
static bool write_rows(trm_task *task, buffer *row)
{
    size_t begin = row->len, len;
    if (kept.file && fseek(kept.file, 0, SEEK_SET) != 0)
        return false;
    for (uint64_t i = 0; kept.file && i < kept.in_file; i++) {
        row->len = begin;
        if (fread(&len, sizeof len, 1, kept.file) != 1 || fread(extend(row, len), 1, len, kept.file) != len)
            return false;
        trm_emit_record(task, row->data, row->len);
    }
    for (size_t at = 0; at < kept.rest.len; at += sizeof len + len) {
        memcpy(&len, kept.rest.data + at, sizeof len);
        row->len = begin;
        append(row, kept.rest.data + at + sizeof len, len);
        trm_emit_record(task, row->data, row->len);
    }
    return true;
}

/* Another attempt may have more luck, on another host. */
static int refuse_file(trm_task *task, const char *key)
{
    trm_fail(
        task,
        "the lines of right with \"%.80s\" cannot be kept in %s: %s; give --scratch a directory with room",
        key, temporary_directory(), strerror(errno));
    return 1;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    static buffer row;
    const trm_record none = {.data = missing[LEFT].data, .len = missing[LEFT].len};
    len -= frequent_count ? SUFFIX_BYTES : 0;
    bool is_copy = frequent_count && memcmp((const char *)key + len, "\0\0", SUFFIX_BYTES) != 0;
    forget();
    row.len = 0;
    for (const trm_record *right; (right = trm_next_from(values, RIGHT));)
        if (!keep(right->data, right->len))
            return refuse_file(task, key);
    const trm_record *left = trm_next_from(values, LEFT);
    if (left && kept.count)
        counts[MATCHED] += !is_copy;
    else
        counts[left ? ONLY_LEFT : ONLY_RIGHT] += !is_copy;
    if (unpaired && left && kept.count)
        return 0;
    if (!left && right_outer && !is_copy)
        left = &none;
    if (!kept.count && (left_outer || unpaired))
        keep(missing[RIGHT].data, missing[RIGHT].len);
    if (!left || !kept.count)
        return 0;
    trm_field field = {.data = key, .len = len};
    if (keys[LEFT].count == 1) {
        field = trm_join(task, (trm_field[]){field, {.data = ""}}, 2);
        field.len--; /* without the separator */
    }
    append(&row, field.data, field.len);
    for (; left; left = trm_next_from(values, LEFT)) {
        row.len = field.len;
        append(&row, left->data, left->len);
        if (!write_rows(task, &row))
            return refuse_file(task, key);
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    frequent_count = 0;
    for (const char *at = *spread ? spread : NULL; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
        if (frequent_count == SPREAD_KEYS_MAX)
            return "spread takes up to 64 keys";
        frequent[frequent_count++].key = (trm_field){.data = at, .len = strcspn(at, ",")};
    }
    if (shares < 1 || shares > SHARES_MAX)
        return "shares must be from 1 to 65536";
    job->in[LEFT].fields = left_field;
    job->in[RIGHT].fields = right_field;
    return set_separator(job);
}

TRM_JOB(join, .help = "joins lines of two inputs by a field", .setup = setup, .reduce = reduce,
        .cleanup = cleanup, .out = {{.format = TRM_RECORDS, .header = header}},
        .in = {[RIGHT] = {.from = "right", .map = map}, [LEFT] = {.from = "left", .map = map}},
        .configure = configure,
        .totals = {
            [MATCHED] = "keys_matched", [ONLY_LEFT] = "keys_only_left", [ONLY_RIGHT] = "keys_only_right"});
