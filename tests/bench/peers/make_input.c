/* Writes an input of the suite to standard output. The same arguments give the same bytes.
 *
 *     make_input text|pairs|stations|records|sales|urls|fastq BYTES
 *     make_input customers|orders|links|points ROWS
 */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS 1000000u
#define STATIONS 413u
#define READ_BASES 150u

static uint64_t mix(uint64_t x) /* the finaliser of splitmix64 */
{
    x = (x + 1) * 0x9e3779b97f4a7c15ull;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ull;
    x = (x ^ x >> 27) * 0x94d049bb133111ebull;
    return x ^ x >> 31;
}

static uint64_t draw(void)
{
    static uint64_t drawn = 1ull << 40;
    return mix(drawn++);
}

static uint64_t below(uint64_t n)
{
    return draw() % n;
}

static double uniform(void)
{
    return (double)(draw() >> 11) / 9007199254740992.0;
}

/* 0 … n - 1, the r-th in proportion to about 1/r. */
static uint64_t zipf(uint64_t n)
{
    return (uint64_t)exp(uniform() * log((double)n + 1)) - 1;
}

/* A name that depends on `seed` only. */
static char *name(char *out, uint64_t seed, unsigned len)
{
    for (unsigned i = 0; i < len; i++)
        out[i] = (char)('a' + mix(seed * 32 + i) % 26);
    out[len] = '\0';
    return out;
}

/* Lines of 4 to 20 words with one space between them; frequent words are short. */
static void text(int64_t bytes)
{
    static char words[WORDS + 1][12];
    for (unsigned i = 0; i <= WORDS; i++)
        name(words[i], i, 1 + (unsigned)log2(i + 1) / 3 + (unsigned)(mix(i) % 4));
    while (bytes > 0) {
        char line[256], *at = line;
        for (uint64_t n = 4 + below(17); n--;) {
            at = stpcpy(at, words[zipf(WORDS)]);
            *at++ = n ? ' ' : '\n';
        }
        bytes -= (int64_t)fwrite(line, 1, (size_t)(at - line), stdout);
    }
}

/* "id TAB amount": about three ids in four rows are different. */
static void pairs(int64_t bytes)
{
    for (uint64_t ids = (uint64_t)bytes / 10 + 1; bytes > 0;) {
        uint64_t id = 100000000000 + mix(below(ids)) % 900000000000;
        bytes -= printf("%" PRIu64 "\t%" PRIu64 "\n", id, below(1000));
    }
}

/* "Station;-12.3", as in the One Billion Row Challenge. */
static void stations(int64_t bytes)
{
    static char names[STATIONS][32];
    for (unsigned i = 0; i < STATIONS; i++)
        name(names[i], i, 4 + (unsigned)(mix(i) % (i % 16 ? 8 : 22)))[0] += 'A' - 'a';
    while (bytes > 0) {
        uint64_t i = below(STATIONS), r = draw();
        int noise = (int)(r & 255) + (int)(r >> 8 & 255) + (int)(r >> 16 & 255) - 382;
        int tenths = (int)(mix(i) % 350) - 50 + noise;
        bytes -= printf("%s;%s%d.%d\n", names[i], tenths < 0 ? "-" : "", abs(tenths) / 10, abs(tenths) % 10);
    }
}

/* Lines of 100 bytes: a printable key of 10 bytes, the record's number, filler. */
static void records(int64_t bytes)
{
    for (uint64_t n = 0; bytes > 0; n++) {
        char key[11] = "", filler[54] = "";
        for (unsigned i = 0; i < 10; i++)
            key[i] = (char)('!' + below(94));
        for (unsigned i = 0; i < 53; i++)
            filler[i] = (char)('A' + (n + i / 4) % 26);
        bytes -= printf("%s  %032" PRIX64 "  %s\n", key, n, filler);
    }
}

/* "id,name,cents,date,town". No two amounts are equal, so an unstable sort gives the same result. */
static void sales(int64_t bytes)
{
    for (uint64_t n = 1; bytes > 0; n++) {
        char who[16], town[16];
        uint64_t person = below(1000000), place = below(5000), r = draw();
        uint32_t cents = (uint32_t)n * 0x9e3779b1u; /* each step is a permutation of 32 bits */
        cents = (cents ^ cents >> 15) * 0x85ebca6bu;
        bytes -= printf("%" PRIu64 ",%s,%" PRIu32 ",20%02d-%02d-%02d,%s\n", n,
                        name(who, person, 6 + person % 8), cents ^ cents >> 13, (int)(r % 25),
                        (int)(r / 25 % 12 + 1), (int)(r / 300 % 28 + 1), name(town, place, 4 + place % 9));
    }
}

