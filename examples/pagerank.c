/* pagerank: computes the importance of each page from lines "page TAB page that it links to".
 *
 *     trireme run pagerank links.tsv -o ranks
 *
 * A page gets a share of the rank of each page that links to it, and on average a page has 1. A driver runs
 * one job per round until ranks hardly move. Only shares are shuffled: pages and their links stay where they
 * are.
 *
 *     lines ─▶ load ─▶ links ─▶ start ─▶ pages, shares ─▶ step ─▶ pages, shares ─▶ step … ─▶ show ─▶ files
 */
#include <trireme.h>
#include <trireme_private.h>

#include <math.h>
#include <stdio.h>
#include <string.h>

TRM_PARAM(double, damping, 0.85, "the fraction of its rank that a page passes on");
TRM_PARAM(double, precision, 1e-6, "stop when ranks move less than this, on average");
TRM_PARAM(uint64_t, rounds, 100, "the most rounds; unless you give it, reaching it is a failure");
TRM_PARAM(double, spare, 0, "set by the driver: the share that each page gets from pages without links");
TRM_PARAM(const char *, fields, "1,2", "the two fields of a link, by number or name");

typedef struct page {
    double rank;
    uint64_t links;
} page;

/* ---- Links ------------------------------------------------------------------------------- */

/* Other fields, such as weights, are ignored. */
static const char *choose_fields(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : "\t,; ";
    job->in[0].reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_MARKED_ROWS;
    return NULL;
}

static int read_link(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p fields takes two fields: a page and one that it links to");
    const trm_field *from = &row->field[0], *to = &row->field[1];
    if (!from->len || !to->len)
        return trm_fail(task, "expected two pages: \"%.80s\"", line->data);
    trm_emit(task, from->data, from->len, to->data, to->len);
    if (row->mirrored && (from->len != to->len || memcmp(from->data, to->data, to->len) != 0))
        trm_emit(task, to->data, to->len, from->data, from->len);
    return 0;
}

static int find_pages(trm_task *task, const trm_record *link)
{
    trm_emit(task, link->key, link->key_len, &(page){0, 1}, sizeof(page));
    trm_emit(task, link->value, link->len, &(page){0, 0}, sizeof(page));
    return 0;
}

/* ---- A round ------------------------------------------------------------------------------- */

enum { PAGES, SHARES, LINKS };
enum { COUNT, MOVED, DANGLING };

static int begin(trm_task *task, const void *name, size_t len, trm_records *values)
{
    trm_emit_to(task, PAGES, name, len, trm_next(values)->value, sizeof(page));
    return 0;
}

static int step_page(trm_task *task, const void *name, size_t len, trm_records *values)
{
    page self = *(page *)trm_next_from(values, PAGES)->value;
    const trm_record *shares = trm_next_from(values, SHARES), *link;
    double before = self.rank;
    self.rank = 1 - damping + damping * (spare + (shares ? *(double *)shares->value : 0));
    double share = self.rank / (double)self.links;
    while ((link = trm_next_from(values, LINKS)))
        trm_emit_to(task, SHARES, link->value, link->len, &share, sizeof share);
    trm_emit_to(task, PAGES, name, len, &self, sizeof self);
    trm_add(task, COUNT, 1);
    trm_add(task, MOVED, fabs(self.rank - before));
    trm_add(task, DANGLING, self.links ? 0 : self.rank);
    return 0;
}

static int write_rank(trm_task *task, const trm_record *self)
{
    trm_emitf(task, self->key, self->key_len, "%.9f", ((page *)self->value)->rank);
    return 0;
}

TRM_JOB(load, .in = {{.map = read_link}}, .configure = choose_fields, .out = {{.to = "links"}});
TRM_JOB(start, .in = {{.from = "links", .map = find_pages, .value = "fu", .fold = trm_sum}}, .reduce = begin,
        .out = {{.to = "pages", .value = "fu"}, {.to = "shares", .value = "f"}});
TRM_JOB(step, .in = {{.from = "pages"}, {.from = "shares", .fold = trm_sum}, {.from = "links"}},
        .reduce = step_page, .out = {{.to = "pages", .value = "fu"}, {.to = "shares", .value = "f"}},
        .totals = {"pages", "moved", "dangling"});
TRM_JOB(show, .in = {{.from = "pages", .map = write_rank}});

static int pagerank(trm_driver *driver)
{
    uint64_t round = 0;
    double moved;
    trm_run(driver, &load);
    trm_run(driver, &start);
    spare = 1; /* there are no shares yet: round 0 gives every page rank 1 */
    do {
        trm_run(driver, &step);
        double count = fmax(trm_total(driver, &step, COUNT), 1);
        spare = trm_total(driver, &step, DANGLING) / count;
        moved = trm_total(driver, &step, MOVED) / count;
        if (round)
            printf("round %llu: ranks have moved by %.3g\n", (unsigned long long)round, moved);
    } while (round++ < rounds && moved > precision);
    if (moved > precision && !trm_private_accepts_limit(driver, rounds))
        return 1;
    trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(pagerank, "ranks pages by the links between them");
