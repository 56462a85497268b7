/* Computes the time of a sort of 10 TB on many hosts, as a Markdown table. Nothing is run: the ranks, maps
 * and partitions are those that the launcher and the planner choose, and the costs are constants. Times are
 * added, although some overlap. The start, the sample of keys and the file systems' bandwidth are left out.
 */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/plan/task_sizes.h"
#include "jobs/protocol/wire.h"
#include "launcher/ranks_per_host.h"

#include <math.h>
#include <stdio.h>

#define BYTES 1e13
#define CORES 128u
#define CORE_MEMORY_BYTES (1ull << 30)

/* Seconds, measured on one machine. */
#define MPI_BYTE_S 1.49e-9 /* to send one byte and receive one, over TCP */
#define SLICE_S 20e-6
#define WORK_BYTE_S 3.7e-9 /* half of it in the maps */
#define OPEN_S 25e-6
#define SEGMENT_S 1.5e-6
#define MASTER_TASK_S 4e-6
/* Seconds, estimated. */
#define ANNOUNCE_S 5e-9 /* one map to one rank */
#define RENAME_S 1e-3

/* Returns the bytes that the busiest of `takers` gets, if the data is in `pieces`. */
static double largest_share(double pieces, double takers)
{
    return ceil(pieces / takers) * BYTES / pieces;
}

static void print_row(uint32_t hosts)
{
    static const trm_options options = {.shuffles = true};
    static const trm_metadata sort = {.sorted = true};
    trm_host_sizes cluster = {.hosts = hosts, .cores_least = CORES, .cores_most = CORES};
    uint32_t ranks = hosts * trm_ranks_per_host(&options, &cluster), executors = hosts * CORES;
    trm_task_sizes sizes = trm_task_sizes_choose(&options.spec, &sort,
                                                 &(trm_capacity){ranks, executors, CORE_MEMORY_BYTES, NULL},
                                                 (trm_input_size){(uint64_t)BYTES, true});
    double maps = ceil(BYTES / (double)sizes.split_bytes), parts = sizes.partitions;
    double received = largest_share(parts, ranks);
    double files = fmin(maps, received / TRM_FETCH_BLOCK_BYTES); /* small slices arrive in packs */
    double seconds[] = {MPI_BYTE_S * (largest_share(maps, ranks) + received) / 2 + SLICE_S * maps,
                        WORK_BYTE_S * (largest_share(maps, executors) + largest_share(parts, executors)) / 2 +
                            OPEN_S * files + SEGMENT_S * maps,
                        ANNOUNCE_S * maps * ranks + MASTER_TASK_S * (maps + parts), RENAME_S * parts};
    double all = 0;
    printf("| %u | %u | %.0f | %.0f |", hosts, ranks, maps, parts);
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) {
        printf(" %.1f |", seconds[i]);
        all += seconds[i];
    }
    printf(" **%.0f** |\n", all);
}

int main(void)
{
    puts("| hosts | ranks | maps | partitions | MPI threads, s | tasks, s | scheduling, s | renames, s | "
         "all, s |\n"
         "| --- | --- | --- | --- | --- | --- | --- | --- | --- |");
    for (uint32_t hosts = 100; hosts <= 10000; hosts *= 10)
        print_row(hosts);
    return 0;
}
