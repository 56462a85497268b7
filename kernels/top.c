/* top: the N lines with the largest numbers in a field, the largest first.
 *
 * All pairs have one key, and values that are marked, ">f>is": they arrive by number. A map keeps its N
 * largest numbers so far, and emits only rows that are among them. Its combiner passes on the first N of
 * those.
 *
 * Of a format with columns, maps read only the field and emit places. Reduce reads the rows that have won. */
#include "exact_column.h"
#include "fields.h"

#include <trireme_private.h>

#define HEAP_MAX (64u << 10)   /* with a larger N, maps emit every row */
#define LATE_ROWS_MAX 64u      /* one task reads a page of each column for each of them */
#define PLACE_MARK "\"\"place" /* no row of a format begins so */

typedef struct place {
    char mark[sizeof PLACE_MARK];
    uint64_t file, row;
} place;

typedef struct winner {
    place at;
    size_t rank;
} winner;

TRM_PARAM(uint64_t, n, 10, "how many");
TRM_PARAM(const char *, field, "2", "the field with the number, by number or name");

static bool warned;
static exact heap[HEAP_MAX]; /* the largest numbers, with the least of them first */
static uint64_t taken;       /* rows that have entered it */
static const winner *being_read;
static buffer lines[LATE_ROWS_MAX]; /* by rank */

static int setup(trm_task *task)
{
    warned = false;
    taken = 0;
    heap[0] = (exact){-INFINITY, 0};
    for (uint64_t i = 1; n <= HEAP_MAX && i < n; i++)
        heap[i] = heap[0];
    if (n <= LATE_ROWS_MAX)
        trm_private_defer_rows(task);
    for (uint32_t i = 0; task->reducing && i < trm_columns(task, 0)->width; i++)
        trm_private_show_column(task, i);
    return expect_one_field(task, 0, "field");
}

/* Returns whether the number is among the N largest so far. Of equal ones the earlier wins. */
static bool enter(exact number)
{
    if (n > HEAP_MAX)
        return true;
    if (taken >= n && !is_less(heap[0], number))
        return false;
    size_t at = 0;
    for (size_t child; (child = 2 * at + 1) < n; at = child) {
        child += child + 1 < n && is_less(heap[child + 1], heap[child]);
        if (!is_less(heap[child], number))
            break;
        heap[at] = heap[child];
    }
    heap[at] = number;
    taken++;
    return true;
}

static void leave_out(trm_task *task, const trm_batch *batch, size_t row)
{
    place at;
    if (warned)
        return;
    if (trm_private_row_place(task, row, &at.file, &at.row))
        trm_warning(task, "rows with a missing value were left out, such as row %llu of '%s' [note]",
                    (unsigned long long)at.row + 1, batch->path);
    else
        trm_warning(task, "rows with a missing value were left out, such as \"%.80s\" [note]",
                    trm_batch_row(task, row)->line);
    warned = true;
}

static void read_cells(trm_task *task, exact_column *out, const trm_batch *batch)
{
    out->nearest = out->converted;
    out->has_rests = true;
    for (size_t row = 0; row < batch->rows; row++) {
        trm_field cell = trm_batch_field(task, batch->column, row);
        exact number = {NAN, 0};
        if (!read_exact(task, &cell, &number)) {
            expect_null(task, &cell);
            leave_out(task, batch, row);
        }
        out->converted[row] = number.nearest;
        out->rest[row] = number.rest;
    }
}

static void emit_row(trm_task *task, size_t row, exact number)
{
    static buffer item;
    place at = {.mark = PLACE_MARK};
    item.len = 0;
    append(&item, &number, sizeof number);
    if (trm_private_row_place(task, row, &at.file, &at.row)) {
        append(&item, &at, sizeof at);
    } else {
        const trm_parsed *whole = trm_batch_row(task, row);
        append(&item, whole->line, whole->len);
    }
    trm_emit(task, "", 0, item.data, item.len);
}

