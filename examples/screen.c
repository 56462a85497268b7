/* screen: ranks RNA sequences by the number of base pairs that they can form.
 *
 *     trireme run screen sequences.tsv -o ranked
 *
 * The input is small, but a sequence of length n costs n³ steps. So each record is a task of its own. */
#include <trireme.h>

#include <stdlib.h>
#include <string.h>

#define LOOP_MIN 3u /* unpaired bases inside a hairpin */

static bool can_pair(char one, char other)
{
    return strstr("AUA GCG GUG", (char[]){one, other, 0});
}

/* The costly function: replace it with yours. This is Nussinov's algorithm, in which best[first * n + last]
 * is the most nested pairs between these bases. Returns -1 without memory. */
static int64_t score_of(const char *bases, size_t n)
{
    uint32_t *best = calloc(n * n, sizeof *best);
    if (!best)
        return -1;
    for (size_t first = n - 1; first-- > 0;) {
        uint32_t *row = best + first * n, *below = row + n;
        memcpy(row, below, n * sizeof *row);
        for (size_t mate = first + LOOP_MIN + 1; mate < n; mate++) {
            if (!can_pair(bases[first], bases[mate]))
                continue;
            for (size_t last = mate; last < n; last++) {
                uint32_t pairs = 1 + below[mate - 1] + (last > mate ? best[(mate + 1) * n + last] : 0);
                row[last] = pairs > row[last] ? pairs : row[last];
            }
        }
    }
    int64_t score = best[n - 1];
    free(best);
    return score;
}

static int map(trm_task *task, const trm_record *line)
{
    const trm_field *name = trm_fields(task, line)->field, *bases = name + 1;
    bool is_rna = bases->len > 0;
    for (size_t i = 0; i < bases->len; i++)
        is_rna &= bases->data[i] && strchr("ACGU", bases->data[i]);
    if (!is_rna)
        return trm_fail(task, "the sequence of '%.*s' must consist of A, C, G and U", (int)name->len,
                        name->data);
    int64_t score = score_of(bases->data, bases->len);
    if (score < 0)
        return trm_fail(task, "no memory for a sequence of %zu bases: raise --memory", bases->len);
    trm_emit(task, &score, sizeof score, name->data, name->len);
    return 0;
}

TRM_JOB(screen, .help = "ranks RNA sequences by their base pairs, with one task for each",
        .in = {{.map = map, .fields = "1,2", .task_records = 1}}, .key = ">i", .sorted = true);
