/* components: finds the connected components of a graph. Each input line "node TAB node" is an edge
 * between two numbered nodes.
 *
 *     trireme run components edges.tsv -o out
 *
 * A driver repeats two steps until no edge moves, which turns each component into a star around its
 * smallest node. A node first connects its larger neighbours to the smallest node it knows, then its
 * smaller ones. This takes few rounds even if the graph has long paths (Kiveris et al., "Connected
 * Components in MapReduce and Beyond", 2014). An edge is keyed by its larger node, and neighbours arrive
 * in ascending order.
 *
 *     lines ─▶ load ─▶ edges ─▶ join_larger ─▶ edges ─▶ join_smaller ─▶ edges … ─▶ show ─▶ files */
#include <trireme.h>

#include <stdio.h>

TRM_PARAM(const char *, fields, "1,2", "the two fields of an edge, by number or name");
TRM_PARAM(bool, signs, false, "set by the driver: some nodes are negative");

/* Other fields, such as weights, are ignored. */
static const char *choose_fields(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : "\t,; ";
    job->in[0].reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS;
    return NULL;
}

enum { NEGATIVE, HUGE };

/* A node is any 64-bit number, with or without a sign. The totals tell the driver which kind the input has.
 */
static uint64_t read_node(trm_task *task, const trm_field *field)
{
    trm_field text = trm_field_number(task, field);
    bool negative = *text.data == '-';
    uint64_t node = negative ? (uint64_t)trm_field_i64(task, field) : trm_field_u64(task, field);
    if (node > INT64_MAX)
        trm_add(task, negative ? NEGATIVE : HUGE, 1);
    return node;
}

static int read_edge(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p fields takes two fields: the ends of an edge");
    uint64_t one = read_node(task, &row->field[0]), other = read_node(task, &row->field[1]);
    uint64_t larger = one > other ? one : other, smaller = one > other ? other : one;
    trm_emit(task, &larger, sizeof larger, &smaller, sizeof smaller);
    return 0;
}

#define SHIFT ((uint64_t)1 << 63) /* with negative nodes, added to all of them to keep their order */

static int shift_edge(trm_task *task, const trm_record *edge)
{
    uint64_t one = *(uint64_t *)edge->key + SHIFT, other = *(uint64_t *)edge->value + SHIFT;
    trm_emit(task, one > other ? &one : &other, sizeof one, one > other ? &other : &one, sizeof one);
    return 0;
}

/* Emits the edge to both of its nodes. */
static int show_edge(trm_task *task, const trm_record *edge)
{
    trm_emit(task, edge->key, edge->key_len, edge->value, edge->len);
    trm_emit(task, edge->value, edge->len, edge->key, edge->key_len);
    return 0;
}

enum { MOVED };

static int connect_larger(trm_task *task, const void *key, size_t key_len, trm_records *neighbours)
{
    uint64_t node = *(const uint64_t *)key, smallest = node, before = 0, moved = 0;
    bool any = false;
    for (const trm_record *next; (next = trm_next(neighbours));) {
        uint64_t other = *(uint64_t *)next->value;
        smallest = other < smallest ? other : smallest;
        if (other < node || (any && other == before))
            continue;
        trm_emit(task, &other, sizeof other, &smallest, sizeof smallest);
        moved += smallest != node;
        any = true;
        before = other;
    }
    trm_add(task, MOVED, (double)moved);
    return 0;
}

static int connect_smaller(trm_task *task, const void *node, size_t node_len, trm_records *neighbours)
{
    uint64_t smallest = *(uint64_t *)trm_next(neighbours)->value, before = smallest, moved = 0;
    trm_emit(task, node, node_len, &smallest, sizeof smallest);
    for (const trm_record *next; (next = trm_next(neighbours));) {
        uint64_t other = *(uint64_t *)next->value;
        if (other == before)
            continue;
        trm_emit(task, &other, sizeof other, &smallest, sizeof smallest);
        moved++;
        before = other;
    }
    trm_add(task, MOVED, (double)moved);
    return 0;
}

static int show_star(trm_task *task, const trm_record *edge)
{
    trm_emit(task, edge->key, edge->key_len, edge->value, edge->len);
    trm_emit(task, edge->value, edge->len, edge->value, edge->len);
    return 0;
}

enum { NODES, COMPONENTS };

static size_t write_number(char out[TRM_NUMBER_BYTES], uint64_t node)
{
    return signs ? trm_write_i64(out, (int64_t)(node - SHIFT)) : trm_write_u64(out, node);
}

static int write_node(trm_task *task, const void *node, size_t node_len, trm_records *values)
{
    uint64_t self = *(const uint64_t *)node, smallest = *(uint64_t *)trm_next(values)->value;
    char name[TRM_NUMBER_BYTES], component[TRM_NUMBER_BYTES];
    (void)node_len;
    trm_emit(task, name, write_number(name, self), component, write_number(component, smallest));
    trm_add(task, NODES, 1);
    trm_add(task, COMPONENTS, smallest == self);
    return 0;
}

#define EDGES .out = {{.to = "edges", .value = "<u"}}
TRM_JOB(load, .in = {{.map = read_edge, .value = "<u"}}, .key = "u", .configure = choose_fields, EDGES,
        .totals = {"negative_ends", "huge_ends"});
TRM_JOB(shift, .in = {{.from = "edges", .map = shift_edge, .value = "<u"}}, .key = "u", EDGES);
TRM_JOB(join_larger, .in = {{.from = "edges", .map = show_edge, .value = "<u"}}, .key = "u",
        .reduce = connect_larger, EDGES, .totals = {"moved_larger"});
TRM_JOB(join_smaller, .in = {{.from = "edges"}}, .reduce = connect_smaller, EDGES,
        .totals = {"moved_smaller"});
TRM_JOB(show, .in = {{.from = "edges", .map = show_star, .value = "u", .fold = trm_min}}, .key = "u",
        .reduce = write_node, .out = {{.key = "s"}}, .totals = {"nodes", "components"});

static int components(trm_driver *driver)
{
    double moved = 1;
    trm_run(driver, &load);
    signs = trm_total(driver, &load, NEGATIVE) > 0;
    if (signs && trm_total(driver, &load, HUGE) > 0) {
        fprintf(stderr,
                "some nodes are negative and some above 2^63 - 1: number them in one of the two ways\n");
        return 1;
    }
    if (signs)
        trm_run(driver, &shift);
    for (int round = 1; moved > 0; round++) {
        trm_run(driver, &join_larger);
        trm_run(driver, &join_smaller);
        moved = trm_total(driver, &join_smaller, MOVED);
        moved += trm_total(driver, &join_larger, MOVED);
        printf("round %d: %.0f edges have moved\n", round, moved);
    }
    trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(components, "finds which nodes of a graph are connected");
