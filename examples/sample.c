/* sample: selects N random lines, or a fraction of all lines.
 *
 * Each line gets a random number that depends only on the seed, the file and the line's offset, not on
 * splits or failures. The sample is the N lines with the smallest numbers. */
#include <trireme.h>

#include <string.h>

TRM_PARAM(uint64_t, n, 0, "how many lines");
TRM_PARAM(double, fraction, 0, "instead of n: the fraction of lines to keep, up to 1");
TRM_PARAM(uint64_t, seed, 1, "the random seed");

/* FNV-1a of the path, then the last steps of splitmix64. */
static uint64_t draw(const trm_record *line)
{
    uint64_t x = seed ^ 0xcbf29ce484222325ull;
    for (const char *at = line->path; *at; at++)
        x = (x ^ (unsigned char)*at) * 0x100000001b3ull;
    x += (line->offset + 1) * 0x9e3779b97f4a7c15ull;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ull;
    x = (x ^ x >> 27) * 0x94d049bb133111ebull;
    return x ^ x >> 31;
}

static int map_fraction(trm_task *task, const trm_record *line)
{
    line->data[line->len] = '\n'; /* replaces the terminating zero */
    if ((double)(draw(line) >> 11) * 0x1p-53 < fraction)
        trm_emit(task, "", 0, line->data, line->len + 1);
    return 0;
}

/* map drops lines whose number has fewer than `zeros` leading zero bits: this task has already seen n smaller
 * ones. */
static unsigned zeros;
static uint64_t smaller;

static int setup(trm_task *task)
{
    (void)task;
    zeros = 0;
    smaller = 0;
    return 0;
}

static int map(trm_task *task, const trm_record *line)
{
    static struct {
        uint64_t number;
        char line[1 << 20];
    } item;
    item.number = draw(line);
    if (item.number >> (63 - zeros) > 1)
        return 0;
    if (item.number >> (63 - zeros) == 0 && ++smaller == n) {
        zeros++;
        smaller = 0;
    }
    if (line->len >= sizeof item.line)
        return trm_fail(task, "a line of %zu bytes is too long", line->len);
    memcpy(item.line, line->data, line->len);
    item.line[line->len] = '\n';
    trm_emit(task, "", 0, &item, sizeof item.number + line->len + 1);
    return 0;
}

static int pass_on(trm_task *task, trm_records *items, size_t skip)
{
    const trm_record *item;
    for (uint64_t i = 0; i < n && (item = trm_next(items)); i++)
        trm_emit(task, "", 0, item->data + skip, item->len - skip);
    return 0;
}

static int combine(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    (void)key, (void)key_len;
    return pass_on(task, items, 0);
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *items)
{
    (void)key, (void)key_len;
    return pass_on(task, items, sizeof(uint64_t)); /* without the number */
}

static const char *header(trm_task *task)
{
    return trm_header(task, 0);
}

static const char *configure(trm_job *job)
{
    if ((n > 0) == (fraction > 0) || fraction > 1)
        return "specify a number of lines (-p n=1000) or a fraction (-p fraction=0.01)";
    if (n > 0)
        return NULL;
    job->in[0] = (trm_source){.map = map_fraction};
    job->setup = NULL;
    job->reduce = NULL;
    return NULL;
}

TRM_JOB(sample, .help = "draws lines at random", .key = "", .setup = setup, .reduce = reduce,
        .configure = configure, .in = {{.map = map, .value = "<us", .combine = combine}},
        .out = {{.format = TRM_RAW, .value = "s", .header = header}});
