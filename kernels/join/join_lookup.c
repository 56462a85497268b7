#include "join_lookup.h"

#include "join_scratch.h"
#include "join_table.h"

#include <errno.h>
#include <trireme_private.h>

#define SPARE_MEMORY_FACTOR 4u /* a map-only job needs no memory for sorting */
#define HEARTBEAT_ROWS 16384u
#define WRITE_BYTES (8u << 20)

enum { MATCHED, ONLY_LEFT, ALL_RIGHT }; /* totals, of lines */

static struct {
    const join_layout *layout;
    bool writes_matched, writes_unmatched;
} wanted;

static join_table table;
static buffer output; /* the row that is being made */

/* Another attempt may have more luck, on another host. */
static int refuse_table(trm_task *task)
{
    trm_fail(task, "right fits neither in memory nor in %s: %s; leave out -p unsorted, or raise --memory",
             join_scratch_directory(), strerror(errno));
    return 1;
}

static int add_right(trm_task *task, const trm_record *line)
{
    join_pair pair;
    join_expect_header(wanted.layout, task, RIGHT, line->path);
    if (join_divide(wanted.layout, task, &pair, RIGHT, trm_fields(task, line)))
        return -1;
    if (!wanted.layout->matches_nulls && join_is_null(wanted.layout, pair.key))
        return 0;
    if (!wanted.writes_matched)
        pair.others.len = 0;
    if (table.rows % HEARTBEAT_ROWS == 0) /* keeps the other executors waiting */
        trm_private_host_write(0, "", 1);
    return join_table_add(&table, &pair) ? 0 : refuse_table(task);
}

static size_t table_bytes_max(trm_task *task)
{
    return trm_task_spare_bytes(task) * SPARE_MEMORY_FACTOR;
}

static int build_table(trm_task *task)
{
    if (table.block)
        return 0;
    join_table_close(&table); /* an attempt may have failed halfway */
    join_table_init(&table, table_bytes_max(task));
    trm_visit(task, RIGHT, add_right);
    return join_table_index(&table) ? 0 : refuse_table(task);
}

static int share_table(trm_task *task)
{
    int result = build_table(task);
    for (uint64_t at = 0; result == 0 && at < table.bytes; at += WRITE_BYTES) {
        uint64_t rest = table.bytes - at;
        trm_private_host_write(at, table.block + at, rest < WRITE_BYTES ? rest : WRITE_BYTES);
    }
    return result;
}

static int load_right(trm_task *task)
{
    if (!table.block) {
        trm_string shared = trm_private_host_map(task, "right", share_table);
        if (shared.data)
            join_table_adopt(&table, shared);
        else if (build_table(task))
            return 1;
    }
    if (table.bytes > table_bytes_max(task))
        trm_warning(task,
                    "right does not fit in memory, so its table of %.0f MB was built in scratch: the "
                    "job may be faster with -p balance in place of -p unsorted [note]",
                    (double)table.bytes / 1e6);
    return 0;
}

static int count_right(trm_task *task, const trm_batch *batch)
{
    join_expect_header(wanted.layout, task, RIGHT, batch->path);
    trm_add(task, ALL_RIGHT, (double)batch->rows);
    return 0;
}

static bool is_written(const join_row *match)
{
    return match ? wanted.writes_matched : wanted.writes_unmatched;
}

/* The first `begin` bytes of `output` are the key and the others of left. */
static inline void write_rows(trm_task *task, size_t begin, const join_row *match)
{
    if (!match) {
        output.len = begin;
        append(&output, wanted.layout->missing[RIGHT].data, wanted.layout->missing[RIGHT].len);
        trm_emit_record(task, output.data, output.len);
    }
    for (; match; match = join_table_next(&table, match)) {
        output.len = begin;
        join_copy(extend(&output, (size_t)match->others_len + JOIN_COPY_BYTES), match->text + match->key_len,
                  match->others_len);
        trm_emit_record(task, output.data, begin + match->others_len);
    }
}

static void join_lines(trm_task *task, const join_row **matches, const join_plain *plain, size_t rows)
{
    const trm_string *keys = plain->keys, *lines = plain->lines;
    for (size_t i = 0; i < rows; i++) {
        size_t rest = rows - i;
        if (i % JOIN_KEYS_AT_ONCE == 0)
            join_table_find(&table, matches + i, keys + i,
                            rest < JOIN_KEYS_AT_ONCE ? rest : JOIN_KEYS_AT_ONCE);
        if (!is_written(matches[i]))
            continue;
        char *to = join_room(&output, lines[i].len);
        if (plain->count == 1)
            join_copy(to, keys[i].data, keys[i].len);
        else /* the key may lie outside its line */
            memcpy(to, keys[i].data, keys[i].len);
        join_copy_others(plain, to + keys[i].len, i);
        write_rows(task, lines[i].len, matches[i]);
    }
}

static int join_any_row(trm_task *task, const join_row **match, const trm_parsed *row)
{
    static buffer others; /* spelling the key may overwrite those of the pair */
    join_pair pair;
    if (join_divide(wanted.layout, task, &pair, LEFT, row))
        return -1;
    join_table_find(&table, match, &pair.key, 1);
    if (!is_written(*match))
        return 0;
    others.len = output.len = 0;
    append(&others, pair.others.data, pair.others.len);
    join_append_key(wanted.layout, task, &output, pair.key);
    append(&output, others.data, others.len);
    write_rows(task, output.len, *match);
    return 0;
}

static int join_left(trm_task *task, const trm_batch *batch)
{
    static const join_row *matches[TRM_BATCH_ROWS_MAX];
    join_expect_header(wanted.layout, task, LEFT, batch->path);
    join_plain plain;
    bool is_plain = join_take_plain(wanted.layout, task, &plain, batch);
    if (is_plain)
        join_lines(task, matches, &plain, batch->rows);
    for (size_t i = 0; i < batch->rows && !is_plain; i++)
        if (join_any_row(task, &matches[i], trm_batch_row(task, i)))
            return -1;
    size_t matched = 0;
    for (size_t i = 0; i < batch->rows; i++)
        matched += matches[i] != NULL;
    trm_add(task, MATCHED, (double)matched);
    trm_add(task, ONLY_LEFT, (double)(batch->rows - matched));
    return 0;
}

void join_lookup_configure(trm_job *job, const join_layout *layout, bool writes_matched,
                           bool writes_unmatched)
{
    join_table_close(&table);
    wanted.layout = layout;
    wanted.writes_matched = writes_matched;
    wanted.writes_unmatched = writes_unmatched;
    job->in[RIGHT].map_batch = count_right;
    job->in[LEFT].map_batch = join_left;
    job->in[LEFT].setup = load_right;
    job->reduce = NULL;
    job->cleanup = NULL;
    job->totals[MATCHED] = "lines_matched";
    job->totals[ONLY_LEFT] = "lines_only_left";
    job->totals[ALL_RIGHT] = "lines_of_right";
}
