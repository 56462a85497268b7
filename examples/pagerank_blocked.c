/* pagerank_blocked: the ranks of `pagerank`, many times faster, for pages that are numbered from 0.
 *
 *     trireme run pagerank_blocked links.tsv -o ranks
 *
 * A key is a block of pages and a value is an array, so a round handles a few thousand pairs instead of one
 * per link. Each task adds up its shares in memory, 8 bytes per page of the graph, and emits them at its end.
 *
 *     lines ─▶ load ─▶ links ─▶ start ─▶ degrees, shares ─▶ step ─▶ ranks, shares ─▶ step … ─▶ show ─▶ files
 */
#include <trireme.h>
#include <trireme_private.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

TRM_PARAM(double, damping, 0.85, "the fraction of its rank that a page passes on");
TRM_PARAM(double, precision, 1e-6, "stop when ranks move less than this, on average");
TRM_PARAM(uint64_t, rounds, 100, "the most rounds; unless you give it, reaching it is a failure");
TRM_PARAM(double, spare, 0, "set by the driver: the share that each page gets from pages without links");
TRM_PARAM(const char *, fields, "1,2", "the two fields of a link, by number or name");

#define PAGES (1u << 28) /* at most: 2 GB of sums per executor */
#define BLOCK 2048u      /* pages per key */
#define BATCH 1024u      /* links per value */
#define AHEAD 32u        /* prefetch distance, in links */
#define NO_PAGE NAN      /* the rank of a number that no link mentions */

typedef struct __attribute__((packed)) edge {
    uint16_t from; /* within its block */
    uint32_t to;
} edge;

typedef struct batch {
    size_t count;
    edge links[BATCH];
} batch;

/* ---- A task's memory: one item per block ------------------------------------------------- */

static void *items;
static size_t capacity_bytes; /* later tasks of this process reuse the memory */
static uint64_t blocks;

static int clear_items(trm_task *task)
{
    blocks = 0;
    return 0;
}

/* Appends zeroed items, up to the block of `page`. */
static int extend(trm_task *task, uint32_t page, size_t item_bytes)
{
    size_t used = blocks * item_bytes, needed = (page / BLOCK + 1) * item_bytes;
    if (needed > capacity_bytes) {
        void *larger = realloc(items, needed);
        if (!larger)
            return trm_fail(task, "no memory for pages up to number %u: use pagerank instead", page);
        items = larger;
        capacity_bytes = needed;
    }
    memset((char *)items + used, 0, needed - used);
    blocks = page / BLOCK + 1;
    return 0;
}

/* ---- Links ------------------------------------------------------------------------------- */

/* Other fields, such as weights, are ignored. */
static const char *choose_fields(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : "\t,; ";
    job->in[0].reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_ANY_COMMENTS;
    return NULL;
}

static void emit_batch(trm_task *task, uint64_t block)
{
    batch *own = (batch *)items + block;
    if (own->count)
        trm_emit(task, &block, sizeof block, own->links, own->count * sizeof(edge));
    own->count = 0;
}

static int add_link(trm_task *task, uint32_t from, uint32_t to)
{
    if (from / BLOCK >= blocks && extend(task, from, sizeof(batch)))
        return -1;
    batch *own = (batch *)items + from / BLOCK;
    own->links[own->count++] = (edge){(uint16_t)(from % BLOCK), to};
    if (own->count == BATCH)
        emit_batch(task, from / BLOCK);
    return 0;
}

static int read_link(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p fields takes two fields: a page and one that it links to");
    uint64_t source = trm_field_u64(task, &row->field[0]), target = trm_field_u64(task, &row->field[1]);
    if (source >= PAGES || target >= PAGES)
        return trm_fail(task, "expected two numbers below 2^28: \"%.80s\" (use pagerank instead)",
                        line->data);
    if (row->mirrored && source != target && add_link(task, (uint32_t)target, (uint32_t)source))
        return -1;
    return add_link(task, (uint32_t)source, (uint32_t)target);
}

static int emit_batches(trm_task *task)
{
    for (uint64_t block = 0; block < blocks; block++)
        emit_batch(task, block);
    return 0;
}

/* ---- A round ------------------------------------------------------------------------------- */

enum { SHARES, RANKS, DEGREES, LINKS };
enum { COUNT, MOVED, DANGLING };

/* Adds the share of each link's source to the sum of its target. */
static int follow_links(trm_task *task, const trm_record *links, const double share[BLOCK])
{
    const edge *link = links->value;
    size_t count = links->len / sizeof *link;
    uint32_t highest = 0;
    for (size_t i = 0; i < count; i++)
        highest = link[i].to > highest ? link[i].to : highest;
    if (highest / BLOCK >= blocks && extend(task, highest, sizeof(double[BLOCK])))
        return -1;
    double *sums = items;
    for (size_t i = 0; i < count; i++) {
        if (i + AHEAD < count)
            __builtin_prefetch(&sums[link[i + AHEAD].to], 1);
        sums[link[i].to] += share[link[i].from];
    }
    return 0;
}