/* Addresses of about 50 bytes; about two in five lines are different. */
static void urls(int64_t bytes)
{
    for (uint64_t different = (uint64_t)bytes / 110 + 1; bytes > 0;) {
        char host[16], path[24];
        uint64_t id = below(different), site = mix(id) % 20000;
        bytes -= printf("https://%s.example/%s/%" PRIu64 ".html\n", name(host, site, 5 + site % 8),
                        name(path, id, 6 + id % 14), id);
    }
}

/* Reads from both strands of a random genome, about 24 deep, with one wrong base in 200. */
static void fastq(int64_t bytes)
{
    uint64_t bases = (uint64_t)bytes / 50 + 2 * READ_BASES;
    char *genome = malloc(bases);
    if (!genome)
        exit(1);
    for (uint64_t i = 0; i < bases; i++)
        genome[i] = (char)below(4);
    for (uint64_t n = 0; bytes > 0; n++) {
        char read[READ_BASES + 1] = "", quality[READ_BASES + 1] = "";
        uint64_t at = below(bases - READ_BASES), reverse = below(2);
        for (unsigned i = 0; i < READ_BASES; i++) {
            uint64_t r = draw();
            int base = reverse ? 3 - genome[at + READ_BASES - 1 - i] : genome[at + i];
            read[i] = "ACGT"[r % 200 ? base : (base + 1 + (int)((r >> 32) % 3)) % 4];
            quality[i] = (char)('5' + (r >> 48) % 21);
        }
        bytes -= printf("@read%" PRIu64 "\n%s\n+\n%s\n", n, read, quality);
    }
    free(genome);
}

static uint64_t customer(uint64_t n)
{
    return 10000000 + n * 48271 % 89999999;
}

static void customers(int64_t rows)
{
    char who[16], town[16];
    for (uint64_t n = 0; n < (uint64_t)rows; n++)
        printf("%" PRIu64 "\t%s\t%s\n", customer(n), name(who, n, 6 + n % 8), name(town, n % 5000, 6));
}

/* Each order belongs to one of rows / 10 customers. */
static void orders(int64_t rows)
{
    for (int64_t n = 0; n < rows; n++) {
        uint64_t who = customer(below((uint64_t)rows / 10));
        printf("%" PRIu64 "\t%" PRId64 "\t%" PRIu64 "\n", who, 100000000 + n, below(100000));
    }
}

/* Links among rows / 10 numbered pages. Some pages are popular, and a tenth have no links. */
static void links(int64_t rows)
{
    uint64_t pages = (uint64_t)rows / 10;
    while (rows--) {
        uint64_t from = below(pages - pages / 10), popular = (uint64_t)(pow(uniform(), 3) * (double)pages);
        printf("%" PRIu64 "\t%" PRIu64 "\n", from, popular * 1000003 % pages);
    }
}

/* Points of 8 numbers between 0 and 1, in 12 overlapping clusters. */
static void points(int64_t rows)
{
    while (rows--) {
        uint64_t cluster = below(12);
        for (uint64_t axis = 0; axis < 8; axis++)
            printf("0.%05" PRIu64 "%c", mix(cluster << 3 | axis) % 60000 + below(40000),
                   axis == 7 ? '\n' : '\t');
    }
}

int main(int argc, char **argv)
{
#define KIND(function)                                                                                       \
    {                                                                                                        \
#function, function                                                                                  \
    }
    static const struct {
        const char *name;
        void (*write)(int64_t);
    } kinds[] = {KIND(text),  KIND(pairs),     KIND(stations), KIND(records), KIND(sales), KIND(urls),
                 KIND(fastq), KIND(customers), KIND(orders),   KIND(links),   KIND(points)};
    static char buffer[1 << 20];
    setvbuf(stdout, buffer, _IOFBF, sizeof buffer);
    for (size_t i = 0; argc == 3 && i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(argv[1], kinds[i].name) == 0) {
            kinds[i].write(strtoll(argv[2], NULL, 10));
            return ferror(stdout) || fclose(stdout);
        }
    fprintf(stderr, "usage: make_input KIND AMOUNT\n");
    return 2;
}