static int map(trm_task *task, const trm_batch *batch)
{
    static exact_column column;
    static size_t entered[TRM_BATCH_ROWS_MAX];
    size_t count = 0;
    const trm_column *numbers = plain_numbers(task, batch->column);
    warn_of_long_decimals(task, batch->column, batch->rows);
    if (numbers)
        exact_column_take(&column, task, batch->column, numbers, 0, batch->rows);
    else
        read_cells(task, &column, batch);
    for (size_t row = 0; row < batch->rows; row++) {
        if (__builtin_expect(column.nearest[row] < heap[0].nearest, 1))
            continue;
        if (isnan(column.nearest[row]))
            leave_out(task, batch, row);
        else if (enter(exact_at(&column, row)))
            entered[count++] = row;
    }
    for (size_t i = 0; i < count; i++) { /* in ascending input all rows enter, but few stay */
        exact number = exact_at(&column, entered[i]);
        if (!is_less(number, heap[0]))
            emit_row(task, entered[i], number);
    }
    return 0;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit(task, key, key_len, item->data, item->len);
    return 0;
}

static int by_place(const void *one, const void *other)
{
    const place *a = one, *b = other;
    if (a->file != b->file)
        return a->file < b->file ? -1 : 1;
    return (a->row > b->row) - (a->row < b->row);
}

static void keep_line(size_t rank, trm_string line)
{
    lines[rank].len = 0;
    append(&lines[rank], line.data, line.len);
}

static void take_line(size_t index, trm_string line)
{
    keep_line(being_read[index].rank, line);
}

static void read_winners(trm_task *task, winner *all, size_t count)
{
    uint64_t rows[LATE_ROWS_MAX];
    qsort(all, count, sizeof *all, by_place);
    for (size_t first = 0, end = 0; first < count; first = end) {
        for (; end < count && all[end].at.file == all[first].at.file; end++)
            rows[end] = all[end].at.row;
        being_read = all + first;
        trm_private_read_rows(task, being_read->at.file, rows + first, end - first, take_line);
    }
}

/* Other formats, and the maps of earlier releases, give lines among the places. */
static int reduce_places(trm_task *task, trm_records *items)
{
    static winner unread[LATE_ROWS_MAX];
    size_t ranks = 0, count = 0;
    for (const trm_record *item; ranks < n && (item = trm_next(items)); ranks++) {
        trm_string line = {item->data + sizeof(exact), item->len - sizeof(exact)};
        keep_line(ranks, line);
        if (line.len != sizeof(place) || memcmp(line.data, PLACE_MARK, sizeof PLACE_MARK) != 0)
            continue;
        memcpy(&unread[count].at, line.data, line.len);
        unread[count++].rank = ranks;
    }
    read_winners(task, unread, count);
    for (size_t i = 0; i < ranks; i++)
        trm_emit_record(task, lines[i].data, lines[i].len);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    const trm_record *item;
    (void)key, (void)key_len;
    if (n <= LATE_ROWS_MAX && trm_schema(task, 0))
        return reduce_places(task, items);
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit_record(task, item->data + sizeof(exact), item->len - sizeof(exact));
    return 0;
}

static const char *configure(trm_job *job)
{
    static buffer name;
    job->in[0].fields = field;
    if (strpbrk(field, "-:*") && !field[strspn(field, "0123456789-:*")]) {
        /* Only a name makes sense here. In quotes, it is refused at once for an input without names. */
        name.len = 0;
        append(&name, "\"", 1);
        append(&name, field, strlen(field));
        append(&name, "\"", 2);
        job->in[0].fields = name.data;
    }
    return set_separator(job);
}

TRM_JOB(top, .help = "finds the lines with the largest numbers", .key = "", .setup = setup, .reduce = reduce,
        .out = {{.format = TRM_RECORDS, .header = same_header}},
        .in = {{.map_batch = map,
                .value = ">f>is",
                .combine = combine,
                .reading = TRM_READ_TABLE | TRM_READ_NOTES | TRM_READ_WHOLE_ROWS}},
        .configure = configure);
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS);