static int emit_shares(trm_task *task)
{
    static const double zeros[BLOCK];
    for (uint64_t block = 0; block < blocks; block++) {
        const double *sums = (double *)items + block * BLOCK;
        if (memcmp(sums, zeros, sizeof zeros) != 0)
            trm_emit_to(task, SHARES, &block, sizeof block, sums, sizeof zeros);
    }
    return 0;
}

/* The shares of this job only tell the first round which numbers are pages. */
static int count_links(trm_task *task, const void *block, size_t len, trm_records *values)
{
    uint32_t degree[BLOCK] = {0};
    double ones[BLOCK];
    for (size_t i = 0; i < BLOCK; i++)
        ones[i] = 1;
    for (const trm_record *links; (links = trm_next(values));) {
        for (size_t i = 0; i < links->len / sizeof(edge); i++)
            degree[((edge *)links->value)[i].from]++;
        if (follow_links(task, links, ones))
            return -1;
    }
    trm_emit_to(task, DEGREES, block, len, degree, sizeof degree);
    return 0;
}

static bool copy_value(void *to, const trm_record *pair)
{
    if (pair)
        memcpy(to, pair->value, pair->len);
    return pair != NULL;
}

static int step_block(trm_task *task, const void *block, size_t len, trm_records *values)
{
    double sum[BLOCK] = {0}, rank[BLOCK] = {0}, share[BLOCK], count = 0, moved = 0, dangling = 0;
    uint32_t degree[BLOCK] = {0};
    const trm_record *next;
    while ((next = trm_next_from(values, SHARES)))
        for (size_t i = 0; i < BLOCK; i++)
            sum[i] += ((double *)next->value)[i];
    bool first = !copy_value(rank, trm_next_from(values, RANKS));
    copy_value(degree, trm_next_from(values, DEGREES));
    for (size_t i = 0; i < BLOCK; i++) {
        if (first && !degree[i] && sum[i] == 0)
            rank[i] = NO_PAGE;
        if (isnan(rank[i]))
            continue;
        double before = rank[i];
        rank[i] = first ? 1 : 1 - damping + damping * (spare + sum[i]);
        share[i] = rank[i] / degree[i];
        count++;
        moved += fabs(rank[i] - before);
        dangling += degree[i] ? 0 : rank[i];
    }
    while ((next = trm_next_from(values, LINKS)))
        if (follow_links(task, next, share))
            return -1;
    trm_emit_to(task, RANKS, block, len, rank, sizeof rank);
    trm_add(task, COUNT, count);
    trm_add(task, MOVED, moved);
    trm_add(task, DANGLING, dangling);
    return 0;
}

static int write_ranks(trm_task *task, const trm_record *block)
{
    const double *rank = block->value;
    for (uint64_t i = 0, page = *(uint64_t *)block->key * BLOCK; i < BLOCK; i++, page++)
        if (!isnan(rank[i]))
            trm_emitf(task, &page, sizeof page, "%.9f", rank[i]);
    return 0;
}

TRM_JOB(load, .in = {{.map = read_link}}, .key = "u", .setup = clear_items, .cleanup = emit_batches,
        .configure = choose_fields, .out = {{.to = "links"}});
TRM_JOB(start, .in = {{.from = "links"}}, .setup = clear_items, .reduce = count_links, .cleanup = emit_shares,
        .out = {{.to = "shares"}, {.to = "ranks"}, {.to = "degrees"}});
TRM_JOB(step, .in = {{.from = "shares"}, {.from = "ranks"}, {.from = "degrees"}, {.from = "links"}},
        .setup = clear_items, .reduce = step_block, .cleanup = emit_shares,
        .out = {{.to = "shares"}, {.to = "ranks"}}, .totals = {"pages", "moved", "dangling"});
TRM_JOB(show, .in = {{.from = "ranks", .map = write_ranks}}, .key = "u");

static int pagerank_blocked(trm_driver *driver)
{
    uint64_t round = 0;
    double moved;
    trm_run(driver, &load);
    trm_run(driver, &start);
    do {
        trm_run(driver, &step);
        double count = fmax(trm_total(driver, &step, COUNT), 1);
        spare = trm_total(driver, &step, DANGLING) / count;
        moved = trm_total(driver, &step, MOVED) / count;
        if (round) /* round 0 gives every page rank 1 */
            printf("round %llu: ranks have moved by %.3g\n", (unsigned long long)round, moved);
    } while (round++ < rounds && moved > precision);
    if (moved > precision && !trm_private_accepts_limit(driver, rounds))
        return 1;
    trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(pagerank_blocked, "ranks numbered pages by the links between them, a block of pages per key");
