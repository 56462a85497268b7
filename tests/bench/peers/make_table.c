/* Writes a CSV table with a header to standard output. The same arguments give the same bytes.
 *
 *     make_table groups|x|small|medium|big|quoted|doubles|wide|long-keys ROWS
 *
 * The first five have the shape of db-benchmark's tables: K = 100, no missing values, random order. `small`
 * and `medium` have a millionth and a thousandth of ROWS. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WIDE_COLUMNS 200u

static uint64_t mix(uint64_t x) /* the finaliser of splitmix64 */
{
    x = (x + 1) * 0x9e3779b97f4a7c15u;
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9u;
    x = (x ^ x >> 27) * 0x94d049bb133111ebu;
    return x ^ x >> 31;
}

static uint64_t drawn;

static unsigned below(uint64_t n)
{
    return (unsigned)(mix(drawn++) % n);
}

/* A number below 100 with up to six decimals, and a newline. */
static void put_measure(void)
{
    char text[16];
    unsigned n = below(100000000);
    int len = sprintf(text, "%u.%06u", n / 1000000, n % 1000000);
    while (text[len - 1] == '0')
        len--;
    printf("%.*s\n", len - (text[len - 1] == '.'), text);
}

/* `quote` encloses each text. */
static void put_groups(unsigned rows, const char *quote)
{
    unsigned many = rows / 100 ? rows / 100 : 1;
    puts("id1,id2,id3,id4,id5,id6,v1,v2,v3");
    while (rows--) {
        unsigned range[] = {100, 100, many, 100, 100, many, 5, 15}, v[8];
        for (int i = 0; i < 8; i++)
            v[i] = 1 + below(range[i]);
        printf("%sid%03u%s,%sid%03u%s,%sid%010u%s,", quote, v[0], quote, quote, v[1], quote, quote, v[2],
               quote);
        printf("%u,%u,%u,%u,%u,", v[3], v[4], v[5], v[6], v[7]);
        put_measure();
    }
}

static void shuffle(unsigned *all, unsigned count)
{
    for (unsigned i = count; i > 1; i--) {
        unsigned other = below(i), kept = all[i - 1];
        all[i - 1] = all[other];
        all[other] = kept;
    }
}

/* A column with `keys` different keys, of which the two sides share nine tenths. */
static unsigned *key_column(unsigned level, unsigned keys, int right, unsigned rows)
{
    unsigned own = keys / 10 ? keys / 10 : 1;
    unsigned *pool = malloc((keys + own) * sizeof *pool), *column = malloc(rows * sizeof *column);
    uint64_t resume = drawn;
    if (!pool || !column)
        exit(1);
    for (unsigned i = 0; i < keys + own; i++)
        pool[i] = i + 1;
    drawn = (uint64_t)(level + 1) << 56; /* the same pool for all tables */
    shuffle(pool, keys + own);
    drawn = resume;
    for (unsigned i = 0; i < rows; i++)
        column[i] = pool[(right ? own : 0) + (i < keys ? i : below(keys))];
    shuffle(column, rows);
    free(pool);
    return column;
}

/* A side of a join with 1 to 3 key columns, each as a number and as text. The last is unique. */
static void put_side(unsigned scale, unsigned levels, int right)
{
    unsigned keys[] = {scale / 1000000, scale / 1000, scale}, *column[3];
    for (unsigned i = 0; i < 3; i++)
        keys[i] = keys[i] < 2 ? 2 : keys[i];
    unsigned rows = keys[levels - 1];
    for (unsigned i = 0; i < levels; i++)
        column[i] = key_column(i, keys[i], right, rows);
    for (unsigned i = 0; i < 2 * levels; i++)
        printf("id%u,", i < levels ? i + 1 : i - levels + 4);
    puts(right ? "v2" : "v1");
    for (unsigned row = 0; row < rows; row++) {
        for (unsigned i = 0; i < 2 * levels; i++)
            printf(i < levels ? "%u," : "id%u,", column[i % levels][row]);
        put_measure();
    }
    for (unsigned i = 0; i < levels; i++)
        free(column[i]);
}

static void put_doubles(unsigned rows)
{
    puts("id,a,b,c");
    while (rows--) {
        printf("%u", below(100));
        for (int i = 0; i < 3; i++)
            printf(",%.17g", (double)(mix(drawn++) >> 11) / 0x1p53);
        putchar('\n');
    }
}

static void put_wide(unsigned rows)
{
    for (unsigned i = 1; i <= WIDE_COLUMNS; i++)
        printf("c%u%c", i, i < WIDE_COLUMNS ? ',' : '\n');
    while (rows--)
        for (unsigned i = 1; i <= WIDE_COLUMNS; i++)
            printf("%u%c", below(10000), i < WIDE_COLUMNS ? ',' : '\n');
}

/* Paths of about 115 bytes with a long common prefix. Each occurs about five times. */
static void put_long_keys(unsigned rows)
{
    unsigned keys = rows / 5 + 1;
    puts("path,v");
    while (rows--) {
        unsigned key = below(keys);
        printf("/archive/projects/climate/experiments/historical/ensemble-%02u/atmosphere/daily/%016" PRIx64
               "/member-%08u.dat,",
               key % 40, mix(key / 100), key);
        put_measure();
    }
}

int main(int argc, char **argv)
{
    enum { GROUPS, X, SMALL, MEDIUM, BIG, QUOTED, DOUBLES, WIDE, LONG_KEYS, TABLES };
    static const char *const names[TABLES] = {"groups", "x",       "small", "medium",   "big",
                                              "quoted", "doubles", "wide",  "long-keys"};
    unsigned table = 0, rows = argc == 3 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    while (rows && table < TABLES && strcmp(argv[1], names[table]) != 0)
        table++;
    if (!rows || table == TABLES) {
        fputs("usage: make_table TABLE ROWS\n", stderr);
        return 2;
    }
    drawn = (uint64_t)(table + 1) << 48;
    if (table == GROUPS)
        put_groups(rows, "");
    else if (table == X)
        put_side(rows, 3, 0);
    else if (table <= BIG)
        put_side(rows, table - X, 1);
    else if (table == QUOTED)
        put_groups(rows, "\"");
    else if (table == DOUBLES)
        put_doubles(rows);
    else if (table == WIDE)
        put_wide(rows);
    else
        put_long_keys(rows);
    return ferror(stdout) || fclose(stdout);
}
