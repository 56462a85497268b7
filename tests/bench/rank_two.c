/* What two cores can: PageRank by two threads over arrays, written by hand for this one purpose. The example
 * `pagerank` is measured against it.
 *
 *   rank_two FILE OUTPUT ROUNDS     writes "page TAB rank" lines of "page TAB page" lines
 *
 * Pages are numbers below 2^32, and not many more than there are. Each thread reads half of the file; links
 * are kept by the page that they lead to, so that a round is one pass over them without a lock. */
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>

#define THREADS 2
#define DAMPING 0.85

typedef struct link {
    uint32_t from, to;
} link;

static const char *text;
static size_t text_len;
static link *links[THREADS];
static size_t counts[THREADS];
static uint32_t pages, *first, *from;
static uint32_t *out_links;
static uint8_t *is_page;
static double *rank, *share, dangling[THREADS];
static unsigned rounds;
static pthread_barrier_t barrier;

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

static const char *line_from(size_t at)
{
    while (at && at < text_len && text[at - 1] != '\n')
        at++;
    return text + at;
}

static const char *number(const char *at, uint32_t *out)
{
    uint32_t value = 0;
    for (; (unsigned)(*at - '0') < 10; at++)
        value = value * 10 + (uint32_t)(*at - '0');
    *out = value;
    return at + 1;
}

static void *read_links(void *argument)
{
    size_t me = (size_t)argument, room = 1 << 20;
    const char *at = line_from(text_len * me / THREADS), *end = line_from(text_len * (me + 1) / THREADS);
    links[me] = malloc(room * sizeof(link));
    while (at < end) {
        if (counts[me] == room)
            links[me] = realloc(links[me], (room *= 2) * sizeof(link));
        link *next = &links[me][counts[me]++];
        at = number(number(at, &next->from), &next->to);
    }
    return NULL;
}

static void make_arrays(void)
{
    for (size_t i = 0; i < THREADS; i++)
        for (size_t at = 0; at < counts[i]; at++) {
            link it = links[i][at];
            uint32_t most = it.from > it.to ? it.from : it.to;
            pages = most >= pages ? most + 1 : pages;
        }
    first = calloc(pages + 2u, sizeof *first);
    out_links = calloc(pages, sizeof *out_links);
    is_page = calloc(pages, 1);
    rank = malloc(pages * sizeof *rank);
    share = calloc(pages, sizeof *share);
    from = malloc((counts[0] + counts[1]) * sizeof *from);
    for (size_t i = 0; i < THREADS; i++)
        for (size_t at = 0; at < counts[i]; at++) {
            first[links[i][at].to + 2]++;
            out_links[links[i][at].from]++;
            is_page[links[i][at].from] = is_page[links[i][at].to] = 1;
        }
    for (uint32_t i = 1; i < pages + 2; i++)
        first[i] += first[i - 1];
    for (size_t i = 0; i < THREADS; i++)
        for (size_t at = 0; at < counts[i]; at++)
            from[first[links[i][at].to + 1]++] = links[i][at].from;
}

/* Each thread has the pages that half of all links lead to. */
static uint32_t begin_of(size_t thread)
{
    size_t all = counts[0] + counts[1];
    uint32_t page = 0;
    while (page < pages && first[page] < all * thread / THREADS)
        page++;
    return thread == THREADS ? pages : page;
}

static void *run_rounds(void *argument)
{
    size_t me = (size_t)argument;
    uint32_t begin = begin_of(me), end = begin_of(me + 1), count = 0;
    for (uint32_t i = 0; i < pages; i++)
        count += is_page[i];
    for (unsigned round = 0; round <= rounds; round++) { /* round 0 gives every page rank 1 */
        double spare = round ? (dangling[0] + dangling[1]) / count : 1, mine = 0;
        for (uint32_t i = begin; i < end; i++) {
            double sum = 0;
            for (uint32_t at = first[i]; at < first[i + 1]; at++)
                sum += share[from[at]];
            rank[i] = 1 - DAMPING + DAMPING * (spare + sum);
            mine += is_page[i] && !out_links[i] ? rank[i] : 0;
        }
        pthread_barrier_wait(&barrier); /* all shares have been read */
        dangling[me] = mine;
        for (uint32_t i = begin; i < end; i++)
            share[i] = out_links[i] ? rank[i] / out_links[i] : 0;
        pthread_barrier_wait(&barrier);
    }
    return NULL;
}

static void in_threads(void *(*run)(void *))
{
    pthread_t other;
    pthread_create(&other, NULL, run, (void *)1);
    run((void *)0);
    pthread_join(other, NULL);
}

int main(int argc, char **argv)
{
    struct stat about;
    int fd = argc == 4 ? open(argv[1], O_RDONLY) : -1;
    if (fd < 0 || fstat(fd, &about) != 0) {
        fprintf(stderr, "usage: rank_two FILE OUTPUT ROUNDS\n");
        return 2;
    }
    double began = now_s();
    text_len = (size_t)about.st_size;
    text = mmap(NULL, text_len + 1, PROT_READ, MAP_PRIVATE, fd, 0);
    rounds = (unsigned)atoi(argv[3]);
    pthread_barrier_init(&barrier, NULL, THREADS);
    in_threads(read_links);
    make_arrays();
    double ready = now_s();
    in_threads(run_rounds);
    double done = now_s();
    FILE *out = fopen(argv[2], "w");
    for (uint32_t i = 0; out && i < pages; i++)
        if (is_page[i])
            fprintf(out, "%u\t%.9f\n", i, rank[i]);
    if (!out || fclose(out) != 0)
        return 1;
    fprintf(stderr, "read in %.2f s, %u rounds in %.2f s, written in %.2f s\n", ready - began, rounds,
            done - ready, now_s() - done);
    return 0;
}
