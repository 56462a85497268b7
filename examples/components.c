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
#include <stdlib.h>

static int read_edge(trm_task *task, const trm_record *line)
{
    char *tab, *end;
    uint64_t one = strtoull(line->data, &tab, 10), other = strtoull(tab, &end, 10);
    if (tab == line->data || *tab != '\t' || end == tab + 1 || *end)
        return trm_fail(task, "expected two node numbers: \"%.80s\"", line->data);
    uint64_t larger = one > other ? one : other, smaller = one > other ? other : one;
    trm_emit(task, &larger, sizeof larger, &smaller, sizeof smaller);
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
    uint64_t node = *(const uint64_t *)key, smallest = node, before = UINT64_MAX, moved = 0;
    for (const trm_record *next; (next = trm_next(neighbours));) {
        uint64_t other = *(uint64_t *)next->value;
        smallest = other < smallest ? other : smallest;
        if (other < node || other == before)
            continue;
        trm_emit(task, &other, sizeof other, &smallest, sizeof smallest);
        moved += smallest != node;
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

static int write_node(trm_task *task, const void *node, size_t node_len, trm_records *values)
{
    uint64_t smallest = *(uint64_t *)trm_next(values)->value;
    trm_emit_u64(task, node, node_len, smallest);
    trm_add(task, NODES, 1);
    trm_add(task, COMPONENTS, smallest == *(const uint64_t *)node);
    return 0;
}

#define EDGES .out = {{.to = "edges", .value = "<u"}}
TRM_JOB(load, .in = {{.map = read_edge, .value = "<u"}}, .key = "u", EDGES);
TRM_JOB(join_larger, .in = {{.from = "edges", .map = show_edge, .value = "<u"}}, .key = "u",
        .reduce = connect_larger, EDGES, .totals = {"moved_larger"});
TRM_JOB(join_smaller, .in = {{.from = "edges"}}, .reduce = connect_smaller, EDGES,
        .totals = {"moved_smaller"});
TRM_JOB(show, .in = {{.from = "edges", .map = show_star, .value = "u", .fold = trm_min}}, .key = "u",
        .reduce = write_node, .out = {{.value = "u"}}, .totals = {"nodes", "components"});

static int components(trm_driver *driver)
{
    double moved = 1;
    trm_run(driver, &load);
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
