/* join: joins the lines of two inputs on a common field, like join(1). Neither input needs to be sorted.
 *
 *     trireme run join left=orders.tsv right=customers.tsv -p left-field=3 -o out
 *
 * The key is the join field, or several as a row, and the value is the other fields, each after a separator.
 * A key's values arrive source by source. The reduce keeps those of the first source, in a file if there are
 * many, and streams those of the second.
 *
 * `spread` and `balance` divide frequent keys (join_shares.h), and `unsorted` needs no shuffle
 * (join_lookup.h). */
#define _GNU_SOURCE
#include "join_keys.h"
#include "join_lookup.h"
#include "join_scratch.h"
#include "join_shares.h"

#include <errno.h>
#include <trireme_private.h>

#define ROWS_AT_ONCE 32u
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
TRM_PARAM(bool, balance, false, "find the frequent keys of left in a sample, and spread them");
TRM_PARAM(bool, unsorted, false,
          "keep the order of left and look its keys up in right; faster if right is small");
TRM_PARAM(bool, match_nulls, false, "null or empty keys match each other; default: nothing, as in SQL");

static join_layout layout;
static uint64_t counts[TOTALS]; /* of keys, in this task */
static bool has_shares;

static bool has_right_columns(void)
{
    return !unpaired || right_outer;
}

/* Names would not tell the sides apart. */
static void declare_columns(trm_task *task)
{
    unsigned keyed = trm_columns(task, LEFT)->line ? LEFT : RIGHT;
    if (right_outer && trm_columns(task, RIGHT)->line && !trm_schema(task, RIGHT))
        keyed = RIGHT; /* its unmatched 02 must not become left's 2 */
    for (size_t i = 0; i < layout.keys[keyed].count && trm_columns(task, keyed)->line; i++)
        trm_private_add_column(task, NULL, keyed, layout.keys[keyed].at[i]);
    for (unsigned side = LEFT + 1; side-- > RIGHT;)
        for (uint32_t i = 0; i < trm_columns(task, side)->width; i++)
            if (!is_key_column(&layout.keys[side], i) && (side == LEFT || has_right_columns()))
                trm_private_add_column(task, NULL, side, i);
}

/* Without a header, keys are text, as in join(1). The first rows of one side may be without a value. */
static bool are_numbers(trm_task *task, const uint32_t columns[2])
{
    bool has_number = false;
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        if (!trm_columns(task, side)->line || !trm_private_holds_numbers(task, side, columns[side]))
            return false;
        has_number |= trm_column_content(task, side, columns[side]) == TRM_CONTENT_NUMBERS;
    }
    return has_number;
}

static int setup(trm_task *task)
{
    const char *const given[] = {[LEFT] = left_field == not_given ? NULL : left_field,
                                 [RIGHT] = right_field == not_given ? NULL : right_field};
    if (choose_keys(task, layout.keys, given))
        return -1;
    if (*spread && layout.keys[LEFT].count > 1)
        return trm_fail(task, "-p spread needs a key of one field: use -p balance");
    layout.by_value = 0;
    for (size_t i = 0; i < layout.keys[LEFT].count; i++) {
        const uint32_t columns[] = {[LEFT] = layout.keys[LEFT].at[i], [RIGHT] = layout.keys[RIGHT].at[i]};
        bool is_alike = trm_private_pair_keys(task, columns);
        if (!is_alike && are_numbers(task, columns))
            layout.by_value |= 1ull << i;
    }
    layout.matches_nulls = match_nulls;
    memset(counts, 0, sizeof counts);
    layout.between = trm_columns(task, LEFT)->separator;
    for (unsigned side = RIGHT; side <= LEFT; side++) {
        size_t width = trm_columns(task, side)->width, others = 0;
        for (size_t i = 0; i < width && has_right_columns(); i++)
            others += !is_key_column(&layout.keys[side], i);
        layout.missing[side].len = 0;
        memset(extend(&layout.missing[side], others), layout.between, others);
        layout.lacks_header[side] = !trm_columns(task, side)->line && trm_columns(task, !side)->line;
    }
    if (trm_private_has_types(task))
        declare_columns(task);
    if (has_shares && !task->reducing)
        join_shares_begin(task, &layout, balance || unsorted);
    return 0;
}

static inline void emit(trm_task *task, const join_pair *pair)
{
    if (has_shares)
        join_shares_emit(task, pair);
    else
        trm_emit(task, pair->key.data, pair->key.len, pair->others.data, pair->others.len);
}

/* A load that spans several recent stores stalls the processor, so some rows are copied before any is
 * emitted. */
static void map_plain(trm_task *task, const join_plain *plain, size_t first, size_t end)
{
    static buffer made;
    size_t bytes = 0;
    for (size_t i = first; i < end; i++)
        bytes += plain->lines[i].len;
    char *at = join_room(&made, bytes);
    for (size_t i = first; i < end; i++) {
        join_copy_others(plain, at, i);
        at += plain->lines[i].len;
    }
    at = made.data;
    for (size_t i = first; i < end; i++) {
        emit(task, &(join_pair){plain->keys[i], {at, plain->lines[i].len - plain->keys[i].len}});
        at += plain->lines[i].len;
    }
}

static int map(trm_task *task, const trm_batch *batch)
{
    join_expect_header(&layout, task, task->source, batch->path);
    join_plain plain;
    if (join_take_plain(&layout, task, &plain, batch)) {
        size_t first = 0;
        for (; first + ROWS_AT_ONCE < batch->rows; first += ROWS_AT_ONCE)
            map_plain(task, &plain, first, first + ROWS_AT_ONCE);
        map_plain(task, &plain, first, batch->rows);
        return 0;
    }
    for (size_t i = 0; i < batch->rows; i++) {
        join_pair pair;
        if (join_divide(&layout, task, &pair, task->source, trm_batch_row(task, i)))
            return -1;
        emit(task, &pair);
    }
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
                        "that of right with -p suffix=_right [note]",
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
        join_list_keys(&layout.keys[LEFT], &names, left);
    else
        join_list_keys(&layout.keys[RIGHT], &names, right);
    join_list_others(&layout.keys[LEFT], &names, left);
    size_t begin = names.len;
    if (has_right_columns())
        join_list_others(&layout.keys[RIGHT], &names, right);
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
        if (!join_spill(&kept.file, &kept.rest))
            return false;
        kept.in_file = kept.count;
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
        key, join_scratch_directory(), strerror(errno));
    return 1;
}

/* Joins the kept values with `left`, which may be NULL, and those that follow it. */
static inline int write_key(trm_task *task, trm_string key, const trm_record *left, trm_records *values,
                            bool is_copy)
{
    static buffer row;
    const trm_record none = {.data = layout.missing[LEFT].data, .len = layout.missing[LEFT].len};
    row.len = 0;
    if (left && kept.count)
        counts[MATCHED] += !is_copy;
    else
        counts[left ? ONLY_LEFT : ONLY_RIGHT] += !is_copy;
    if (unpaired && left && kept.count)
        return 0;
    if (!left && right_outer && !is_copy)
        left = &none;
    if (!kept.count && (left_outer || unpaired))
        keep(layout.missing[RIGHT].data, layout.missing[RIGHT].len);
    if (!left || !kept.count)
        return 0;
    join_append_key(&layout, task, &row, key);
    for (size_t key_end = row.len; left; left = left == &none ? NULL : trm_next_from(values, LEFT)) {
        row.len = key_end;
        append(&row, left->data, left->len);
        if (!write_rows(task, &row))
            return refuse_file(task, key.data);
    }
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    bool is_copy = false;
    if (has_shares && !len)
        return join_shares_compare(task, values);
    if (has_shares) {
        len -= JOIN_SHARE_BYTES;
        is_copy = memcmp((const char *)key + len, "\0\0", JOIN_SHARE_BYTES) != 0;
    }
    forget();
    for (const trm_record *right; (right = trm_next_from(values, RIGHT));)
        if (!keep(right->data, right->len))
            return refuse_file(task, key);
    const trm_record *left = trm_next_from(values, LEFT);
    const trm_string text = {key, len};
    if (!match_nulls && left && kept.count && join_is_null(&layout, text)) {
        if (write_key(task, text, NULL, values, is_copy))
            return 1;
        forget();
    }
    return write_key(task, text, left, values, is_copy);
}

/* Names that are given for one side hold for both. */
static const char *fields_for(const char *own, const char *other)
{
    return own == not_given && other[strspn(other, "0123456789,-:")] ? other : own;
}

static const char *configure(trm_job *job)
{
    const char *wrong = join_shares_configure(spread, shares, !unpaired);
    if (wrong)
        return wrong;
    bool looks_up = unsorted && !right_outer; /* no map knows which lines of right the others match */
    has_shares = !looks_up && (*spread || balance || unsorted);
    if (looks_up)
        join_lookup_configure(job, &layout, !unpaired, left_outer || unpaired);
    job->in[LEFT].fields = fields_for(left_field, right_field);
    job->in[RIGHT].fields = fields_for(right_field, left_field);
    return set_separator(job);
}

TRM_JOB(join, .help = "joins lines of two inputs by a field", .setup = setup, .reduce = reduce,
        .cleanup = cleanup, .out = {{.format = TRM_RECORDS, .header = header}},
        .in = {[RIGHT] = {.from = "right", .map_batch = map, .reading = TRM_READ_WHOLE_ROWS},
               [LEFT] = {.from = "left", .map_batch = map, .reading = TRM_READ_WHOLE_ROWS}},
        .configure = configure,
        .totals = {
            [MATCHED] = "keys_matched", [ONLY_LEFT] = "keys_only_left", [ONLY_RIGHT] = "keys_only_right"});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS | TRM_TRAIT_OWN_TIMES);
